/** Steps through a chart without an actor, and tells what its last step has asked for. */

import type { AnyEventObject, AnyStateMachine } from 'xstate';
import { inputsOf, paramsOf } from './invariants.ts';
import { createStepper, type Step, type Stepper } from './step.ts';

interface Timer {
  readonly event: AnyEventObject;
  readonly delay?: number;
}

export class Walk {
  readonly #stepper: Stepper;
  #step: Step;

  constructor(machine: AnyStateMachine, input?: unknown) {
    this.#stepper = createStepper(machine);
    this.#step = this.#stepper.start(input);
  }

  get state() {
    return this.#step.snapshot.value;
  }

  /** The values that the inspector shows beside the state. */
  get context(): unknown {
    return this.#step.snapshot.context;
  }

  /** The chart that is running. */
  get chart(): AnyStateMachine {
    return this.#step.snapshot.machine;
  }

  /** Whether the inspector leaves the present state out of its history. */
  get isRoutine(): boolean {
    return this.#step.snapshot.hasTag('routine');
  }

  /** The delays of the timers that the last step has set. */
  get delays(): readonly unknown[] {
    return this.#timers().map(({ delay }) => delay);
  }

  /** The inputs of the actors of this name that the last step has started. */
  started(actor: string): readonly unknown[] {
    return inputsOf(this.#step, actor);
  }

  did(action: string): readonly unknown[] {
    return paramsOf(this.#step, action);
  }

  send(event: AnyEventObject): this {
    this.#step = this.#stepper.next(this.#step.snapshot, event);
    return this;
  }

  /** Ends the running actor of this name. An `Error` is its failure. */
  finish(actor: string, output?: unknown): this {
    const children = Object.entries<{ readonly src: unknown }>(this.#step.snapshot.children);
    const [id] = children.find(([, { src }]) => src === actor) ?? [];
    if (id === undefined) throw new Error(`${actor} does not run in ${JSON.stringify(this.state)}`);
    if (output instanceof Error)
      return this.send({ type: `xstate.error.actor.${id}`, error: output });
    return this.send({ type: `xstate.done.actor.${id}`, output });
  }

  /** Fires the timer that the last step has set with this delay. */
  wait(ms: number): this {
    const timer = this.#timers().find(({ delay }) => delay === ms);
    if (timer === undefined) throw new Error(`no timer has ${ms} ms, only: ${this.delays.join()}`);
    return this.send(timer.event);
  }

  #timers(): readonly Timer[] {
    return paramsOf<Timer>(this.#step, 'xstate.raise').filter(({ delay }) => delay !== undefined);
  }
}
