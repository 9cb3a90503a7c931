/**
 * Lets a server follow the withdrawals of other places while its disk takes no writes. It applies the marks that
 * its peers send in memory. In a site, it also keeps a question about the callers of devices waiting at the hub.
 */

import { fromCallback, fromPromise, setup } from 'xstate';
import { doubledPauseMs, SECOND_MS } from '../../src/base/time.ts';
import type { Heard, HubAnswer } from '../../src/server/withdrawals/unstored.ts';
import { outputOf, type Settled } from '../invoked.ts';

/** The hub takes one question a second. A call fails at no cost while the link is down. */
const PAUSE = { firstMs: SECOND_MS, mostMs: 4 * SECOND_MS };

export interface StoreRead {
  readonly type: 'store.read';
  readonly isSite: boolean;
  /** Whether the disk takes no writes. */
  readonly isStuck: boolean;
  /** Whether something is applied only in memory. */
  readonly isAmended: boolean;
  /** Of the peers whose present streams have brought any. */
  readonly marks: Heard['marks'];
}

export interface StuckStoreContext extends Heard {
  readonly isSite: boolean;
  readonly failures: number;
}

const s = setup({
  types: { context: {} as StuckStoreContext, events: {} as StoreRead | Settled },
  actors: {
    /** Sends `store.read` within a second of each change that matters. */
    storeWatch: fromCallback(() => {}),
    /** Waits until the hub has something newer than `index`. */
    ask: fromPromise<HubAnswer, { readonly index: number }>(() => new Promise(() => {})),
  },
  actions: {
    amend: (_, _params: Heard) => {},
    noteFailure: (_, _params: { readonly error: unknown }) => {},
  },
  guards: {
    isSite: ({ context }) => context.isSite,
    isStuck: ({ event }) => event.type === 'store.read' && event.isStuck,
    hasCaughtUp: ({ event }) => event.type === 'store.read' && !event.isStuck && !event.isAmended,
  },
  delays: { pause: ({ context }) => doubledPauseMs(context.failures, PAUSE.firstMs, PAUSE.mostMs) },
});

/** An amendment ends when its row changes, which an older write may do too. So each change of the store renews them. */
const amend = {
  type: 'amend',
  params: ({ context: { marks, answer } }: { readonly context: StuckStoreContext }) => ({
    marks,
    answer,
  }),
} as const;

const noteAnswer = s.assign(({ event }) => ({ answer: outputOf<HubAnswer>(event), failures: 0 }));
/** The marks of a stream that has ended stay in force. */
const noteRead = s.assign(({ context, event }) =>
  event.type === 'store.read'
    ? { isSite: event.isSite, marks: new Map([...context.marks, ...event.marks]) }
    : {},
);
const NOTHING_HEARD: StuckStoreContext = {
  isSite: false,
  marks: new Map(),
  answer: undefined,
  failures: 0,
};

export const stuckStoreMachine = s.createMachine({
  id: 'stuck-store',
  description:
    'Applies the withdrawals of peers and of a hub in memory while this server cannot store them.',
  options: { maxIterations: 1000 },
  context: NOTHING_HEARD,
  invoke: { src: 'storeWatch' },
  initial: 'storing',
  states: {
    storing: {
      description: 'The server stores what other places send.',
      on: {
        'store.read': [
          { guard: 'isStuck', target: 'stuck', actions: [noteRead, amend] },
          { actions: amend },
        ],
      },
    },
    stuck: {
      description: 'The store may lack withdrawals, which are applied in memory.',
      tags: 'trouble',
      on: {
        'store.read': [
          { guard: 'hasCaughtUp', target: 'storing', actions: [s.assign(NOTHING_HEARD), amend] },
          { actions: [noteRead, amend] },
        ],
      },
      initial: 'listening',
      states: {
        listening: {
          description:
            'The streams of the peers bring all that the server needs, unless it is in a site.',
          always: { guard: 'isSite', target: 'asking' },
        },
        asking: {
          description: 'A question waits at the hub until a list of devices changes.',
          invoke: {
            id: 'ask',
            src: 'ask',
            // After a failure it does not wait, since a restored hub counts from a lower index.
            input: ({ context: { answer, failures } }) => ({
              index: failures === 0 ? (answer?.told.Index ?? 0) : 0,
            }),
            onDone: { target: 'pausing', actions: [noteAnswer, amend] },
            onError: {
              target: 'pausing',
              actions: [
                s.assign({ failures: ({ context }) => context.failures + 1 }),
                { type: 'noteFailure', params: ({ event }) => ({ error: event.error }) },
              ],
            },
          },
        },
        pausing: {
          description: 'The last answer stays in force, and the next question follows soon.',
          tags: 'routine',
          after: { pause: 'asking' },
        },
      },
    },
  },
});
