/**
 * What this node believes about one member of a pool: the states of SWIM (section 4.2), and `left`
 * from memberlist.
 *
 * A pool has thousands of members, so they are rows of a table and no actors. `nodes.ts` orders the
 * news about a member by its incarnation, and then asks this chart for the member's next state.
 */

import { type AnyStateNode, setup } from 'xstate';
import type { NodeState, PoolState } from './state.ts';

/** The news that can change the state of a member. The inspector prints these texts on the arrows. */
export type MemberNews =
  | 'alive in a newer incarnation'
  | 'a probe failed, here or at a peer'
  | 'suspicion timed out'
  | 'a peer declared it dead'
  | 'it said goodbye'
  | 'it was replaced';

export const memberMachine = setup({
  types: { events: {} as { readonly type: MemberNews } },
}).createMachine({
  id: 'gossip-member',
  description: 'Says whether one member of a pool is alive, as far as this node knows.',
  options: { maxIterations: 1000 },
  initial: 'alive',
  states: {
    alive: {
      description: 'It answers probes, directly or through other members.',
      on: {
        'a probe failed, here or at a peer': 'suspect',
        'a peer declared it dead': 'dead',
        'it said goodbye': 'left',
        'it was replaced': 'left',
      },
    },
    suspect: {
      description: 'It has missed a probe, and has some seconds to refute the suspicion.',
      tags: 'trouble',
      on: {
        'alive in a newer incarnation': 'alive',
        'suspicion timed out': 'dead',
        'a peer declared it dead': 'dead',
        'it said goodbye': 'left',
        'it was replaced': 'left',
      },
    },
    dead: {
      description: 'It has not refuted a suspicion, and is listed as failed.',
      tags: 'trouble',
      on: {
        'alive in a newer incarnation': 'alive',
        'it was replaced': 'left',
      },
    },
    left: {
      description: 'It has left in order, and its name is free for another address.',
      on: { 'alive in a newer incarnation': 'alive' },
    },
  },
});

/** The state to which the chart's arrow leads; `undefined` if this news changes no state. */
export function memberStateAfter(state: NodeState, news: MemberNews): NodeState | undefined {
  const source: AnyStateNode | undefined = memberMachine.root.states[state];
  return source?.transitions.get(news)?.[0]?.target?.[0]?.key as NodeState | undefined;
}

/**
 * The members in each state, this node included. The table of nodes soon forgets the dead and those
 * that have left, so these are counted for as long as serf lists them.
 */
export function countMembers({
  nodes,
  members,
}: Pick<PoolState, 'nodes' | 'members'>): Record<NodeState, number> {
  const counts = { alive: 0, suspect: 0, dead: 0, left: 0 };
  for (const [name, { status }] of members) {
    counts[nodes.get(name)?.state ?? (status === 'failed' ? 'dead' : 'left')] += 1;
  }
  return counts;
}
