/**
 * Runs work of which only the latest version matters, such as building the configuration of a proxy, in
 * turns of one job. A version that has begun is finished, so that steady changes cannot prevent a result.
 */

import { WaitController } from '../signals.ts';
import { atOnceOrInTurns, type Steps } from '../turns.ts';
import type { Clock } from '../world.ts';
import { findFairQueue } from './fair-queue.ts';
import type { Job } from './job.ts';

export class LatestWork {
  readonly #clock: Clock;
  readonly #job: Job;
  #next: { readonly steps: Steps<void>; readonly failed: (error: unknown) => void } | undefined;
  #running: WaitController | undefined;

  constructor(clock: Clock, job: Job) {
    this.#clock = clock;
    this.#job = job;
  }

  /** Replaces the version that has not begun yet. With room in the queue, short work is done at once. */
  request(steps: Steps<void>, failed: (error: unknown) => void): void {
    this.#next = { steps, failed };
    if (this.#running !== undefined) return;
    this.#running = new WaitController();
    void this.#runAll(this.#running.signal);
  }

  /** No further step of the work that was requested so far is run. */
  cancel(): void {
    this.#running?.abort();
    this.#running = undefined;
    this.#next = undefined;
  }

  async #runAll(signal: AbortSignal): Promise<void> {
    const turn = findFairQueue(this.#clock).awaitTurn(this.#job);
    if (turn !== undefined) await turn;
    while (this.#next !== undefined && !signal.aborted) {
      const { steps, failed } = this.#next;
      this.#next = undefined;
      try {
        const pending = atOnceOrInTurns(steps, this.#clock, signal);
        if (pending instanceof Promise) await pending;
      } catch (error) {
        // The failure of an outdated version must not be taken for that of the next one.
        if (!signal.aborted && this.#next === undefined) failed(error);
      }
    }
    if (!signal.aborted) this.#running = undefined;
  }
}
