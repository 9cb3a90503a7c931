/**
 * Chooses the path from a gateway to one other datacenter: directly, or through a relay. Its parent,
 * the chart `paths`, says which of the two work, and gets the choice.
 *
 * The direct path is preferred, and is left as soon as it fails. It is used again when it has worked
 * for a trial period, which doubles with each loss. A network link that comes and goes therefore does
 * not break the connections each time.
 */

import { setup } from 'xstate';
import { sameValue } from '../../src/base/same-value.ts';
import { doubledPauseMs, MINUTE_MS, SECOND_MS } from '../../src/base/time.ts';
import type { PathOptions } from '../../src/federation/paths/next-hops.ts';
import type { PathReport } from '../../src/wire/tunnel/messages.ts';

const TRIAL_FIRST_MS = 5 * SECOND_MS;
const TRIAL_MAX_MS = 5 * MINUTE_MS;
/** When the direct path has worked for this long, its earlier losses are forgotten. */
const PROVEN_MS = 10 * MINUTE_MS;

interface PathInput {
  /** The other datacenter. */
  readonly to: string;
  readonly options: PathOptions;
}

interface PathEvent {
  readonly type: 'options.changed';
  readonly options: PathOptions;
}

/** The message to the parent. */
export interface PathChosen {
  readonly type: 'path.chosen';
  readonly report: PathReport;
}

interface PathContext extends PathInput {
  /** How often the direct path has failed lately. */
  readonly losses: number;
  /** What the parent was last told. */
  readonly report: PathReport | undefined;
}

type Choice = 'direct' | 'relayed' | 'none' | 'apart';

function reportOf({ to, options }: PathContext, choice: Choice): PathReport {
  const { direct, relays, problem, problemAt, endsAtRelay, refusedAs } = options;
  const kind = choice === 'direct' ? (direct ?? 'none') : choice;
  const why = {
    problem,
    problemAt,
    ...(endsAtRelay && { endsAtRelay }),
    ...(refusedAs && { refusedAs }),
  };
  return { to, kind, relays: (kind === 'relayed' && relays) || [], ...why };
}

const s = setup({
  types: { context: {} as PathContext, events: {} as PathEvent, input: {} as PathInput },
  guards: {
    isApart: ({ context }) => context.options.isApart,
    isAllowed: ({ context }) => !context.options.isApart,
    hasDirect: ({ context }) => context.options.direct !== null,
    lacksDirect: ({ context }) => context.options.direct === null,
    hasRelay: ({ context }) => context.options.relays !== null,
    lacksRelay: ({ context }) => context.options.relays === null,
    isUnreported: ({ context }, { choice }: { readonly choice: Choice }) =>
      !sameValue(context.report, reportOf(context, choice)),
  },
  delays: {
    trial: ({ context: { losses } }) =>
      losses === 0 ? 0 : doubledPauseMs(losses, TRIAL_FIRST_MS, TRIAL_MAX_MS),
    proven: PROVEN_MS,
  },
});

/** Must be the last `always` of a state, so that a state which is only passed is not reported. */
function reportAs(choice: Choice) {
  return {
    guard: { type: 'isUnreported', params: { choice } },
    actions: s.enqueueActions(({ context, enqueue }) => {
      const report = reportOf(context, choice);
      enqueue.assign({ report });
      enqueue.sendParent({ type: 'path.chosen', report } satisfies PathChosen);
    }),
  } as const;
}

const takeOptions = s.assign(({ event }) => ({ options: event.options }));
const countLoss = s.assign(({ context }) => ({ losses: context.losses + 1 }));

export const pathMachine = s.createMachine({
  id: 'path',
  description:
    'Chooses whether connections to one other datacenter go directly or through a relay.',
  options: { maxIterations: 1000 },
  context: ({ input }) => ({ ...input, losses: 0, report: undefined }),
  initial: 'none',
  on: { 'options.changed': { actions: takeOptions } },
  states: {
    none: {
      description: 'No path to the datacenter is known to work.',
      tags: 'trouble',
      always: [
        { guard: 'isApart', target: 'apart' },
        { guard: 'hasDirect', target: 'direct' },
        { guard: 'hasRelay', target: 'relayed' },
        reportAs('none'),
      ],
    },
    direct: {
      description: 'Connections go straight to the datacenter, by a dial or through a tunnel.',
      always: [{ guard: 'lacksDirect', target: 'none', actions: countLoss }, reportAs('direct')],
      after: { proven: { actions: s.assign({ losses: 0 }) } },
    },
    relayed: {
      description: 'Connections go through the gateways of a third datacenter.',
      always: [{ guard: 'lacksRelay', target: 'none' }, reportAs('relayed')],
      initial: 'only',
      states: {
        only: {
          description: 'There is no direct path.',
          always: { guard: 'hasDirect', target: 'returning' },
        },
        returning: {
          description: 'The direct path works again, and must do so for a while before it is used.',
          always: { guard: 'lacksDirect', target: 'only' },
          after: { trial: '#path.direct' },
        },
      },
    },
    apart: {
      description: 'The shape of the federation forbids all traffic between the two datacenters.',
      always: [{ guard: 'isAllowed', target: 'none' }, reportAs('apart')],
    },
  },
});
