/**
 * Carries out a rotation of secrets while this server leads the primary. The phase is in the store,
 * and the chart follows it, so a new leader or a new primary goes on where the last one stopped.
 *
 *     introducing   all get the new gossip key, tokens and certificates; old authorities end
 *     switching     all send with the new gossip key
 *     retiring      the old gossip keys and tokens end
 *     renewing      the mesh gets a new root
 *     distrusting   services renew their certificates, and the old root ends
 *
 * A step is repeated until all that can be reached have confirmed it. When its time is over, the
 * phase ends without the others, which fetch the result later. So no phase is ever called off.
 */

import { fromCallback, fromPromise, setup } from 'xstate';
import { doubledPauseMs, SECOND_MS } from '../../src/base/time.ts';
import type { Phase } from '../../src/federation/secrets/facts.ts';
import { failureOf } from '../invoked.ts';

type ActivePhase = Exclude<Phase, 'done'>;

const LIMITS_MS = {
  confirmation: 30 * SECOND_MS,
  /** Agents spread the renewals of services over 30 s. */
  spread: 32 * SECOND_MS,
  renewals: 120 * SECOND_MS,
};
const PAUSE_FIRST_MS = 50;
const PAUSE_MOST_MS = 500;

export interface RotationStored {
  readonly type: 'rotation.stored';
  readonly id: string;
  readonly phase: Phase;
}

export interface RotationStepInput {
  readonly phase: ActivePhase;
  readonly last: boolean;
}

interface RotationContext {
  readonly id: string;
  readonly phase: Phase;
  readonly attempts: number;
  readonly waiting: string;
}

const s = setup({
  types: { context: {} as RotationContext, events: {} as RotationStored },
  actors: {
    /** Sends `rotation.stored` at once, and after each write of the facts. */
    storeWatch: fromCallback(() => {}),
    /** Stores the next phase, or rejects with what this one waits for. */
    step: fromPromise<void, RotationStepInput>(async () => {}),
  },
  actions: { reportWaiting: (_, _params: { readonly waiting: string }) => {} },
  guards: {
    begins: ({ context, event }, params: { readonly phase: Phase }) =>
      event.phase === params.phase && (event.id !== context.id || event.phase !== context.phase),
  },
  delays: {
    pause: ({ context }) => doubledPauseMs(context.attempts, PAUSE_FIRST_MS, PAUSE_MOST_MS),
    ...LIMITS_MS,
  },
});

const reportWaiting = {
  type: 'reportWaiting',
  params: ({ context }: { readonly context: RotationContext }) => ({ waiting: context.waiting }),
} as const;

const begin = s.assign(({ event: { id, phase } }) => ({ id, phase, attempts: 0, waiting: '' }));

const noteWaiting = s.assign(({ context, event }) => ({
  attempts: context.attempts + 1,
  waiting: failureOf(event),
}));

function attempts(input: RotationStepInput) {
  return s.createStateConfig({
    initial: 'trying',
    states: {
      trying: {
        invoke: {
          src: 'step',
          input,
          onError: { target: 'pausing', actions: [noteWaiting, reportWaiting] },
        },
      },
      pausing: { after: { pause: 'trying' } },
    },
  });
}

function limited(phase: ActivePhase, limit: keyof typeof LIMITS_MS) {
  return {
    inTime: { ...attempts({ phase, last: false }), after: { [limit]: 'overdue' } },
    overdue: attempts({ phase, last: true }),
  };
}

const confirmed = (phase: ActivePhase) =>
  s.createStateConfig({ initial: 'inTime', states: limited(phase, 'confirmation') });

const PHASES = {
  introducing: confirmed('introducing'),
  switching: confirmed('switching'),
  retiring: confirmed('retiring'),
  renewing: confirmed('renewing'),
  distrusting: s.createStateConfig({
    initial: 'spreading',
    states: { spreading: { after: { spread: 'inTime' } }, ...limited('distrusting', 'renewals') },
  }),
  done: {},
} satisfies Record<Phase, unknown>;

export const rotationMachine = s.createMachine({
  id: 'rotation',
  options: { maxIterations: 1000 },
  context: { id: '', phase: 'done', attempts: 0, waiting: '' },
  invoke: { src: 'storeWatch' },
  on: {
    'rotation.stored': (Object.keys(PHASES) as Phase[]).map((phase) => ({
      guard: { type: 'begins', params: { phase } } as const,
      target: `.${phase}`,
      actions: [begin, reportWaiting],
    })),
  },
  initial: 'done',
  states: PHASES,
});
