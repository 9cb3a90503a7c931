/**
 * The one owner of what a secondary datacenter knows about its copies of the primary's records. The
 * replicators and `primary-join` report to it. It publishes the result as a view, and wakes the
 * replicators when an operator or the primary has ended a stop.
 */

import { and, fromCallback, not, setup, stateIn } from 'xstate';
import {
  applyCopyReport,
  type Copies,
  type CopyStatus,
  endsStop,
  listCopies,
  NO_COPIES,
} from '../../src/federation/replication/copies.ts';
import type { Message } from '../messages.ts';

type CopiesEvent =
  | Message<'copy.reported'>
  /** What it had published before a restart. The replicators do not repeat their reports. */
  | { readonly type: 'copies.found'; readonly copies: Copies };

type Overall = CopyStatus['state'] | 'none';

/** The worst first. */
const ORDER = ['stopped', 'failing', 'starting', 'current'] as const;

function overall(copies: Copies): Overall {
  const states = listCopies(copies, 0).map(({ state }) => state);
  return ORDER.find((state) => states.includes(state)) ?? 'none';
}

const s = setup({
  types: { context: {} as { readonly copies: Copies }, events: {} as CopiesEvent },
  actors: { published: fromCallback(() => {}) },
  actions: {
    publish: (_, _params: { readonly copies: Copies }) => {},
    wakeReplicators: () => {},
  },
  guards: {
    endsStop: ({ context, event }) =>
      event.type === 'copy.reported' && endsStop(context.copies, event.report),
    isOverall: ({ context }, state: Overall) => overall(context.copies) === state,
  },
});

const apply = s.assign(({ context, event }) => ({
  copies:
    event.type === 'copy.reported'
      ? applyCopyReport(context.copies, event.report, event)
      : event.copies,
}));
const publish = {
  type: 'publish',
  params: ({ context }: { readonly context: { readonly copies: Copies } }) => context,
} as const;

const CONDITIONS: Readonly<Record<Overall, string>> = {
  none: 'if nothing is copied',
  starting: 'if a first round runs',
  current: 'if all are current',
  failing: 'if one has failed',
  stopped: 'if one is stopped',
};

/** The chart shows the worst state of any kind, which can follow any other. */
const follow = (state: Overall) =>
  ({
    guard: and([{ type: 'isOverall', params: state }, not(stateIn(state))]),
    target: `.${state}`,
    meta: { condition: CONDITIONS[state] },
  }) as const;

export const copiesMachine = s.createMachine({
  id: 'copies',
  description:
    "Keeps the state of each kind of record that this datacenter copies from the primary, as the leader's replicators report it.",
  options: { maxIterations: 1000 },
  context: { copies: NO_COPIES },
  invoke: { src: 'published' },
  on: {
    'copies.found': { actions: apply },
    'copy.reported': [
      { guard: 'endsStop', actions: [apply, publish, 'wakeReplicators'] },
      { actions: [apply, publish] },
    ],
  },
  always: (['none', ...ORDER] as const).map(follow),
  initial: 'none',
  states: {
    none: { description: 'This server does not lead a secondary datacenter.' },
    starting: { description: 'The first round of a replicator has not ended yet.' },
    current: { description: 'The last round of every replicator has succeeded.' },
    failing: {
      description: 'The last round of a replicator has failed, and will be repeated.',
      tags: 'trouble',
    },
    stopped: { description: 'Some kinds are not copied until an operator acts.', tags: 'trouble' },
  },
});
