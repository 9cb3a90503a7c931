/** The bytes on the lines of sites and spokes, as servers count them and as operators see them. Not part of Consul. */

import { list, pointer, str, struct, type TypeOf, u64 } from '../../wire/msgpack/schema.ts';
import { record } from '../record.ts';

/** `Servers` is all but calls, so it includes `Backups`. */
const LineBytes = struct({ Place: str, Calls: u64, Servers: u64, Backups: u64 });
export type LineBytes = TypeOf<typeof LineBytes>;

/** With a `Place`, the answer has only its bytes. A spoke asks so, since the answer crosses its line. */
export const CountedLinesRequest = struct({ Datacenter: str, Place: str, Token: str });
export type CountedLinesRequest = TypeOf<typeof CountedLinesRequest>;

export const CountedLines = struct({
  /** The processes that have counted, and for how long. */
  Counters: list(struct({ Node: str, Process: str, Seconds: u64 })),
  Bytes: list(LineBytes),
  /** A sentence for each process whose counts are missing. */
  Gaps: list(str),
});
export type CountedLines = TypeOf<typeof CountedLines>;

/** Bytes in both directions, with an estimate of the headers of TLS, TCP and IP. */
const LineCost = record('LineCost', {
  Calls: u64,
  Backups: u64,
  /** Heartbeats, reports, gossip, shared keys, and the requests of operators. */
  Upkeep: u64,
  /** When the first process that still runs has begun to count, in RFC 3339. */
  Since: str,
});

export const PlaceLine = record('PlaceLine', {
  Name: str,
  /** `site` or `spoke`. */
  Kind: str,
  /** Absent if nothing is known. */
  Counted: pointer(LineCost),
  /** A sentence for each part that is missing. With one, the true figures may be higher. */
  Gaps: list(str),
});
export type PlaceLine = TypeOf<typeof PlaceLine>;
