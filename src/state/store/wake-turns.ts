/**
 * A change may wake thousands of readers, and each of them runs its query and writes a response.
 * The writer gets its response first. Then each reader takes its turn in the fair queue.
 */

import { findFairQueue } from '../../world/queue/fair-queue.ts';
import { type Job, OWN_JOB } from '../../world/queue/job.ts';
import { fullBucket, takeToken } from '../../world/token-bucket.ts';
import type { Clock } from '../../world/world.ts';

/**
 * Readers of missing keys that are woken for a write near their key: this many at once, then at
 * this rate in a second. Without the limit, each write would cost a response to each of them.
 */
export const NEAR_WAKES = { burst: 1_000, rate: 5 };

interface Reader {
  readonly job: Job;
  /** Absent once the reader has left, so that the queue keeps nothing of its request. */
  wake: (() => void) | undefined;
}

class WakeQueue {
  readonly #clock: Clock;
  /** An entry is gone once it was called or cancelled. */
  readonly #due = new Map<() => void, Reader>();
  readonly #near = new Map<() => void, Job>();
  /** The readers that wait until the writer has been answered. */
  #behindWriter: Reader[] = [];
  #nearPaused = false;
  #bucket = fullBucket(NEAR_WAKES);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Calls `wake` soon, in a turn of its job. */
  inTurn(wake: () => void, job = OWN_JOB): void {
    if (this.#due.has(wake)) return;
    const reader = { job, wake };
    this.#due.set(wake, reader);
    if (this.#behindWriter.push(reader) > 1) return;
    // The writer gets its response one turn after the change of the store. Readers start after it.
    this.#clock.setTimeout(() => this.#clock.setTimeout(() => this.#release(), 0), 0);
  }

  /** The same, once `NEAR_WAKES` permits it. */
  rationed(wake: () => void, job = OWN_JOB): void {
    this.#near.set(wake, job);
    if (!this.#nearPaused) this.#releaseNear();
  }

  cancel(wake: () => void): void {
    const reader = this.#due.get(wake);
    if (reader !== undefined) reader.wake = undefined;
    this.#due.delete(wake);
    this.#near.delete(wake);
  }

  #release(): void {
    const queue = findFairQueue(this.#clock);
    const readers = this.#behindWriter;
    this.#behindWriter = [];
    for (const reader of readers) queue.resume(reader.job, () => this.#wake(reader));
  }

  #wake({ wake }: Reader): void {
    if (wake === undefined) return;
    this.#due.delete(wake);
    wake();
  }

  #releaseNear(): void {
    this.#nearPaused = false;
    for (const [wake, job] of this.#near) {
      this.#near.delete(wake);
      this.inTurn(wake, job);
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
