/**
 * Builds the chart of a procedure that a leader carries out in phases: a rotation, an expulsion, or
 * a promotion. The procedure declares its phases in their order, each with its successors.
 *
 * The current phase is in the replicated store, so that a new leader goes on where the last one
 * stopped. In each phase the chart repeats a step until the step has stored the successor that the
 * chart has chosen. The chart enters that phase only when the store reports it.
 */

import { fromCallback, fromPromise, setup } from 'xstate';
import { doubledPauseMs, SECOND_MS } from '../../src/base/time.ts';
import type { PhaseAttempt } from '../../src/server/phase-attempt.ts';
import { failureOf, type Settled } from '../invoked.ts';

const PAUSE_FIRST_MS = 50;
const PAUSE_MOST_MS = SECOND_MS;
const OUT_OF_ORDER_MS = SECOND_MS;

interface Successor<Phase, Trait> {
  readonly to: Phase;
  /** The successor applies only to a run with this trait. */
  readonly when?: Trait;
}

interface PhasePlan<Phase, Trait> {
  readonly description: string;
  /** The first successor that applies follows. A phase without any ends the run, and has no step. */
  readonly next?: readonly Successor<Phase, Trait>[];
  /** Why the step may store the phase `failed`. Absent if it never does. */
  readonly fails?: string;
  /** After this time the attempts are marked as `last`. Absent: they are repeated without end. */
  readonly limitMs?: number;
  /** A wait before the first attempt. The time limit begins after it. */
  readonly delay?: { readonly ms: number; readonly description: string };
  readonly pauseMostMs?: number;
}

export interface Procedure<Phase extends string, Trait extends string> {
  readonly id: string;
  readonly description: string;
  /** The phases in which a run begins. */
  readonly first: readonly Successor<Phase, Trait>[];
  readonly phases: Readonly<Record<Phase, PhasePlan<Phase, Trait>>>;
}

/** The latest run of a procedure, as the store has it. `id` is empty if there has been none. */
export interface StoredRun<Phase extends string = string, Trait extends string = string> {
  readonly id: string;
  readonly phase: Phase;
  /** The properties of this run that decide which phases it has. They never change. */
  readonly traits: readonly Trait[];
}

export type PhaseEvent =
  | ({ readonly type: 'phase.stored' } & StoredRun)
  | { readonly type: 'phase.unreadable'; readonly error: string };

interface PhaseContext {
  /** `null` until the store has been read. */
  readonly run: StoredRun | null;
  readonly attempts: number;
  /** What the latest attempt was waiting for. */
  readonly waiting: string;
}

type Successors = readonly Successor<string, string>[];
type Plan = PhasePlan<string, string>;

function successorOf(next: Successors, traits: readonly string[]): string | undefined {
  return next.find(({ when }) => when === undefined || traits.includes(when))?.to;
}

function runIn(event: PhaseEvent | Settled): StoredRun | null {
  if (event.type !== 'phase.stored') return null;
  return { id: event.id, phase: event.phase, traits: event.traits };
}

interface Arrow {
  readonly to: string;
  readonly among: Successors;
}

function isArrow({ to, among }: Arrow, stored: StoredRun | null): boolean {
  return stored?.phase === to && successorOf(among, stored.traits) === to;
}

const s = setup({
  types: { context: {} as PhaseContext, events: {} as PhaseEvent | Settled },
  actors: {
    /** Reports the stored run at once, and after each write of its record. */
    storeWatch: fromCallback(() => {}),
    /** Stores the next phase, or rejects with what this phase is waiting for. */
    step: fromPromise<void, PhaseAttempt<string>>(async () => {}),
  },
  actions: {
    reportWaiting: (_, _params: { readonly waiting: string }) => {},
    reportOutOfOrder: (_, _params: { readonly from: string; readonly to: string }) => {},
    reportUnreadable: (_, _params: { readonly error: string }) => {},
  },
  guards: {
    isNextPhase: ({ context, event }, arrow: Arrow) =>
      runIn(event)?.id === context.run?.id && isArrow(arrow, runIn(event)),
    isNewRun: ({ context, event }, arrow: Arrow) =>
      runIn(event)?.id !== context.run?.id && isArrow(arrow, runIn(event)),
    isOtherRun: ({ context, event }) => runIn(event)?.id !== context.run?.id,
    isOtherPhase: ({ context, event }) => runIn(event)?.phase !== context.run?.phase,
    isStoredPhase: ({ context }, params: { readonly phase: string }) =>
      context.run?.phase === params.phase,
  },
  delays: { pause: 0, timeLimit: 0, delay: 0, outOfOrder: OUT_OF_ORDER_MS },
});

const reportWaiting = {
  type: 'reportWaiting',
  params: ({ context }: { readonly context: PhaseContext }) => ({ waiting: context.waiting }),
} as const;

const takeRun = [
  s.assign(({ event }) => ({ run: runIn(event), attempts: 0, waiting: '' })),
  reportWaiting,
] as const;

const noteWaiting = s.assign(({ context, event }) => ({
  attempts: context.attempts + 1,
  waiting: failureOf(event),
}));

function attempts(phase: string, next: Successors, last: boolean) {
  return s.createStateConfig({
    initial: 'trying',
    states: {
      trying: {
        description: 'The leader does the work of this phase, and stores the next phase.',
        invoke: {
          src: 'step',
          input: ({ context: { run, waiting } }) => ({
            id: run?.id ?? '',
            phase,
            next: successorOf(next, run?.traits ?? []) ?? phase,
            last,
            waiting,
          }),
          onError: { target: 'pausing', actions: [noteWaiting, reportWaiting] },
        },
      },
      pausing: {
        description: 'The work is not complete yet, and is tried again after a short pause.',
        after: { pause: 'trying' },
      },
    },
  });
}

function work(phase: string, { next, limitMs, delay }: Plan) {
  if (next === undefined) return {};
  if (limitMs === undefined) return attempts(phase, next, false);
  return s.createStateConfig({
    initial: delay === undefined ? 'inTime' : 'delaying',
    states: {
      ...(delay && { delaying: { description: delay.description, after: { delay: 'inTime' } } }),
      inTime: {
        ...attempts(phase, next, false),
        description: `The phase may take ${limitMs / SECOND_MS} seconds to complete its work.`,
        after: { timeLimit: 'overdue' },
      },
      overdue: {
        ...attempts(phase, next, true),
        description: 'The time limit has passed, so the phase ends with what it has reached.',
      },
    },
  });
}

function arrows(guard: 'isNextPhase' | 'isNewRun', among: Successors) {
  return among.map(({ to, when }, place) => {
    const condition = when ?? (place > 0 ? 'otherwise' : undefined);
    return {
      guard: { type: guard, params: { to, among } },
      target: to,
      actions: takeRun,
      ...(condition && { meta: { condition } }),
    };
  });
}

function phaseState(phase: string, plan: Plan, first: Successors) {
  const { description, next, fails } = plan;
  const failure = fails === undefined ? [] : arrows('isNextPhase', [{ to: 'failed' }]);
  const onward =
    next === undefined
      ? arrows('isNewRun', first)
      : [
          ...arrows('isNextPhase', next),
          ...failure.map((arrow) => ({ ...arrow, description: fails ?? '' })),
        ];
  return { ...work(phase, plan), description, on: { 'phase.stored': onward } };
}

export function phaseMachine<Phase extends string, Trait extends string>(
  procedure: Procedure<Phase, Trait>,
) {
  const { id, description, first } = procedure;
  const phases: Readonly<Record<string, Plan>> = procedure.phases;
  const planOf = ({ run }: PhaseContext): Plan | undefined => phases[run?.phase ?? ''];
  const machine = s.createMachine({
    id,
    description,
    options: { maxIterations: 1000 },
    context: { run: null, attempts: 0, waiting: '' },
    invoke: { src: 'storeWatch' },
    on: {
      'phase.stored': [
        { guard: 'isOtherRun', target: '.resuming', actions: takeRun },
        {
          guard: 'isOtherPhase',
          target: '.outOfOrder',
          actions: [
            {
              type: 'reportOutOfOrder',
              params: ({ context, event }) => ({ from: context.run?.phase ?? '', to: event.phase }),
            },
            ...takeRun,
          ],
        },
      ],
      'phase.unreadable': {
        target: '.unreadable',
        actions: [
          s.assign(({ event }) => ({ run: null, waiting: failureOf(event) })),
          { type: 'reportUnreadable', params: ({ event }) => ({ error: event.error }) },
          reportWaiting,
        ],
      },
    },
    initial: 'resuming',
    states: {
      resuming: {
        description: 'A new leader reads the stored phase, and goes on with that phase.',
        always: Object.keys(phases).map((phase) => ({
          guard: { type: 'isStoredPhase', params: { phase } } as const,
          target: phase,
        })),
      },
      ...Object.fromEntries(
        Object.entries(phases).map(([phase, plan]) => [phase, phaseState(phase, plan, first)]),
      ),
      outOfOrder: {
        description:
          'The store names a phase that cannot follow the last one, so another leader must have written it: this leader stops its work, and then resumes as a new leader would.',
        tags: 'trouble',
        after: { outOfOrder: 'resuming' },
      },
      unreadable: {
        description: 'The stored record is damaged, and nothing is done until it is replaced.',
        tags: 'trouble',
      },
    },
  });
  return machine.provide({
    delays: {
      pause: ({ context }) =>
        doubledPauseMs(
          context.attempts,
          PAUSE_FIRST_MS,
          planOf(context)?.pauseMostMs ?? PAUSE_MOST_MS,
        ),
      timeLimit: ({ context }) => planOf(context)?.limitMs ?? 0,
      delay: ({ context }) => planOf(context)?.delay?.ms ?? 0,
    },
  });
}
