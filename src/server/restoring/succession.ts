/**
 * Edits the state of a backup so that one new server succeeds the lost ones: expels them, drops
 * what they had begun, and finds the tokens that the new server needs.
 */

import { GLOBAL_MANAGEMENT_ID } from '../../acl/builtin.ts';
import { expires } from '../../acl/expiry.ts';
import { storedOrdersIn, writeOrders } from '../../federation/backups/records.ts';
import { charterIn, generationOf } from '../../federation/charter/charter.ts';
import { type TokenUse, tokenDescription } from '../../federation/joining/access.ts';
import { digestOf } from '../../federation/members/digest.ts';
import {
  deleteMember,
  expulsionsIn,
  keepToken,
  keyOf,
  type MemberNode,
  membersIn,
  writeExpulsion,
  writeMember,
} from '../../federation/members/records.ts';
import { MANAGEMENT_DESCRIPTION, ManagedTokens } from '../../federation/secrets/managed-tokens.ts';
import { type ACLToken, ACLTokenBatchDeleteRequest } from '../../model/acl/acl.ts';
import { type Described, purposeOf } from '../../model/acl/token-purpose.ts';
import { FederationStateRequest } from '../../model/federation/federation-state.ts';
import { Expulsion } from '../../model/federation/membership.ts';
import type { PresentFederation } from '../../model/federation/restore.ts';
import { COMMAND_TYPES } from '../../state/fsm/command-types.ts';
import { deleteRow } from '../../state/fsm/write-row.ts';
import { RENEWALS, type Renewal } from '../../state/rows/row.ts';
import { fateOf } from '../../state/rows/table.ts';
import { policies, tokenBySecret } from '../../state/store/read/acl.ts';
import { federationState, systemMetadataEntries } from '../../state/store/read/small-tables.ts';
import { silentLog } from '../../world/log/log.ts';
import { directoryUsesIn, writeDirectoryUses } from '../backups/share.ts';
import { allTokens, createManagedToken } from '../joining/access-writes.ts';
import { isMadeFor } from '../members/clearing.ts';
import { LineageKeeper } from '../primary/lineage.ts';
import { forgetConsents } from '../shares/restoring.ts';
import { hasAllRights } from './access.ts';
import type { Draft } from './draft.ts';
import { RestoreRefusal } from './refusal.ts';
import { deregisterServers, lostServers } from './servers.ts';

type Rows = Pick<Draft, 'store' | 'raftApply'>;

/** Deletes the stored rows that do not outlast this kind of restore. */
export async function forgetRows({ store, raftApply }: Rows, renewal: Renewal): Promise<void> {
  const reached: readonly string[] = RENEWALS.slice(0, RENEWALS.indexOf(renewal) + 1);
  for (const row of systemMetadataEntries(store.view()).result) {
    if (reached.includes(fateOf(row.Key).forgottenOn)) await deleteRow(raftApply, row);
  }
}

/**
 * Drops the invitations and the consents of shares, which may have been used since the backup, and
 * the changes that were under way. The settings of which datacenters keep backups, and the recovery
 * keys, stay.
 */
export async function forgetUnfinished(draft: Rows): Promise<void> {
  const { store, raftApply } = draft;
  const [orders, uses] = [storedOrdersIn(store.view()), directoryUsesIn(store.view())];
  await forgetRows(draft, 'new-servers');
  await forgetConsents(store.view(), raftApply);
  // The result, which has counted the orders that were served, is gone.
  if (orders.ordered > 0) await writeOrders(raftApply, { ...orders, ordered: 0 });
  // The records of where the backup directory was mounted stay, without their node names: the new
  // server has saved nothing yet, but must find the same network share.
  const ofLost = uses.map((use) => ({ ...use, node: '' }));
  if (ofLost.length > 0) await writeDirectoryUses(raftApply, ofLost);
}

/**
 * Expels the lost servers in the loaded backup, so that they are refused even if their hosts
 * return, and makes `successor` a member. Their node names can be used again.
 */
export async function replaceServers(
  draft: Draft,
  datacenter: string,
  lostIds: readonly string[],
  successor: MemberNode,
): Promise<void> {
  const { store, raftApply, clock } = draft;
  const nodes = lostServers(draft);
  const members = membersIn(store.view()).filter(({ role }) => role === 'server');
  const idOf = (name: string): string => nodes.find(({ Node }) => Node === name)?.ID ?? '';
  const lost = [
    ...members.map((one) => ({ Node: one.name, NodeID: idOf(one.name), Key: keyOf(one) })),
    ...lostIds
      .filter((id) => !members.some(({ name }) => idOf(name) === id))
      .map((NodeID) => ({
        Node: nodes.find(({ ID }) => ID === NodeID)?.Node ?? '',
        NodeID,
        Key: '',
      })),
  ];
  for (const one of lost) {
    const own = { ID: digestOf(one.Key + one.NodeID).slice(0, 16), AtMs: Math.floor(clock.now()) };
    const isOwn = (object: Described) => isMadeFor({ ...one, Datacenter: datacenter }, object);
    // The primary deletes the lost server's global tokens by these accessor IDs.
    const Tokens = allTokens(store.view())
      .filter(isOwn)
      .map(({ AccessorID }) => AccessorID);
    // What its blocks have allowed ends with its permits. A successor of its name goes on with both.
    const isSucceeded = one.Node.toLowerCase() === successor.name.toLowerCase();
    const permits = isSucceeded ? [] : policies(store.view()).result.filter(isOwn);
    const expulsion = Expulsion.of({
      ...one,
      ...own,
      Tokens,
      Policies: permits.map(({ ID }) => ID),
      Datacenter: datacenter,
      Role: 'server',
    });
    await writeExpulsion(raftApply, expulsion);
  }
  const expelled = new Set(expulsionsIn(store.view()).map(({ Key }) => Key));
  const gone = membersIn(store.view()).filter((one) => expelled.has(keyOf(one)));
  for (const { name } of gone) await deleteMember(raftApply, name);
  await writeMember(raftApply, successor);
  const names = [...nodes.map(({ Node }) => Node), ...gone.map(({ name }) => name), successor.name];
  const descriptions = names.map((name) => tokenDescription(datacenter, `agent ${name}`));
  await deleteTokens(draft, (token) => descriptions.includes(purposeOf(token)));
  await deregisterServers(draft);
  const state = federationState(store.view(), datacenter).result;
  if (state === null) return;
  const State = { ...state, MeshGateways: null };
  const request = FederationStateRequest.of({ Op: 'upsert', State });
  await raftApply(COMMAND_TYPES.FederationState, FederationStateRequest, request);
}

export async function deleteTokens(draft: Draft, isMeant: (token: ACLToken) => boolean) {
  const TokenIDs = allTokens(draft.store.view())
    .filter(isMeant)
    .map(({ AccessorID }) => AccessorID);
  if (TokenIDs.length === 0) return;
  await draft.raftApply(COMMAND_TYPES.ACLTokenDelete, ACLTokenBatchDeleteRequest, { TokenIDs });
}

export function secretFor({ store }: Draft, datacenter: string, use: TokenUse): string {
  const token = new ManagedTokens(store.view()).present(tokenDescription(datacenter, use));
  if (token !== undefined) return token.SecretID;
  throw new RestoreRefusal(`the backup has no ${use} token of ${datacenter}: take another one`);
}

/**
 * The operator's token: `held` if it still has all rights, else the federation's management token,
 * else a new one.
 */
export async function operatorSecret(
  deps: Draft & { readonly datacenter: string },
  role: 'primary' | 'secondary',
  held: string,
): Promise<string> {
  const view = deps.store.view();
  const known = [
    held === '' ? null : tokenBySecret(view, held).result,
    new ManagedTokens(view).present(MANAGEMENT_DESCRIPTION),
  ].find((token) => token && hasAllRights(token) && !expires(token));
  if (known) return known.SecretID;
  const token = await createManagedToken(deps, {
    Description: MANAGEMENT_DESCRIPTION,
    Policies: [{ ID: GLOBAL_MANAGEMENT_ID, Name: '' }],
    Local: role === 'secondary',
  });
  await keepToken(deps.raftApply, token.AccessorID);
  return token.SecretID;
}

/**
 * Records in a restored primary that an operator has chosen this state, so that the secondaries
 * replicate it although it is older than what they have.
 */
export function beginLineage(
  draft: Draft,
  datacenter: string,
  answers: readonly PresentFederation[],
): Promise<void> {
  const { store, clock, term, meta } = draft;
  // The secondaries compare this time with one from the lost primary's clock, so it must be later.
  const atMs = Math.max(clock.now(), ...answers.map(({ AtMs }) => AtMs + 1));
  const lineage = new LineageKeeper({
    ...draft,
    datacenter,
    clock: { now: () => atMs },
    consensus: { view: () => ({ term }), lastIndexUpTo: () => meta.Index },
    log: silentLog,
    mayRecord: () => true,
  });
  return lineage.restoring(async () => generationOf(charterIn(store.view())));
}
