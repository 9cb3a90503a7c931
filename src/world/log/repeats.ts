/** Limits a repeated event to one log line per interval, which says how often it happened. */

import type { Clock } from '../world.ts';

const WHILE_MS = 10_000;
/**
 * Number of different events that are tracked. Beyond it the oldest one is dropped, and is logged
 * at once when it happens again.
 */
const KEYS_MAX = 1_000;

interface Repeated {
  readonly sinceMs: number;
  /** Occurrences since the last line. */
  count: number;
}

export class Repeats {
  readonly #clock: Pick<Clock, 'monotonic'>;
  readonly #seen = new Map<string, Repeated>();

  constructor(clock: Pick<Clock, 'monotonic'>) {
    this.#clock = clock;
  }

  /** How often `key` happened since its last line, if a new line is due; else `undefined`. */
  happened(key: string): number | undefined {
    const nowMs = this.#clock.monotonic();
    const last = this.#seen.get(key);
    if (last !== undefined && nowMs - last.sinceMs < WHILE_MS) {
      last.count += 1;
      return undefined;
    }
    this.#seen.delete(key);
    this.#seen.set(key, { sinceMs: nowMs, count: 0 });
    if (this.#seen.size > KEYS_MAX) this.#seen.delete(this.#seen.keys().next().value ?? '');
    return (last?.count ?? 0) + 1;
  }
}
