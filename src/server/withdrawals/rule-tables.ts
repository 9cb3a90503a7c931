/**
 * Declares the stored rows that decide on rights: which change of a row is a withdrawal, and how two
 * servers compare it. `latest.ts` and `comparison.ts` know the rows only through this list.
 */

import { isExpired } from '../../acl/expiry.ts';
import { sameValue } from '../../base/same-value.ts';
import { ACLPolicy, ACLRole, ACLToken } from '../../model/acl/acl.ts';
import { RaftIndex } from '../../model/blocks.ts';
import { SystemMetadataEntry } from '../../model/cluster/system-metadata.ts';
import {
  type ConfigEntryRow,
  configEntryFields,
  EXPORTED_SERVICES,
  isShared,
} from '../../model/config-entry/config-entry.ts';
import { decodedEntryBody } from '../../model/config-entry/decoded.ts';
import { SHAPE_KIND } from '../../model/federation/shape.ts';
import { ServiceIntentions } from '../../model/intention/intention.ts';
import { ROWS } from '../../state/rows/table.ts';
import { checkedRow } from '../../state/store/read/checked-record.ts';
import { SERVICE_INTENTIONS } from '../../state/store/read/intentions.ts';
import { compoundKey, type Table } from '../../state/store/table.ts';
import {
  aclPoliciesTable,
  aclRolesTable,
  aclTokensTable,
  configEntriesTable,
  systemMetadataTable,
} from '../../state/store/tables.ts';
import type { Codec } from '../../wire/msgpack/codec.ts';
import { bytes, str, struct } from '../../wire/msgpack/schema.ts';
import type { Clock } from '../../world/world.ts';

export interface RuleTable<Row extends RaftIndex = RaftIndex> {
  readonly name: string;
  readonly table: Table<Row>;
  /** The beginnings of the keys of its rows. */
  readonly prefixes: readonly string[];
  readonly codec: Codec<Row>;
  /** Names a row in all datacenters, and is no secret. */
  idOf(row: Row): string;
  /** What is equal in two datacenters that have the same row. */
  contentOf(row: Row): unknown;
  /** Whether the secondaries get the row from the primary. */
  isShared(row: Row): boolean;
  /** Whether the change can take a right from anybody. `undefined` stands for no row. */
  withdraws(before: Row | undefined, after: Row | undefined, clock: Clock): boolean;
  /** Whether any datacenter may add rows, so that a secondary keeps those that it has. */
  readonly isMerged?: true;
  /** For rows with a secret, which is never sent. So a server gets no such row that it lacks. */
  readonly secret?: {
    without(row: Row): Row;
    /** The row with the secret of `own`; `undefined` if it has another one. */
    from(own: Row, row: Row): Row | undefined;
  };
}

const hashOf = ({ Hash }: { readonly Hash: Uint8Array | null }): string =>
  Buffer.from(Hash ?? []).toString('hex');

const TOKENS: RuleTable<ACLToken> = {
  name: 'tokens',
  table: aclTokensTable,
  prefixes: [''],
  codec: ACLToken,
  idOf: ({ AccessorID }) => AccessorID,
  contentOf: (token) => [hashOf(token), `${token.CreateTime.unixSeconds}`],
  isShared: ({ Local }) => !Local,
  withdraws: (before, after, clock) =>
    before !== undefined && !isExpired(before, clock) && isChanged(before, after),
  secret: {
    without: (token) => ({ ...token, SecretID: '' }),
    from: ({ SecretID, CreateTime }, token) =>
      sameValue(CreateTime, token.CreateTime) ? { ...token, SecretID } : undefined,
  },
};

function isChanged<Row extends { readonly Hash: Uint8Array | null }>(before: Row, after?: Row) {
  return after === undefined || hashOf(after) !== hashOf(before);
}

function linkedRules<Row extends ACLPolicy | ACLRole>(
  name: string,
  table: Table<Row>,
  codec: Codec<Row>,
): RuleTable<Row> {
  return {
    ...{ name, table, codec, prefixes: [''] },
    idOf: ({ ID }) => ID,
    contentOf: hashOf,
    isShared: () => true,
    withdraws: (before, after) => before !== undefined && isChanged(before, after),
  };
}

const ENTRIES: RuleTable<ConfigEntryRow> = {
  name: 'entries',
  table: configEntriesTable,
  prefixes: [SERVICE_INTENTIONS, EXPORTED_SERVICES, SHAPE_KIND].map((kind) =>
    compoundKey(kind, ''),
  ),
  codec: struct({
    Kind: str,
    Name: str,
    body: bytes,
    ...RaftIndex.fields,
  }) as Codec<ConfigEntryRow>,
  idOf: (row) => configEntriesTable.key(row),
  contentOf: (row) => configEntryFields({ ...row, CreateIndex: 0, ModifyIndex: 0 }),
  isShared,
  withdraws(before, after) {
    if ((before ?? after)?.Kind !== SERVICE_INTENTIONS) return false;
    const [earlier, later] = [readEntry(before), readEntry(after)];
    return hasRuleOfItsOwn(earlier, later, 'deny') || hasRuleOfItsOwn(later, earlier, 'allow');
  },
};

function readEntry(row: ConfigEntryRow | undefined): ServiceIntentions {
  return row ? decodedEntryBody(ServiceIntentions, row.body) : ServiceIntentions.zero();
}

/** Whether `one` has an intention that `other` lacks. Those with the action `except` do not count. */
function hasRuleOfItsOwn(one: ServiceIntentions, other: ServiceIntentions, except: string) {
  const counted = ({ Sources, JWT }: ServiceIntentions) =>
    Iterator.from(Sources ?? [])
      .filter(({ Action }) => Action !== except)
      .map(({ Name, Peer, Action, Permissions }) =>
        JSON.stringify([Name, Peer, Action, Permissions, JWT]),
      );
  let others: ReadonlySet<string> | undefined;
  return counted(one).some((rule) => {
    others ??= new Set(counted(other));
    return !others.has(rule);
  });
}

const RECORD = {
  table: systemMetadataTable,
  codec: SystemMetadataEntry,
  idOf: ({ Key }: SystemMetadataEntry) => Key.toLowerCase(),
} as const;

/** Each of these rows is a withdrawal. */
const LEDGERS: RuleTable<SystemMetadataEntry> = {
  ...RECORD,
  name: 'ledgers',
  prefixes: [ROWS.withdrawals.prefix, ROWS.expulsions.prefix],
  contentOf: ({ Value }) => Value,
  isShared: () => true,
  isMerged: true,
  withdraws: (before, after) => after !== undefined && after.Value !== before?.Value,
};

/** One row that lists the removed places, among other things. */
function removals(
  { name }: { readonly name: string },
  isOfPrimary: boolean,
  readRemoved: (row: SystemMetadataEntry) => readonly string[],
): RuleTable<SystemMetadataEntry> {
  const removedIn = (row?: SystemMetadataEntry) => (row?.Key === name ? readRemoved(row) : []);
  return {
    ...{ ...RECORD, name, prefixes: [name] },
    contentOf: removedIn,
    isShared: () => isOfPrimary,
    withdraws: (before, after) => removedIn(after).some((one) => !removedIn(before).includes(one)),
  };
}

export const RULE_TABLES = [
  TOKENS,
  linkedRules('policies', aclPoliciesTable, ACLPolicy),
  linkedRules('roles', aclRolesTable, ACLRole),
  ENTRIES,
  LEDGERS,
  removals(ROWS.charter, true, (row) => checkedRow(row, ROWS.charter).charter.Removed),
  removals(ROWS.sites, false, (row) =>
    (checkedRow(row, ROWS.sites).sites ?? []).flatMap(([name, { removed }]) =>
      removed ? name : [],
    ),
  ),
] as readonly unknown[] as readonly RuleTable[];
