/**
 * Brings lost members, permits and secrets back when `snapshot restore` runs on a datacenter that
 * has gone back in time.
 *
 * An ordinary restore keeps the present members, permits and secrets, because they are newer than
 * those of the snapshot. On an old image they are older, and keeping them would let a removed site
 * back in. So this file first computes the state that the datacenter would have if it had never
 * gone back. The restore then applies its usual rules to that state.
 *
 *     common past ---+--- lost changes --- snapshot
 *                    +--- changes since the revert --- present
 *
 * A row with an index above the branch point was written on one side only. If the present has
 * changed it since the revert, that change stays. Every other row is created, changed or deleted as
 * in the snapshot.
 */

import type { ACLPolicy, ACLToken } from '../../model/acl/acl.ts';
import { hostUseOf } from '../../model/acl/host-access.ts';
import { purposeOf } from '../../model/acl/token-purpose.ts';
import type { SystemMetadataEntry } from '../../model/cluster/system-metadata.ts';
import { fateOf, ROWS } from '../../state/rows/table.ts';
import { policyByName } from '../../state/store/read/acl.ts';
import { checkedRecordIn } from '../../state/store/read/checked-record.ts';
import { systemMetadata } from '../../state/store/read/small-tables.ts';
import { Store } from '../../state/store/store.ts';
import type { Table } from '../../state/store/table.ts';
import * as tables from '../../state/store/tables.ts';
import type { StoreReader, StoreView } from '../../state/store/view.ts';
import type { RestoredTables } from '../members/restoring.ts';
import {
  merged,
  type SharedSecrets,
  secretsOfDatacenter,
  sharedSecretsIn,
} from '../secrets/shared-secrets.ts';
import { provesSuccession } from '../secrets/succession.ts';
import { findBranchIndex, readEpochs } from './branch.ts';
import { readNeighbour } from './records.ts';

export interface CatchUp {
  readonly datacenter: string;
  readonly present: StoreView;
  readonly snapshot: StoreView;
  /** The secret of the token with which the operator restores. That token is not deleted here. */
  readonly caller: string;
}

interface Branches extends CatchUp {
  readonly branchIndex: number;
}

interface Indexed {
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

/**
 * The state that a restore must treat as the present. Usually that is `present` itself. If the
 * snapshot has lost changes, it is a merged state, with only the tables that a restore keeps.
 */
export function catchUpPresent(given: CatchUp): StoreReader {
  const { present, snapshot, caller } = given;
  const branchIndex = findBranchIndex(readEpochs(present), readEpochs(snapshot));
  if (branchIndex === undefined) return dropPermitsOfImage(given);
  const branches = { branchIndex, ...given };
  // The operators of other datacenters can restore here too. A snapshot that does not prove to be
  // this datacenter's own must not replace its keys and tokens, so only its permits count.
  const isOwn = hasOwnAuthority(given);
  const takesAccess = (row: ACLPolicy | ACLToken): boolean => isOwn || isOfPermit(row);
  const policies = mergeTable(branches, tables.aclPoliciesTable, takesAccess);
  return buildReader({
    metadata: isOwn ? mergeMetadata(branches) : mergeWithoutAuthority(branches),
    // Both sides may have created a policy of one name.
    policies: [...new Map(policies.map((one) => [one.Name.toLowerCase(), one])).values()],
    tokens: mergeTable(
      branches,
      tables.aclTokensTable,
      (token) => takesAccess(token) && token.SecretID !== caller,
    ),
    federationStates: mergeTable(branches, tables.federationStatesTable, () => isOwn),
  });
}

/** Whether the snapshot has this datacenter's certificate authority, or a proven successor of it. */
function hasOwnAuthority({ datacenter, present, snapshot }: CatchUp): boolean {
  const now = checkedRecordIn(present, ROWS.authority);
  const then = checkedRecordIn(snapshot, ROWS.authority);
  if (now?.keyPem === then?.keyPem) return true;
  return now !== null && then !== null && provesSuccession(datacenter, then, now.certPem);
}

function isOfPermit(row: ACLPolicy | ACLToken): boolean {
  return hostUseOf(purposeOf(row)) !== undefined;
}

/**
 * Merges one table of the snapshot into that of the present. Rows for which `follows` is false stay
 * as they are. The present rows come last, so they win where a caller removes duplicates.
 */
function mergeTable<Row extends Indexed>(
  { present, snapshot, branchIndex }: Branches,
  table: Table<Row>,
  follows: (row: Row) => boolean,
): readonly Row[] {
  const findIn = (reader: StoreReader, row: Row) => reader.first(table, table.key(row));
  const created = snapshot
    .scan(table, '')
    .filter((row) => row.CreateIndex > branchIndex && follows(row) && !findIn(present, row));
  const remaining = present.scan(table, '').flatMap((row) => {
    if (row.ModifyIndex > branchIndex) {
      // The raised index keeps this change newer than the branch point of a second restore.
      return [{ ...row, ModifyIndex: Math.max(row.ModifyIndex, snapshot.appliedIndex + 1) }];
    }
    const later = follows(row) ? findIn(snapshot, row) : row;
    return later === undefined ? [] : [later];
  });
  return [...created, ...remaining];
}

function mergeMetadata(branches: Branches): readonly SystemMetadataEntry[] {
  const { present } = branches;
  const table = tables.systemMetadataTable;
  // Rows that no restore brings back stay away here too: an invitation may have been used since.
  const follows = (row: SystemMetadataEntry): boolean =>
    fateOf(row.Key).forgottenOn !== 'new-servers' || Boolean(present.first(table, table.key(row)));
  return addSecrets(branches, mergeTable(branches, table, follows), findLaterSecrets(branches));
}

/**
 * Merges only the secrets, for a datacenter that has rotated its certificate authority since the
 * revert and so cannot prove the snapshot to be its own. Removed sites and replaced tokens must
 * stay invalid all the same. Any datacenter may send such entries, so they need no proof.
 */
function mergeWithoutAuthority(branches: Branches): readonly SystemMetadataEntry[] {
  const { gossip, management, sites, datacenters } = findLaterSecrets(branches);
  return addSecrets(branches, branches.present.scan(tables.systemMetadataTable, ''), {
    gossip,
    management,
    sites,
    datacenters: datacenters.map(([name, { tokens }]) => [name, { tokens }] as const),
  });
}

/**
 * The snapshot's secrets that have a higher version than the present ones. At equal versions the
 * present wins: the operator has repeated a rotation or an invitation since the revert.
 */
function findLaterSecrets({ present, snapshot }: Branches): SharedSecrets {
  const now = sharedSecretsIn(present);
  const then = sharedSecretsIn(snapshot);
  const sites = new Map(now.sites);
  const keepLater = <Entry extends { readonly version: number }>(entry?: Entry, known?: Entry) =>
    (entry?.version ?? 0) > (known?.version ?? 0) ? entry : undefined;
  return {
    gossip: keepLater(then.gossip, now.gossip),
    management: keepLater(then.management, now.management),
    mesh: then.mesh,
    rotation: keepLater(then.rotation, now.rotation),
    sites: then.sites?.filter(([name, site]) => keepLater(site, sites.get(name))),
    datacenters: then.datacenters.map(([name, secrets]) => {
      const tokens = keepLater(secrets.tokens, secretsOfDatacenter(now, name)?.tokens);
      return [name, { ...secrets, tokens }] as const;
    }),
  };
}

/**
 * Replaces the rows of the shared secrets and of the sites with merged ones. Each holds many
 * entries with versions of their own, so taking either side's whole row would lose the other's
 * changes.
 */
function addSecrets(
  { present, snapshot }: Branches,
  rows: readonly SystemMetadataEntry[],
  later: SharedSecrets,
): readonly SystemMetadataEntry[] {
  const { sites, ...secrets } = merged(sharedSecretsIn(present), later);
  const records = new Map<string, object>([
    [ROWS.sharedSecrets.name, secrets],
    [ROWS.sites.name, { ...checkedRecordIn(present, ROWS.sites), sites }],
  ]);
  const replaced = [...records].flatMap(([name, record]) => {
    const row = rows.find(({ Key }) => Key === name) ?? systemMetadata(snapshot, name).result;
    return row === null ? [] : [{ ...row, Value: JSON.stringify(record) }];
  });
  return [...rows.filter(({ Key }) => !records.has(Key)), ...replaced];
}

/**
 * Handles a reverted primary that is restored from the snapshot of a secondary. The indexes in that
 * snapshot belong to another Raft log, so its rows cannot be merged by index. This only deletes the
 * permits from before the revert that the secondary no longer has. Any other snapshot changes
 * nothing.
 */
function dropPermitsOfImage({ datacenter, present, snapshot }: CatchUp): StoreReader {
  const stamp = readNeighbour(snapshot, datacenter).seen?.stamp;
  if (stamp === undefined) return present;
  const seen = [...stamp.earlier, [stamp.epoch, stamp.changeIndex] as const];
  const branchIndex = findBranchIndex(readEpochs(present), seen);
  if (branchIndex === undefined) return present;
  const policies = present.scan(tables.aclPoliciesTable, '');
  const ended = new Set(
    policies
      .filter((one) => isOfPermit(one) && one.ModifyIndex <= branchIndex)
      .filter(({ Name }) => !policyByName(snapshot, Name).result)
      .map(purposeOf),
  );
  const stays = (row: ACLPolicy | ACLToken): boolean => !ended.has(purposeOf(row));
  return buildReader({
    metadata: present.scan(tables.systemMetadataTable, ''),
    policies: policies.filter(stays),
    tokens: present.scan(tables.aclTokensTable, '').filter(stays),
    federationStates: present.scan(tables.federationStatesTable, ''),
  });
}

function buildReader(rows: RestoredTables): StoreReader {
  const store = new Store();
  const loading = store.load(0);
  for (const row of rows.metadata) loading.put(tables.systemMetadataTable, row);
  for (const row of rows.policies) loading.put(tables.aclPoliciesTable, row);
  for (const row of rows.tokens) loading.put(tables.aclTokensTable, row);
  for (const row of rows.federationStates) loading.put(tables.federationStatesTable, row);
  store.publish();
  return store.view();
}
