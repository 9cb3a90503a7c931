/**
 * Determines the order in which the addresses of a route are tried: healthy before unhealthy ones;
 * within each group, those with a recent failure last; otherwise in turns, or by weight.
 */

import { doubledPauseMs } from '../../base/time.ts';
import { Cache } from '../../world/cache.ts';
import type { Address } from './instances.ts';
import { addressText, type Route } from './routes.ts';

/**
 * An address is avoided for this long after its first failure; doubled with each further one, up to
 * the limit.
 */
const PENALTY_FIRST_MS = 1_000;
const PENALTY_MAX_MS = 30_000;

/** What a penalty, or the count of a route, takes. */
const NOTE_BYTES = 64;

/**
 * Multiples of this number, modulo 1, spread connections evenly over any weights, without a short
 * cycle.
 */
export const GOLDEN_RATIO = (Math.sqrt(5) - 1) / 2;

interface Penalty {
  readonly until: number;
  readonly failures: number;
}

export class Candidates {
  readonly #penalties = new Cache<string, Penalty>('notes');
  /**
   * Counts the connections of each route, to rotate its addresses. With one count for all routes, a
   * route could skip some of its addresses.
   */
  readonly #turns = new Cache<string, { turn: number }>('notes');

  /** Returns the addresses to try, best first. `nowMs` is monotonic. */
  order({ name, healthy, unhealthy, weights }: Route, nowMs: number): readonly Address[] {
    if (healthy.length + unhealthy.length < 2) return [...healthy, ...unhealthy];
    const count = this.#turns.get(name) ?? { turn: 0 };
    if (count.turn === 0) this.#turns.set(name, count, NOTE_BYTES);
    count.turn = (count.turn + 1) % 0x40000000;
    const { turn } = count;
    const inTurn = (addresses: readonly Address[]) =>
      this.#failedLast(rotated(addresses, turn), nowMs);
    // In plain turns, the few dials of a caller that shares connections find each instance.
    const first =
      weights === undefined || weights.every((weight) => weight === weights[0])
        ? inTurn(healthy)
        : this.weighted(healthy, weights, (turn * GOLDEN_RATIO) % 1, nowMs);
    return [...first, ...inTurn(unhealthy)];
  }

  /** Orders addresses that have weights. `share`, from 0 to 1, selects the first one. */
  weighted<One extends Address>(
    addresses: readonly One[],
    weights: readonly number[],
    share: number,
    nowMs: number,
  ): readonly One[] {
    let rest = share * weights.reduce((sum, weight) => sum + weight, 0);
    const first = weights.findIndex((weight) => {
      rest -= weight;
      return rest < 0;
    });
    return this.#failedLast(rotated(addresses, Math.max(first, 0)), nowMs);
  }

  #failedLast<One extends Address>(addresses: readonly One[], nowMs: number): readonly One[] {
    if (this.#penalties.size === 0) return addresses;
    const waiting = (address: Address): boolean =>
      (this.#penalties.get(addressText(address))?.until ?? 0) > nowMs;
    return [...addresses.filter((one) => !waiting(one)), ...addresses.filter(waiting)];
  }

  failed(address: Address, nowMs: number): void {
    const key = addressText(address);
    const failures = (this.#penalties.get(key)?.failures ?? 0) + 1;
    const pause = doubledPauseMs(failures, PENALTY_FIRST_MS, PENALTY_MAX_MS);
    this.#penalties.set(key, { failures, until: nowMs + pause }, NOTE_BYTES);
  }

  succeeded(address: Address): void {
    if (this.#penalties.size > 0) this.#penalties.delete(addressText(address));
  }
}

function rotated<T>(items: readonly T[], turn: number): readonly T[] {
  if (items.length < 2) return items;
  const start = turn % items.length;
  return start === 0 ? items : [...items.slice(start), ...items.slice(0, start)];
}
