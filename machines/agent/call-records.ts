/**
 * Keeps the records of the calls to this host's services, and answers questions about them. Servers cannot
 * call an agent, so one that has records waits at a server for questions. One without any does nothing.
 * While the disk fails, records stay in memory, where they are folded into counts.
 */

import { fromPromise, setup } from 'xstate';
import { MINUTE_MS, SECOND_MS } from '../../src/base/time.ts';
import type { Settled } from '../invoked.ts';
import type { Message } from '../messages.ts';

/** Each write is flushed, so a busy host writes no more often. A kill loses this time, and a second more. */
const WRITE_PAUSE_MS = 2 * SECOND_MS;
const RETRY_MS = 5 * SECOND_MS;
/** The pause after a failed request doubles with each further one, so many times. */
const ASK_AGAIN = { firstMs: SECOND_MS, doublingsMax: 5 } as const;
/** A request that has waited for so long has reached a server. */
const SETTLED_MS = MINUTE_MS;
/** Consul logs an error for each call that it does not know. */
const UNKNOWN_PAUSE_MS = 10 * MINUTE_MS;

export type CallRecordsEvent =
  Message<'calls.reported' | 'process.lost' | 'leader.reported'> | { readonly type: 'shutdown' };

/** How a wait for questions has ended. `unknown`: the server is too old for it, or runs Consul. */
export type WaitEnd = 'done' | 'failed' | 'unknown';

export interface CallRecordsContext {
  readonly isLoaded: boolean;
  readonly hasRecords: boolean;
  /** Something has come that no write has taken. */
  readonly isDue: boolean;
  /** A sidecar has started. Until that is written, its kill would leave no gap. */
  readonly isUrgent: boolean;
  readonly isStopping: boolean;
  /** The requests for questions that have failed in a row. */
  readonly failures: number;
}

const s = setup({
  types: { context: {} as CallRecordsContext, events: {} as CallRecordsEvent | Settled },
  actors: {
    /** Resolves with whether this host has records. */
    load: fromPromise<boolean>(async () => false),
    write: fromPromise(async () => {}),
    /** Waits for the next questions, and begins to answer them. Never rejects. */
    awaitQuestions: fromPromise<WaitEnd>(async () => 'done'),
  },
  actions: {
    take: (_, _params: Message<'calls.reported'>) => {},
    /** Marks a gap for each of the agent's own sidecars. */
    loseOwnRuns: () => {},
    announceFailure: (_, _params: { readonly error: unknown }) => {},
  },
  guards: {
    isLoaded: ({ context }) => context.isLoaded,
    isDue: ({ context }) => context.isDue,
    isStopping: ({ context }) => context.isStopping,
    mustNotPause: ({ context }) => context.isUrgent || context.isStopping,
    canAnswer: ({ context }) => context.isLoaded && context.hasRecords,
    is: (_, { end, wanted }: { readonly end: WaitEnd; readonly wanted: WaitEnd }) => end === wanted,
  },
  delays: {
    writePause: WRITE_PAUSE_MS,
    retry: RETRY_MS,
    askAgain: ({ context }) => ASK_AGAIN.firstMs * 2 ** context.failures,
    settled: SETTLED_MS,
    unknownPause: UNKNOWN_PAUSE_MS,
  },
});

const noteReport = s.assign(({ context, event }) => ({
  hasRecords: true,
  isDue: true,
  isUrgent: context.isUrgent || (event.type === 'calls.reported' && event.report.Seq === 1),
}));
const noteDue = s.assign({ isDue: true });
const takeDue = s.assign({ isDue: false, isUrgent: false });
const noteStopping = s.assign({ isStopping: true });

const countFailure = s.assign(({ context }) => ({
  failures: Math.min(context.failures + 1, ASK_AGAIN.doublingsMax),
}));
const forgetFailures = s.assign({ failures: 0 });

const onFailure = {
  target: 'failing',
  actions: {
    type: 'announceFailure',
    params: ({ event }: { readonly event: { readonly error: unknown } }) => ({
      error: event.error,
    }),
  },
} as const;
const stopped = '#call-records.stopped';

export const callRecordsMachine = s.createMachine({
  id: 'call-records',
  description: 'Stores the records of the calls to this host, and answers questions about them.',
  options: { maxIterations: 1000 },
  context: {
    isLoaded: false,
    hasRecords: false,
    isDue: false,
    isUrgent: false,
    isStopping: false,
    failures: 0,
  },
  initial: 'running',
  states: {
    running: {
      description: 'It takes the reports of sidecars.',
      type: 'parallel',
      on: {
        'calls.reported': { actions: [{ type: 'take', params: ({ event }) => event }, noteReport] },
        'process.lost': { actions: ['loseOwnRuns', noteDue] },
        shutdown: { actions: noteStopping },
      },
      states: {
        files: {
          description: 'It moves the records from memory to the data directory.',
          initial: 'loading',
          states: {
            loading: {
              description: 'It reads the last file, and finds the calls that a kill has left open.',
              invoke: {
                src: 'load',
                onDone: {
                  target: 'idle',
                  actions: s.assign(({ context, event }) => {
                    const hasRecords =
                      context.hasRecords || ('output' in event && event.output === true);
                    return { isLoaded: true, hasRecords, isDue: hasRecords };
                  }),
                },
                onError: onFailure,
              },
            },
            idle: {
              description: 'All records are written.',
              tags: 'routine',
              always: [
                { guard: 'isDue', target: 'writing' },
                { guard: 'isStopping', target: stopped },
              ],
            },
            writing: {
              description: 'It writes what has come since the last write, and makes it durable.',
              tags: 'routine',
              entry: takeDue,
              invoke: { src: 'write', onDone: 'pausing', onError: onFailure },
            },
            pausing: {
              description: 'It collects further records before it writes again.',
              tags: 'routine',
              always: { guard: 'mustNotPause', target: 'idle' },
              after: { writePause: 'idle' },
            },
            failing: {
              description: 'The disk is full or fails, so the records stay in memory.',
              tags: 'trouble',
              always: { guard: 'isStopping', target: stopped },
              after: { retry: [{ guard: 'isLoaded', target: 'writing' }, { target: 'loading' }] },
            },
          },
        },
        questions: {
          description: 'It lets the servers ask for its records.',
          initial: 'unneeded',
          states: {
            unneeded: {
              description: 'This host has no records to ask for.',
              always: { guard: 'canAnswer', target: 'waiting' },
            },
            waiting: {
              description: 'It waits at a server for questions.',
              tags: 'routine',
              after: { settled: { actions: forgetFailures } },
              invoke: {
                src: 'awaitQuestions',
                onDone: [
                  {
                    guard: {
                      type: 'is',
                      params: ({ event }) => ({ end: event.output, wanted: 'done' }),
                    },
                    target: 'waiting',
                    reenter: true,
                    actions: forgetFailures,
                  },
                  {
                    guard: {
                      type: 'is',
                      params: ({ event }) => ({ end: event.output, wanted: 'failed' }),
                    },
                    target: 'unreached',
                  },
                  { target: 'unsupported' },
                ],
              },
            },
            unreached: {
              description: 'No server has taken its request, so it asks again after a pause.',
              tags: 'routine',
              exit: countFailure,
              on: { 'leader.reported': 'waiting' },
              after: { askAgain: 'waiting' },
            },
            unsupported: {
              description: 'The servers ask no questions, until they are upgraded.',
              on: { 'leader.reported': 'waiting' },
              after: { unknownPause: 'waiting' },
            },
          },
        },
      },
    },
    stopped: { description: 'The agent has stopped, and nothing more is written.', type: 'final' },
  },
});
