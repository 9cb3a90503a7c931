/**
 * On shutdown a leader transfers its leadership first: the successor takes over at once, without
 * waiting for an election timeout. (Consul's servers just stop.) The server stays in the raft
 * configuration, as it may come back.
 */

import type { Consensus } from '../../src/state/consensus.ts';
import { votersOf } from '../../src/wire/raft/servers.ts';
import { pause } from '../../src/world/pause.ts';
import type { Foundation } from '../assembly/foundation.ts';

/**
 * Limit for the transfer, so that it does not delay the shutdown for long; the server then stops
 * without it.
 */
const LIMIT_MS = 2_000;
const LOOK_MS = 10;
/** Time for calls that were held during the transfer: they go to the successor and are answered. */
const LAST_ANSWERS_MS = 100;

export type HandOverConsensus = Pick<Consensus, 'view' | 'leadershipTransfer'>;

/** Resolves when another server leads, or when no server can take over; never rejects. */
export async function handOver(
  base: Pick<Foundation, 'log' | 'world' | 'nodeId'>,
  consensus: HandOverConsensus | undefined,
): Promise<void> {
  if (consensus === undefined || !leadsOthers(consensus, base.nodeId)) return;
  const { log, world } = base;
  const deadlineMs = world.clock.monotonic() + LIMIT_MS;
  const transfer = consensus.leadershipTransfer().then(
    () => 'done' as const,
    (error: unknown) => {
      log.warn('no other server has taken over leadership', { error });
      return 'failed' as const;
    },
  );
  const outcome = await Promise.race([transfer, pause(world.clock, LIMIT_MS)]);
  if (outcome !== 'done') return;
  while (consensus.view().leader === undefined && world.clock.monotonic() < deadlineMs) {
    await pause(world.clock, LOOK_MS);
  }
  await pause(world.clock, LAST_ANSWERS_MS);
}

function leadsOthers(consensus: HandOverConsensus, id: string): boolean {
  const { role, configuration } = consensus.view();
  return role === 'leader' && votersOf(configuration).some((server) => server.id !== id);
}
