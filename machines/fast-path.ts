/**
 * A fast path for events that do not change the state of a chart. Nearly all events
 * of a busy node are such: the chart would answer with a transition from a state to itself, and
 * finding that transition costs several times what its actions cost. A machine with a fast path
 * computes these steps directly; all other events go through the chart. Both ways have the same
 * result and run the same actions. A step with a `target` does the same for a change of state.
 */

import type {
  AnyActorScope,
  AnyMachineSnapshot,
  AnyStateMachine,
  EventFromLogic,
  InputFrom,
  SnapshotFrom,
  StateValue,
} from 'xstate';

/** An action of the chart with its parameters. */
export interface Order {
  readonly type: string;
  readonly params: unknown;
}

/** The result of an event. */
export interface FastStep<Context> {
  readonly context: Context;
  readonly orders: readonly Order[];
  /**
   * A constant with the next state, for machines that are started in thousands. Neither state may
   * be final, or have actors, timers or history. Absent: the chart stays in its state.
   */
  readonly target?: StateValue;
}

/** Pure; `undefined` when the event must go through the chart. */
export type FastPath<M extends AnyStateMachine> = (
  snapshot: SnapshotFrom<M>,
  event: EventFromLogic<M>,
) => FastStep<SnapshotFrom<M>['context']> | undefined;

/** The start of a machine that is started in thousands. Pure. */
export type FastStart<M extends AnyStateMachine> = (
  input: InputFrom<M>,
) => Required<FastStep<SnapshotFrom<M>['context']>>;

/** The same machine as seen from outside; it takes the fast path where there is one. */
export function withFastPath<M extends AnyStateMachine>(
  machine: M,
  fastPath: FastPath<M>,
  fastStart?: FastStart<M>,
): M {
  const targets = new Map<StateValue, SnapshotFrom<M>>();
  const snapshotIn = (value: StateValue): SnapshotFrom<M> => {
    const known = targets.get(value) ?? machine.resolveState({ value, context: {} });
    targets.set(value, known as SnapshotFrom<M>);
    return known as SnapshotFrom<M>;
  };
  const transition: M['transition'] = (snapshot, event, scope) => {
    const step = fastPath(snapshot as SnapshotFrom<M>, event as EventFromLogic<M>);
    if (step === undefined) return machine.transition(snapshot, event, scope);
    const { context, orders, target } = step;
    for (const order of orders) carryOut(machine, order, context, event, scope);
    return withContext(target === undefined ? snapshot : snapshotIn(target), context);
  };
  const provide: M['provide'] = (implementations) =>
    withFastPath(
      machine.provide(implementations),
      fastPath as FastPath<AnyStateMachine>,
      fastStart,
    );
  const getInitialSnapshot: M['getInitialSnapshot'] = (scope, input) => {
    if (fastStart === undefined) return machine.getInitialSnapshot(scope, input);
    const { context, orders, target } = fastStart(input);
    for (const order of orders)
      carryOut(machine, order, context, { type: 'xstate.init', input }, scope);
    return withContext(snapshotIn(target), context);
  };
  const logic = Object.create(machine) as M;
  Object.defineProperties(logic, {
    transition: { value: transition },
    getInitialSnapshot: { value: getInitialSnapshot },
    provide: { value: provide },
  });
  return logic;
}

/** Copies the snapshot with another context. Field by field: a spread takes 15 times as long. */
function withContext<S>(snapshot: S, context: unknown): S {
  const { status, output, error, machine, _nodes, value, tags, children, historyValue } =
    snapshot as AnyMachineSnapshot;
  const { matches, hasTag, can, getMeta, toJSON } = snapshot as AnyMachineSnapshot;
  return {
    status,
    output,
    error,
    machine,
    context,
    _nodes,
    value,
    tags,
    children,
    historyValue,
    matches,
    hasTag,
    can,
    getMeta,
    toJSON,
  } as S;
}

/** Runs an action as the chart would. */
function carryOut(
  machine: AnyStateMachine,
  { type, params }: Order,
  context: unknown,
  event: Parameters<AnyStateMachine['transition']>[1],
  scope: AnyActorScope,
): void {
  const info = { context, event, self: scope.self, system: scope.system };
  const exec = machine.implementations.actions[type];
  scope.actionExecutor({ type, info, params, exec } as Parameters<typeof scope.actionExecutor>[0]);
}
