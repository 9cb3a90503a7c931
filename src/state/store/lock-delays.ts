/**
 * Keys that cannot be locked for a while because the session that held them has ended: its client
 * may still assume that it holds the lock. Each server keeps them in memory, but only the leader
 * uses them. They are not part of snapshots.
 */

import type { Clock } from '../../world/world.ts';
import type { LockDelay } from './transaction.ts';

/** Most keys at a time. Beyond it, delays that are over are dropped, then the oldest. */
export const LOCK_DELAYS_MAX = 100_000;

export class LockDelays {
  readonly #clock: Clock;
  /** Key → monotonic time in milliseconds at which the delay is over. */
  readonly #until = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get size(): number {
    return this.#until.size;
  }

  /** Starts the delay of a key; a running one is replaced. */
  begin({ key, delayMs }: LockDelay): void {
    const now = this.#clock.monotonic();
    // Delays that are over would stay until their keys are locked again, which may be never.
    for (const [oldest, until] of this.#until) {
      if (until > now) break;
      this.#until.delete(oldest);
    }
    this.#until.delete(key);
    this.#until.set(key, now + delayMs);
    if (this.#until.size > LOCK_DELAYS_MAX) this.#shrink();
  }

  /** Milliseconds until the key can be locked again; 0 = now. */
  remainingMs(key: string): number {
    const until = this.#until.get(key);
    if (until === undefined) return 0;
    const remaining = until - this.#clock.monotonic();
    if (remaining > 0) return remaining;
    this.#until.delete(key);
    return 0;
  }

  clear(): void {
    this.#until.clear();
  }

  #shrink(): void {
    const now = this.#clock.monotonic();
    for (const [key, until] of this.#until) if (until <= now) this.#until.delete(key);
    for (const key of this.#until.keys()) {
      if (this.#until.size <= LOCK_DELAYS_MAX) return;
      this.#until.delete(key);
    }
  }
}
