/**
 * Finds the shared connections that may still take a detour. Gateways choose the path of a connection once,
 * so one that was dialed while a relay stood in keeps that path. A sidecar sees only its longer round trip.
 */

import { HOUR_MS, SECOND_MS } from '../../../base/time.ts';

/** A gateway returns to a direct path within this time after that works again. */
const FIRST_TRY_MS = 30 * SECOND_MS;
/** After so long, a slower round trip counts as that of the line itself. */
const PATIENCE_MS = HOUR_MS;
/**
 * The first call after such a pause is not made to wait for a handshake. A mobile line also becomes slower by
 * itself, and a rare caller would then pay for the search with most of its calls.
 */
const PAUSE_MS = 30 * SECOND_MS;
/** A round trip is slow if it exceeds the best one by this factor, and then by this margin. */
const SLOW = { factor: 1.5, marginMs: 20 } as const;

export interface TimedConnection {
  readonly roundTripMs: number;
  readonly openedAtMs: number;
  /** For how long nothing has arrived. */
  readonly quietMs: number;
}

export class Detours {
  #bestMs = Infinity;
  /** Since when some connection has been slow. */
  #slowSinceMs: number | undefined;

  /** Takes note of all connections that take calls now. */
  observe(connections: readonly TimedConnection[], nowMs: number): void {
    if (connections.length === 0) return;
    this.#bestMs = Math.min(this.#bestMs, ...connections.map(({ roundTripMs }) => roundTripMs));
    if (connections.some((one) => this.#isSlow(one))) this.#slowSinceMs ??= nowMs;
    else this.#slowSinceMs = undefined;
  }

  /** Whether the next call should dial a replacement. The time between two such dials doubles. */
  isDue(connection: TimedConnection, nowMs: number): boolean {
    if (this.#slowSinceMs === undefined || !this.#isSlow(connection)) return false;
    if (connection.quietMs >= PAUSE_MS) return false;
    const triedForMs = connection.openedAtMs - this.#slowSinceMs;
    if (triedForMs < PATIENCE_MS) {
      return nowMs - connection.openedAtMs >= Math.max(FIRST_TRY_MS, triedForMs);
    }
    this.#bestMs = connection.roundTripMs;
    return false;
  }

  #isSlow({ roundTripMs }: TimedConnection): boolean {
    return roundTripMs > SLOW.factor * this.#bestMs + SLOW.marginMs;
  }
}
