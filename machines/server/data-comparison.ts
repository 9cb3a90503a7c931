/**
 * Decides when the servers of a datacenter compare their data. It runs on each server, but only one
 * of them compares unasked: soon after the group has changed, and then at intervals. Servers of Consul
 * can only send a whole snapshot, so they are included less often.
 *
 * Requests of operators wait in a queue, since each may need the memory for a second state. A repair is
 * such a request: nothing else leads to one.
 */

import { fromCallback, fromPromise, setup, stateIn } from 'xstate';
import type { Concealed } from '../../src/base/concealed.ts';
import { messageOf, outputOf, type Settled } from '../invoked.ts';
import type { Message } from '../messages.ts';
import type { Reply } from '../reply.ts';

/** Lets a server that has just joined catch up. */
const SOON_MS = 10_000;
const RETRY_MS = 60_000;
const INTERVAL_MS = 600_000;
/** A pause lasts at least this many times as long as the hashing before it: under 1 % of a core. */
const PAUSE_PER_HASHING = 120;
const PAUSE_MAX_MS = 3_600_000;
/** An upgrade or a migration changes the group many times, and asks for its own comparisons. */
const SNAPSHOTS_SOON_MS = 120_000;
const SNAPSHOTS_INTERVAL_MS = 3_600_000;
/** Further requests are refused. */
export const REQUESTS_MAX = 4;

export type DataRequest = Message<'data.compare' | 'data.repair'>;

/** `group` describes the servers and their programs. It is empty if this server need not compare. */
export interface GroupChanged {
  readonly type: 'group.changed';
  readonly group: string;
  /** Whether this server compares, and some other one cannot send hashes. */
  readonly needsSnapshots: boolean;
}

export interface RoundResult {
  /** Whether the last unasked comparison has found all servers equal that can send hashes. */
  readonly isSettled: boolean;
  /** How long this server has hashed its own tables for it. */
  readonly hashingMs: number;
}

export function choosePauseMs({ isSettled, hashingMs }: RoundResult): number {
  const forHashing = Math.min(PAUSE_PER_HASHING * hashingMs, PAUSE_MAX_MS);
  return Math.max(isSettled ? INTERVAL_MS : RETRY_MS, forHashing);
}

interface Context extends RoundResult {
  readonly group: string;
  /** The group as it was when the last unasked comparison began. */
  readonly comparedGroup: string;
  /** Whether the last comparison with snapshots has found all servers equal. */
  readonly wereSnapshotsEqual: boolean;
  readonly queue: readonly DataRequest[];
}

const s = setup({
  types: { context: {} as Context, events: {} as DataRequest | GroupChanged | Settled },
  actors: {
    watchGroup: fromCallback(() => {}),
    compare: fromPromise<RoundResult>(async () => ({ isSettled: true, hashingMs: 0 })),
    /** Resolves with the new value of `wereSnapshotsEqual`. */
    compareSnapshots: fromPromise<boolean>(async () => true),
    serve: fromPromise<Concealed<unknown>, DataRequest>(async ({ input }) => input.order),
  },
  actions: {
    answer: (_, _params: { readonly reply: Reply<unknown>; readonly answer: unknown }) => {},
    refuse: (_, _params: { readonly reply: Reply<unknown>; readonly error: unknown }) => {},
    refuseAsBusy: (_, _params: { readonly reply: Reply<unknown> }) => {},
    /** Takes back what this server has reported, since another one compares now. */
    withdrawFindings: () => {},
  },
  guards: {
    hasRequest: ({ context }) => context.queue.length > 0,
    hasRoom: ({ context }) => context.queue.length < REQUESTS_MAX,
    isResponsible: ({ context }) => context.group !== '',
    needsSnapshots: ({ event }) => event.type === 'group.changed' && event.needsSnapshots,
    isComparingSnapshots: stateIn({ work: 'comparingSnapshots' }),
    isWaiting: stateIn({ work: 'waiting' }),
    areSnapshotsDue: stateIn({ snapshots: 'due' }),
    isRelieved: ({ context }) => context.group === '',
  },
  delays: {
    snapshotsSoon: SNAPSHOTS_SOON_MS,
    snapshotsAgain: ({ context }) =>
      context.wereSnapshotsEqual ? SNAPSHOTS_INTERVAL_MS : INTERVAL_MS,
    pause: ({ context }) => {
      if (context.group !== context.comparedGroup) return SOON_MS;
      return choosePauseMs(context);
    },
  },
});

function current({ queue: [request] }: Context): DataRequest {
  if (request === undefined) throw new Error('the comparison serves without a request');
  return request;
}

const noteGroup = s.assign(({ event }) =>
  event.type === 'group.changed' ? { group: event.group, comparedGroup: '' } : {},
);
const begin = s.assign(({ context }) => ({ comparedGroup: context.group }));
const noteResult = s.assign(({ event }) => outputOf(event) as RoundResult);
const noteSnapshots = s.assign(({ event }) => ({ wereSnapshotsEqual: outputOf(event) === true }));
const enqueue = s.assign(({ context, event }) =>
  event.type === 'group.changed' ? {} : { queue: [...context.queue, messageOf(event)] },
);
/** What a request has found or changed is looked at again soon. */
const dequeue = s.assign(({ context }) => ({
  queue: context.queue.slice(1),
  isSettled: false,
  hashingMs: 0,
}));

const onRequest = [
  { guard: 'hasRoom', actions: enqueue },
  {
    actions: {
      type: 'refuseAsBusy',
      params: ({ event }: { readonly event: DataRequest }) => ({ reply: event.reply }),
    },
  },
] as const;

export const dataComparisonMachine = s.createMachine({
  id: 'data-comparison',
  description: 'Compares the data of the servers, and repairs this server if an operator asks.',
  options: { maxIterations: 1000 },
  context: {
    group: '',
    comparedGroup: '',
    isSettled: false,
    hashingMs: 0,
    wereSnapshotsEqual: false,
    queue: [],
  },
  invoke: { src: 'watchGroup' },
  type: 'parallel',
  states: {
    snapshots: {
      description: 'Decides when the servers that cannot send hashes are compared.',
      initial: 'unneeded',
      on: {
        'group.changed': [
          { guard: 'needsSnapshots', target: '.settling' },
          { target: '.unneeded' },
        ],
      },
      states: {
        unneeded: { description: 'All servers send hashes, or another server compares the data.' },
        settling: {
          description: 'Waits until the group has been unchanged for a while.',
          after: { snapshotsSoon: 'due' },
        },
        due: {
          description: 'The snapshots are compared as soon as no other comparison runs.',
          tags: 'routine',
          always: { guard: 'isComparingSnapshots', target: 'running' },
        },
        running: {
          description: 'The snapshots are being compared.',
          tags: 'routine',
          always: { guard: 'isWaiting', target: 'resting' },
        },
        resting: {
          description: 'Waits until the snapshots are due again.',
          tags: 'routine',
          after: { snapshotsAgain: 'due' },
        },
      },
    },
    work: {
      description: 'Runs one comparison or repair at a time.',
      on: {
        'group.changed': { actions: noteGroup },
        'data.compare': onRequest,
        'data.repair': onRequest,
      },
      initial: 'standby',
      states: {
        standby: {
          description: 'This server is alone, or another server compares the data.',
          entry: 'withdrawFindings',
          always: [
            { guard: 'hasRequest', target: 'serving' },
            { guard: 'isResponsible', target: 'waiting' },
          ],
        },
        waiting: {
          description: 'Waits until the next comparison is due.',
          tags: 'routine',
          always: [
            { guard: 'hasRequest', target: 'serving' },
            { guard: 'isRelieved', target: 'standby' },
            { guard: 'areSnapshotsDue', target: 'comparingSnapshots' },
          ],
          on: { 'group.changed': { target: 'waiting', reenter: true, actions: noteGroup } },
          after: { pause: 'comparing' },
        },
        comparing: {
          description: 'Compares the hashes of its tables with those of each other server.',
          tags: 'routine',
          entry: begin,
          invoke: {
            id: 'compare',
            src: 'compare',
            onDone: { target: 'waiting', actions: noteResult },
          },
        },
        comparingSnapshots: {
          description:
            'Compares with all servers, and fetches a snapshot of those that send no hashes.',
          tags: 'routine',
          invoke: {
            id: 'compareSnapshots',
            src: 'compareSnapshots',
            onDone: { target: 'waiting', actions: noteSnapshots },
          },
        },
        serving: {
          description: 'Carries out the first comparison or repair that an operator has asked for.',
          invoke: {
            id: 'serve',
            src: 'serve',
            input: ({ context }) => current(context),
            onDone: {
              target: 'waiting',
              actions: [
                {
                  type: 'answer',
                  params: ({ context, event }) => ({
                    reply: current(context).reply,
                    answer: outputOf(event),
                  }),
                },
                dequeue,
              ],
            },
            onError: {
              target: 'waiting',
              actions: [
                {
                  type: 'refuse',
                  params: ({ context, event }) => ({
                    reply: current(context).reply,
                    error: event.error,
                  }),
                },
                dequeue,
              ],
            },
          },
        },
      },
    },
  },
});
