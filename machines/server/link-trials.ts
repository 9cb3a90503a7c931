/**
 * Decides when the links to other datacenters are tried for faults that nothing has run into yet
 * (`src/federation/overview/trials.ts`). It has no timer: trials run only while a client reads the
 * status, one link after the other. Each sends some 200 kB, so the pauses between trials that find
 * nothing grow.
 */

import { fromPromise, setup } from 'xstate';
import { MINUTE_MS, SECOND_MS } from '../../src/base/time.ts';
import type { LinksLook } from '../../src/federation/overview/trials.ts';
import type { Problem } from '../../src/model/federation/overview.ts';
import { messageOf, outputOf, type Settled } from '../invoked.ts';
import type { Message, Reply } from '../messages.ts';

const PAUSE_MS = { min: 10 * SECOND_MS, max: 5 * MINUTE_MS };

export interface TrialOrder {
  readonly to: string;
  /** What the last trial of this link has found. */
  readonly known: Problem | undefined;
}

export interface TrialOutcome {
  readonly found: Problem | undefined;
  /** When it ended, on the monotonic clock. */
  readonly atMs: number;
}

interface Trial extends TrialOutcome {
  readonly pauseMs: number;
  /** The index of the policies and roles before it began. */
  readonly aclIndex: number;
}

export interface LinkTrialsContext {
  /** The latest trial of each link, by the name of its datacenter. */
  readonly trials: ReadonlyMap<string, Trial>;
  /** The links of this round that have not been tried yet. The first is being tried. */
  readonly due: readonly string[];
  readonly aclIndex: number;
  readonly callers: readonly Reply<null>[];
}

type Context = LinkTrialsContext;

/** A changed policy or role may have broken or mended the token, so it ends a long pause. */
function dueLinks({ trials }: Context, { links, aclIndex, nowMs }: LinksLook): readonly string[] {
  return [...links].flatMap(([name, isUp]) => {
    const last = trials.get(name);
    const pauseMs = last?.aclIndex === aclIndex ? last.pauseMs : PAUSE_MS.min;
    return isUp && (last === undefined || nowMs >= last.atMs + pauseMs) ? name : [];
  });
}

function withOutcome(context: Context, { found, atMs }: TrialOutcome): Partial<Context> {
  const [name = '', ...due] = context.due;
  const last = context.trials.get(name);
  const isRoutine = last && !found && !last.found && atMs - last.atMs < 2 * PAUSE_MS.max;
  const pauseMs = isRoutine ? Math.min(2 * last.pauseMs, PAUSE_MS.max) : PAUSE_MS.min;
  const trial = { found, atMs, pauseMs, aclIndex: context.aclIndex };
  return { due, trials: new Map(context.trials).set(name, trial) };
}

const s = setup({
  types: {
    context: {} as Context,
    events: {} as Message<'trials.wanted' | 'trials.await'> | Settled,
  },
  actors: {
    /** Never rejects. */
    trial: fromPromise<TrialOutcome, TrialOrder>(() => new Promise(() => {})),
  },
  actions: {
    publish: (_, _params: { readonly faults: ReadonlyMap<string, Problem> }) => {},
    answer: (_, _params: { readonly callers: readonly Reply<null>[] }) => {},
  },
  guards: {
    isTrialDue: ({ context, event }) => dueLinks(context, messageOf(event).look).length > 0,
    isAnotherDue: ({ context }) => context.due.length > 1,
  },
});

const beginRound = s.assign(({ context, event }) => {
  const { look } = messageOf(event);
  return {
    due: dueLinks(context, look),
    aclIndex: look.aclIndex,
    trials: new Map([...context.trials].filter(([name]) => look.links.has(name))),
  };
});
const addCaller = s.assign(({ context: { callers }, event }) =>
  event.type === 'trials.await' ? { callers: [...callers, event.reply] } : {},
);
const noteOutcome = s.assign(({ context, event }) => withOutcome(context, outputOf(event)));
const publish = {
  type: 'publish',
  params: ({ context: { trials } }: { readonly context: Context }) => ({
    faults: new Map(
      [...trials].flatMap(([name, { found }]) => (found ? [[name, found] as const] : [])),
    ),
  }),
} as const;

export const linkTrialsMachine = s.createMachine({
  id: 'link-trials',
  description:
    'Tries the links to other datacenters for hidden faults while somebody reads the status.',
  options: { maxIterations: 1000 },
  context: { trials: new Map(), due: [], aclIndex: 0, callers: [] },
  initial: 'resting',
  states: {
    resting: {
      description: 'It waits until the status is read and the pause of a link is over.',
      on: {
        'trials.wanted': { guard: 'isTrialDue', target: 'trying', actions: beginRound },
        'trials.await': [
          { guard: 'isTrialDue', target: 'trying', actions: [beginRound, addCaller] },
          { actions: { type: 'answer', params: ({ event }) => ({ callers: [event.reply] }) } },
        ],
      },
    },
    trying: {
      description: 'It tests each hop of one link, as the command "federation explain" does.',
      on: { 'trials.await': { actions: addCaller } },
      invoke: {
        src: 'trial',
        input: ({
          context: {
            due: [to = ''],
            trials,
          },
        }) => ({ to, known: trials.get(to)?.found }),
        onDone: [
          {
            guard: 'isAnotherDue',
            target: 'trying',
            reenter: true,
            actions: [noteOutcome, publish],
          },
          {
            target: 'resting',
            actions: [
              noteOutcome,
              publish,
              { type: 'answer', params: ({ context: { callers } }) => ({ callers }) },
              s.assign({ callers: [] }),
            ],
          },
        ],
      },
    },
  },
});
