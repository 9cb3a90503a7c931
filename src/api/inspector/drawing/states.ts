/** Answers questions about a chart: which states it has, which are active, what a transition says. */

import type { Chart, ChartState, ChartTransition } from '../stream.ts';

/** The state and all states inside it, each before its children. */
export function statesBelow(state: ChartState): readonly ChartState[] {
  return [state, ...state.states.flatMap(statesBelow)];
}

export function isWithin(id: string, ancestor: string): boolean {
  return id === ancestor || id.startsWith(`${ancestor}.`);
}

/** IDs of the active states in a state value, including the machine's own. */
export function activeStates(machine: string, value: unknown): ReadonlySet<string> {
  const ids = new Set([machine]);
  const add = (path: string, part: unknown): void => {
    if (typeof part === 'string') ids.add(`${path}.${part}`);
    else if (typeof part === 'object' && part !== null) {
      for (const [key, inner] of Object.entries(part)) {
        ids.add(`${path}.${key}`);
        add(`${path}.${key}`, inner);
      }
    }
  };
  add(machine, value);
  return ids;
}

/** The active states that the chart marks as trouble, and the active states within them, the outer first. */
export function troubleIn(chart: Chart | undefined, value: unknown): readonly ChartState[] {
  if (chart === undefined) return [];
  const active = activeStates(chart.id, value);
  const find = (state: ChartState, isInTrouble: boolean): readonly ChartState[] => {
    if (!active.has(state.id)) return [];
    const isBad = isInTrouble || state.isTrouble;
    return [...(isBad ? [state] : []), ...state.states.flatMap((inner) => find(inner, isBad))];
  };
  return find(chart.root, false);
}

/** When a transition is taken: `failed`, `done, if it has joined`, `done, otherwise`. */
export function labelOf(transition: ChartTransition, chart: Chart): string {
  const { trigger, guard } = transition;
  const condition = guard ?? (branchesOf(transition, chart)[0]?.guard ? 'otherwise' : '');
  return [trigger, condition].filter((part) => part !== '').join(', ') || 'at once';
}

/** Like `labelOf`, but without guards that only choose between actions. */
export function arrowLabelOf(transition: ChartTransition, chart: Chart): string {
  const branches = branchesOf(transition, chart);
  const isCertain =
    branches.some(({ guard }) => guard === null) &&
    branches.every(({ target }) => target === transition.target);
  return isCertain ? transition.trigger || 'at once' : labelOf(transition, chart);
}

function branchesOf({ source, event }: ChartTransition, chart: Chart): readonly ChartTransition[] {
  return chart.transitions.filter((one) => one.source === source && one.event === event);
}
