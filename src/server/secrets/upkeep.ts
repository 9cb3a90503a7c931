/**
 * One round of the leader's task `secrets-upkeep`. It compares this datacenter's tokens, CA and
 * mesh roots with what the federation has recorded as current, creates what is missing, and ends
 * what has been replaced. This does not depend on a running rotation, so it also repairs a
 * datacenter that was offline, a deleted token, and a restored store.
 */

import { SECOND_MS } from '../../base/time.ts';
import { charterIn } from '../../federation/charter/charter.ts';
import { authorityPolicy, trustedAuthorities } from '../../federation/joining/access.ts';
import { pinOf } from '../../federation/joining/authority.ts';
import { memberIn } from '../../federation/members/records.ts';
import { secretsOfDatacenter, sharedSecretsIn } from '../../federation/secrets/shared-secrets.ts';
import {
  type Authority,
  presentAuthority,
  succeeds,
  successorOf,
} from '../../federation/secrets/succession.ts';
import { recoverManagementToken } from '../../migrations/server/management-token.ts';
import type { Member } from '../../model/cluster/member.ts';
import { policyByName } from '../../state/store/read/acl.ts';
import { pause } from '../../world/pause.ts';
import type { ChangesCa } from '../ca/changes.ts';
import { writePolicy } from '../joining/access-writes.ts';
import { storeAuthority, storedAuthority } from '../joining/records.ts';
import type { ChangesMembers } from '../members/changes.ts';
import { deliveryFor, keepReplicationToken, replicatedSuccessor } from './delivering.ts';
import {
  aliveIn,
  isRingChanged,
  learn,
  ownRing,
  type SecretsCaller,
  type SecretsDeps,
  takesPart,
  writesGlobally,
} from './keeping.ts';
import { keepMeshRoots } from './mesh-roots.ts';
import { createDueTokens, deletableTokens, deleteTokens } from './token-upkeep.ts';

/**
 * How long the gossip keys must be unchanged before they are recorded. Operators often run several
 * `keyring` commands in a row.
 */
const RING_REST_MS = SECOND_MS;

export type UpkeepDeps = SecretsCaller & ChangesMembers;

/**
 * Brings this datacenter's tokens, CA and mesh roots in line with what the federation has recorded.
 * With `wait`, it rejects instead of ending old secrets while a running node has not confirmed the
 * new ones.
 */
export async function keepSecrets(
  deps: UpkeepDeps & ChangesCa,
  nodes: 'wait' | 'go on',
): Promise<void> {
  const { datacenter, store, node } = deps;
  if (storedAuthority(store.view(), 'agent-ca') === undefined) return;
  if (charterIn(store.view()).Removed.includes(datacenter)) return;
  // This server's own copy of the state of the secrets, from its data directory, is merged first:
  // after a restore it is newer than the store's.
  await learn(deps, node.secrets.facts);
  await learn(deps, { datacenters: [[datacenter, {}]] });
  if (deps.role.isPrimary) await keepReplicationToken(deps, '');
  await keepAuthority(deps);
  await recoverManagementToken(deps);
  const tokens = await createDueTokens(deps);
  const successor = replicatedSuccessor(deps, tokens);
  if (successor !== undefined) await keepReplicationToken(deps, successor);
  const replaced = deletableTokens(deps, tokens);
  if (writesGlobally(deps)) await keepAuthorityPolicies(deps);
  const untrusted = untrustedAuthority(deps);
  if (replaced.length > 0 || untrusted !== undefined) {
    const pending = nodes === 'wait' ? pendingNodes(deps) : [];
    if (pending.length > 0) throw new Error(`${pending[0]} has not confirmed its secrets`);
    await deleteTokens(deps, replaced);
    if (untrusted !== undefined) await announce(deps, untrusted);
  }
  await keepMeshRoots(deps);
  await noticeRing(deps);
}

/** The names of the running members that have not confirmed their present secrets. */
export function pendingNodes(deps: SecretsDeps): readonly string[] {
  const view = deps.store.view();
  return aliveIn(deps.views.lan)
    .filter(takesPart)
    .flatMap(({ name }) => memberIn(view, name) ?? [])
    .filter((member) => deps.confirmedBy(member.name) !== deliveryFor(deps, view, member).stamp)
    .map(({ name }) => name);
}

/**
 * The running nodes that cannot fetch secrets: they take no part in rotations, or are not recorded
 * as members yet.
 */
export function otherNodes({ store, views }: SecretsDeps): readonly Member[] {
  return aliveIn(views.lan).filter((one) => !takesPart(one) || !memberIn(store.view(), one.name));
}

/** The ID of the rotation that waits for a new authority of this datacenter. */
export function openOrder({ store, datacenter }: SecretsDeps): string | undefined {
  const order = secretsOfDatacenter(sharedSecretsIn(store.view()), datacenter)?.order;
  const own = storedAuthority(store.view(), 'agent-ca');
  if (order === undefined || own === undefined || own.madeFor === order.id) return undefined;
  // A request for a new CA that names none of this datacenter's CAs was meant for a former
  // datacenter of the same name, and is ignored.
  return [...(own.former ?? []), pinOf(own.certPem)].includes(order.pin) ? order.id : undefined;
}

async function keepAuthority(deps: UpkeepDeps): Promise<void> {
  if (lostAuthority(deps) !== undefined) await deps.changeMembers('recover-authority', {});
  const rotation = openOrder(deps);
  // The authority stays until all running nodes are members, since a node can enrol only with a
  // certificate from the present one.
  if (rotation === undefined || otherNodes(deps).length > 0) return;
  await deps.changeMembers('replace-authority', { rotation });
}

/**
 * Creates and stores the datacenter's next CA for a rotation. It runs in the actor `member-record`,
 * so that no node is admitted while the CA changes.
 */
export async function replaceAuthority(deps: SecretsDeps, rotation: string): Promise<void> {
  const { raftApply, datacenter, random, clock } = deps;
  // Nothing is left to do if an earlier request for the same rotation has replaced the CA already.
  if (openOrder(deps) !== rotation) return;
  const making = { random, nowMs: clock.now() };
  const made = successorOf(ownAuthority(deps), { datacenter, rotation }, making);
  await storeAuthority(raftApply, 'agent-ca', made);
  deps.log.info('this datacenter has a new certificate authority');
}

/** The authority in this server's directory, if a restore has left an older one in the store. */
function lostAuthority(deps: SecretsDeps): Authority | undefined {
  const stored = ownAuthority(deps);
  const kept = deps.node.secrets.authority;
  const isLost = kept?.certPem === stored.certPem && stored.former === undefined;
  return kept !== undefined && (isLost || succeeds(kept, stored.certPem)) ? kept : undefined;
}

/** Runs in the owner of the members. It decides again, since the request may have waited for long. */
export async function recoverAuthority(deps: SecretsDeps): Promise<void> {
  const lost = lostAuthority(deps);
  if (lost !== undefined) await storeAuthority(deps.raftApply, 'agent-ca', lost);
}

function ownAuthority({ store, datacenter }: SecretsDeps): Authority {
  const stored = storedAuthority(store.view(), 'agent-ca');
  if (stored === undefined) throw new Error(`${datacenter} has not stored its CA yet`);
  return stored;
}

/**
 * Returns this datacenter's new CA if it signs already, but has not been announced, so that the
 * federation still trusts a former one; otherwise `undefined`.
 */
export function untrustedAuthority({ store, datacenter }: SecretsDeps): Authority | undefined {
  const own = storedAuthority(store.view(), 'agent-ca');
  const trusted = secretsOfDatacenter(sharedSecretsIn(store.view()), datacenter)?.authority;
  if (own?.former === undefined || trusted?.certPem === own.certPem) return undefined;
  return succeeds(trusted, own.certPem) ? undefined : own;
}

function announce(deps: UpkeepDeps, { certPem, former = [] }: Authority): Promise<void> {
  return deps.changeSecrets('announce-authority', { certPem, former });
}

/**
 * Updates the policies that publish each datacenter's authority. New datacenters learn from them whom to trust.
 */
async function keepAuthorityPolicies(deps: UpkeepDeps): Promise<void> {
  const view = deps.store.view();
  const facts = sharedSecretsIn(view);
  const differs = facts.datacenters.some(([name, { authority }]) => {
    const policy = authority && authorityPolicy(name, authority.certPem);
    return policy && policyByName(view, policy.Name).result?.Rules !== policy.Rules;
  });
  if (differs) await deps.changeMembers('publish-authorities', {});
}

/**
 * Writes each datacenter's current CA certificate into the ACL policy that publishes it. It runs in
 * the actor `member-record`, since admitting a new datacenter writes the same policies.
 */
export async function publishAuthorities(deps: SecretsDeps): Promise<void> {
  const view = deps.store.view();
  for (const [name, certPem] of trustedAuthorities(view, deps.datacenter)) {
    const present = presentAuthority(sharedSecretsIn(view), certPem);
    if (present !== certPem) await writePolicy(deps, authorityPolicy(name, present));
  }
}

/** Records what an operator has done with `keyring`, for the hosts that have missed it. */
async function noticeRing(deps: UpkeepDeps): Promise<void> {
  const keys = ownRing(deps);
  if (!isRingChanged(deps, keys)) return;
  await pause(deps.clock, RING_REST_MS);
  await deps.changeSecrets('record-keyring', { keys });
}
