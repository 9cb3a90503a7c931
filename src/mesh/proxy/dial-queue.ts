/**
 * Limits how many connections to one upstream are being opened at a time. If thousands of TLS
 * handshakes began at once, they would share the cores of both sidecars, and nearly all would pass
 * their time limit together. Here the others wait in order, and the limit of each dial begins when
 * its turn comes.
 */

import { LIMIT_MARK } from '../../model/catalog/traffic.ts';
import type { Clock, TimerId } from '../../world/world.ts';

export const DIAL_LIMITS = {
  /** At a round trip of 100 ms, this still allows more new connections than a core can handle. */
  atOnceMax: 128,
  /** A dial that takes longer waits for a silent host, not for a core, and gives up its place. */
  placeMs: 2_000,
  waitMs: 30_000,
} as const;

interface Place {
  readonly sinceMs: number;
}

interface Waiter extends Place {
  readonly resolve: (place: Place) => void;
  readonly reject: (error: Error) => void;
}

export class DialQueue {
  readonly #clock: Clock;
  readonly #atOnceMax: number;
  /** Both have the oldest first. The proxy's limit of connections bounds the waiters. */
  readonly #places = new Set<Place>();
  readonly #waiters = new Set<Waiter>();
  #timer: TimerId | undefined;

  constructor(clock: Clock, atOnceMax: number = DIAL_LIMITS.atOnceMax) {
    this.#clock = clock;
    this.#atOnceMax = atOnceMax;
  }

  /** Rejects without calling `dial` if its turn has not come in time. */
  async run<Result>(dial: () => Promise<Result>): Promise<Result> {
    const isFree = this.#waiters.size === 0 && this.#places.size < this.#atOnceMax;
    const place = isFree ? this.#take() : await this.#wait();
    try {
      return await dial();
    } finally {
      this.#places.delete(place);
      if (this.#waiters.size > 0) this.#advance();
    }
  }

  #take(): Place {
    const place = { sinceMs: this.#clock.monotonic() };
    this.#places.add(place);
    return place;
  }

  #wait(): Promise<Place> {
    return new Promise((resolve, reject) => {
      this.#waiters.add({ sinceMs: this.#clock.monotonic(), resolve, reject });
      if (this.#waiters.size === 1) this.#advance();
    });
  }

  #advance(): void {
    const { placeMs, waitMs } = DIAL_LIMITS;
    const nowMs = this.#clock.monotonic();
    for (const place of this.#places) {
      if (nowMs - place.sinceMs < placeMs) break;
      this.#places.delete(place);
    }
    for (const waiter of this.#waiters) {
      if (this.#places.size < this.#atOnceMax) waiter.resolve(this.#take());
      else if (nowMs - waiter.sinceMs < waitMs) break;
      else
        waiter.reject(
          new Error(
            `${LIMIT_MARK}${this.#atOnceMax} new connections at a time, and it has waited ${waitMs / 1000} s`,
          ),
        );
      this.#waiters.delete(waiter);
    }
    if (this.#timer !== undefined) this.#clock.clearTimeout(this.#timer);
    this.#timer = undefined;
    const [[place], [waiter]] = [this.#places, this.#waiters];
    if (place === undefined || waiter === undefined) return;
    const dueMs = Math.min(place.sinceMs + placeMs, waiter.sinceMs + waitMs);
    this.#timer = this.#clock.setTimeout(() => this.#advance(), Math.ceil(dueMs - nowMs));
  }
}
