/** A clock that advances only by calls. Timers fire in order of due time, then of creation. */

import type { Clock, TimerId } from '../../../src/world/world.ts';

interface Timer {
  readonly due: number;
  readonly order: number;
  readonly fn: () => void;
}

export class ManualClock implements Clock {
  #now = 0;
  #order = 0;
  readonly #timers = new Map<number, Timer>();
  #dateMs: number;

  /** `dateMs` is the date at which the clock begins. */
  constructor(dateMs = 0) {
    this.#dateMs = dateMs;
  }

  now(): number {
    return this.#dateMs + this.#now;
  }

  monotonic(): number {
    return this.#now;
  }

  /** Sets the wall clock ahead or back. Timers do not notice that. */
  step(ms: number): void {
    this.#dateMs += ms;
  }

  get armed(): number {
    return this.#timers.size;
  }

  setTimeout(fn: () => void, timeoutMs: number): TimerId {
    this.#order += 1;
    this.#timers.set(this.#order, { due: this.#now + timeoutMs, order: this.#order, fn });
    return this.#order;
  }

  clearTimeout(id: TimerId): void {
    this.#timers.delete(id as number);
  }

  /** Advances the time, and lets promises settle between timers. */
  async advance(ms: number): Promise<void> {
    const until = this.#now + ms;
    for (;;) {
      await new Promise((resolve) => setImmediate(resolve));
      const next = [...this.#timers.values()].sort((a, b) => a.due - b.due || a.order - b.order)[0];
      if (next === undefined || next.due > until) break;
      this.#timers.delete(next.order);
      this.#now = next.due;
      next.fn();
    }
    this.#now = until;
    await new Promise((resolve) => setImmediate(resolve));
  }
}
