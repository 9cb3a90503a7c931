/**
 * Merges the present store with a snapshot that is being restored, so that a restore does not turn
 * back who is a member. The present members, their tokens, and all expulsions and removals stay.
 *
 * A member that only the snapshot has comes back, because the present store may be one that has
 * just been founded again. It stays out only if it was expelled or removed, or has a successor.
 */

import { GLOBAL_MANAGEMENT } from '../../acl/builtin.ts';
import type { ACLPolicy, ACLToken } from '../../model/acl/acl.ts';
import { policyHash, tokenHash } from '../../model/acl/hash.ts';
import { hostUseOf } from '../../model/acl/host-access.ts';
import { MANAGEMENT_PURPOSE, purposeOf } from '../../model/acl/token-purpose.ts';
import type { SystemMetadataEntry } from '../../model/cluster/system-metadata.ts';
import type { FederationState } from '../../model/federation/federation-state.ts';
import type { Expulsion } from '../../model/federation/membership.ts';
import { fateOf, ROWS } from '../../state/rows/table.ts';
import { policyByName } from '../../state/store/read/acl.ts';
import { checkedRecordIn, checkedRow } from '../../state/store/read/checked-record.ts';
import { systemMetadata } from '../../state/store/read/small-tables.ts';
import * as tables from '../../state/store/tables.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { charterIn } from '../charter/charter.ts';
import { isNewer } from '../charter/order.ts';
import { authorityPolicy, DISCOVERY_POLICY } from '../joining/access.ts';
import { isSuperseded } from '../secrets/managed-tokens.ts';
import { merged, sharedSecretsIn } from '../secrets/shared-secrets.ts';
import { retiredIn } from '../withdrawals/secrets.ts';
import { digestOf } from './digest.ts';
import { holderOf, invitedDatacenters } from './holders.ts';
import {
  expulsionsIn,
  keptTokensIn,
  keyOf,
  type MemberNode,
  memberIn,
  mergedExpulsions,
} from './records.ts';

const MANAGED_POLICY = /^(agent-ca-|federation-(replication$|discovery$|gateway-))/;

export interface Restoring {
  readonly datacenter: string;
  readonly present: StoreReader;
  /** The store of the snapshot. Only the tables of `RestoredTables` need to be loaded. */
  readonly snapshot: StoreReader;
  /**
   * The secret of the token with which the operator restores. If that is a management token, it
   * survives the restore.
   */
  readonly caller: string;
}

/** All rows of these tables after the restore. */
export interface RestoredTables {
  readonly metadata: readonly SystemMetadataEntry[];
  readonly policies: readonly ACLPolicy[];
  readonly tokens: readonly ACLToken[];
  readonly federationStates: readonly FederationState[];
}

interface Merge extends Restoring {
  readonly expulsions: readonly Expulsion[];
  readonly removed: readonly string[];
}

export function restoredTables(restoring: Restoring): RestoredTables {
  const { present, snapshot } = restoring;
  const [now, then] = [charterIn(present), charterIn(snapshot)];
  const merge = {
    ...restoring,
    expulsions: mergedExpulsions(expulsionsIn(present), expulsionsIn(snapshot)),
    removed: (isNewer(then, now) ? then : now).Removed,
  };
  const { policies, renamed } = restoredPolicies(merge);
  return {
    metadata: restoredMetadata(merge),
    policies,
    tokens: restoredTokens(merge, renamed),
    federationStates: restoredStates(merge),
  };
}

function restoredMetadata(merge: Merge): readonly SystemMetadataEntry[] {
  const { present, snapshot, expulsions } = merge;
  const authority = (reader: StoreReader) => checkedRecordIn(reader, ROWS.authority)?.keyPem;
  // The snapshot's members and keys come back only if it has the same CA. Otherwise they are those
  // of another datacenter, or have been replaced. The private keys are compared, because every
  // datacenter has the certificate, and a token with which to restore.
  const isSameAuthority = authority(present) === authority(snapshot);
  const returns = ({ Key }: SystemMetadataEntry): boolean => {
    const kept = fateOf(Key).onSnapshotRestore;
    return kept === 'present-or-own' ? isSameAuthority : kept !== 'present';
  };
  const isExpelledNode = (row: SystemMetadataEntry): boolean =>
    row.Key.startsWith(ROWS.members.prefix) &&
    expulsions.some((one) => isOf(one, merge.datacenter, checkedRow(row, ROWS.members)));
  const stays = ({ Key }: SystemMetadataEntry): boolean =>
    !['snapshot', 'compared'].includes(fateOf(Key).onSnapshotRestore);
  const rows = [
    ...snapshot.scan(tables.systemMetadataTable, '').filter(returns),
    ...present.scan(tables.systemMetadataTable, '').filter(stays),
    ...(isSameAuthority ? mergeSites(merge) : []),
  ];
  return lastOfEach(rows, ({ Key }) => Key.toLowerCase()).filter((row) => !isExpelledNode(row));
}

/**
 * Returns the row of the sites with the later entry of each, if the snapshot has any later one. That
 * needs no lineage, and so also holds on an image that has none.
 */
function mergeSites({ present, snapshot }: Merge): readonly SystemMetadataEntry[] {
  const row = systemMetadata(snapshot, ROWS.sites.name).result;
  const now = checkedRecordIn(present, ROWS.sites);
  if (row === null || now === null) return [];
  const versions = new Map(now.sites?.map(([name, { version }]) => [name, version]));
  const later = (checkedRow(row, ROWS.sites).sites ?? []).filter(
    ([name, { version }]) => version > (versions.get(name) ?? 0),
  );
  if (later.length === 0) return [];
  const { sites } = merged(sharedSecretsIn(present), { sites: later });
  return [{ ...row, Value: JSON.stringify({ ...now, sites }) }];
}

function isOf({ Datacenter, Node, Key, AtMs }: Expulsion, datacenter: string, node: MemberNode) {
  if (Key !== '') return Key === keyOf(node);
  return Datacenter === datacenter && Node === node.name && node.sinceMs < AtMs;
}

/**
 * Merges the ACL policies of the snapshot with the current ones that `mobius start` manages. A
 * managed policy that was created again gets its old ID, to which the snapshot's tokens link.
 */
function restoredPolicies({ present, snapshot, expulsions, removed }: Merge) {
  const isManaged = (policy: ACLPolicy): boolean =>
    MANAGED_POLICY.test(policy.Name) || holderOf(policy) !== undefined;
  const ended = new Set(expulsions.flatMap(({ Policies }) => Policies));
  const ofRemoved = new Set(removed.map((name) => authorityPolicy(name, '').Name));
  const isRevoked = revokedRule(present, snapshot);
  const before = snapshot
    .scan(tables.aclPoliciesTable, '')
    .filter((policy) => !(isManaged(policy) && ended.has(policy.ID)) && !isRevoked(policy))
    .filter(({ Name }) => !ofRemoved.has(Name));
  const ids = new Map(before.map(({ Name, ID }) => [Name.toLowerCase(), ID]));
  const renamed = new Map<string, string>();
  const kept = present
    .scan(tables.aclPoliciesTable, '')
    .filter(isManaged)
    .map((policy) => {
      const ID = ids.get(policy.Name.toLowerCase()) ?? policy.ID;
      if (ID === policy.ID) return policy;
      renamed.set(policy.ID, ID);
      return { ...policy, ID, Hash: policyHash({ ...policy, ID }) };
    });
  return { policies: lastOfEach([...before, ...kept], ({ ID }) => ID), renamed };
}

/**
 * Returns a test of whether a policy of the snapshot gave a host a right (`permit`) that has been
 * revoked since. A store that was founded again lacks all such policies without any revocation; it
 * is recognised by another ID of the discovery policy.
 */
function revokedRule(present: StoreReader, snapshot: StoreReader): (policy: ACLPolicy) => boolean {
  const sharedId = (reader: StoreReader) => policyByName(reader, DISCOVERY_POLICY.Name).result?.ID;
  const isContinued = sharedId(present) === sharedId(snapshot);
  return ({ Name, Description }) =>
    isContinued && hostUseOf(Description) !== undefined && !policyByName(present, Name).result;
}

function restoredTokens(merge: Merge, renamed: ReadonlyMap<string, string>): readonly ACLToken[] {
  const { present, snapshot, caller } = merge;
  const marked = new Set(keptTokensIn(present));
  const isCaller = (token: ACLToken) => token.SecretID === caller && hasAllRights(token);
  const isFirst = (token: ACLToken) =>
    purposeOf(token) === MANAGEMENT_PURPOSE && hasAllRights(token);
  const kept = present
    .scan(tables.aclTokensTable, '')
    .filter((one) => holderOf(one) || marked.has(one.AccessorID) || isFirst(one) || isCaller(one))
    .map((token) => relinked(token, renamed));
  const bySecret = new Map(kept.map((token) => [token.SecretID, token]));
  const isFirstReplaced = kept.some(isCaller) && !kept.some(isFirst);
  const isOver = overRule(merge, kept);
  const before = snapshot.scan(tables.aclTokensTable, '').filter((token) => {
    const same = bySecret.get(token.SecretID);
    if (same !== undefined) return same.AccessorID !== token.AccessorID;
    return !(isFirstReplaced && isFirst(token)) && !isOver(token);
  });
  // A datacenter that was set up again from its files has the same token secrets under new accessor
  // IDs. The snapshot's tokens win then, because the other datacenters know their IDs.
  const all = lastOfEach([...kept, ...before], ({ SecretID }) => SecretID);
  const retired = new Set([...retiredIn(present), ...retiredIn(snapshot)]);
  const isKept = (token: ACLToken) => bySecret.get(token.SecretID) === token;
  const ordered = [...all.filter((token) => !isKept(token)), ...all.filter(isKept)];
  return lastOfEach(ordered, ({ AccessorID }) => AccessorID).filter(
    ({ SecretID }) => bySecret.has(SecretID) || !retired.has(digestOf(SecretID)),
  );
}

/** Returns a test of whether a token that only the snapshot has was revoked, or has a successor. */
function overRule(merge: Merge, kept: readonly ACLToken[]): (token: ACLToken) => boolean {
  const { present, expulsions, removed, datacenter: own } = merge;
  const ended = new Set(expulsions.flatMap(({ Tokens }) => Tokens));
  const purposes = new Set(kept.map(purposeOf));
  const invited = invitedDatacenters(present);
  const rotated = sharedSecretsIn(present);
  return (token) => {
    if (ended.has(token.AccessorID) || isSuperseded(rotated, token)) return true;
    const holder = holderOf(token);
    if (holder === undefined) return false;
    const { datacenter, node } = holder;
    if (purposes.has(purposeOf(token)) || removed.includes(datacenter)) return true;
    // A restore may expel a server without knowing its name. The tokens that all servers of a
    // datacenter share name no node either, and must not be taken for that server's.
    const isOfHolder = (one: Expulsion) => one.Datacenter === datacenter && one.Node === node;
    if (node !== '' && expulsions.some(isOfHolder)) return true;
    if (!token.Local) return invited.includes(datacenter);
    return datacenter === own && memberIn(present, node) !== undefined;
  };
}

function hasAllRights({ Policies }: ACLToken): boolean {
  return Policies?.some(({ ID }) => ID === GLOBAL_MANAGEMENT.ID) ?? false;
}

function relinked(token: ACLToken, renamed: ReadonlyMap<string, string>): ACLToken {
  if (!token.Policies?.some(({ ID }) => renamed.has(ID))) return token;
  const Policies = token.Policies.map((link) => ({ ...link, ID: renamed.get(link.ID) ?? link.ID }));
  return { ...token, Policies, Hash: tokenHash({ ...token, Policies }) };
}

/**
 * Merges the federation states. The present ones win, because they have the gateway addresses that
 * work.
 */
function restoredStates({ present, snapshot, removed }: Merge): readonly FederationState[] {
  const before = snapshot
    .scan(tables.federationStatesTable, '')
    .filter(({ Datacenter }) => !removed.includes(Datacenter));
  const rows = [...before, ...present.scan(tables.federationStatesTable, '')];
  return lastOfEach(rows, ({ Datacenter }) => Datacenter.toLowerCase());
}

function lastOfEach<Row>(rows: readonly Row[], keyOfRow: (row: Row) => string): readonly Row[] {
  return [...new Map(rows.map((row) => [keyOfRow(row), row])).values()];
}
