/**
 * Withdraws the certificates of holders that have lost their right, while this server leads. A review
 * follows each change of tokens, policies, roles, expulsions or holders.
 *
 * A withdrawal ends calls and cannot be undone, but a right can be missing for a moment: a policy is
 * replaced in two writes, and a secondary gets tokens and policies separately. So such a holder is only
 * a suspect at first, and loses its certificates if it still lacks the right a moment later.
 */

import { type AnyEventObject, fromCallback, fromPromise, setup } from 'xstate';
import { HOUR_MS, SECOND_MS } from '../../src/base/time.ts';
import { outputOf, type Settled } from '../invoked.ts';

const CONFIRM_MS = 1_500;
/** The changes of a burst, such as many logins, share one review. */
const GATHER_MS = 100;

export interface Review {
  /** The version of the rights that was reviewed. */
  readonly version: number;
  /** The IDs of the holders that lack their right, but have kept their certificates. */
  readonly suspects: readonly string[];
}

export type HolderReviewEvent = { readonly type: 'rights.changed' };

const NO_REVIEW: Review = { version: 0, suspects: [] };

const s = setup({
  types: { context: {} as Review, events: {} as HolderReviewEvent | Settled },
  actors: {
    review: fromPromise<Review, readonly string[]>(async () => NO_REVIEW),
    prune: fromPromise(async () => {}),
    /** Reports as soon as the rights have another version than the given one. */
    watch: fromCallback<AnyEventObject, number>(() => {}),
  },
  actions: { announceFailure: (_, _params: { readonly error: unknown }) => {} },
  guards: { hasSuspects: ({ event }) => outputOf<Review>(event).suspects.length > 0 },
  delays: { confirm: CONFIRM_MS, gather: GATHER_MS, retry: SECOND_MS, prune: HOUR_MS },
});

const keepReview = s.assign(({ event }) => outputOf<Review>(event));
const announceFailure = {
  type: 'announceFailure',
  params: ({ event }: { readonly event: { readonly error: unknown } }) => ({ error: event.error }),
} as const;

export const holderReviewMachine = s.createMachine({
  id: 'holder-review',
  description: 'Withdraws the certificates of services whose holders have lost their right.',
  options: { maxIterations: 1000 },
  context: NO_REVIEW,
  type: 'parallel',
  states: {
    holders: {
      description: 'The holders are reviewed after each change of rights.',
      initial: 'reviewing',
      states: {
        reviewing: {
          description: 'The leader compares each holder with the right that it has now.',
          tags: 'routine',
          invoke: {
            src: 'review',
            input: ({ context }) => context.suspects,
            onDone: [
              { guard: 'hasSuspects', target: 'doubting', actions: keepReview },
              { target: 'watching', actions: keepReview },
            ],
            onError: { target: 'failing', actions: announceFailure },
          },
        },
        doubting: {
          description: 'Some holders lack their right, which may be only between two writes.',
          after: { confirm: 'reviewing' },
        },
        watching: {
          description: 'All holders have their right, and the leader waits for a change.',
          tags: 'routine',
          invoke: { src: 'watch', input: ({ context }) => context.version },
          on: { 'rights.changed': 'gathering' },
        },
        gathering: {
          description: 'Rights have changed, and the leader waits a moment for further changes.',
          tags: 'routine',
          after: { gather: 'reviewing' },
        },
        failing: {
          description: 'The review has failed, and is repeated after a pause.',
          tags: 'trouble',
          after: { retry: 'reviewing' },
        },
      },
    },
    ledger: {
      description: 'Entries and holders that can no longer matter are deleted at intervals.',
      initial: 'waiting',
      states: {
        waiting: {
          description: 'The leader waits until the next pruning is due.',
          tags: 'routine',
          after: { prune: 'pruning' },
        },
        pruning: {
          description: 'The leader deletes what has ended.',
          tags: 'routine',
          invoke: {
            src: 'prune',
            onDone: 'waiting',
            onError: { target: 'waiting', actions: announceFailure },
          },
        },
      },
    },
  },
});
