/** Callers that wait until the node has applied an index. */

import type { Clock, TimerId } from '../../src/world/world.ts';

interface Waiter {
  readonly index: number;
  readonly timer: TimerId;
  readonly resolve: (isApplied: boolean) => void;
}

export class AppliedWaiters {
  readonly #clock: Clock;
  readonly #waiters = new Set<Waiter>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Resolves with `false` after `limitMs`. */
  wait(index: number, limitMs: number): Promise<boolean> {
    return new Promise((resolve) => {
      const timer = this.#clock.setTimeout(() => this.#end(waiter, false), limitMs);
      const waiter = { index, timer, resolve };
      this.#waiters.add(waiter);
    });
  }

  applied(throughIndex: number): void {
    for (const waiter of this.#waiters) if (waiter.index <= throughIndex) this.#end(waiter, true);
  }

  #end(waiter: Waiter, isApplied: boolean): void {
    this.#waiters.delete(waiter);
    this.#clock.clearTimeout(waiter.timer);
    waiter.resolve(isApplied);
  }
}
