/**
 * Copies the federation states, which contain the mesh gateways of all datacenters. The result of
 * every poll shows the gateway locator whether the path to the primary works.
 */

import type { replicatorMachine } from '../../machines/leader/replicator.ts';
import type { Post } from '../../machines/routes.ts';
import {
  type ReplicationStep,
  replicationSteps,
} from '../../src/federation/replication/difference.ts';
import { NOT_THE_KNOWN_PRIMARY } from '../../src/federation/replication/failures.ts';
import { DCSpecificRequest } from '../../src/model/blocks.ts';
import {
  type FederationState,
  FederationStateRequest,
} from '../../src/model/federation/federation-state.ts';
import { reasonOf } from '../../src/rpc/errors.ts';
import type { RpcCaller } from '../../src/rpc/method.ts';
import { FEDERATION_STATE_LIST } from '../../src/rpc/methods/federation-state.ts';
import { COMMAND_TYPES } from '../../src/state/fsm/command-types.ts';
import type { RaftApply } from '../../src/state/fsm/raft-apply.ts';
import { blockingQuery, query } from '../../src/state/store/blocking-query.ts';
import { federationStates } from '../../src/state/store/read/small-tables.ts';
import {
  createReplicatorActor,
  REPLICATION_PAUSES,
  type ReplicatorDeps,
  untilRestarted,
  writeInTurn,
} from './replicator.ts';

export interface FederationReplicatorDeps extends ReplicatorDeps {
  readonly post: Post<'federation-replicator'>;
  readonly rpc: RpcCaller;
  readonly raftApply: RaftApply;
  /** Whether all servers support federation states. */
  readonly supported: () => boolean;
}

/**
 * Needs no replication token and no consent of an operator: the path to the primary depends on these
 * records, and the primary has those of all datacenters.
 */
export function createFederationReplicatorActor(
  deps: FederationReplicatorDeps,
): typeof replicatorMachine {
  const { post, clock, store } = deps;
  return createReplicatorActor<FederationState>(deps, {
    kind: 'federation states',
    permitted: () => (deps.supported() ? Promise.resolve() : untilRestarted()),
    fetch: (minIndex, signal) => primaryStates(deps, minIndex, signal),
    apply: async (remote, lastIndex, signal) => {
      const local = federationStates(store.view()).result;
      const steps = replicationSteps(remote, local, lastIndex);
      await writeInTurn(steps, { clock, signal }, (step) => write(deps, step));
    },
    retryEarlier: (signal) => whenRecordsChange(deps, signal),
    probesPath: true,
    reached: (index) => post.send('gateway-locator', { type: 'replication.succeeded', index }),
    unreachable: (error) => {
      // An answer that was refused has come over a working path.
      if (error.includes(NOT_THE_KNOWN_PRIMARY)) return;
      post.send('gateway-locator', { type: 'replication.failed', error });
    },
  });
}

async function primaryStates(
  { rpc, primaryDatacenter, token }: FederationReplicatorDeps,
  minIndex: number,
  signal: AbortSignal,
): Promise<{ readonly index: number; readonly rows: readonly FederationState[] }> {
  const request = DCSpecificRequest.of({
    Datacenter: primaryDatacenter,
    AllowStale: true,
    MinQueryIndex: minIndex,
    Token: token(),
  });
  try {
    const { Index, States } = await rpc.call(FEDERATION_STATE_LIST, request, signal);
    return { index: Index, rows: States ?? [] };
  } catch (cause) {
    throw new Error(`failed to retrieve federation states: ${reasonOf(cause)}`, { cause });
  }
}

/**
 * The primary pushes its record to a secondary that cannot reach it. The gateways in that record may
 * lead to the primary again.
 */
async function whenRecordsChange(
  deps: FederationReplicatorDeps,
  signal: AbortSignal,
): Promise<void> {
  const { index } = query(deps.store.view(), federationStates);
  const maxQueryTimeMs = REPLICATION_PAUSES.pauseMostMs;
  await blockingQuery(deps, { minQueryIndex: index, maxQueryTimeMs, signal }, federationStates);
}

async function write(
  { raftApply, datacenter }: FederationReplicatorDeps,
  { op, state }: ReplicationStep,
): Promise<void> {
  const request = FederationStateRequest.of({ Datacenter: datacenter, Op: op, State: state });
  try {
    await raftApply(COMMAND_TYPES.FederationState, FederationStateRequest, request);
  } catch (cause) {
    const what = op === 'delete' ? 'deletions' : 'updates';
    const text = `failed to apply local federation state ${what}: ${reasonOf(cause)}`;
    throw new Error(text, { cause });
  }
}
