/**
 * Remembers when calls were refused. Sidecars report totals since their start, in which a refusal of
 * last week looks like one of now. So the leader notes by how much each report has grown.
 */

import { MINUTE_MS, SECOND_MS } from '../../base/time.ts';
import { type Calls, DENIED_MARK, LIMIT_MARK } from '../../model/catalog/traffic.ts';
import type { RefusedCalls } from '../../model/federation/overview.ts';
import type { Clock } from '../../world/world.ts';

const WINDOW_MS = 5 * MINUTE_MS;
/** Refusals are counted in slices of this length, so the window is exact to one slice. */
const SLICE_MS = 10 * SECOND_MS;
/** Every sidecar reports to a new leader within this time. What it has counted until then is old. */
const FIRST_REPORTS_MS = 40 * SECOND_MS;
/** Beyond this, the pair that was refused longest ago is forgotten. The total still counts it. */
const PAIRS_MAX = 1_000;

/** A caller and a service, between which the latest call was refused. Times are Unix milliseconds. */
export interface RefusedPair
  extends Pick<Calls, 'SeenBy' | 'Source' | 'SourceDatacenter' | 'Destination' | 'Reason'> {
  /** Whether intentions have denied it. */
  readonly isDenied: boolean;
  readonly firstMs: number;
  readonly lastMs: number;
}

export function isLimited({ Reason }: Pick<Calls, 'Reason'>): boolean {
  return Reason.startsWith(LIMIT_MARK);
}

function pairKey(one: Calls): string {
  return [one.SeenBy, one.Source, one.SourceDatacenter, one.Destination].join('\n');
}

export class RecentRefusals {
  readonly #clock: Clock;
  readonly #leadingSinceMs: () => number | undefined;
  /** By the number of the slice. */
  readonly #slices = new Map<number, number>();
  readonly #pairs = new Map<string, RefusedPair>();

  constructor(clock: Clock, leadingSinceMs: () => number | undefined) {
    this.#clock = clock;
    this.#leadingSinceMs = leadingSinceMs;
  }

  /** Takes the report of one sidecar. `before` is its previous one, if this leader has it. */
  note(before: readonly Calls[] | undefined, now: readonly Calls[]): void {
    if (this.#pairs.size === 0 && now.every(({ Refused }) => Refused === 0)) return;
    if (before === undefined && this.#leadsForMs() < FIRST_REPORTS_MS) return;
    const rowKey = (one: Calls): string => `${pairKey(one)}\n${one.DestinationDatacenter}`;
    const earlier = new Map(before?.map((one) => [rowKey(one), one]));
    const growth = (one: Calls, count: 'Refused' | 'Connections'): number => {
      const known = earlier.get(rowKey(one))?.[count] ?? 0;
      // A sidecar that has restarted counts from zero.
      return one[count] < known ? one[count] : one[count] - known;
    };
    // A gateway sees the calls that a sidecar has counted already, but only it knows its limits.
    const rows = now.filter((one) => one.SeenBy !== 'gateway' || isLimited(one));
    for (const one of rows) this.#refused(one, growth(one, 'Refused'));
    for (const one of rows) {
      // At a limit, some calls get through while others are refused.
      if (growth(one, 'Connections') > 0 && !isLimited(one)) this.#pairs.delete(pairKey(one));
    }
  }

  /** The time is shorter than the window while the leader is new. */
  total(): RefusedCalls {
    this.#expire();
    const Refused = [...this.#slices.values()].reduce((sum, count) => sum + count, 0);
    const coveredMs = Math.min(WINDOW_MS, Math.max(SECOND_MS, this.#leadsForMs()));
    return { Refused, Seconds: Math.floor(coveredMs / SECOND_MS) };
  }

  /** The pairs whose latest call was refused, within the window. */
  pairs(): readonly RefusedPair[] {
    this.#expire();
    return [...this.#pairs.values()];
  }

  #refused(one: Calls, count: number): void {
    if (count === 0) return;
    this.#expire();
    const lastMs = this.#clock.now();
    const slice = Math.floor(lastMs / SLICE_MS);
    if (one.SeenBy !== 'gateway') this.#slices.set(slice, (this.#slices.get(slice) ?? 0) + count);
    const key = pairKey(one);
    const firstMs = this.#pairs.get(key)?.firstMs ?? lastMs;
    const { SeenBy, Source, SourceDatacenter, Destination, Reason } = one;
    this.#pairs.delete(key);
    this.#pairs.set(key, {
      SeenBy,
      Source,
      SourceDatacenter,
      Destination,
      Reason,
      isDenied: Reason.startsWith(DENIED_MARK),
      firstMs,
      lastMs,
    });
    const [oldest = key] = this.#pairs.keys();
    if (this.#pairs.size > PAIRS_MAX) this.#pairs.delete(oldest);
  }

  #expire(): void {
    const fromMs = this.#clock.now() - WINDOW_MS;
    for (const slice of this.#slices.keys()) {
      if (slice * SLICE_MS >= fromMs) break;
      this.#slices.delete(slice);
    }
    for (const [key, { lastMs }] of this.#pairs) {
      if (lastMs >= fromMs) break;
      this.#pairs.delete(key);
    }
  }

  #leadsForMs(): number {
    const nowMs = this.#clock.now();
    return nowMs - (this.#leadingSinceMs() ?? nowMs);
  }
}
