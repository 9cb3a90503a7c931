/**
 * Carries out a promotion or a removal while this server leads. The phase is in the store, and the
 * chart follows it: the step of a phase stores the next one. So a new leader goes on where the last
 * one stopped, and the command that began the change is not needed for it.
 *
 *     planned move   preparing → draining → released → spreading
 *     forced move    taking → spreading → trusting
 *     removal        removing → spreading → revoking
 *
 * A step is repeated until it succeeds. When the time of a phase is over, a last attempt ends it:
 * before `released` the move is called off, and later phases name the datacenters that are missing.
 */

import { fromCallback, fromPromise, setup } from 'xstate';
import { doubledPauseMs } from '../../src/base/time.ts';
import type { Phase } from '../../src/federation/charter/change.ts';
import { failureOf } from '../invoked.ts';

type ActivePhase = Exclude<Phase, 'done' | 'failed'>;

/** Global writes wait during `draining`, so its limit is below that of their wait. */
const LIMITS_MS = { preparing: 20_000, draining: 10_000, spreading: 15_000, trusting: 30_000 };
const PAUSE_FIRST_MS = 50;
const PAUSE_MOST_MS = 1000;
const PAUSE_WHILE_WRITES_WAIT_MS = 200;

export interface ChangeStored {
  readonly type: 'change.stored';
  readonly id: string;
  readonly phase: Phase;
}

export interface StepInput {
  readonly phase: ActivePhase;
  readonly last: boolean;
  readonly waiting: string;
}

interface ChangeContext {
  readonly id: string;
  readonly phase: Phase;
  readonly attempts: number;
  readonly waiting: string;
}

const s = setup({
  types: { context: {} as ChangeContext, events: {} as ChangeStored },
  actors: {
    /** Sends `change.stored` at once if there is a change, and after each write of it. */
    storeWatch: fromCallback(() => {}),
    /** Rejects with what the phase waits for. */
    step: fromPromise<void, StepInput>(async () => {}),
  },
  actions: { reportWaiting: (_, _params: { readonly waiting: string }) => {} },
  guards: {
    begins: ({ context, event }, params: { readonly phase: Phase }) =>
      event.phase === params.phase && (event.id !== context.id || event.phase !== context.phase),
  },
  delays: {
    pause: ({ context: { attempts, phase } }) =>
      doubledPauseMs(
        attempts,
        PAUSE_FIRST_MS,
        phase === 'draining' ? PAUSE_WHILE_WRITES_WAIT_MS : PAUSE_MOST_MS,
      ),
    ...LIMITS_MS,
  },
});

const reportWaiting = {
  type: 'reportWaiting',
  params: ({ context }: { readonly context: ChangeContext }) => ({ waiting: context.waiting }),
} as const;

const begin = s.assign(({ event: { id, phase } }) => ({ id, phase, attempts: 0, waiting: '' }));

const noteWaiting = s.assign(({ context, event }) => ({
  attempts: context.attempts + 1,
  waiting: failureOf(event),
}));

function attempts(phase: ActivePhase, last: boolean) {
  return s.createStateConfig({
    initial: 'trying',
    states: {
      trying: {
        invoke: {
          src: 'step',
          input: ({ context }) => ({ phase, last, waiting: context.waiting }),
          onError: { target: 'pausing', actions: [noteWaiting, reportWaiting] },
        },
      },
      pausing: { after: { pause: 'trying' } },
    },
  });
}

const unlimited = (phase: ActivePhase) => attempts(phase, false);

function limited(phase: keyof typeof LIMITS_MS) {
  return s.createStateConfig({
    initial: 'inTime',
    states: {
      inTime: { ...attempts(phase, false), after: { [phase]: 'overdue' } },
      overdue: attempts(phase, true),
    },
  });
}

const PHASES = {
  preparing: limited('preparing'),
  draining: limited('draining'),
  released: unlimited('released'),
  taking: unlimited('taking'),
  removing: unlimited('removing'),
  spreading: limited('spreading'),
  trusting: limited('trusting'),
  revoking: unlimited('revoking'),
  done: {},
  failed: {},
} satisfies Record<Phase, unknown>;

export const federationChangeMachine = s.createMachine({
  id: 'federation-change',
  options: { maxIterations: 1000 },
  context: { id: '', phase: 'done', attempts: 0, waiting: '' },
  invoke: { src: 'storeWatch' },
  on: {
    'change.stored': (Object.keys(PHASES) as Phase[]).map((phase) => ({
      guard: { type: 'begins', params: { phase } } as const,
      target: `.${phase}`,
      actions: [begin, reportWaiting],
    })),
  },
  initial: 'done',
  states: PHASES,
});
