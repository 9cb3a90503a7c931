/**
 * Remembers through which next hops the connections for a server name do not arrive. The name is part
 * of the record, because a gateway may reach one host and not another. A hop counts as failing only
 * if another one has done better: when all fail, the fault is probably at the destination.
 */

import { doubledPauseMs, SECOND_MS } from '../../base/time.ts';
import { Cache } from '../../world/cache.ts';
import type { Winner } from '../../world/race-hops.ts';
import type { Clock } from '../../world/world.ts';

/** A working hop answers within two round trips, which take less than this between continents. */
const HEAD_START_MS = SECOND_MS;
/** The shortest head start of a failing hop that is tried again. */
const TRIAL_MIN_MS = 100;
/** A failing hop is tried last for this long. The time doubles with each failure, up to the limit. */
const AVOIDED_FIRST_MS = 2 * SECOND_MS;
const AVOIDED_MAX_MS = 30 * SECOND_MS;
const FAILURE_BYTES = 80;

interface Failure {
  readonly count: number;
  readonly avoidedUntilMs: number;
  /** The head start of its next attempt: short, but enough for a hop as fast as the last winner. */
  readonly trialMs: number;
}

export class FailingHops<Hop> {
  readonly #clock: Pick<Clock, 'monotonic'>;
  readonly #textOf: (hop: Hop) => string;
  readonly #failures = new Cache<string, Failure>('notes');

  constructor(clock: Pick<Clock, 'monotonic'>, textOf: (hop: Hop) => string) {
    this.#clock = clock;
    this.#textOf = textOf;
  }

  /** Moves the hops that are being avoided for this name to the end. */
  order(name: string, hops: readonly Hop[]): readonly Hop[] {
    if (this.#failures.size === 0) return hops;
    const nowMs = this.#clock.monotonic();
    const isAvoided = (hop: Hop): boolean =>
      (this.#failures.get(this.#key(name, hop))?.avoidedUntilMs ?? nowMs) > nowMs;
    return [...hops.filter((hop) => !isAvoided(hop)), ...hops.filter(isAvoided)];
  }

  headStartMs(name: string, hop: Hop): number {
    if (this.#failures.size === 0) return HEAD_START_MS;
    return this.#failures.get(this.#key(name, hop))?.trialMs ?? HEAD_START_MS;
  }

  recordWinner(name: string, { hop, overtaken, tookMs }: Omit<Winner<Hop>, 'stream'>): void {
    if (this.#failures.size > 0) this.#failures.delete(this.#key(name, hop));
    const trialMs = Math.min(Math.max(Math.ceil(2 * tookMs), TRIAL_MIN_MS), HEAD_START_MS);
    for (const failing of overtaken) this.#recordFailure(this.#key(name, failing), trialMs);
  }

  #recordFailure(key: string, trialMs: number): void {
    const count = (this.#failures.get(key)?.count ?? 0) + 1;
    const avoidedMs = doubledPauseMs(count, AVOIDED_FIRST_MS, AVOIDED_MAX_MS);
    const avoidedUntilMs = this.#clock.monotonic() + avoidedMs;
    this.#failures.set(key, { count, avoidedUntilMs, trialMs }, FAILURE_BYTES);
  }

  #key(name: string, hop: Hop): string {
    return `${name} ${this.#textOf(hop)}`;
  }
}
