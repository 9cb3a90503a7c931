/**
 * Records in the ledger what a write has withdrawn, or granted again. It wraps the leader's `raftApply`,
 * and compares the object of a command before and after it, so no endpoint or duty can forget it. The
 * write is acknowledged only when its entries are stored.
 */

import { expires, isExpired } from '../../../acl/expiry.ts';
import { sameValue } from '../../../base/same-value.ts';
import { DAY_MS, SECOND_MS } from '../../../base/time.ts';
import { WorkQueue } from '../../../base/work-queue.ts';
import { datacenterOfToken } from '../../../federation/joining/access.ts';
import { holderOf } from '../../../federation/members/holders.ts';
import { readInventory } from '../../../federation/sites/fleet.ts';
import { countEntries, entryFinder, writeEntries } from '../../../federation/withdrawals/ledger.ts';
import type {
  ACLAuthMethodBatchSetRequest,
  ACLBindingRuleBatchDeleteRequest,
  ACLBindingRuleBatchSetRequest,
  ACLPolicyBatchDeleteRequest,
  ACLPolicyBatchSetRequest,
  ACLRoleBatchDeleteRequest,
  ACLRoleBatchSetRequest,
  ACLToken,
  ACLTokenBatchDeleteRequest,
  ACLTokenBatchSetRequest,
} from '../../../model/acl/acl.ts';
import { hostUseOf } from '../../../model/acl/host-access.ts';
import type { RaftIndex } from '../../../model/blocks.ts';
import type { SystemMetadataRequest } from '../../../model/cluster/system-metadata.ts';
import {
  type ConfigEntryRequest,
  EXPORTED_SERVICES,
} from '../../../model/config-entry/config-entry.ts';
import { findListedGroup, INVENTORY_KEY } from '../../../model/fleet/keys.ts';
import { listSuspended } from '../../../model/fleet/suspensions.ts';
import { type IntentionRequest, SourceIntention } from '../../../model/intention/intention.ts';
import type { TxnRequest } from '../../../model/kv/txn.ts';
import type { Withdrawal, WithdrawalKind } from '../../../model/withdrawals/withdrawal.ts';
import { COMMAND_TYPES, type CommandType } from '../../../state/fsm/command-types.ts';
import type { RaftApply } from '../../../state/fsm/raft-apply.ts';
import { ROWS } from '../../../state/rows/table.ts';
import {
  policyById,
  policyByName,
  tokenByAccessor,
  tokenBySecret,
  tokens,
} from '../../../state/store/read/acl.ts';
import { checkedRecordIn } from '../../../state/store/read/checked-record.ts';
import {
  intentionById,
  SERVICE_INTENTIONS,
  serviceIntentions,
} from '../../../state/store/read/intentions.ts';
import type { StoreSource } from '../../../state/store/store.ts';
import type { StoreReader } from '../../../state/store/view.ts';
import { encode, type TypeOf } from '../../../wire/msgpack/schema.ts';
import type { Clock } from '../../../world/world.ts';
import { readableShares } from '../../shares/records.ts';
import { listFormChanges } from './acl-forms.ts';
import { type AclKind, AUTH_METHOD, BINDING_RULE, POLICY, ROLE, TOKEN } from './acl-kinds.ts';
import { readExports, toUnixMs } from './corrections.ts';
import { readDeviceGrants } from './devices.ts';
import { intentionName, readMeshId, scopedName, tokenName } from './names.ts';

/** An entry outlasts a yearly backup. */
export const KEPT_MS = 400 * DAY_MS;
/**
 * Beyond so many entries for tokens, a new one is kept for a day. Programs that make and delete tokens
 * all the time reach the lower limit, which leaves room for the tokens that people have used for long.
 */
const TOKENS_MAX = { shortLived: 1_000, longLived: 20_000 };
/** The same for the other ACL objects, whose age is not known. */
const FORMS_MAX = 5_000;

export interface RecordingDeps {
  readonly store: Pick<StoreSource, 'view'>;
  readonly clock: Clock;
  readonly datacenter: string;
  /** A secondary only copies intentions and global tokens, and gets their entries from the primary. */
  isPrimary(): boolean;
  /** False beside servers that know no system metadata. */
  canRecord(): boolean;
}

/** What a write has done to one right. */
interface Change {
  readonly Kind: WithdrawalKind;
  readonly Name: string;
  /** `granted` overrules an entry, and `amended` renews one. Neither makes a first entry. */
  readonly is: 'withdrawn' | 'granted' | 'amended';
  readonly Detail?: string;
  readonly UntilMs?: number;
}

interface Write<Request> extends RecordingDeps {
  readonly request: Request;
  readonly before: StoreReader;
  /** The present store, which may have later writes too. */
  readonly after: StoreReader;
}

interface Watched<Request> {
  /** Spares the frequent commands all other work. */
  readonly concerns?: (request: Request) => boolean;
  readonly changes: (write: Write<Request>) => readonly Change[];
}

const watch = <Request>(type: CommandType, watched: Watched<Request>) =>
  [type, watched as Watched<unknown>] as const;

const WATCHED = new Map([
  watch<TypeOf<typeof ACLTokenBatchDeleteRequest>>(COMMAND_TYPES.ACLTokenDelete, {
    changes: (write) =>
      listDeleted(
        write,
        (write.request.TokenIDs ?? []).flatMap(
          (id) => tokenByAccessor(write.before, id).result ?? [],
        ),
      ),
  }),
  watch<{ readonly AuthMethodNames: readonly string[] | null }>(COMMAND_TYPES.ACLAuthMethodDelete, {
    changes: (write) =>
      (write.request.AuthMethodNames ?? []).flatMap((method) => {
        const filter = { local: false, global: true, policy: '', role: '', method };
        const logins = listDeleted(write, tokens(write.before, filter).result);
        return [...logins, ...listForms(write, AUTH_METHOD, [method])];
      }),
  }),
  watch<TypeOf<typeof ACLAuthMethodBatchSetRequest>>(COMMAND_TYPES.ACLAuthMethodSet, {
    changes: (write) => listForms(write, AUTH_METHOD, write.request.AuthMethods),
  }),
  watch<TypeOf<typeof ACLBindingRuleBatchSetRequest>>(COMMAND_TYPES.ACLBindingRuleSet, {
    changes: (write) => listForms(write, BINDING_RULE, write.request.BindingRules),
  }),
  watch<TypeOf<typeof ACLBindingRuleBatchDeleteRequest>>(COMMAND_TYPES.ACLBindingRuleDelete, {
    changes: (write) => listForms(write, BINDING_RULE, write.request.BindingRuleIDs),
  }),
  watch<TypeOf<typeof ACLRoleBatchSetRequest>>(COMMAND_TYPES.ACLRoleSet, {
    changes: (write) => listForms(write, ROLE, write.request.Roles),
  }),
  watch<TypeOf<typeof ACLRoleBatchDeleteRequest>>(COMMAND_TYPES.ACLRoleDelete, {
    changes: (write) => listForms(write, ROLE, write.request.RoleIDs),
  }),
  watch<TypeOf<typeof ACLTokenBatchSetRequest>>(COMMAND_TYPES.ACLTokenSet, {
    changes(write) {
      const stored = (write.request.Tokens ?? []).filter(
        ({ Local, SecretID }) =>
          (Local || write.isPrimary()) && tokenBySecret(write.after, SecretID).result,
      );
      return [
        ...stored.map((one): Change => ({ Kind: 'token', Name: tokenName(one), is: 'granted' })),
        ...listForms(write, TOKEN, stored),
      ];
    },
  }),
  watch<TypeOf<typeof ACLPolicyBatchDeleteRequest>>(COMMAND_TYPES.ACLPolicyDelete, {
    changes: (write) => [
      ...listPermits(
        write,
        (write.request.PolicyIDs ?? []).map((id) => policyById(write.before, id).result),
      ),
      ...listForms(write, POLICY, write.request.PolicyIDs),
    ],
  }),
  watch<TypeOf<typeof ACLPolicyBatchSetRequest>>(COMMAND_TYPES.ACLPolicySet, {
    changes: (write) => [
      ...listPermits(write, write.request.Policies ?? []),
      ...listForms(write, POLICY, write.request.Policies),
    ],
  }),
  watch<ConfigEntryRequest>(COMMAND_TYPES.ConfigEntry, {
    concerns: ({ Entry }) => [SERVICE_INTENTIONS, EXPORTED_SERVICES].includes(Entry.Kind),
    changes: (write) =>
      write.request.Entry.Kind === SERVICE_INTENTIONS
        ? listIntentions(write, write.request.Entry.Name)
        : compareLists(write, 'export', readExports),
  }),
  watch<IntentionRequest>(COMMAND_TYPES.Intention, {
    changes(write) {
      const { Mutation } = write.request;
      if (Mutation === null) return [];
      const byId = Mutation.ID === '' ? null : intentionById(write.before, Mutation.ID).result;
      return listIntentions(write, byId?.DestinationName ?? Mutation.Destination.Name);
    },
  }),
  watch<{ readonly DirEnt: { readonly Key: string } }>(COMMAND_TYPES.KVS, {
    concerns: ({ DirEnt }) => isFleetKey(DirEnt.Key),
    changes: listFleetChanges,
  }),
  watch<TxnRequest>(COMMAND_TYPES.Txn, {
    concerns: ({ Ops }) => Ops?.some(({ KV }) => KV && isFleetKey(KV.DirEnt.Key)) === true,
    changes: listFleetChanges,
  }),
  watch<SystemMetadataRequest>(COMMAND_TYPES.SystemMetadata, {
    concerns: ({ Entry }) =>
      Entry?.Key === ROWS.shares.name || Entry?.Key.startsWith(ROWS.guests.prefix) === true,
    changes(write) {
      const key = write.request.Entry?.Key ?? '';
      return key === ROWS.shares.name
        ? compareLists(write, 'share', readShares)
        : listClosedInvitation(write, key.slice(ROWS.guests.prefix.length));
    },
  }),
]);

export function recordingWithdrawals(deps: RecordingDeps, raftApply: RaftApply): RaftApply {
  /** Each step reads the entries that the one before has stored. Writes that wait together share one. */
  const steps = new WorkQueue();
  let waiting:
    | { readonly lists: (() => readonly Change[])[]; stored: Promise<unknown> }
    | undefined;
  const record = (list: () => readonly Change[]): Promise<unknown> => {
    if (waiting === undefined) {
      const lists: (() => readonly Change[])[] = [];
      const stored = steps.run(async () => {
        waiting = undefined;
        const changes = lists.flatMap((one) => one());
        await writeEntries(raftApply, makeEntries(deps, changes));
      });
      waiting = { lists, stored };
    }
    waiting.lists.push(list);
    return waiting.stored;
  };
  return (type, codec, request) => {
    const watched = WATCHED.get(type);
    if (watched === undefined || watched.concerns?.(request) === false || !deps.canRecord())
      return raftApply(type, codec, request);
    const before = deps.store.view();
    return raftApply(type, codec, request).then(async (result) => {
      await record(() => watched.changes({ ...deps, request, before, after: deps.store.view() }));
      return result;
    });
  };
}

/** The entries that differ from those of the ledger, each later than the one that it replaces. */
export function makeEntries(
  { store, clock, datacenter }: Pick<RecordingDeps, 'store' | 'clock' | 'datacenter'>,
  changes: readonly Change[],
): readonly Withdrawal[] {
  const [find, nowMs] = [entryFinder(store.view()), Math.floor(clock.now())];
  return changes.flatMap(({ Kind, Name, is, Detail = '', UntilMs = nowMs + KEPT_MS }) => {
    const stored = find({ Kind, Name });
    const stands = stored?.IsRevived === false;
    if (is !== 'withdrawn' && !stands) return [];
    if (is === 'amended' && (stored?.Detail ?? '') === Detail) return [];
    const AtMs = Math.max(nowMs, (stored?.AtMs ?? 0) + 1);
    const IsRevived = is === 'granted';
    const lasting = Math.max(IsRevived ? 0 : UntilMs, stored?.UntilMs ?? 0);
    return { Kind, Name, Origin: datacenter, AtMs, UntilMs: lasting, IsRevived, Detail };
  });
}

/**
 * A token that has expired needs no entry, and those of members follow the records of the members. That
 * of a local logout need only reach the next backup: a restore keeps no login that a later state lacks.
 */
function listDeleted(write: Write<unknown>, deleted: readonly ACLToken[]): readonly Change[] {
  const { after, clock, isPrimary } = write;
  const ended = deleted.filter(
    (token) =>
      (token.Local || isPrimary()) &&
      !isExpired(token, clock) &&
      holderOf(token) === undefined &&
      datacenterOfToken(token) === undefined &&
      tokenBySecret(after, token.SecretID).result === null,
  );
  const count = ended.length === 0 ? 0 : countEntries(after, 'token');
  const nowMs = Math.floor(clock.now());
  return ended.map((token) => {
    const isShortLived = nowMs - toUnixMs(token.CreateTime) < DAY_MS;
    const hasRoom = count < (isShortLived ? TOKENS_MAX.shortLived : TOKENS_MAX.longLived);
    const Kind = token.Local && token.AuthMethod !== '' ? 'login' : 'token';
    const keptMs = nowMs + (hasRoom && Kind === 'token' ? KEPT_MS : DAY_MS);
    const expiry = expires(token) ? token.ExpirationTime : null;
    const UntilMs = expiry ? Math.min(keptMs, toUnixMs(expiry) + SECOND_MS) : keptMs;
    return { Kind, Name: tokenName(token), is: 'withdrawn', UntilMs };
  });
}

/** `objects` are those of a request, or their IDs. */
function listForms<Row extends RaftIndex>(
  write: Write<unknown>,
  kind: AclKind<Row>,
  objects: readonly (Row | string)[] | null,
): readonly Change[] {
  const changes = (objects ?? []).flatMap((one) =>
    listFormChanges(write, kind, typeof one === 'string' ? one : kind.idOf(one)),
  );
  if (changes.length === 0 || countEntries(write.after, 'acl') < FORMS_MAX) return changes;
  return changes.map((one) => ({ ...one, UntilMs: Math.floor(write.clock.now()) + DAY_MS }));
}

function listPermits(
  { after, isPrimary }: Write<unknown>,
  policies: readonly ({ readonly Name: string; readonly Description: string } | null)[],
): readonly Change[] {
  return policies.flatMap((policy) => {
    if (!policy || !hostUseOf(policy.Description) || !isPrimary()) return [];
    const is = policyByName(after, policy.Name).result ? 'granted' : 'withdrawn';
    return { Kind: 'permit', Name: scopedName(readMeshId(after), policy.Name), is };
  });
}

function listIntentions({ before, after, isPrimary }: Write<unknown>, service: string) {
  if (!isPrimary()) return [];
  const mesh = readMeshId(after);
  const read = (reader: StoreReader) => {
    const { Name = service, Sources } = serviceIntentions(reader, service).result ?? {};
    return new Map(Sources?.map((one) => [intentionName(mesh, Name, one), one]));
  };
  const [was, is] = [read(before), read(after)];
  return [...new Set([...was.keys(), ...is.keys()])].map(
    (Name): Change => ({ Kind: 'intention', Name, ...compareRules(was.get(Name), is.get(Name)) }),
  );
}

/** Rules for requests cannot be ordered, so any change of them, or of an expiry, counts as a withdrawal. */
function compareRules(was: SourceIntention | undefined, is: SourceIntention | undefined) {
  if (is?.Action === 'allow' && !is.ExpiresAt) return { is: 'granted' } as const;
  if (is === undefined) return { is: was?.Action === 'deny' ? 'amended' : 'withdrawn' } as const;
  const { Action, Permissions, ExpiresAt } = is;
  const denies = Action === 'deny' || Permissions?.some((one) => one.Action === 'deny');
  const isNarrower =
    was === undefined
      ? denies
      : was.Action !== 'deny' &&
        !sameValue([was.Action, was.Permissions, was.ExpiresAt], [Action, Permissions, ExpiresAt]);
  const rule = encode(SourceIntention, SourceIntention.of({ Action, Permissions, ExpiresAt }));
  const Detail = Buffer.from(rule).toString('base64');
  return { is: isNarrower ? 'withdrawn' : 'amended', Detail } as const;
}

function readShares(reader: StoreReader): readonly (readonly string[])[] {
  return (readableShares(reader) ?? []).flatMap(({ prefix, to }) => to.map((one) => [prefix, one]));
}

/** The hub asks the ledger before it takes an invitation, so no state needs a correction for this entry. */
function listClosedInvitation(
  { before, after, clock }: Write<unknown>,
  id: string,
): readonly Change[] {
  const [was, is] = [before, after].map((reader) => checkedRecordIn(reader, ROWS.guests.at(id)));
  if (!was?.isOpen || is?.isOpen || was.untilMs <= clock.now()) return [];
  return [{ Kind: 'invitation', Name: id, is: 'withdrawn', UntilMs: was.untilMs }];
}

/** For the grants of one datacenter, which `read` lists by the parts of their names. */
function compareLists(
  { before, after, datacenter }: Write<unknown>,
  Kind: WithdrawalKind,
  read: (reader: StoreReader) => readonly (readonly string[])[],
): readonly Change[] {
  const names = (reader: StoreReader) =>
    new Set(read(reader).map((parts) => scopedName(datacenter, ...parts)));
  const [was, is] = [names(before), names(after)];
  return [
    ...[...was].flatMap((Name) => (is.has(Name) ? [] : ({ Kind, Name, is: 'withdrawn' } as const))),
    ...[...is].flatMap((Name) => (was.has(Name) ? [] : ({ Kind, Name, is: 'granted' } as const))),
  ];
}

function isFleetKey(key: string): boolean {
  return key === INVENTORY_KEY || findListedGroup(key) !== undefined;
}

function listFleetChanges(write: Write<unknown>): readonly Change[] {
  return [...listSuspensions(write), ...compareLists(write, 'device', readDeviceGrants)];
}

/** A suspension is the opposite of a grant: it withdraws when it is added to its list. */
function listSuspensions(write: Write<unknown>): readonly Change[] {
  const read = (reader: StoreReader) => {
    const inventory = readInventory(reader);
    return (inventory ? listSuspended(inventory) : []).map((site) => [site]);
  };
  return compareLists({ ...write, before: write.after, after: write.before }, 'suspension', read);
}
