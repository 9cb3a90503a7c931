/**
 * Keeps `snapshot restore` from reviving what was withdrawn after the snapshot. The withdrawals are
 * written into the snapshot before raft gets it, so no server ever answers with the old rights.
 */

import { ANONYMOUS_ACCESSOR } from '../../../acl/builtin.ts';
import { printable } from '../../../base/text/printable.ts';
import { listLater, readLedger, rowOfEntry } from '../../../federation/withdrawals/ledger.ts';
import type { ACLBindingRule, ACLPolicy, ACLToken } from '../../../model/acl/acl.ts';
import type { RaftIndex } from '../../../model/blocks.ts';
import type { SystemMetadataEntry } from '../../../model/cluster/system-metadata.ts';
import type { ConfigEntryRow } from '../../../model/config-entry/config-entry.ts';
import {
  FLEET_PREFIX,
  findListedGroup,
  INVENTORY_KEY,
  parseInventory,
} from '../../../model/fleet/keys.ts';
import { RpcError } from '../../../rpc/method.ts';
import type { StateEdit } from '../../../state/fsm/rewrite.ts';
import { tokenByAccessor, tokenBySecret } from '../../../state/store/read/acl.ts';
import { aclTokensTable, configEntriesTable } from '../../../state/store/tables.ts';
import type { StoreReader, StoreView } from '../../../state/store/view.ts';
import { hasAllRights } from '../../restoring/access.ts';
import { type AclKind, AUTH_METHOD, BINDING_RULE, POLICY, ROLE, TOKEN } from './acl-kinds.ts';
import { type Corrections, findCorrections, type Withheld } from './corrections.ts';

/** Stands for all that can be revived. */
const EVERYTHING = 'all';
const LINES_MAX = 100;

export interface Restore {
  readonly datacenter: string;
  readonly present: StoreView;
  readonly snapshot: StoreView;
  /** Whether the snapshot has changes that the present store has lost. */
  readonly isAhead: boolean;
  /** The values of `-revive`. */
  readonly revive: readonly string[];
  readonly nowMs: number;
}

/** What a restore changes in its snapshot for the ledger. Each function maps the rows of one table. */
export class LaterWithdrawals {
  readonly #restore: Restore;
  readonly #corrections: Corrections;
  readonly #revived: readonly Withheld[];

  /** Throws if `-revive` names something that the restore would not withhold. */
  constructor(restore: Restore) {
    const { datacenter, present, snapshot, revive } = restore;
    const later = listLater(snapshot, readLedger(present).result);
    const state = {
      reader: snapshot,
      datacenter,
      hasGlobals: true,
      omitsShares: true,
    };
    const all = findCorrections(state, later);
    const isNamed = ({ handle }: Withheld, name: string) =>
      handle !== '' && [handle, EVERYTHING].includes(name);
    const stray = revive.find(
      (name) => name !== EVERYTHING && !all.withheld.some((one) => isNamed(one, name)),
    );
    if (stray !== undefined) {
      throw new RpcError(
        `nothing that stays withdrawn has the name ${JSON.stringify(stray)}: the plan of the restore shows what can be revived`,
      );
    }
    this.#restore = restore;
    this.#revived = all.withheld.filter((one) => revive.some((name) => isNamed(one, name)));
    const revived = new Set(this.#revived.map(({ entry }) => entry));
    this.#corrections =
      revived.size === 0
        ? all
        : findCorrections(
            state,
            later.filter((one) => !revived.has(one)),
          );
  }

  /** One line for each right that stays withdrawn. */
  describe(): readonly string[] {
    const lines = this.#corrections.withheld.map(({ title, handle }) =>
      printable(handle === '' ? title : `${title} (-revive=${handle})`),
    );
    const more = lines.length - LINES_MAX;
    return more > 0 ? [...lines.slice(0, LINES_MAX), `and ${more} more`] : lines;
  }

  /** The entries that tell all datacenters of what was revived. */
  listRevivals() {
    const { datacenter: Origin, nowMs } = this.#restore;
    return this.#revived.map(({ entry }) => {
      const AtMs = Math.max(Math.floor(nowMs), entry.AtMs + 1);
      return { ...entry, Origin, AtMs, IsRevived: true };
    });
  }

  /** `rows` has the present ledger, whose entries may be older than those of the snapshot. */
  metadata(rows: readonly SystemMetadataEntry[]): readonly SystemMetadataEntry[] {
    const { present, snapshot } = this.#restore;
    const entries = [...listLater(present, readLedger(snapshot).result), ...this.listRevivals()];
    const index = Math.max(present.appliedIndex, snapshot.appliedIndex) + 1;
    const later = new Map(
      entries.map((one) => rowOfEntry(one, index)).map((row) => [row.Key, row]),
    );
    return [...rows.filter(({ Key }) => !later.has(Key)), ...later.values()];
  }

  policies(rows: readonly ACLPolicy[]): readonly ACLPolicy[] {
    const ended = new Set(this.#corrections.policies.map(({ ID }) => ID));
    return this.objects(POLICY, rows).filter(({ ID }) => !ended.has(ID));
  }

  /** The objects of one kind, each in its latest form if that is narrower. */
  objects<Row extends RaftIndex>(kind: AclKind<Row>, rows: readonly Row[]): readonly Row[] {
    const forms = this.#corrections.forms.filter((one) => one.kind === kind);
    const latest = new Map(forms.map(({ id, after }) => [id, after as Row | null]));
    const index = this.#restore.snapshot.appliedIndex;
    const corrected = rows.flatMap((row) => {
      const form = latest.get(kind.idOf(row));
      if (form === undefined) return row;
      return form === null ? [] : { ...kind.withRights(row, form), ModifyIndex: index };
    });
    const added = forms.flatMap(({ before, after }) =>
      before ? [] : { ...(after as Row), CreateIndex: index, ModifyIndex: index },
    );
    return [...corrected, ...added];
  }

  bindingRules(rows: readonly ACLBindingRule[]): readonly ACLBindingRule[] {
    const ended = this.#corrections.forms.flatMap(({ kind, id }) =>
      kind === AUTH_METHOD ? id : [],
    );
    return this.objects(BINDING_RULE, rows).filter(
      ({ AuthMethod }) => !ended.includes(AuthMethod.toLowerCase()),
    );
  }

  /** If a management token stays deleted or narrowed, the present ones stay too, or nobody might have all rights. */
  tokens(rows: readonly ACLToken[]): readonly ACLToken[] {
    const { present } = this.#restore;
    const ended = new Set(this.#listEndedTokens().map(({ SecretID }) => SecretID));
    const left = this.objects(TOKEN, rows).filter(({ SecretID }) => !ended.has(SecretID));
    const { tokens, forms } = this.#corrections;
    const narrowed = forms.flatMap(({ kind, before }) =>
      kind === TOKEN ? (before as ACLToken) : [],
    );
    if (![...tokens, ...narrowed].some(hasAllRights)) return left;
    const taken = new Set(left.flatMap(({ AccessorID, SecretID }) => [AccessorID, SecretID]));
    const successors = present
      .scan(aclTokensTable, '')
      .filter((one) => hasAllRights(one) && !taken.has(one.AccessorID) && !taken.has(one.SecretID));
    return [...left, ...successors];
  }

  configEntries(rows: readonly ConfigEntryRow[]): readonly ConfigEntryRow[] {
    const { entries } = this.#corrections;
    const index = this.#restore.snapshot.appliedIndex;
    const replaced = new Set(
      entries.flatMap(({ before }) => (before ? configEntriesTable.key(before) : [])),
    );
    return [
      ...rows.filter((row) => !replaced.has(configEntriesTable.key(row))),
      ...entries.flatMap(({ after }) =>
        after ? { ...after, CreateIndex: after.CreateIndex || index, ModifyIndex: index } : [],
      ),
    ];
  }

  /** Adds the corrections to the other edits of the snapshot. It stays `undefined` if there are none. */
  addTo(edit: StateEdit | undefined): StateEdit | undefined {
    const { entries, inventory, lists, policies, forms } = this.#corrections;
    const endsTokens = forms.length + this.#listEndedTokens().length > 0;
    if (edit === undefined && !endsTokens) return undefined;
    const correct = (key: string, value: Uint8Array): Uint8Array => {
      const text = Buffer.from(value).toString('utf8');
      const before = key === INVENTORY_KEY ? parseInventory(text) : undefined;
      const after = before ? inventory?.(before) : lists.get(findListedGroup(key) ?? '');
      return after ? Buffer.from(JSON.stringify(after)) : value;
    };
    return {
      ...edit,
      metadata: (rows) => this.metadata(edit?.metadata?.(rows) ?? rows),
      ...(forms.length > 0 && {
        roles: (rows) => this.objects(ROLE, rows),
        bindingRules: (rows) => this.bindingRules(rows),
        authMethods: (rows) => this.objects(AUTH_METHOD, rows),
      }),
      ...(policies.length + forms.length > 0 && {
        policies: (rows) => this.policies(edit?.policies?.(rows) ?? rows),
      }),
      ...(endsTokens && { tokens: (rows) => this.tokens(edit?.tokens?.(rows) ?? rows) }),
      ...(entries.length > 0 && { configEntries: (rows) => this.configEntries(rows) }),
      ...((inventory || lists.size > 0) && { keys: { prefix: FLEET_PREFIX, change: correct } }),
    };
  }

  /** The entry of a logout lasts only a day. A login that the same datacenter no longer has is over, and can be repeated. */
  #listEndedTokens(): readonly ACLToken[] {
    const { present, snapshot, isAhead } = this.#restore;
    const founding = (reader: StoreReader) => {
      const anonymous = tokenByAccessor(reader, ANONYMOUS_ACCESSOR).result;
      return `${anonymous?.CreateIndex} ${anonymous?.CreateTime.unixSeconds}`;
    };
    const logins =
      isAhead || founding(present) !== founding(snapshot) ? [] : snapshot.scan(aclTokensTable, '');
    return [
      ...this.#corrections.tokens,
      ...logins.filter(
        ({ Local, AuthMethod, Person, SecretID }) =>
          Local && (AuthMethod !== '' || !!Person) && !tokenBySecret(present, SecretID).result,
      ),
    ];
  }
}
