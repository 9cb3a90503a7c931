/**
 * Leaves in the order with the least disruption: raft first (a leader transfers its leadership, so
 * that there is no election timeout), then the WAN pool, then the LAN pool, then a pause in which
 * requests under way can finish. A server stops only after it was removed from the raft
 * configuration; otherwise it would count as a voter that does not answer.
 */

import type { Consensus } from '../../src/state/consensus.ts';
import { votersOf } from '../../src/wire/raft/servers.ts';
import { pause } from '../../src/world/pause.ts';
import type { Foundation } from '../assembly/foundation.ts';

const POOL_TIMEOUT_MS = 15_000;
/** The leader removes servers that left the LAN pool. As in Consul, the wait for it is limited. */
const REMOVAL_LIMIT_MS = 5_000;
const REMOVAL_PAUSE_MS = 50;

export type LeaveConsensus = Pick<Consensus, 'view' | 'removeServer' | 'leadershipTransfer'>;

/** Never rejects: errors are logged, as the process ends anyway. */
export async function leavePools(
  base: Foundation,
  consensus: LeaveConsensus | undefined,
): Promise<void> {
  const { log, plan, world } = base;
  const post = base.bus.postFor('agent');
  const step = async (what: string, work: () => Promise<unknown>): Promise<void> => {
    try {
      await work();
    } catch (error) {
      log.error(`failed to ${what}`, { error });
    }
  };
  const others = consensus !== undefined && hasOtherVoters(consensus, base.nodeId);
  if (others && consensus.view().role === 'leader') {
    await step('remove own raft peer', () => resign(consensus, base));
  }
  const limit = { timeoutMs: POOL_TIMEOUT_MS };
  if (plan.role === 'server' && plan.ports.serfWan !== null) {
    await step('leave the WAN pool', () =>
      post.ask('gossip.wan', { type: 'members.leave' }, limit),
    );
  }
  await step('leave the LAN pool', () => post.ask('gossip.lan', { type: 'members.leave' }, limit));
  if (plan.role === 'server' && plan.leave.drainMs > 0) {
    log.info('Waiting to drain RPC traffic', { drain_time_ms: plan.leave.drainMs });
    await pause(world.clock, plan.leave.drainMs);
  }
  if (others) await untilRemoved(consensus, base);
}

function hasOtherVoters(consensus: LeaveConsensus, id: string): boolean {
  return votersOf(consensus.view().configuration).some((server) => server.id !== id);
}

/**
 * The new leader removes this server from the configuration. If no server can take over, this one
 * removes itself, which ends its leadership.
 */
async function resign(consensus: LeaveConsensus, { log, nodeId }: Foundation): Promise<void> {
  try {
    await consensus.leadershipTransfer();
  } catch (error) {
    log.warn('no other server has taken over leadership', { error });
    await consensus.removeServer(nodeId, { prevIndex: 0 });
  }
}

async function untilRemoved(consensus: LeaveConsensus, base: Foundation): Promise<void> {
  const { clock } = base.world;
  const limitMs = clock.monotonic() + REMOVAL_LIMIT_MS;
  const isMember = (): boolean =>
    consensus.view().configuration.servers.some((server) => server.id === base.nodeId);
  while (isMember()) {
    if (clock.monotonic() >= limitMs) {
      base.log.warn('failed to leave raft configuration gracefully, timeout');
      return;
    }
    await pause(clock, REMOVAL_PAUSE_MS);
  }
}
