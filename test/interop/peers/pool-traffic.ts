/** Continuous traffic in a pool: user events, queries and changes of tags. */

import { pause } from '../program.ts';
import type { MixedPool } from './mixed-pool.ts';

/** Pauses between user events of our members, user events of serf's, queries and tag changes. */
const PACE_MS = { ours: 100, serf: 1_000, query: 1_500, tags: 2_500 } as const;
const QUERY_TIMEOUT_MS = 3_000;

export interface TrafficCounts {
  events: number;
  queries: number;
  /** Acks received for the queries, and the number that all members would have sent. */
  acks: number;
  acksWanted: number;
  tagChanges: number;
  /** Changes of tags for which serf's wait for its own broadcast timed out. */
  tagsNotAwaited: number;
}

export interface Traffic {
  /** Ends the traffic, and waits for open requests. Rejects with any earlier error. */
  stop(): Promise<TrafficCounts>;
}

/** Starts traffic until it is stopped. The members take turns. */
export function startTraffic(pool: MixedPool): Traffic {
  const counts: TrafficCounts = {
    events: 0,
    queries: 0,
    acks: 0,
    acksWanted: 0,
    tagChanges: 0,
    tagsNotAwaited: 0,
  };
  let running = true;
  const repeat = async (everyMs: number, act: (turn: number) => Promise<void>): Promise<void> => {
    for (let turn = 0; running; turn++) {
      await act(turn);
      // The pace of the load.
      await pause(everyMs);
    }
  };
  const loops = [
    repeat(PACE_MS.ours, async (turn) => {
      await inTurn(pool.ours, turn)?.fire('load', `ours ${turn}`);
      counts.events += 1;
    }),
    repeat(PACE_MS.serf, async (turn) => {
      await inTurn(pool.serf, turn)?.cli('event', 'load', `serf ${turn}`);
      counts.events += 1;
    }),
    repeat(PACE_MS.query, async (turn) => {
      counts.acksWanted += pool.peers.length;
      const payload = `turn ${turn}`;
      const order = { name: 'load', payload, filters: [], relayFactor: turn % 3 };
      const answers = await inTurn(pool.ours, turn)?.query({
        ...order,
        timeoutMs: QUERY_TIMEOUT_MS,
      });
      counts.queries += 1;
      counts.acks += answers?.acks.length ?? 0;
    }),
    repeat(PACE_MS.tags, async (turn) => {
      await inTurn(pool.ours, turn)?.setTags({ kind: 'member', turn: String(turn) });
      const awaited = await inTurn(pool.serf, turn)?.setTag('turn', String(turn));
      counts.tagChanges += 2;
      if (awaited === false) counts.tagsNotAwaited += 1;
    }),
  ];
  // Errors are kept until `stop` is called.
  const over = Promise.allSettled(loops);
  return {
    stop: async () => {
      running = false;
      for (const outcome of await over) if (outcome.status === 'rejected') throw outcome.reason;
      return counts;
    },
  };
}

function inTurn<T>(peers: readonly T[], turn: number): T | undefined {
  return peers[turn % peers.length];
}
