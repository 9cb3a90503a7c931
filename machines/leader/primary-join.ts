/**
 * Decides when a secondary datacenter becomes a copy of its primary, while this server leads the
 * secondary: at once when it has no data of its own that would be lost, otherwise when an operator
 * has agreed. It also reports when something else answers under the primary's name, and looks for
 * the end of that.
 */

import { fromPromise, setup } from 'xstate';
import { doubledPauseMs } from '../../src/base/time.ts';
import type { Loss } from '../../src/state/fsm/primary-join.ts';
import { failureOf, outputOf, type Settled } from '../invoked.ts';
import { onRetry, type RetryEvent } from './retry.ts';

/** Time between comparisons, and between warnings, while no operator has agreed. */
const ASK_AGAIN_MS = 60_000;
const PAUSE_FIRST_MS = 1000;
const PAUSE_MOST_MS = 60_000;

type Found = 'joined' | 'refused' | readonly Loss[];

export interface PrimaryJoinContext {
  readonly losses: readonly Loss[];
  readonly failures: number;
  readonly error: string;
  readonly retryDue: boolean;
}

const s = setup({
  types: { context: {} as PrimaryJoinContext, events: {} as RetryEvent | Settled },
  actors: {
    /**
     * Resolves with `refused` if the store records a conflict about the primary's identity, with
     * `joined` if it records that this datacenter has joined, else with the data that would be lost.
     */
    compare: fromPromise<Found>(() => new Promise(() => {})),
    /** Records in the store that this datacenter has joined. */
    record: fromPromise<void>(async () => {}),
    /** Resolves when the store records the join, as an operator has agreed, or a conflict. */
    agreed: fromPromise<void>(() => new Promise(() => {})),
    /** Asks the primary again and again; resolves when the store records no conflict any more. */
    resolved: fromPromise<void>(() => new Promise(() => {})),
    /** Resolves when the store records a conflict, or no join: another state was restored. */
    parted: fromPromise<void>(() => new Promise(() => {})),
  },
  actions: {
    announceLosses: (_, _params: { readonly losses: readonly Loss[] }) => {},
    announceJoined: () => {},
    /** Publishes the conflict that the store records, or that there is none. */
    reportConflict: () => {},
    announceRetry: (_, _params: { readonly error: string }) => {},
  },
  guards: {
    isRetryDue: ({ context }) => context.retryDue,
    isRefused: (_, params: { readonly found: Found }) => params.found === 'refused',
    hasJoined: (_, params: { readonly found: Found }) => params.found === 'joined',
    losesNothing: (_, params: { readonly found: Found }) => params.found.length === 0,
  },
  delays: {
    askAgain: ASK_AGAIN_MS,
    backoff: ({ context }) => doubledPauseMs(context.failures, PAUSE_FIRST_MS, PAUSE_MOST_MS),
  },
});

const noteLosses = s.assign(({ event }) => ({
  losses: outputOf<readonly Loss[]>(event),
  failures: 0,
}));

const noteFailure = s.assign(({ context, event }) => ({
  failures: context.failures + 1,
  error: failureOf(event),
}));

export const primaryJoinMachine = s.createMachine({
  id: 'primary-join',
  description:
    'Decides when a secondary datacenter may replace its own data with those of the primary.',
  options: { maxIterations: 1000 },
  context: { losses: [], failures: 0, error: '', retryDue: false },
  on: onRetry({ actions: s.assign({ retryDue: true }) }),
  initial: 'comparing',
  states: {
    comparing: {
      description: 'Looks for local data that replication from the primary would destroy.',
      entry: [s.assign({ retryDue: false }), 'reportConflict'],
      // It may be waiting for a token.
      on: onRetry({ target: 'comparing', reenter: true }),
      invoke: {
        src: 'compare',
        onDone: [
          {
            guard: { type: 'isRefused', params: ({ event }) => ({ found: event.output }) },
            target: 'stopped',
          },
          {
            guard: { type: 'hasJoined', params: ({ event }) => ({ found: event.output }) },
            target: 'joined',
          },
          {
            guard: { type: 'losesNothing', params: ({ event }) => ({ found: event.output }) },
            target: 'recording',
          },
          { target: 'asking', actions: noteLosses },
        ],
        onError: { target: 'backingOff', actions: noteFailure },
      },
    },
    asking: {
      description: 'Replication would destroy local data, so it waits until an operator agrees.',
      entry: { type: 'announceLosses', params: ({ context }) => ({ losses: context.losses }) },
      invoke: {
        src: 'agreed',
        onDone: 'comparing',
        onError: { target: 'backingOff', actions: noteFailure },
      },
      after: { askAgain: 'comparing' },
    },
    stopped: {
      description:
        'What answers as the primary is not the one that was joined, so nothing is replicated.',
      tags: 'trouble',
      entry: 'reportConflict',
      invoke: {
        src: 'resolved',
        onDone: 'comparing',
        onError: { target: 'backingOff', actions: noteFailure },
      },
      after: { askAgain: 'comparing' },
    },
    recording: {
      description: 'Nothing would be lost, and the join is being written to the store.',
      invoke: {
        src: 'record',
        onDone: 'joined',
        onError: { target: 'backingOff', actions: noteFailure },
      },
    },
    joined: {
      description: 'This datacenter has joined the primary, and replicates its data.',
      entry: [s.assign({ losses: [], failures: 0 }), 'announceJoined'],
      invoke: {
        src: 'parted',
        onDone: 'comparing',
        onError: { target: 'backingOff', actions: noteFailure },
      },
    },
    backingOff: {
      description:
        'The last step has failed, and is tried again after a pause or when the primary is back.',
      tags: 'trouble',
      entry: { type: 'announceRetry', params: ({ context }) => ({ error: context.error }) },
      always: { guard: 'isRetryDue', target: 'comparing' },
      after: { backoff: 'comparing' },
    },
  },
});
