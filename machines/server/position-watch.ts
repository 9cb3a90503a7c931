/**
 * Tells "behind" from "alone". A server that hears of a withdrawal which its store lacks gets it from
 * another server, and applies it in memory. If that fails for a minute, it stops granting. A server that
 * hears nothing goes on. There is one instance for the own raft group, and one for the primary.
 */

import { fromPromise, setup } from 'xstate';
import { doubledPauseMs, HOUR_MS, MINUTE_MS, SECOND_MS } from '../../src/base/time.ts';
import type { Outcome } from '../../src/server/withdrawals/catch-up.ts';
import { failureOf, outputOf, type Settled } from '../invoked.ts';
import type { Message } from '../messages.ts';

/** The log or the replication nearly always brings a withdrawal within this time. */
const USUAL_DELAY_MS = 1500;
const TOLERATED_MS = MINUTE_MS;
const RETRY_MS = 5 * SECOND_MS;

export interface PositionWatchContext {
  /** The claims that the store may lack, as one text; empty if there are none. */
  readonly claims: string;
  /** Those with which the last attempt has begun, and those with which the last successful one has. */
  readonly tried: string;
  readonly applied: string;
  /** The attempts since the claims have changed. */
  readonly attempts: number;
  readonly error: string;
}

export type PositionWatchEvent =
  | Message<'lan-members.changed' | 'wan-members.changed'>
  | { readonly type: 'claims.read'; readonly claims: string };

const s = setup({
  types: { context: {} as PositionWatchContext, events: {} as PositionWatchEvent | Settled },
  actors: {
    /** Rejects if a claim counts, and no server has given its withdrawals. */
    catchUp: fromPromise<Outcome>(() => new Promise(() => {})),
  },
  actions: {
    /** Sends `claims.read`. */
    readClaims: () => {},
    stopGranting: (_, _params: { readonly error: string }) => {},
    resumeGranting: () => {},
  },
  guards: {
    hasNews: ({ context }) => context.claims !== '' && context.claims !== context.applied,
    hasOtherClaims: ({ context }) => context.claims !== '' && context.claims !== context.tried,
    isStored: ({ event }) => outputOf<Outcome>(event) === 'stored',
    isAmended: ({ event }) => outputOf<Outcome>(event) === 'amended',
  },
  delays: {
    usual: USUAL_DELAY_MS,
    tolerated: TOLERATED_MS,
    retry: RETRY_MS,
    review: ({ context }) => doubledPauseMs(context.attempts, RETRY_MS, HOUR_MS),
  },
});

const noteClaims = s.assign(({ event }) =>
  event.type === 'claims.read' ? { claims: event.claims } : {},
);
const noteAttempt = s.assign(({ context: { claims, tried, attempts } }) => ({
  tried: claims,
  attempts: claims === tried ? attempts + 1 : 1,
}));
const noteApplied = s.assign(({ context }) => ({ applied: context.tried }));
const noteFailure = s.assign(({ event }) => ({ error: failureOf(event) }));

const OUTCOMES = [
  { guard: 'isStored', target: '#position-watch.current', actions: noteApplied },
  { guard: 'isAmended', target: '#position-watch.amended', actions: noteApplied },
  { target: '#position-watch.alone' },
] as const;

export const positionWatchMachine = s.createMachine({
  id: 'position-watch',
  description:
    'Compares the withdrawals that other servers announce with those that this one has, and stops it from granting while it lacks one.',
  options: { maxIterations: 1000 },
  context: { claims: '', tried: '', applied: '', attempts: 0, error: '' },
  // An actor that has crashed may have left the server refusing.
  entry: ['resumeGranting', 'readClaims'],
  on: {
    'lan-members.changed': { actions: 'readClaims' },
    'wan-members.changed': { actions: 'readClaims' },
    'claims.read': { actions: noteClaims },
  },
  initial: 'current',
  states: {
    current: {
      description: 'The store has every withdrawal that this server has heard of.',
      always: { guard: 'hasNews', target: 'lagging' },
    },
    lagging: {
      description: 'Another server has announced a withdrawal that this one may lack.',
      type: 'parallel',
      entry: s.assign({ error: 'no server has answered' }),
      states: {
        fetching: {
          description: 'Tries to get the withdrawal.',
          initial: 'waiting',
          states: {
            waiting: {
              description: 'Gives the log and the replication a moment to bring it.',
              after: { usual: 'asking' },
            },
            asking: {
              description: 'Looks at the store, and asks a server that has the withdrawal.',
              entry: noteAttempt,
              invoke: {
                id: 'attempt',
                src: 'catchUp',
                onDone: OUTCOMES,
                onError: { target: 'pausing', actions: noteFailure },
              },
            },
            pausing: {
              description: 'No server has given the withdrawal, and they are asked again soon.',
              after: { retry: 'asking' },
            },
          },
        },
        rights: {
          description: 'Decides whether the rights that the server has still count.',
          initial: 'granted',
          states: {
            granted: {
              description: 'The server goes on granting for a minute.',
              after: { tolerated: 'refused' },
            },
            refused: {
              description: 'The server is behind, and refuses tokens and new calls.',
              tags: 'trouble',
              entry: { type: 'stopGranting', params: ({ context }) => ({ error: context.error }) },
              exit: 'resumeGranting',
            },
          },
        },
      },
    },
    amended: {
      description: 'Some withdrawals are applied in memory, because the store lacks them.',
      always: { guard: 'hasNews', target: 'lagging' },
      initial: 'resting',
      states: {
        resting: {
          description: 'Waits, ever longer, for the store to catch up.',
          after: { review: 'reviewing' },
        },
        reviewing: {
          description: 'Looks whether the store has caught up, and otherwise keeps the amendments.',
          entry: noteAttempt,
          invoke: {
            id: 'review',
            src: 'catchUp',
            onDone: [OUTCOMES[0], { target: 'resting' }],
            onError: 'resting',
          },
        },
      },
    },
    alone: {
      description:
        'No claim can be believed or followed up, so the server goes on with what it has.',
      always: { guard: 'hasOtherClaims', target: 'lagging' },
      after: { review: 'lagging' },
    },
  },
});
