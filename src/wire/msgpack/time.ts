/**
 * Go's `time.Time` in its binary form: 15 bytes as a raw value. Kept as seconds and nanoseconds, so
 * that a decoded time is encoded unchanged. Newer libraries can be set to write msgpack's own
 * timestamps instead, which are also decoded.
 */

import { NS_PER_MS } from '../../base/time.ts';
import type { Codec } from './codec.ts';
import { MalformedError } from './reader.ts';

/** Seconds from 0001-01-01T00:00:00Z to the Unix epoch. */
const UNIX_TO_ABSOLUTE_SECONDS = 62_135_596_800;
const ENCODED_BYTES = 15;
/** Header of a raw value of `ENCODED_BYTES` bytes. */
const RAW_HEADER = 0xa0 | ENCODED_BYTES;
const VERSION = 1;
/** Seconds are written in two halves of 32 bits, which avoids a bigint. */
const TWO_TO_32 = 2 ** 32;
/** The last second of the year 9999: later times have no text (RFC 3339). */
const LAST_ABSOLUTE_SECOND = 315_537_897_599;
const NANOSECONDS_MAX = 999_999_999;
const UTC = -1;

/** A point in time as Go keeps it. */
export interface GoTime {
  /** Seconds since the Unix epoch; negative before it. */
  readonly unixSeconds: number;
  /** 0 … 999,999,999. */
  readonly nanoseconds: number;
  /** Zone offset in minutes; -1 means UTC. */
  readonly zoneMinutes: number;
}

/** Go's zero time, 0001-01-01T00:00:00Z: "not set". */
export const ZERO_TIME: GoTime = {
  unixSeconds: -UNIX_TO_ABSOLUTE_SECONDS,
  nanoseconds: 0,
  zoneMinutes: UTC,
};

export function isZeroTime(time: GoTime): boolean {
  return time.unixSeconds === ZERO_TIME.unixSeconds && time.nanoseconds === 0;
}

/** From milliseconds since the Unix epoch (fractions kept to the nanosecond), in UTC. */
export function goTimeFromUnixMs(unixMs: number): GoTime {
  const unixSeconds = Math.floor(unixMs / 1000);
  const nanoseconds = Math.round((unixMs - unixSeconds * 1000) * NS_PER_MS);
  return { unixSeconds, nanoseconds, zoneMinutes: UTC };
}

/** RFC 3339 with nanoseconds, trailing zeros dropped, as in Go's JSON. */
export function goTimeToRfc3339(time: GoTime): string {
  const offsetMinutes = time.zoneMinutes === UTC ? 0 : time.zoneMinutes;
  const date = new Date((time.unixSeconds + offsetMinutes * 60) * 1000);
  const seconds = date.toISOString().slice(0, 19);
  const fraction =
    time.nanoseconds === 0
      ? ''
      : `.${String(time.nanoseconds)
          .padStart(9, '0')
          .replace(/(?<!0)0+$/, '')}`;
  return `${seconds}${fraction}${zoneText(time.zoneMinutes)}`;
}

function zoneText(zoneMinutes: number): string {
  if (zoneMinutes === UTC || zoneMinutes === 0) return 'Z';
  const absolute = Math.abs(zoneMinutes);
  const hours = String(Math.floor(absolute / 60)).padStart(2, '0');
  const minutes = String(absolute % 60).padStart(2, '0');
  return `${zoneMinutes < 0 ? '-' : '+'}${hours}:${minutes}`;
}

/** Bits of the seconds in a timestamp of 8 bytes; the bits above them are the nanoseconds. */
const SECONDS_BITS = 34;

/** A time as go-msgpack 1.1.5 and later may write it: 4, 8 or 12 bytes (msgpack's timestamps). */
function timestampAt(bytes: Buffer, start: number, length: number): GoTime | undefined {
  switch (length) {
    case 4:
      return { unixSeconds: bytes.readUInt32BE(start), nanoseconds: 0, zoneMinutes: UTC };
    case 8: {
      const both = bytes.readBigUInt64BE(start);
      const unixSeconds = Number(BigInt.asUintN(SECONDS_BITS, both));
      return { unixSeconds, nanoseconds: Number(both >> BigInt(SECONDS_BITS)), zoneMinutes: UTC };
    }
    case 12: {
      const unixSeconds = Number(bytes.readBigInt64BE(start + 4));
      return { unixSeconds, nanoseconds: bytes.readUInt32BE(start), zoneMinutes: UTC };
    }
    default:
      return undefined;
  }
}

/** Rejects times that have no RFC 3339 text, or that could not be decoded again after encoding. */
function checked(value: GoTime): GoTime {
  const seconds = value.unixSeconds + UNIX_TO_ABSOLUTE_SECONDS;
  if (seconds < 0 || seconds > LAST_ABSOLUTE_SECOND || value.nanoseconds > NANOSECONDS_MAX) {
    throw new MalformedError(`time of second ${seconds}, nanosecond ${value.nanoseconds}`);
  }
  return value;
}

export const time: Codec<GoTime> = {
  encode(writer, value) {
    const high = Math.floor(value.unixSeconds / TWO_TO_32);
    const low = value.unixSeconds - high * TWO_TO_32 + UNIX_TO_ABSOLUTE_SECONDS;
    writer.byte(RAW_HEADER);
    writer.byte(VERSION);
    writer.u32(high + Math.floor(low / TWO_TO_32));
    writer.u32(low);
    writer.u32(value.nanoseconds);
    writer.u16(value.zoneMinutes);
  },
  decode(reader) {
    if (reader.tryNil()) return ZERO_TIME;
    const start = reader.skipRaw();
    const { bytes } = reader;
    const length = reader.offset - start;
    const timestamp = timestampAt(bytes, start, length);
    if (timestamp !== undefined) return checked(timestamp);
    // Version 2 has one more byte: the seconds of the zone offset.
    const version = length === 0 ? undefined : bytes[start];
    if (
      !(version === VERSION && length === ENCODED_BYTES) &&
      !(version === 2 && length === ENCODED_BYTES + 1)
    ) {
      throw new MalformedError(`time of ${length} bytes, version ${version}`);
    }
    const seconds = bytes.readInt32BE(start + 1) * TWO_TO_32 + bytes.readUInt32BE(start + 5);
    return checked({
      unixSeconds: seconds - UNIX_TO_ABSOLUTE_SECONDS,
      nanoseconds: bytes.readUInt32BE(start + 9),
      zoneMinutes: bytes.readInt16BE(start + 13),
    });
  },
  zero: () => ZERO_TIME,
  isEmpty: isZeroTime,
  shape: { kind: 'time' },
};
