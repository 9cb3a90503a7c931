/**
 * Notes the round trips and outages of each site's line for a week, so that an operator who comes after
 * an incident still sees them. The heartbeats have measured them anyway, so the line carries nothing
 * more. The notes are in the memory of whichever server led at the time, and take 4 kB for a site.
 */

import { DAY_MS, MINUTE_MS } from '../../base/time.ts';
import type { LinePeriod } from '../../model/federation/round-trips.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { hubIn, siteNamed } from './records.ts';
import { readLineTimes, type SiteLinksView } from './view.ts';

export const PERIOD_MS = 5 * MINUTE_MS;
const PERIODS_MAX = (7 * DAY_MS) / PERIOD_MS;
/** A period is 16 bits: this one for an outage, and the others for the longest round trip in ms. */
const OFFLINE = 0x8000;
const LONGEST = OFFLINE - 1;

interface LineNotes {
  /** The site's key. Another site that gets its name has another key, and no past. */
  readonly key: string;
  /** The number of the first period since 1970. */
  readonly first: number;
  readonly periods: Uint16Array;
}

/** By the name of the other end. */
export type RoundTripsView = ReadonlyMap<string, LineNotes>;

/** The present key of the other end of a line; `undefined` if there is none of that name. */
export type FindKey = (name: string) => string | undefined;

export function findKeyIn(reader: StoreReader): FindKey {
  const hub = hubIn(reader)?.name;
  return (name) => (name === hub ? '' : siteNamed(reader, name)?.key);
}

/** Adds what the links show now. One that has returned after `lookedMs` was offline between the two looks. */
export function noteRoundTrips(
  before: RoundTripsView,
  links: SiteLinksView,
  findKey: FindKey,
  { lookedMs, nowMs }: Readonly<Record<'lookedMs' | 'nowMs', number>>,
): RoundTripsView {
  const after = new Map([...before].filter(([name, { key }]) => key === findKey(name)));
  const period = Math.floor(nowMs / PERIOD_MS);
  for (const [name, end] of links) {
    const [key, known] = [findKey(name), after.get(name)];
    if (key === undefined) continue;
    const wasOffline = !end.isOnline || (known !== undefined && end.sinceMs > lookedMs);
    const ms = Math.min(readLineTimes(end, nowMs)?.RoundTripMs ?? 0, LONGEST);
    const notes = known ?? { key, first: period, periods: new Uint16Array() };
    after.set(name, withValue(notes, period, ms | (wasOffline ? OFFLINE : 0)));
  }
  return after;
}

function worseOf(one: number, other: number): number {
  return Math.max(one & LONGEST, other & LONGEST) | ((one | other) & OFFLINE);
}

function withValue(notes: LineNotes, period: number, value: number): LineNotes {
  const old = notes.periods[period - notes.first];
  const worse = worseOf(old ?? 0, value);
  if (worse === old) return notes;
  // After the clock was set back, the periods that are now in the future are dropped.
  const first = Math.min(Math.max(notes.first, period - PERIODS_MAX + 1), period);
  const periods = new Uint16Array(period - first + 1);
  periods.set(notes.periods.subarray(Math.max(first - notes.first, 0)).subarray(0, periods.length));
  periods[period - first] = worse;
  return { ...notes, first, periods };
}

export function listPeriods(
  view: RoundTripsView,
  name: string,
  key: string | undefined,
  nowMs: number,
): readonly LinePeriod[] {
  const notes = view.get(name);
  if (notes === undefined || notes.key !== key) return [];
  return Array.from(notes.periods).flatMap((value, at) => {
    const AtMs = (notes.first + at) * PERIOD_MS;
    if (value === 0 || nowMs - AtMs >= PERIODS_MAX * PERIOD_MS) return [];
    return { AtMs, LongestMs: value & LONGEST, WasOffline: value >= OFFLINE };
  });
}

/** Joins the notes of several servers. Two of them know the period in which the lead has passed between them. */
export function joinPeriods(all: readonly LinePeriod[]): readonly LinePeriod[] {
  return Array.from(
    Map.groupBy(all, ({ AtMs }) => AtMs),
    ([AtMs, same]) => ({
      AtMs,
      LongestMs: Math.max(...same.map(({ LongestMs }) => LongestMs)),
      WasOffline: same.some(({ WasOffline }) => WasOffline),
    }),
  ).sort((a, b) => a.AtMs - b.AtMs);
}
