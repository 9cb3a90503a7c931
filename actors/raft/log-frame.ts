/**
 * The format of the write-ahead log.
 *
 * A segment is a header and frames. A frame is what one fsync makes durable: all its records or
 * none. The last frame may be torn, when a crash interrupted its write; nothing in it was
 * acknowledged. A disk writes each sector completely or not at all, so a torn frame lacks its end,
 * or has sectors that read as zeros. Only torn frames look like that: the last byte of a frame is
 * never zero, and its header counts the sectors that were empty, or nearly empty, when they were
 * written. A frame with a wrong checksum that is not torn, or that another frame follows, was
 * complete once and is damaged.
 *
 * The checksum of a frame header includes the salt of its segment, so that a log stored as data
 * inside a log is never read as frames.
 */

import { crc32 } from 'node:zlib';
import type { LogPoint } from '../../machines/raft/log-view.ts';
import { joinCrc32 } from '../../src/wire/crc32-join.ts';
import { struct, tryDecode, u64 } from '../../src/wire/msgpack/schema.ts';
import { type MsgpackWriter, writtenParts } from '../../src/wire/msgpack/writer.ts';
import { LogEntry } from '../../src/wire/raft/log-entry.ts';

/**
 * An entry, which replaces everything from its index on, or a reset, after which the log is empty.
 */
export type LogRecord =
  | { readonly kind: 'entry'; readonly entry: LogEntry }
  | { readonly kind: 'reset'; readonly at: LogPoint };

export interface SegmentHeader {
  readonly sequence: number;
  readonly salt: number;
  /** Durable bytes of the previous segment. What follows them there is ignored. */
  readonly previousBytes: number;
}

const SEGMENT_MAGIC = Buffer.from('MOBIWAL2', 'latin1');
export const SEGMENT_HEADER_BYTES = 32;
const FRAME_MAGIC = Buffer.from([0xf0, 0x6d, 0x62, 0x46]);
export const FRAME_HEADER_BYTES = 24;
const BLANK_FRAME_HEADER = new Uint8Array(FRAME_HEADER_BYTES);
/**
 * The last byte of a frame. With it, a sector that holds only the end of a frame is never empty.
 */
const FRAME_END = 0xff;
const RECORD_HEADER_BYTES = 9;
/** A disk writes a sector completely or not at all. */
const SECTOR_BYTES = 512;
/** A sector with at most this many set bits is nearly empty: one flipped bit may empty it. */
const STRAY_BITS_MAX = 1;
/** A part of this size is read only once for the checksums of its record and its frame. */
const LARGE_PART_BYTES = 16 * 1024;

/** The checksums of the large parts of one frame. */
type PartChecksums = Map<Uint8Array, number>;

const Reset = struct({ Index: u64, Term: u64 });

export function encodeSegmentHeader(header: SegmentHeader): Buffer {
  const bytes = Buffer.alloc(SEGMENT_HEADER_BYTES);
  SEGMENT_MAGIC.copy(bytes);
  bytes.writeBigUInt64BE(BigInt(header.sequence), 8);
  bytes.writeUInt32BE(header.salt, 16);
  bytes.writeBigUInt64BE(BigInt(header.previousBytes), 20);
  bytes.writeUInt32BE(crc32(bytes.subarray(0, 28)), 28);
  return bytes;
}

/** Whether a crash while a header was written can have left these bytes. */
export function isTornSegmentHeader(bytes: Buffer): boolean {
  return bytes.length < SEGMENT_HEADER_BYTES || setBits(bytes, 0, bytes.length, 0) === 0;
}

/** `undefined` when the header is incomplete or damaged. */
export function decodeSegmentHeader(bytes: Buffer): SegmentHeader | undefined {
  if (bytes.length < SEGMENT_HEADER_BYTES) return undefined;
  if (!bytes.subarray(0, 8).equals(SEGMENT_MAGIC)) return undefined;
  if (bytes.readUInt32BE(28) !== crc32(bytes.subarray(0, 28))) return undefined;
  return {
    sequence: Number(bytes.readBigUInt64BE(8)),
    salt: bytes.readUInt32BE(16),
    previousBytes: Number(bytes.readBigUInt64BE(20)),
  };
}

/** The position of a frame. */
export interface FramePlace {
  /** Bytes of its segment before it. */
  readonly offset: number;
  /** Frames of its segment before it. */
  readonly number: number;
  readonly salt: number;
}

/** The frame in parts, so that large entries are not copied. */
export function encodeFrame(records: readonly LogRecord[], place: FramePlace): Uint8Array[] {
  const known: PartChecksums = new Map();
  const parts = writtenParts((writer) => {
    writer.bytes(BLANK_FRAME_HEADER);
    for (const record of records) writeRecord(writer, record, known);
    writer.byte(FRAME_END);
  });
  const [first, ...others] = parts as [Buffer, ...Uint8Array[]];
  const payload = [first.subarray(FRAME_HEADER_BYTES), ...others];
  FRAME_MAGIC.copy(first);
  first.writeUInt32BE(lengthOf(payload), 4);
  first.writeUInt32BE(place.number, 8);
  const payloadOffset = place.offset + FRAME_HEADER_BYTES;
  first.writeUInt32BE(emptyBehindHeader(payload, payloadOffset, STRAY_BITS_MAX), 12);
  first.writeUInt32BE(checksumOf(payload, known), 16);
  first.writeUInt32BE(crc32(first.subarray(0, 20), place.salt), 20);
  return parts;
}

function writeRecord(writer: MsgpackWriter, record: LogRecord, known: PartChecksums): void {
  const body = writtenParts((inner) => {
    if (record.kind === 'entry') LogEntry.encode(inner, record.entry);
    else Reset.encode(inner, { Index: record.at.index, Term: record.at.term });
  });
  writer.u32(lengthOf(body));
  writer.u32(checksumOf(body, known));
  writer.byte(record.kind === 'entry' ? 0 : 1);
  for (const part of body) writer.bytes(part);
}

export function lengthOf(parts: readonly Uint8Array[]): number {
  return parts.reduce((sum, { length }) => sum + length, 0);
}

function checksumOf(parts: readonly Uint8Array[], known: PartChecksums): number {
  return parts.reduce((checksum, part) => {
    if (part.length < LARGE_PART_BYTES) return crc32(part, checksum);
    const own = known.get(part) ?? crc32(part);
    known.set(part, own);
    return joinCrc32(checksum, own, part.length);
  }, 0);
}

/** The records of an intact frame, one by one. Returns why the next one cannot be read, if so. */
export type FrameRecords = Generator<LogRecord, string | undefined>;

export type FrameRead =
  | { readonly ok: true; readonly records: FrameRecords; readonly next: number }
  /**
   * `torn`: a crash can have interrupted the write of this frame. Otherwise it was complete once.
   */
  | { readonly ok: false; readonly torn: boolean; readonly reason: string };

function unread(torn: boolean, reason: string): FrameRead {
  return { ok: false, torn, reason };
}

/** Reads a frame of a segment; `next` is the offset after it. */
export function decodeFrame(segment: Buffer, { offset, number, salt }: FramePlace): FrameRead {
  const start = offset + FRAME_HEADER_BYTES;
  if (start > segment.length) return unread(true, 'the frame is cut off');
  const header = frameHeaderAt(segment, offset, salt);
  if (header === undefined) {
    return unread(lacksSectorOfHeader(segment, offset), 'the frame header does not check');
  }
  if (header.number !== number) return unread(false, `frame ${header.number} in its place`);
  const end = start + header.length;
  if (end > segment.length) return unread(true, 'the frame is cut off');
  const payload = segment.subarray(start, end);
  if (crc32(payload) !== header.checksum) {
    const torn = emptyBehindHeader([payload], start, 0) > header.emptySectors;
    return unread(torn, 'the frame does not check');
  }
  return { ok: true, records: recordsOf(payload.subarray(0, -1)), next: end };
}

interface FrameHeader {
  readonly length: number;
  readonly number: number;
  readonly emptySectors: number;
  readonly checksum: number;
}

function frameHeaderAt(bytes: Buffer, offset: number, salt: number): FrameHeader | undefined {
  if (offset + FRAME_HEADER_BYTES > bytes.length) return undefined;
  const header = bytes.subarray(offset, offset + FRAME_HEADER_BYTES);
  if (!header.subarray(0, 4).equals(FRAME_MAGIC)) return undefined;
  if (crc32(header.subarray(0, 20), salt) !== header.readUInt32BE(20)) return undefined;
  return {
    length: header.readUInt32BE(4),
    number: header.readUInt32BE(8),
    emptySectors: header.readUInt32BE(12),
    checksum: header.readUInt32BE(16),
  };
}

/**
 * Whether a sector of the header was not written. A written one has bytes that are not zero, in the
 * header or after it.
 */
function lacksSectorOfHeader(segment: Buffer, offset: number): boolean {
  const reach = offset + FRAME_HEADER_BYTES - 1;
  const end = Math.min(segment.length, reach - (reach % SECTOR_BYTES) + SECTOR_BYTES);
  return emptySectors([segment.subarray(offset, end)], offset, 0) > 0;
}

/**
 * Counts the empty sectors of a payload, without the sector that it shares with its header: that
 * one was written if the header was.
 */
function emptyBehindHeader(
  payload: readonly Uint8Array[],
  offset: number,
  strayMax: number,
): number {
  const shared = (SECTOR_BYTES - (offset % SECTOR_BYTES)) % SECTOR_BYTES;
  return emptySectors(payload, offset, strayMax, shared);
}

/**
 * Counts the sectors, whole or in part, of which at most `strayMax` bits are set. The first
 * `skipped` bytes are not looked at.
 */
function emptySectors(
  parts: readonly Uint8Array[],
  offset: number,
  strayMax: number,
  skipped = 0,
): number {
  const end = offset + lengthOf(parts);
  let count = 0;
  let bits = 0;
  let partAt = offset;
  for (const part of parts) {
    const partEnd = partAt + part.length;
    for (let at = Math.max(partAt, offset + skipped); at < partEnd;) {
      const next = Math.min(partEnd, at + SECTOR_BYTES - (at % SECTOR_BYTES));
      bits += setBits(part, at - partAt, next - partAt, strayMax);
      at = next;
      // The sector goes on in the next part.
      if (next % SECTOR_BYTES !== 0 && next !== end) break;
      if (bits <= strayMax) count += 1;
      bits = 0;
    }
    partAt = partEnd;
  }
  return count;
}

/** Stops counting when there are more than `enough`. */
function setBits(bytes: Uint8Array, from: number, to: number, enough: number): number {
  let bits = 0;
  for (let at = from; at < to && bits <= enough; at++) {
    for (let byte = bytes[at] as number; byte !== 0; byte &= byte - 1) bits += 1;
  }
  return bits;
}

/**
 * Whether a later frame begins after this position. If so, what is at this position was durable.
 */
export function laterFrameExists(segment: Buffer, { offset, number, salt }: FramePlace): boolean {
  let at = segment.indexOf(FRAME_MAGIC, offset + 1);
  while (at >= 0) {
    const header = frameHeaderAt(segment, at, salt);
    if (header !== undefined && header.number > number) return true;
    at = segment.indexOf(FRAME_MAGIC, at + 1);
  }
  return false;
}

/** A frame may hold many records, so each is decoded only when it is needed. */
function* recordsOf(payload: Buffer): Generator<LogRecord, string | undefined> {
  for (let offset = 0; offset < payload.length;) {
    const start = offset + RECORD_HEADER_BYTES;
    const end = start <= payload.length ? start + payload.readUInt32BE(offset) : start;
    const place = `record at ${offset} of a sound frame`;
    if (end > payload.length) return `${place} is cut off`;
    const body = payload.subarray(start, end);
    if (crc32(body) !== payload.readUInt32BE(offset + 4)) return `${place} does not check`;
    const record = decodeRecord(payload[offset + 8] as number, body);
    if (typeof record === 'string') return `${place}: ${record}`;
    yield record;
    offset = end;
  }
  return undefined;
}

function decodeRecord(kind: number, body: Buffer): LogRecord | string {
  if (kind === 0) {
    const entry = tryDecode(LogEntry, body);
    return entry.ok ? { kind: 'entry', entry: entry.value } : entry.text;
  }
  const reset = tryDecode(Reset, body);
  if (!reset.ok) return reset.text;
  return { kind: 'reset', at: { index: reset.value.Index, term: reset.value.Term } };
}
