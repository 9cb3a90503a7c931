/**
 * Sends this agent's network coordinate to the servers at random intervals. The intervals grow with
 * the pool, so that all agents together send about 64 coordinates a second. A coordinate that has
 * not moved, as that of a lone node, is seldom sent again, since each update is a write to the disk.
 */

import { setup } from 'xstate';
import { sameValue } from '../../src/base/same-value.ts';
import type { Coordinate } from '../../src/model/cluster/member.ts';
import { nextRandom } from '../../src/world/mulberry32.ts';
import type { Message } from '../messages.ts';

/** About how many coordinates the servers of a datacenter receive a second, as in Consul. */
const RATE_TARGET = 64;
export const INTERVAL_MIN_MS = 15_000;
/**
 * Servers ignore the coordinate of a node that is not in the catalog. So an unchanged one is sent again
 * after about three minutes, in case the node was not registered yet, and then every hour and a half.
 */
const FIRST_REPEAT_ROUND = 8;
const REPEAT_EVERY_ROUNDS = 256;

export type CoordinateSenderEvent =
  | Message<'lan-members.changed'>
  | Message<'coordinates.changed'>
  | { readonly type: 'update.sent' | 'update.blocked' }
  | { readonly type: 'update.failed'; readonly error: Error };

export interface CoordinateSenderInput {
  /** Seed of the random intervals. */
  readonly seed: number;
}

export interface CoordinateSenderContext {
  readonly members: number;
  /** `null` until the pool has published one. */
  readonly coordinate: Coordinate | null;
  /** The rounds since the coordinate has changed, or an update was not stored. */
  readonly rounds: number;
  readonly random: number;
  readonly pauseMs: number;
}

/** Pause before the next round: the interval for this pool size, multiplied by 1 to 2 at random. */
export function pauseMsOf(members: number, share: number): number {
  const intervalMs = Math.max(INTERVAL_MIN_MS, (members / RATE_TARGET) * 1_000);
  return intervalMs * (1 + share);
}

const senderSetup = setup({
  types: {
    context: {} as CoordinateSenderContext,
    events: {} as CoordinateSenderEvent,
    input: {} as CoordinateSenderInput,
  },
  actions: {
    /** Answered by `update.sent`, `update.blocked` (by ACLs) or `update.failed`. */
    sendUpdate: (_, _params: { readonly coordinate: Coordinate | null }) => {},
    announceFailure: (_, _params: { readonly error: Error }) => {},
  },
  guards: {
    isDue: ({ context: { coordinate, rounds } }) =>
      coordinate !== null && (rounds === FIRST_REPEAT_ROUND || rounds % REPEAT_EVERY_ROUNDS === 0),
  },
  delays: { pause: ({ context }) => context.pauseMs },
});

const notePool = senderSetup.assign(({ context, event }) => {
  if (event.type === 'lan-members.changed') return { members: event.view.members.size };
  if (event.type !== 'coordinates.changed' || sameValue(event.view.own, context.coordinate))
    return {};
  return { coordinate: event.view.own, rounds: 0 };
});
const countRound = senderSetup.assign({ rounds: ({ context }) => context.rounds + 1 });
const forgetRounds = senderSetup.assign({ rounds: 0 });
const drawPause = senderSetup.assign(({ context }) => {
  const random = nextRandom(context.random);
  return { random, pauseMs: pauseMsOf(context.members, random / 0x1_0000_0000) };
});

export const coordinateSenderMachine = senderSetup.createMachine({
  id: 'coordinate-sender',
  description:
    'Sends the network coordinate of this agent to the servers, which estimate round-trip times from it.',
  context: ({ input }) => ({
    members: 0,
    coordinate: null,
    rounds: 0,
    random: input.seed,
    pauseMs: 0,
  }),
  initial: 'pausing',
  options: { maxIterations: 1000 },
  on: {
    'lan-members.changed': { actions: notePool },
    'coordinates.changed': { actions: notePool },
  },
  states: {
    pausing: {
      description: 'Waits for a random time that grows with the size of the cluster.',
      entry: drawPause,
      after: {
        pause: [
          { guard: 'isDue', target: 'sending', actions: countRound },
          { target: 'pausing', reenter: true, actions: countRound },
        ],
      },
    },
    sending: {
      description: 'The coordinate has been sent, and the server has not answered yet.',
      entry: {
        type: 'sendUpdate',
        params: ({ context }) => ({ coordinate: context.coordinate }),
      },
      on: {
        'update.sent': 'pausing',
        'update.blocked': { target: 'pausing', actions: forgetRounds },
        'update.failed': {
          target: 'pausing',
          actions: [
            forgetRounds,
            { type: 'announceFailure', params: ({ event }) => ({ error: event.error }) },
          ],
        },
      },
    },
  },
});
