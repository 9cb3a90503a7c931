/**
 * The mesh's certificate authority while this server leads. The primary datacenter creates it once
 * and checks it every hour, and when the clock is set: old roots are removed, and a root that is near its
 * end or not valid yet is replaced, as is Vault's intermediate at half of its life. A secondary
 * follows the primary's roots by a long poll and keeps an intermediate certificate signed by them.
 * A primary that does not answer only causes a retry, never a loss of leadership.
 */

import { fromCallback, fromPromise, setup } from 'xstate';
import { textOf } from '../../src/base/errors/text.ts';
import { doubledPauseMs } from '../../src/base/time.ts';
import type { IndexedCARoots } from '../../src/model/ca/connect-ca.ts';
import { outputOf, type Settled } from '../invoked.ts';
import { onRetry, type RetryEvent } from './retry.ts';

/** Pause between the polls of a secondary: the rate of Consul's watch of the primary's roots. */
const ROUND_PAUSE_MS = 5000;
/** Pause between checks of the primary's roots: Consul's. */
const TEND_PAUSE_MS = 3_600_000;
/** Pause after a failure: doubled each time, up to the maximum. */
const PAUSE_FIRST_MS = 1000;
const PAUSE_MOST_MS = 30_000;

/**
 * What a check of the primary's authority has changed. `rotated`: the built-in root. `renewed`: the
 * intermediate in Vault. `replaced`: Vault has another root than before.
 */
export type Tending = 'tended' | 'rotated' | 'renewed' | 'replaced';

export interface ConnectCaInput {
  readonly role: 'primary' | 'secondary';
}

export interface ConnectCaContext extends ConnectCaInput {
  /** Index of the primary's roots that are stored here; 0 = fetch them in any case. */
  readonly lastIndex: number;
  readonly fetched: IndexedCARoots | null;
  readonly failures: number;
  readonly error: string;
  readonly retryDue: boolean;
}

const s = setup({
  types: {
    context: {} as ConnectCaContext,
    events: {} as RetryEvent | Settled,
    input: {} as ConnectCaInput,
  },
  actors: {
    /** Publishes the state of a secondary's copy while the authority runs. */
    published: fromCallback(() => {}),
    /** Creates the missing parts of the primary's authority. */
    found: fromPromise<Tending>(async () => 'tended'),
    /** Resolves when a root in Vault has become active without an intermediate. */
    rootMoved: fromPromise<void>(() => new Promise(() => {})),
    /** Resolves when the clock was set back: the intermediate may then not be valid yet. */
    clockSetBack: fromPromise<void>(() => new Promise(() => {})),
    /** Resolves when the clock was set in either direction: the root may then not be valid. */
    clockSet: fromPromise<void>(() => new Promise(() => {})),
    /** Replaces and removes roots that are due. */
    tend: fromPromise<Tending>(async () => 'tended'),
    /** Long poll of the primary's roots for a change after `minIndex`. */
    fetch: fromPromise<IndexedCARoots, { readonly minIndex: number }>(() =>
      Promise.reject(new Error('no server to ask')),
    ),
    /** Makes the fetched roots those of this datacenter. */
    adopt: fromPromise<void, { readonly roots: IndexedCARoots | null }>(async () => {}),
  },
  actions: {
    announceFounded: () => {},
    announceChange: (_, _params: { readonly change: Tending }) => {},
    reportAdopted: (_, _params: { readonly index: number }) => {},
    announceRetry: (_, _params: { readonly error: string }) => {},
  },
  guards: {
    isRetryDue: ({ context }) => context.retryDue,
    isPrimary: ({ context }) => context.role === 'primary',
  },
  delays: {
    roundPause: ROUND_PAUSE_MS,
    tendPause: TEND_PAUSE_MS,
    backoff: ({ context }) => doubledPauseMs(context.failures, PAUSE_FIRST_MS, PAUSE_MOST_MS),
  },
});

const noteFailure = s.assign(({ context, event }) => {
  // The machine's event types do not include errors of invoked promises.
  const { error } = event as { readonly error?: unknown };
  return {
    lastIndex: 0,
    fetched: null,
    failures: context.failures + 1,
    error: textOf(error),
  };
});

const noFailures = s.assign({ failures: 0 });

const noteAdopted = s.assign(({ context }) => ({
  lastIndex: context.fetched?.Index ?? 0,
  fetched: null,
  failures: 0,
}));

export const connectCaMachine = s.createMachine({
  id: 'connect-ca',
  description:
    'Maintains the certificate authority of the service mesh while this server is the leader.',
  options: { maxIterations: 1000 },
  context: ({ input }) => ({
    ...input,
    lastIndex: 0,
    fetched: null,
    failures: 0,
    error: '',
    retryDue: false,
  }),
  invoke: { src: 'published' },
  on: onRetry({ actions: s.assign({ retryDue: true }) }),
  initial: 'choosing',
  states: {
    choosing: {
      description: 'Selects the work of a primary or of a secondary datacenter.',
      always: [{ guard: 'isPrimary', target: 'founding' }, { target: 'fetching' }],
    },
    founding: {
      description:
        'Creates the parts of the certificate authority that the primary datacenter still lacks.',
      invoke: {
        src: 'found',
        onDone: {
          target: 'founded',
          actions: [
            'announceFounded',
            { type: 'announceChange', params: ({ event }) => ({ change: event.output }) },
          ],
        },
        onError: { target: 'backingOff', actions: noteFailure },
      },
    },
    founded: {
      description:
        'The certificate authority of the primary is complete, and is checked again in an hour or when the clock is set.',
      entry: noFailures,
      invoke: [
        { src: 'rootMoved', onDone: 'tending' },
        { src: 'clockSet', onDone: 'tending' },
      ],
      after: { tendPause: 'tending' },
    },
    tending: {
      description:
        'Replaces certificates of the authority that are near their end, and removes old roots.',
      invoke: {
        src: 'tend',
        onDone: {
          target: 'founded',
          actions: { type: 'announceChange', params: ({ event }) => ({ change: event.output }) },
        },
        onError: { target: 'backingOff', actions: noteFailure },
      },
    },
    fetching: {
      description:
        'Waits in a blocking query for a change of the root certificates of the primary.',
      invoke: [
        {
          src: 'fetch',
          input: ({ context }) => ({ minIndex: context.lastIndex }),
          onDone: {
            target: 'adopting',
            actions: s.assign(({ event }) => ({ fetched: outputOf<IndexedCARoots>(event) })),
          },
          onError: { target: 'backingOff', actions: noteFailure },
        },
        { src: 'clockSetBack', onDone: { target: 'pacing', actions: s.assign({ lastIndex: 0 }) } },
      ],
    },
    adopting: {
      description:
        'Stores the roots of the primary, and gets an intermediate certificate signed if one is needed.',
      invoke: {
        src: 'adopt',
        input: ({ context }) => ({ roots: context.fetched }),
        onDone: {
          target: 'pacing',
          actions: [
            noteAdopted,
            { type: 'reportAdopted', params: ({ context }) => ({ index: context.lastIndex }) },
          ],
        },
        onError: { target: 'backingOff', actions: noteFailure },
      },
    },
    pacing: {
      description: 'Pauses for five seconds between two queries of the primary.',
      after: { roundPause: 'fetching' },
    },
    backingOff: {
      description:
        'The last step has failed, and is tried again after a pause or when the primary is back.',
      tags: 'trouble',
      entry: { type: 'announceRetry', params: ({ context }) => ({ error: context.error }) },
      exit: s.assign({ retryDue: false }),
      always: { guard: 'isRetryDue', target: 'choosing' },
      after: { backoff: 'choosing' },
    },
  },
});
