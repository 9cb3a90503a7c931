/**
 * Decides when the leader of a hub asks its sites and the other datacenters whether they have followed
 * the move of a gateway. It rests while no gateway has a former address, which is nearly always.
 */

import { fromCallback, fromPromise, setup } from 'xstate';
import { SECOND_MS } from '../../src/base/time.ts';
import type { Setback, Setbacks } from '../../src/server/moves/asking.ts';
import { messageOf, outputOf, type Settled } from '../invoked.ts';

/** A round sends nothing for places that have answered, are offline or must wait. */
const ROUND_MS = 2 * SECOND_MS;
const RETRY_MS = 10 * SECOND_MS;

export type AddressMovesEvent = { readonly type: 'moves.changed'; readonly isMoving: boolean };

/** How long a question rests, by what its last attempt has shown. */
const REST_MS = {
  /** The place has tried the new address, and has not reached it. */
  unreachable: 60 * SECOND_MS,
  unanswered: 15 * SECOND_MS,
  /** The place has not stored the new address yet. */
  unaware: 5 * SECOND_MS,
} satisfies Record<Setback, number>;

interface Context {
  readonly isMoving: boolean;
  /** By question: how long it still rests. */
  readonly pauses: ReadonlyMap<string, number>;
}

function pausesAfter({ pauses }: Context, setbacks: Setbacks): Context['pauses'] {
  return new Map([...pauses, ...[...setbacks].map(([key, why]) => [key, REST_MS[why]] as const)]);
}

function shortened({ pauses }: Context, byMs: number): Context['pauses'] {
  return new Map(
    [...pauses].flatMap(([key, ms]) => (ms > byMs ? [[key, ms - byMs] as const] : [])),
  );
}

const s = setup({
  types: { context: {} as Context, events: {} as AddressMovesEvent | Settled },
  actors: {
    /** Sends `moves.changed` at once, and after each change. */
    storeWatch: fromCallback(() => {}),
    /** Asks all questions but those of the input, stores their answers, and retires what nobody needs. */
    round: fromPromise<Setbacks, ReadonlySet<string>>(() => new Promise(() => {})),
  },
  actions: { announceFailure: (_, _params: { readonly error: unknown }) => {} },
  guards: {
    isMoving: ({ context }) => context.isMoving,
    isSettled: ({ context }) => !context.isMoving,
  },
  delays: { round: ROUND_MS, retry: RETRY_MS },
});

const askAfter = (ms: number) => ({
  target: 'asking',
  actions: s.assign(({ context }) => ({ pauses: shortened(context, ms) })),
});

export const addressMovesMachine = s.createMachine({
  id: 'address-moves',
  description: 'Finds out which sites and datacenters have followed the move of a gateway.',
  options: { maxIterations: 1000 },
  context: { isMoving: false, pauses: new Map() },
  invoke: { src: 'storeWatch' },
  on: {
    'moves.changed': {
      actions: s.assign(({ event }) => ({ isMoving: messageOf(event).isMoving })),
    },
  },
  initial: 'settled',
  states: {
    settled: {
      description: 'No gateway has a former address, so nobody is asked.',
      entry: s.assign({ pauses: new Map() }),
      always: { guard: 'isMoving', target: 'asking' },
    },
    asking: {
      description: 'Asks the places that have not confirmed the new address.',
      tags: 'routine',
      invoke: {
        id: 'round',
        src: 'round',
        input: ({ context }) => new Set(context.pauses.keys()),
        onDone: {
          target: 'pausing',
          actions: s.assign(({ context, event }) => ({
            pauses: pausesAfter(context, outputOf<Setbacks>(event)),
          })),
        },
        onError: {
          target: 'failed',
          actions: { type: 'announceFailure', params: ({ event }) => ({ error: event.error }) },
        },
      },
    },
    pausing: {
      description: 'Waits for places that return, or are due again.',
      tags: 'routine',
      always: { guard: 'isSettled', target: 'settled' },
      after: { round: askAfter(ROUND_MS) },
    },
    failed: {
      description: 'The answers could not be stored, and are asked for again.',
      tags: 'trouble',
      always: { guard: 'isSettled', target: 'settled' },
      after: { retry: askAfter(RETRY_MS) },
    },
  },
});
