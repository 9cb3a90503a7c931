/**
 * Removes what is left of expelled nodes: their votes, catalog entries, tokens, policies and
 * invitations. The leader repeats this when needed, since a restored snapshot or another datacenter
 * may bring an expulsion whose node is still listed.
 */

import { holderOf } from '../../federation/members/holders.ts';
import {
  deleteMember,
  expulsionsIn,
  isByRestore,
  keyOf,
  memberIn,
} from '../../federation/members/records.ts';
import { retireSecrets } from '../../federation/withdrawals/secrets.ts';
import type { ACLToken } from '../../model/acl/acl.ts';
import { ACLPolicyBatchDeleteRequest, ACLTokenBatchDeleteRequest } from '../../model/acl/acl.ts';
import type { Described } from '../../model/acl/token-purpose.ts';
import { DeregisterRequest } from '../../model/catalog/catalog.ts';
import type { Member } from '../../model/cluster/member.ts';
import { isForNode } from '../../model/federation/invitation.ts';
import type { Expulsion } from '../../model/federation/membership.ts';
import { COMMAND_TYPES } from '../../state/fsm/command-types.ts';
import { nodeByName } from '../../state/store/index.ts';
import { policyById, tokenByAccessor } from '../../state/store/read/acl.ts';
import type { StoreReader, StoreView } from '../../state/store/view.ts';
import { type InvitationRecord, storedInvitations, storeInvitation } from '../joining/records.ts';
import { endBlockGrants } from './blocks.ts';
import type { MembersDeps } from './deps.ts';

type Place = Pick<Expulsion, 'Datacenter' | 'Node'>;

/** Whether the token was made for this node, or grants nothing but the rights of this node. */
export function isTokenOfNode({ Datacenter, Node }: Place, token: ACLToken): boolean {
  if (isMadeFor({ Datacenter, Node }, token)) return true;
  const { Policies, Roles, ServiceIdentities, TemplatedPolicies, NodeIdentities, Rules } = token;
  const hasMore = [Policies, Roles, ServiceIdentities, TemplatedPolicies, Rules].some(
    (grants) => grants?.length,
  );
  const identities = NodeIdentities ?? [];
  return (
    !hasMore &&
    identities.length > 0 &&
    identities.every((one) => one.NodeName.toLowerCase() === Node && one.Datacenter === Datacenter)
  );
}

/** What all servers of a datacenter share names no node, and is not made for the empty name. */
export function isMadeFor({ Datacenter, Node }: Place, object: Described) {
  const holder = holderOf(object);
  return Node !== '' && holder?.datacenter === Datacenter && holder.node === Node;
}

/**
 * The invitations that end with an expulsion: those for the node's name, and the unused ones that
 * it may have made. A server knows all tokens, so it may have made any invitation that its
 * datacenter has stored or asked for.
 */
export function invitationsOf(view: StoreReader, expulsion: Expulsion, nowMs: number) {
  const { Datacenter, Node, Role, Tokens } = expulsion;
  const isMadeBy = ({ maker }: InvitationRecord): boolean =>
    Role === 'server'
      ? (maker?.datacenters.includes(Datacenter) ?? true)
      : Tokens.includes(maker?.accessorId ?? '');
  const isFor = ({ kind, name, maker }: InvitationRecord): boolean =>
    isForNode(kind) && name === Node && (maker?.datacenters.includes(Datacenter) ?? true);
  return storedInvitations(view)
    .filter((one) => one.revoked === undefined && nowMs < one.expiresAtMs)
    .filter((one) => isFor(one) || (one.used === undefined && isMadeBy(one)));
}

/**
 * Revokes the invitations of an expelled node. Call it only when the expulsion is new: later
 * invitations have nothing to do with that node.
 */
export async function revokeInvitationsOf(deps: MembersDeps, expulsion: Expulsion): Promise<void> {
  const revoked = `with the expulsion of ${expulsion.Node}`;
  for (const one of invitationsOf(deps.store.view(), expulsion, deps.clock.now())) {
    await storeInvitation(deps.raftApply, { ...one, revoked });
  }
}

/**
 * Whether an expelled node still has a membership, a Raft vote, a catalog entry, a token or a
 * policy here, which `clearExpelled` would remove.
 */
export function hasRemains(deps: MembersDeps): boolean {
  return expulsionsIn(deps.store.view()).some((expulsion) => {
    const { tokens, PolicyIDs } = accessOf(deps, expulsion);
    const { isMember, isServer, isRegistered } = placesOf(deps, expulsion);
    return isMember || isServer || isRegistered || tokens.length > 0 || PolicyIDs.length > 0;
  });
}

/**
 * Removes the memberships, Raft votes, catalog entries, tokens and policies of all expelled nodes.
 * Only the actor `member-record`, which makes all changes of membership, calls it.
 */
export async function clearExpelled(deps: MembersDeps): Promise<void> {
  for (const expulsion of expulsionsIn(deps.store.view())) {
    await clearNode(deps, expulsion);
    await clearAccess(deps, expulsion);
  }
}

/**
 * Says whether the expelled node is still a member, a Raft server, or in the catalog. Another host
 * may have taken its name, so key and node ID are compared.
 */
function placesOf(deps: MembersDeps, { Datacenter, Node, NodeID, Key }: Expulsion) {
  const view = deps.store.view();
  const isLocal = Datacenter === deps.datacenter;
  const member = memberIn(view, Node);
  const isRemovable = isLocal && NodeID !== '' && NodeID !== deps.nodeId;
  return {
    isMember: isLocal && member !== undefined && keyOf(member) === Key,
    isServer:
      isRemovable && deps.consensus.view().configuration.servers.some(({ id }) => id === NodeID),
    isRegistered: isRemovable && nodeByName(view, Node)?.ID === NodeID,
  };
}

/**
 * Removes an expelled node from the members, Raft and the catalog. Each write takes time, in which
 * another host may take the name, so the node is looked up again before the next.
 */
async function clearNode(deps: MembersDeps, expulsion: Expulsion): Promise<void> {
  const { Node, NodeID } = expulsion;
  const places = () => placesOf(deps, expulsion);
  if (places().isMember) await deleteMember(deps.raftApply, Node);
  if (places().isServer) await deps.consensus.removeServer(NodeID, { prevIndex: 0 });
  if (places().isRegistered) await deregister(deps, Node);
}

/**
 * Returns the ACL tokens and policies of an expelled node that this datacenter must delete. Only
 * the primary deletes global ones.
 */
function accessOf({ store, role }: MembersDeps, expulsion: Expulsion) {
  const view = store.view();
  const tokens = expulsion.Tokens.flatMap((id) => tokenByAccessor(view, id).result ?? []).filter(
    (token) => (token.Local || role.isPrimary) && isTokenOfNode(expulsion, token),
  );
  const PolicyIDs = expulsion.Policies.filter((id) => {
    const policy = policyById(view, id).result;
    return role.isPrimary && policy !== null && isMadeFor(expulsion, policy);
  });
  return { tokens, PolicyIDs };
}

/**
 * Why a server should not ask for permits yet. When the primary hears of a restore, it ends those of the
 * lost servers, and with them all that a new host of such a name has set up meanwhile.
 */
export function findPermitObstacle(view: StoreView, { Datacenter, Node }: Place) {
  if (view.appliedIndex === 0) return 'this server has not got the data of its datacenter yet';
  const isPending = expulsionsIn(view).some(
    (one) =>
      one.Datacenter === Datacenter &&
      one.Node === Node.toLowerCase() &&
      isByRestore(one) &&
      one.Policies.some((id) => policyById(view, id).result !== null),
  );
  return isPending ? `the primary has not yet ended the permits of the lost ${Node}` : undefined;
}

async function clearAccess(deps: MembersDeps, expulsion: Expulsion): Promise<void> {
  const { raftApply } = deps;
  const { tokens, PolicyIDs } = accessOf(deps, expulsion);
  if (tokens.length > 0) {
    const secrets = tokens.map(({ SecretID }) => SecretID);
    await retireSecrets(deps, secrets);
    const TokenIDs = tokens.map(({ AccessorID }) => AccessorID);
    await raftApply(COMMAND_TYPES.ACLTokenDelete, ACLTokenBatchDeleteRequest, { TokenIDs });
  }
  if (PolicyIDs.length === 0) return;
  // Only while its permits are there: a later host of that name has the same owner in its intentions.
  await endBlockGrants(deps, expulsion);
  await raftApply(COMMAND_TYPES.ACLPolicyDelete, ACLPolicyBatchDeleteRequest, { PolicyIDs });
}

/**
 * The running members whose name the catalog has under the node ID of a former host, as after a
 * restore. Such an entry would stay healthy for ever, and the catalog would refuse the running
 * node.
 */
export function formerHosts(deps: MembersDeps): readonly string[] {
  return [...deps.lan().values()].filter((one) => isBlocked(deps, one)).map(({ name }) => name);
}

function isBlocked({ store }: MembersDeps, { name, status, tags }: Member): boolean {
  const view = store.view();
  const id = nodeByName(view, name)?.ID;
  const isOther = Boolean(id && tags['id'] && id !== tags['id']);
  return isOther && status === 'alive' && memberIn(view, name) !== undefined;
}

export async function clearFormerHosts(deps: MembersDeps): Promise<void> {
  for (const member of deps.lan().values()) {
    if (isBlocked(deps, member)) await deregister(deps, member.name);
  }
}

export async function deregister(deps: MembersDeps, Node: string): Promise<void> {
  const request = DeregisterRequest.of({ Datacenter: deps.datacenter, Node });
  await deps.raftApply(COMMAND_TYPES.Deregister, DeregisterRequest, request);
}
