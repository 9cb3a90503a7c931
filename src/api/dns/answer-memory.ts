/** Caches answers until the catalog changes, so that frequent questions are read only once. */

import { Cache } from '../../world/cache.ts';
import type { Clock } from '../../world/world.ts';
import { estimatePreparedBytes, type Prepared } from './prepared.ts';

/**
 * Limits the age of an answer, because a token can expire, and the contact to the leader can end,
 * without a change of the store.
 */
const ANSWER_AGE_MAX_MS = 1_000;

interface Kept<T> {
  readonly answer: T;
  readonly madeAt: number;
}

export class AnswerMemory<T extends Prepared | null> {
  readonly #clock: Clock;
  readonly #version: () => unknown;
  readonly #kept = new Cache<string, Kept<T>>('dnsAnswers');
  #of: unknown;

  /** `version` must return a different value after each change of the data behind the answers. */
  constructor(clock: Clock, version: () => unknown) {
    this.#clock = clock;
    this.#version = version;
    this.#of = version();
  }

  get(key: string): T | undefined {
    const version = this.#version();
    if (version !== this.#of) {
      this.#kept.clear();
      this.#of = version;
      return undefined;
    }
    const kept = this.#kept.get(key);
    if (kept === undefined) return undefined;
    return this.#clock.monotonic() - kept.madeAt < ANSWER_AGE_MAX_MS ? kept.answer : undefined;
  }

  /** Makes an answer and caches it, if `mayKeep` allows it and the data is still the same. */
  async make(key: string, make: () => Promise<T>, mayKeep: (answer: T) => boolean): Promise<T> {
    const before = this.#version();
    const madeAt = this.#clock.monotonic();
    const answer = await make();
    if (before !== this.#version() || before !== this.#of || !mayKeep(answer)) return answer;
    this.#kept.set(key, { answer, madeAt }, estimatePreparedBytes(answer));
    return answer;
  }
}
