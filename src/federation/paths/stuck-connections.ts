/** Measures the connections whose path has failed. The chart `paths` decides from that which of them end. */

import type { Clock } from '../../world/world.ts';
import type { ForwardedConnection } from '../gateway/onward.ts';
import { isStillAllowed, workingHops } from './choice.ts';
import type { PathTable } from './table.ts';

export interface StuckConnection {
  /** Whether it could go on when its path returns: it is a service's, and is still allowed. */
  readonly canResume: boolean;
  /** For how long another path has worked after all had failed; `null` if that has not happened. */
  readonly backForMs: number | null;
  /** The longest round trip of the paths that seem to work. */
  readonly roundTripMs: number;
  /** Whether those paths may have rested, and so have only just begun to test their line. */
  readonly mayHaveRested: boolean;
}

export class StuckConnections {
  readonly #clock: Clock;
  readonly #roundTripMs: (tunnel: number) => number | undefined;
  readonly #mayRest: (to: string) => boolean;
  /** When another path has come back, for the connections that have seen all paths fail. */
  readonly #backAtMs = new WeakMap<ForwardedConnection, number | 'not yet'>();

  constructor(
    clock: Clock,
    roundTripMs: (tunnel: number) => number | undefined,
    mayRest: (to: string) => boolean,
  ) {
    this.#mayRest = mayRest;
    this.#clock = clock;
    this.#roundTripMs = roundTripMs;
  }

  /** Must be called for each open connection after each change of the table. */
  observe(table: PathTable, forwarded: ForwardedConnection): void {
    if (forwarded.use !== 'resumable') return;
    if (workingHops(table, forwarded).length === 0) this.#backAtMs.set(forwarded, 'not yet');
    else if (this.#backAtMs.get(forwarded) === 'not yet')
      this.#backAtMs.set(forwarded, this.#clock.monotonic());
  }

  measure(table: PathTable, forwarded: ForwardedConnection): StuckConnection {
    this.observe(table, forwarded);
    const backAtMs = this.#backAtMs.get(forwarded);
    const roundTrips = workingHops(table, forwarded).map(
      ({ via }) => (typeof via === 'number' ? this.#roundTripMs(via) : 0) ?? 0,
    );
    return {
      canResume: forwarded.use === 'resumable' && isStillAllowed(table, forwarded),
      backForMs: typeof backAtMs === 'number' ? this.#clock.monotonic() - backAtMs : null,
      roundTripMs: Math.max(0, ...roundTrips),
      mayHaveRested: this.#mayRest(forwarded.to),
    };
  }
}
