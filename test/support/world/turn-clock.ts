/** A clock on which work takes as long as a test says, so that the fair queue measures and queues it. */

import { nodeClock } from '../../../src/world/node/clock.ts';
import type { TimerId } from '../../../src/world/world.ts';
import { ManualClock } from './manual-clock.ts';

export class TurnClock extends ManualClock {
  #next: (() => void)[] = [];
  #workedMs = 0;

  readonly afterMicrotasks = (fn: () => void): void => nodeClock.afterMicrotasks?.(fn);

  /** Lets the running code take this long. */
  work(ms: number): void {
    this.#workedMs += ms;
  }

  override monotonic(): number {
    return super.monotonic() + this.#workedMs;
  }

  override setTimeout(fn: () => void, timeoutMs: number): TimerId {
    if (timeoutMs > 0) return super.setTimeout(fn, timeoutMs);
    this.#next.push(fn);
    return -1;
  }

  get isIdle(): boolean {
    return this.#next.length === 0;
  }

  /** Runs one round of the event loop. */
  async turn(): Promise<void> {
    await new Promise((resolve) => setImmediate(resolve));
    for (const fn of this.#next.splice(0)) {
      fn();
      await new Promise((resolve) => setImmediate(resolve));
    }
  }

  /** Runs rounds until no work is left. */
  async finish(): Promise<void> {
    do await this.turn();
    while (!this.isIdle);
  }
}
