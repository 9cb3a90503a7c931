/**
 * Lets all actors of one chart share its state nodes, for the rest of the process. XState builds them
 * again in each `provide`, which is a seventh of the cost of a trial. They hold no state, and XState
 * looks up actions, guards, actors and delays in the machine of the snapshot.
 */

import { type AnyStateMachine, StateMachine } from 'xstate';

const KINDS = ['actors', 'actions', 'delays', 'guards'] as const;
const BOUND_METHODS = [
  'transition',
  'getInitialSnapshot',
  'getPersistedSnapshot',
  'restoreSnapshot',
  'start',
] as const;

export function shareCharts(): void {
  const { prototype } = StateMachine;
  Object.assign(prototype, {
    provide(this: AnyStateMachine, given: Partial<Record<(typeof KINDS)[number], object>>) {
      const machine = Object.assign(Object.create(prototype), this);
      const merged = KINDS.map((kind) => [kind, { ...this.implementations[kind], ...given[kind] }]);
      machine.implementations = Object.fromEntries(merged);
      for (const name of BOUND_METHODS) machine[name] = prototype[name].bind(machine);
      return machine;
    },
  });
}
