/**
 * Tells a broken path from an outage of the whole line. The paths of one line neither fall silent nor
 * come back at the same moment, so for a while another path seems to work where a connection's own
 * does not. The connection of a service waits that out. Servers just connect again, so theirs do not.
 */

import type { Clock } from '../../world/world.ts';
import type { ForwardedConnection } from '../gateway/onward.ts';
import { isStillAllowed, workingHops } from './choice.ts';
import type { PathTable } from './table.ts';

/** After an outage, a dial that was under way must time out, and a pause must pass, before the next. */
const RETURN_MS = 10_000;
/** A tunnel counts as silent four round trips later than a near one, and a relay must then report it. */
const ROUND_TRIPS = 8;
/** Below this round trip, the paths fall silent within the ordinary grace of the chart `paths`. */
const FAR_MS = 5;
const SILENCING_MS_MAX = 6_000;

export class LineOutages {
  readonly #clock: Clock;
  readonly #roundTripMs: (tunnel: number) => number | undefined;
  /** When another path has come back, for the connections that have seen all paths fail. */
  readonly #backAtMs = new WeakMap<ForwardedConnection, number | 'not yet'>();

  constructor(clock: Clock, roundTripMs: (tunnel: number) => number | undefined) {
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

  /** Whether a connection that is still stuck `overdueMs` after its grace gets another one. */
  mayWait(table: PathTable, forwarded: ForwardedConnection, overdueMs: number): boolean {
    if (forwarded.use !== 'resumable' || !isStillAllowed(table, forwarded)) return false;
    this.observe(table, forwarded);
    const backAtMs = this.#backAtMs.get(forwarded);
    if (typeof backAtMs === 'number' && this.#clock.monotonic() - backAtMs < RETURN_MS) return true;
    const roundTrips = workingHops(table, forwarded).map(
      ({ via }) => (typeof via === 'number' ? this.#roundTripMs(via) : 0) ?? 0,
    );
    const longestMs = Math.max(0, ...roundTrips);
    return longestMs >= FAR_MS && overdueMs < Math.min(ROUND_TRIPS * longestMs, SILENCING_MS_MAX);
  }
}
