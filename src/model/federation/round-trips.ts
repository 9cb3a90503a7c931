/** The past round trips of a site's line, as the servers of its hub have noted them. Not part of Consul. */

import { bool, list, str, struct, type TypeOf, u64 } from '../../wire/msgpack/schema.ts';
import { record } from '../record.ts';

export const RoundTripsRequest = struct({ Datacenter: str, Name: str, Token: str });
export type RoundTripsRequest = TypeOf<typeof RoundTripsRequest>;

const LinePeriod = record('LinePeriod', {
  /** Its beginning, in Unix milliseconds. */
  AtMs: u64,
  /** The longest round trip in it; 0 if none was measured. */
  LongestMs: u64,
  /** Whether the site was offline for any part of it. */
  WasOffline: bool,
});
export type LinePeriod = TypeOf<typeof LinePeriod>;

export const RoundTrips = record('RoundTrips', {
  /** The length of each period. */
  PeriodMs: u64,
  /** The oldest first. A period of which no server knows anything is left out. */
  Periods: list(LinePeriod),
  /** A sentence for each server whose notes are missing. */
  Gaps: list(str),
});
export type RoundTrips = TypeOf<typeof RoundTrips>;
