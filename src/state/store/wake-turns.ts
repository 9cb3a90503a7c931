/**
 * A change may wake thousands of readers, and each of them runs its query and writes a response.
 * They are woken in small groups, so that the writer gets its response first and other clients are
 * served in between.
 */

import { fullBucket, takeToken } from '../../world/token-bucket.ts';
import type { Clock } from '../../world/world.ts';

/** Readers that are woken in one turn; each may read a list and write its JSON for 2 ms. */
export const WOKEN_PER_TURN = 10;

/**
 * Readers of missing keys that are woken for a write near their key: this many at once, then at
 * this rate in a second. Without the limit, each write would cost a response to each of them.
 */
export const NEAR_WAKES = { burst: 1_000, rate: 5 };

class WakeQueue {
  readonly #clock: Clock;
  /** Sets, so that an entry is gone once it was called or cancelled. */
  readonly #due = new Set<() => void>();
  readonly #near = new Set<() => void>();
  #turning = false;
  #nearPaused = false;
  #bucket = fullBucket(NEAR_WAKES);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Calls `wake` soon, in order of the calls, with at most `WOKEN_PER_TURN` in one turn. */
  inTurn(wake: () => void): void {
    this.#due.add(wake);
    if (this.#turning) return;
    this.#turning = true;
    // The writer gets its response one turn after the change of the store. Readers start after it.
    this.#clock.setTimeout(() => this.#clock.setTimeout(() => this.#turn(), 0), 0);
  }

  /** The same, once `NEAR_WAKES` permits it. */
  rationed(wake: () => void): void {
    this.#near.add(wake);
    if (!this.#nearPaused) this.#releaseNear();
  }

  cancel(wake: () => void): void {
    this.#due.delete(wake);
    this.#near.delete(wake);
  }

  #turn(): void {
    // The next turn is scheduled first, because a reader may throw.
    this.#turning = this.#due.size > WOKEN_PER_TURN;
    if (this.#turning) this.#clock.setTimeout(() => this.#turn(), 0);
    let left = Math.min(WOKEN_PER_TURN, this.#due.size);
    for (const wake of this.#due) {
      if (left-- === 0) return;
      this.#due.delete(wake);
      wake();
    }
  }

  #releaseNear(): void {
    this.#nearPaused = false;
    for (const wake of this.#near) {
      this.#near.delete(wake);
      this.inTurn(wake);
      const { bucket, waitMs } = takeToken(this.#bucket, NEAR_WAKES, this.#clock.monotonic());
      this.#bucket = bucket;
      if (waitMs === 0) continue;
      this.#nearPaused = true;
      this.#clock.setTimeout(() => this.#releaseNear(), waitMs);
      return;
    }
  }
}

const QUEUES = new WeakMap<Clock, WakeQueue>();

/** The readers of this process that wait for their turn. */
export function wakeQueue(clock: Clock): WakeQueue {
  const queue = QUEUES.get(clock) ?? new WakeQueue(clock);
  QUEUES.set(clock, queue);
  return queue;
}
