/**
 * Copies config entries, so that services and proxies have the same settings in all datacenters.
 */

import type { replicatorMachine } from '../../machines/leader/replicator.ts';
import { reachConfigEntries } from '../../src/federation/replication/config-detour.ts';
import { configReplicationSteps } from '../../src/federation/replication/config-entries.ts';
import { RemoteACLAuthorizationRequest } from '../../src/model/acl/rpc.ts';
import type { Member } from '../../src/model/cluster/member.ts';
import {
  CONFIG_ENTRY_KINDS,
  type ConfigEntryRow,
  MESH,
} from '../../src/model/config-entry/config-entry.ts';
import { EDGE_KINDS } from '../../src/model/config-entry/edge.ts';
import { ConfigEntryListAllRequest } from '../../src/model/config-entry/rpc.ts';
import {
  featureOfKind,
  olderServersViolation,
} from '../../src/model/config-entry/server-versions.ts';
import { reasonOf } from '../../src/rpc/errors.ts';
import type { RpcCaller } from '../../src/rpc/method.ts';
import { ACL_AUTHORIZE } from '../../src/rpc/methods/acl.ts';
import { CONFIG_ENTRY_LIST_ALL } from '../../src/rpc/methods/config-entry.ts';
import { hasPeerSource, misreadingViolation } from '../../src/server/peering/older-members.ts';
import { closeOlderIntentions } from '../../src/state/fsm/intention-format.ts';
import type { RaftApply } from '../../src/state/fsm/raft-apply.ts';
import { SERVICE_INTENTIONS } from '../../src/state/store/read/intentions.ts';
import { configEntries } from '../../src/state/store/read/small-tables.ts';
import { createReplicatorActor, type ReplicatorDeps, whenReplaceable } from './replicator.ts';

export interface ConfigReplicatorDeps extends ReplicatorDeps {
  readonly rpc: RpcCaller;
  readonly raftApply: RaftApply;
  /** The members of the LAN pool; absent: this server is alone. */
  lanMembers?(): Iterable<Member>;
}

export function createConfigReplicatorActor(deps: ConfigReplicatorDeps): typeof replicatorMachine {
  return createReplicatorActor<ConfigEntryRow>(deps, {
    kind: 'config entries',
    permitted: (signal) => whenReplaceable(deps, signal),
    fetch: (minIndex, signal) => primaryEntries(deps, minIndex, signal),
    apply: (rows, lastIndex, signal) => apply(deps, rows, lastIndex, signal),
  });
}

/** All config entries of the primary; waits until their index is above the given one. */
export async function primaryEntries(
  { rpc, primaryDatacenter, token }: Pick<ConfigReplicatorDeps, 'rpc' | keyof ReplicatorDeps>,
  minIndex: number,
  signal: AbortSignal,
): Promise<{ readonly index: number; readonly rows: readonly ConfigEntryRow[] }> {
  const request = ConfigEntryListAllRequest.of({
    Datacenter: primaryDatacenter,
    Kinds: [...CONFIG_ENTRY_KINDS, MESH, ...EDGE_KINDS.keys()],
    AllowStale: true,
    MinQueryIndex: minIndex,
    Token: token(),
  });
  try {
    const { Index, Entries } = await rpc.call(CONFIG_ENTRY_LIST_ALL, request, signal);
    return { index: Index, rows: Entries };
  } catch (cause) {
    throw new Error(`failed to retrieve remote config entries: ${reasonOf(cause)}`, { cause });
  }
}

const SIGHT = ['service', 'intention'].map((Resource) => ({
  Resource,
  Segment: '',
  Access: 'read',
}));

/**
 * The primary omits entries that the token may not read. They still exist there and must not be
 * deleted here.
 */
async function requireFullSight(
  { acls, rpc, primaryDatacenter, token }: ConfigReplicatorDeps,
  signal: AbortSignal,
): Promise<void> {
  if (acls === undefined) return;
  const request = { Datacenter: primaryDatacenter, Token: token(), Requests: SIGHT };
  const answers = await rpc.call(ACL_AUTHORIZE, RemoteACLAuthorizationRequest.of(request), signal);
  if (answers.length === SIGHT.length && answers.every(({ Allow }) => Allow)) return;
  throw new Error(
    `the replication token may not read all services and intentions of ${primaryDatacenter}`,
  );
}

/** The kinds among the entries that a server of this datacenter does not know, with the reason. */
function heldKinds(
  deps: ConfigReplicatorDeps,
  due: ReturnType<typeof configReplicationSteps>,
): ReadonlyMap<string, string> {
  const held = new Map<string, string>();
  for (const kind of new Set(due.map(({ entry }) => entry.Kind))) {
    const reason = olderServersViolation(deps.lanMembers?.() ?? [], featureOfKind(kind));
    if (reason !== null) held.set(kind, reason);
  }
  // Deleting such an intention is the remedy, so that is never held.
  const namesPeer = due.some(({ op, entry }) => op !== 'delete' && hasPeerSource(entry));
  const misread = namesPeer && misreadingViolation(deps.lanMembers?.() ?? []);
  if (misread) held.set(SERVICE_INTENTIONS, `${misread}. Upgrade or remove them first`);
  return held;
}

/** Newer kinds wait for older servers; they must not hold up the other entries. */
async function apply(
  deps: ConfigReplicatorDeps,
  remote: readonly ConfigEntryRow[],
  lastIndex: number,
  signal: AbortSignal,
): Promise<void> {
  const local = configEntries(deps.store.view()).result;
  const due = configReplicationSteps(remote, local, lastIndex);
  const held = heldKinds(deps, due);
  const steps = due.filter(({ entry }) => !held.has(entry.Kind));
  for (const [kind, reason] of held) {
    if (kind === SERVICE_INTENTIONS) continue;
    deps.log.warn(`the ${kind} entry of the primary is not replicated`, { reason });
  }
  const withoutIntentions = held.get(SERVICE_INTENTIONS);
  if (steps.some(({ op }) => op === 'delete')) await requireFullSight(deps, signal);
  if (withoutIntentions === undefined && remote.some(({ Kind }) => Kind === SERVICE_INTENTIONS)) {
    await closeOlderIntentions(deps);
  }
  await reachConfigEntries(deps, { remote, lastIndex, steps }, signal);
  // A missing denial allows connections, so this must show as a failure of replication.
  if (withoutIntentions !== undefined) throw new Error(withoutIntentions);
}
