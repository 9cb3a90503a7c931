/**
 * Expels a node while this server leads. The phase is in the store, and the chart follows it: the
 * step of a phase stores the next one. So a new leader goes on where the last one stopped.
 *
 *     unseating → clearing → sealing → spreading
 *
 * A step is repeated until it succeeds. When the time of a phase is over, a last attempt ends it:
 * `unseating` calls the expulsion off, and `spreading` names the datacenters that are missing.
 */

import { fromCallback, fromPromise, setup } from 'xstate';
import { doubledPauseMs } from '../../src/base/time.ts';
import type { ExpelPhase } from '../../src/federation/members/expelling.ts';
import { failureOf } from '../invoked.ts';

const LIMITS_MS = { unseating: 20_000, spreading: 10_000 };
const PAUSE_FIRST_MS = 50;
const PAUSE_MOST_MS = 1000;

export interface ExpellingStored {
  readonly type: 'expelling.stored';
  readonly id: string;
  readonly phase: ExpelPhase;
}

export interface StepInput {
  readonly phase: Exclude<ExpelPhase, 'done' | 'failed'>;
  readonly last: boolean;
}

interface ExpulsionContext extends Omit<ExpellingStored, 'type'> {
  readonly attempts: number;
}

const s = setup({
  types: { context: {} as ExpulsionContext, events: {} as ExpellingStored },
  actors: {
    /** Sends `expelling.stored` at once, and after each write of it. */
    storeWatch: fromCallback(() => {}),
    /** Rejects with what the phase waits for. */
    step: fromPromise<void, StepInput>(async () => {}),
  },
  actions: { reportWaiting: (_, _params: { readonly waiting: string }) => {} },
  guards: {
    begins: ({ context, event }, params: { readonly phase: ExpelPhase }) =>
      event.phase === params.phase && (event.id !== context.id || event.phase !== context.phase),
  },
  delays: {
    pause: ({ context }) => doubledPauseMs(context.attempts, PAUSE_FIRST_MS, PAUSE_MOST_MS),
    ...LIMITS_MS,
  },
});

function attempts(phase: StepInput['phase'], last = false) {
  return s.createStateConfig({
    initial: 'trying',
    states: {
      trying: {
        invoke: {
          src: 'step',
          input: { phase, last },
          onError: {
            target: 'pausing',
            actions: [
              s.assign(({ context }) => ({ attempts: context.attempts + 1 })),
              { type: 'reportWaiting', params: ({ event }) => ({ waiting: failureOf(event) }) },
            ],
          },
        },
      },
      pausing: { after: { pause: 'trying' } },
    },
  });
}

function limited(phase: keyof typeof LIMITS_MS) {
  return s.createStateConfig({
    initial: 'inTime',
    states: {
      inTime: { ...attempts(phase), after: { [phase]: 'overdue' } },
      overdue: attempts(phase, true),
    },
  });
}

const PHASES = {
  unseating: limited('unseating'),
  clearing: attempts('clearing'),
  sealing: attempts('sealing'),
  spreading: limited('spreading'),
  done: {},
  failed: {},
} satisfies Record<ExpelPhase, unknown>;

const begin = s.assign(({ event: { id, phase } }) => ({ id, phase, attempts: 0 }));

export const expulsionMachine = s.createMachine({
  id: 'expulsion',
  options: { maxIterations: 1000 },
  context: { id: '', phase: 'done', attempts: 0 },
  invoke: { src: 'storeWatch' },
  on: {
    'expelling.stored': (Object.keys(PHASES) as ExpelPhase[]).map((phase) => ({
      guard: { type: 'begins', params: { phase } } as const,
      target: `.${phase}`,
      actions: [begin, { type: 'reportWaiting', params: { waiting: '' } } as const],
    })),
  },
  initial: 'done',
  states: PHASES,
});
