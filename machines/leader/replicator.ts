/**
 * Copies one kind of record of the primary datacenter into the store of a secondary, while this
 * server leads the secondary. A long poll brings changes at once. There is one instance of the
 * machine for each kind: federation states, config entries, policies, roles and tokens.
 */

import { fromCallback, fromPromise, setup } from 'xstate';
import { doubledPauseMs } from '../../src/base/time.ts';
import { type Bucket, fullBucket, takeToken } from '../../src/world/token-bucket.ts';
import { failureOf, outputOf, type Settled } from '../invoked.ts';
import type { Message } from '../messages.ts';
import { onRetry, type RetryEvent } from './retry.ts';

/** Rounds: one a second after a burst of five; fixed, as in Consul. */
const ROUND_RULES = { rate: 1, burst: 5 };
const DISK_PAUSE_MS = 1000;

/** Pauses after failures: doubled each time, up to the maximum. */
export interface ReplicatorInput {
  readonly pauseFirstMs: number;
  readonly pauseMostMs: number;
}

/** Result of a poll: all rows of the primary, or their entries in its list. */
export interface FetchedRows {
  /** Index of the primary's list. */
  readonly index: number;
  readonly rows: readonly unknown[];
  /** Monotonic time of the response. */
  readonly nowMs: number;
}

export interface ApplyInput {
  readonly rows: readonly unknown[];
  /** Rows that the primary changed after this index may differ. */
  readonly lastIndex: number;
}

export interface ReplicatorContext {
  readonly pauses: ReplicatorInput;
  /** Index of the primary's list that has been fully written here; 0 = compare everything. */
  readonly lastIndex: number;
  readonly remoteIndex: number;
  readonly rows: readonly unknown[];
  readonly failures: number;
  readonly bucket: Bucket;
  readonly waitMs: number;
  readonly error: string;
  readonly retryDue: boolean;
}

const s = setup({
  types: {
    context: {} as ReplicatorContext,
    events: {} as RetryEvent | Message<'federation-states.supported'> | Settled,
    input: {} as ReplicatorInput,
  },
  actors: {
    /** Publishes the state of the copy while the replicator runs. */
    published: fromCallback(() => {}),
    /**
     * Resolves when the records of the primary may replace those of this datacenter. It is started
     * again after each message that may have changed this.
     */
    permitted: fromPromise<void>(async () => {}),
    /** Resolves with whether another round would fetch all rows for a disk that refuses them. */
    lookAtDisk: fromPromise<boolean>(async () => false),
    /** Long poll of the primary's list for a change after `minIndex`. */
    fetch: fromPromise<FetchedRows, { readonly minIndex: number }>(() => new Promise(() => {})),
    /** Writes what differs. */
    apply: fromPromise<void, ApplyInput>(async () => {}),
    /** Resolves when another attempt may succeed before the pause after a failure is over. */
    retryEarlier: fromPromise<void>(() => new Promise(() => {})),
  },
  actions: {
    /** The primary answered a poll, whether or not its rows can be written here. */
    reportReached: (_, _params: { readonly index: number }) => {},
    reportUnreachable: (_, _params: { readonly error: string }) => {},
    /** The primary's index moved backwards. */
    announceFullSync: () => {},
    /** Everything up to this index of the primary is stored here. */
    reportSuccess: (_, _params: { readonly index: number }) => {},
    reportDiskFailure: () => {},
    announceRetry: (_, _params: { readonly error: string }) => {},
  },
  guards: {
    isRetryDue: ({ context }) => context.retryDue,
    isDiskFailing: ({ event }) => outputOf<boolean>(event),
    movedBackwards: ({ context }, params: { readonly index: number }) =>
      params.index < context.lastIndex,
  },
  delays: {
    diskPause: DISK_PAUSE_MS,
    pace: ({ context }) => context.waitMs,
    /** The actor adds a random part. */
    backoff: ({ context }) => backoffMs(context),
  },
});

export function backoffMs({ failures, pauses }: ReplicatorContext): number {
  return doubledPauseMs(failures, pauses.pauseFirstMs, pauses.pauseMostMs);
}

const noteFetched = s.assign(({ context, event }) => {
  const { index, rows, nowMs } = outputOf<FetchedRows>(event);
  return {
    rows,
    remoteIndex: index,
    // An index that went back means that the primary was restored: compare everything again.
    lastIndex: index < context.lastIndex ? 0 : context.lastIndex,
    ...takeToken(context.bucket, ROUND_RULES, nowMs),
  };
});

const noteApplied = s.assign(({ context }) => ({
  lastIndex: context.remoteIndex,
  rows: [],
  failures: 0,
  error: '',
}));

const noteFailure = s.assign(({ context, event }) => ({
  lastIndex: 0,
  rows: [],
  failures: context.failures + 1,
  error: failureOf(event),
}));

const reportReached = {
  type: 'reportReached',
  params: ({ context }: { readonly context: ReplicatorContext }) => ({
    index: context.remoteIndex,
  }),
} as const;

const AGAIN = { target: 'waiting', reenter: true } as const;

export const replicatorMachine = s.createMachine({
  id: 'replicator',
  description:
    'Copies one kind of record, such as tokens or config entries, from the primary datacenter into this secondary.',
  options: { maxIterations: 1000 },
  context: ({ input }) => ({
    pauses: input,
    lastIndex: 0,
    remoteIndex: 0,
    rows: [],
    failures: 0,
    bucket: fullBucket(ROUND_RULES),
    waitMs: 0,
    error: '',
    retryDue: false,
  }),
  invoke: { src: 'published' },
  on: onRetry({ actions: s.assign({ retryDue: true }) }),
  initial: 'waiting',
  states: {
    waiting: {
      description: 'Waits until the records of the primary may replace those of this datacenter.',
      entry: s.assign({ retryDue: false }),
      on: { ...onRetry(AGAIN), 'federation-states.supported': AGAIN },
      invoke: {
        src: 'permitted',
        onDone: 'fetching',
        onError: { target: 'backingOff', actions: noteFailure },
      },
    },
    fetching: {
      description: 'Waits in a blocking query for a change of the records in the primary.',
      invoke: {
        src: 'fetch',
        input: ({ context }) => ({ minIndex: context.lastIndex }),
        onDone: [
          {
            guard: { type: 'movedBackwards', params: ({ event }) => event.output },
            target: 'applying',
            actions: [noteFetched, reportReached, 'announceFullSync'],
          },
          { target: 'applying', actions: [noteFetched, reportReached] },
        ],
        onError: {
          target: 'backingOff',
          actions: [
            noteFailure,
            { type: 'reportUnreachable', params: ({ context }) => ({ error: context.error }) },
          ],
        },
      },
    },
    applying: {
      description:
        'Writes the records that differ, and deletes those that the primary no longer has.',
      invoke: {
        src: 'apply',
        input: ({ context }) => ({ rows: context.rows, lastIndex: context.lastIndex }),
        onDone: {
          target: 'pacing',
          actions: [
            noteApplied,
            { type: 'reportSuccess', params: ({ context }) => ({ index: context.lastIndex }) },
          ],
        },
        onError: { target: 'backingOff', actions: noteFailure },
      },
    },
    pacing: {
      description: 'Pauses between two rounds, to limit the load on the primary.',
      after: { pace: 'waiting' },
    },
    backingOff: {
      description:
        'The round has failed, and everything is compared again after a pause or when the primary is back.',
      tags: 'trouble',
      entry: { type: 'announceRetry', params: ({ context }) => ({ error: context.error }) },
      invoke: { src: 'retryEarlier', onDone: 'checkingDisk' },
      always: { guard: 'isRetryDue', target: 'checkingDisk' },
      after: { backoff: 'checkingDisk' },
    },
    checkingDisk: {
      description:
        'Looks whether the disk takes writes, since the next round fetches the whole list.',
      tags: 'routine',
      invoke: {
        src: 'lookAtDisk',
        onDone: [
          { guard: 'isDiskFailing', target: 'awaitingDisk', actions: 'reportDiskFailure' },
          { target: 'waiting' },
        ],
      },
    },
    awaitingDisk: {
      description: 'The disk refuses writes, so a round would load the line for nothing.',
      tags: ['trouble', 'routine'],
      after: { diskPause: 'checkingDisk' },
    },
  },
});
