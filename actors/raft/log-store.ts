/**
 * The raft log on disk: append-only segments of frames, with one fsync for each batch.
 *
 * Nothing is overwritten. An entry whose index exists already replaces that entry and all after it.
 * Old segments are deleted as a whole once a snapshot covers them. After a failed write, it is
 * unknown what the disk has kept. So the segment is left as it is, and the log continues in a new
 * one, whose header says how many bytes of the old one are valid.
 */

import type { LogPoint } from '../../machines/raft/log-view.ts';
import type { LogEntry } from '../../src/wire/raft/log-entry.ts';
import type { Log } from '../../src/world/log/log.ts';
import { Turns } from '../../src/world/turns.ts';
import type { Clock, Disk, DiskFile, Random } from '../../src/world/world.ts';
import { DamageError } from './damage.ts';
import type { LogEnd } from './log-end.ts';
import {
  decodeFrame,
  decodeSegmentHeader,
  encodeFrame,
  encodeSegmentHeader,
  type FramePlace,
  isTornSegmentHeader,
  type LogRecord,
  laterFrameExists,
  lengthOf,
  SEGMENT_HEADER_BYTES,
} from './log-frame.ts';

/** When a segment has reached this size, a new one is started. */
export const SEGMENT_BYTES_MAX = 16 * 1024 * 1024;

const SEGMENT_NAME = /^(\d{16})\.wal$/;

function segmentName(sequence: number): string {
  return `${String(sequence).padStart(16, '0')}.wal`;
}

/** The error for damage where the log was durable. The log is not changed. */
function damagedLog(path: string, offset: number, reason: string): DamageError {
  return new DamageError(
    `raft log ${path} is damaged at byte ${offset}: ${reason}. Entries that this server has ` +
      'confirmed may be lost, so it does not start, and has changed nothing.',
  );
}

export interface LogStoreOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  /** Folder of the segments; made when missing. */
  readonly directory: string;
  readonly segmentBytesMax?: number;
  /** Entries up to here are in a snapshot, and need not be held in memory. Default: none. */
  readonly coveredThrough?: number;
  /** The log was durable at least up to here. */
  readonly durable?: LogEnd | undefined;
}

interface Segment {
  readonly sequence: number;
  readonly path: string;
  /** Highest index of an entry in it. */
  maxIndex: number;
}

/** What a log store holds when it is opened. */
export interface OpenedLog {
  readonly store: LogStore;
  readonly entries: readonly LogEntry[];
  /** Index of the entry that may follow all records; `undefined` when there are no records. */
  readonly next: number | undefined;
}

export class LogStore {
  readonly #options: LogStoreOptions;
  readonly #segments: Segment[] = [];
  #file: DiskFile | undefined;
  #salt = 0;
  #frames = 0;
  /** Durable bytes of the newest segment. */
  #size = 0;
  #broken = false;

  private constructor(options: LogStoreOptions) {
    this.#options = options;
  }

  /** Reads all segments. Rejects with `DamageError`. A torn last write is removed and logged. */
  static async open(options: LogStoreOptions): Promise<OpenedLog> {
    const store = new LogStore(options);
    await options.disk.makeDirectory(options.directory);
    const { entries, next } = await store.#recover();
    return { store, entries, next };
  }

  /** How far the log is durable; `undefined` while it has no segment. */
  get end(): LogEnd | undefined {
    const newest = this.#segments.at(-1);
    return newest && { sequence: newest.sequence, bytes: this.#size };
  }

  /** Number of segment files. */
  get segments(): number {
    return this.#segments.length;
  }

  /**
   * Appends the records, which are durable when it resolves. After a rejection they may be on disk.
   */
  async append(records: readonly LogRecord[]): Promise<void> {
    if (records.length === 0) return;
    const limit = this.#options.segmentBytesMax ?? SEGMENT_BYTES_MAX;
    if (this.#file === undefined || this.#broken || this.#size >= limit) await this.#roll();
    const file = this.#file as DiskFile;
    const place = { offset: this.#size, number: this.#frames, salt: this.#salt };
    const frame = encodeFrame(records, place);
    try {
      await file.writeDurably(this.#size, frame);
    } catch (error) {
      this.#broken = true;
      throw error;
    }
    this.#frames += 1;
    this.#size += lengthOf(frame);
    const segment = this.#segments.at(-1) as Segment;
    for (const record of records) this.#remember(segment, record);
  }

  /** Deletes segments that hold nothing above `index`. The newest one stays. */
  async compact(index: number): Promise<void> {
    let removed = 0;
    for (;;) {
      const oldest = this.#segments[0];
      if (oldest === undefined || this.#segments.length < 2 || oldest.maxIndex > index) break;
      await this.#options.disk.remove(oldest.path);
      this.#segments.shift();
      removed += 1;
    }
    if (removed > 0) await this.#options.disk.syncDirectory(this.#options.directory);
  }

  async close(): Promise<void> {
    await this.#file?.close();
    this.#file = undefined;
  }

  #remember(segment: Segment, record: LogRecord): void {
    if (record.kind === 'entry') {
      segment.maxIndex = Math.max(segment.maxIndex, record.entry.Index);
      return;
    }
    for (const older of this.#segments) older.maxIndex = 0;
  }

  /** Starts a new segment. A failure changes nothing, so that this can be called again. */
  async #roll(): Promise<void> {
    const { disk, directory, random } = this.#options;
    const sequence = (this.#segments.at(-1)?.sequence ?? 0) + 1;
    const path = `${directory}/${segmentName(sequence)}`;
    const salt = random.uint32();
    const header = encodeSegmentHeader({ sequence, salt, previousBytes: this.#size });
    await disk.remove(path);
    const file = await disk.open(path, 'exclusive');
    try {
      await file.write(0, [header]);
      await file.sync();
      await disk.syncDirectory(directory);
    } catch (error) {
      await file.close();
      throw error;
    }
    const old = this.#file;
    this.#file = file;
    this.#salt = salt;
    this.#frames = 0;
    this.#size = header.length;
    this.#broken = false;
    this.#segments.push({ sequence, path, maxIndex: 0 });
    await old?.close();
  }

  async #recover(): Promise<Replay> {
    const { disk, directory } = this.#options;
    const names = (await disk.list(directory)).filter((name) => SEGMENT_NAME.test(name));
    const { durable } = this.#options;
    if (durable !== undefined && (names.at(-1) ?? '') < segmentName(durable.sequence)) {
      throw damagedLog(`${directory}/${segmentName(durable.sequence)}`, 0, 'the file is missing');
    }
    const replay = new Replay(this.#options.coveredThrough ?? 0);
    let previous: { readonly path: string; readonly bytes: Buffer } | undefined;
    for (const name of names) {
      const path = `${directory}/${name}`;
      const bytes = toBuffer(await disk.readFile(path));
      const header = decodeSegmentHeader(bytes);
      const last = name === names.at(-1);
      if (header === undefined) {
        await this.#headless(path, bytes, last);
        break;
      }
      if (previous !== undefined) await this.#replaySealed(replay, previous, header.previousBytes);
      this.#checkSequence(path, header.sequence);
      this.#segments.push({ sequence: header.sequence, path, maxIndex: 0 });
      previous = { path, bytes };
    }
    if (previous !== undefined) await this.#replayNewest(replay, previous);
    await disk.syncDirectory(directory);
    return replay;
  }

  #durableBytes(path: string): number {
    const { durable } = this.#options;
    return durable !== undefined && path.endsWith(segmentName(durable.sequence))
      ? durable.bytes
      : 0;
  }

  #checkSequence(path: string, sequence: number): void {
    const before = this.#segments.at(-1)?.sequence;
    if (before === undefined || sequence === before + 1) return;
    throw damagedLog(path, 8, `segment ${sequence} follows segment ${before}`);
  }

  /** Removes the newest segment when a crash has interrupted its creation. */
  async #headless(path: string, bytes: Buffer, last: boolean): Promise<void> {
    if (!last || !isTornSegmentHeader(bytes) || this.#durableBytes(path) > 0) {
      throw damagedLog(path, 0, 'the segment header does not check');
    }
    this.#options.log.warn('removed a log segment that was being made', { path });
    await this.#options.disk.remove(path);
  }

  /** Reads a segment that has a successor: all its valid bytes must be intact. */
  async #replaySealed(
    replay: Replay,
    segment: { readonly path: string; readonly bytes: Buffer },
    sealedBytes: number,
  ): Promise<void> {
    const { path, bytes } = segment;
    const end = await this.#replay(replay, path, bytes.subarray(0, sealedBytes));
    if (end.offset === sealedBytes) return;
    throw damagedLog(path, end.offset, end.reason ?? 'the segment is cut off');
  }

  async #replayNewest(
    replay: Replay,
    segment: { readonly path: string; readonly bytes: Buffer },
  ): Promise<void> {
    const { path, bytes } = segment;
    const end = await this.#replay(replay, path, bytes);
    if (end.offset < this.#durableBytes(path)) {
      throw damagedLog(path, end.offset, end.reason ?? 'the segment is cut off');
    }
    const file = await this.#options.disk.open(path, 'write');
    this.#file = file;
    this.#size = end.offset;
    this.#frames = end.number;
    this.#salt = end.salt;
    // What the last process wrote may be readable and not durable yet, so it is synced before use.
    if (end.reason === undefined) return file.sync();
    if (!end.torn || laterFrameExists(bytes, end)) {
      await file.close();
      throw damagedLog(path, end.offset, end.reason);
    }
    this.#options.log.warn('removed a write that was cut off from the end of the raft log', {
      path,
      offset: end.offset,
      bytes: bytes.length - end.offset,
      reason: end.reason,
    });
    await file.truncate(end.offset);
    await file.sync();
  }

  async #replay(replay: Replay, path: string, bytes: Buffer): Promise<SegmentEnd> {
    const segment = this.#segments.at(-1) as Segment;
    const salt = decodeSegmentHeader(bytes)?.salt ?? 0;
    let place: FramePlace = { offset: SEGMENT_HEADER_BYTES, number: 0, salt };
    const turns = new Turns(this.#options.clock, 'raft or gossip');
    while (place.offset < bytes.length) {
      const frame = decodeFrame(bytes, place);
      if (!frame.ok) return { ...place, torn: frame.torn, reason: frame.reason };
      let next = frame.records.next();
      for (; !next.done; next = frame.records.next()) {
        if (turns.over) await turns.next();
        const fault = replay.take(next.value);
        if (fault !== undefined) throw damagedLog(path, place.offset, fault);
        this.#remember(segment, next.value);
      }
      if (next.value !== undefined) return { ...place, torn: false, reason: next.value };
      place = { offset: frame.next, number: place.number + 1, salt };
    }
    return { ...place, torn: false, reason: undefined };
  }
}

/** The position after the last frame that was read. */
interface SegmentEnd extends FramePlace {
  /** Why there is no valid frame at this position; `undefined` at a clean end. */
  readonly reason: string | undefined;
  /** Whether a crash during a write explains it. */
  readonly torn: boolean;
}

/** The entries that are left after all records so far. */
class Replay {
  readonly entries: LogEntry[] = [];
  readonly #coveredThrough: number;
  next: number | undefined;

  constructor(coveredThrough: number) {
    this.#coveredThrough = coveredThrough;
  }

  /** Returns what is wrong with a record that cannot follow the earlier ones. */
  take(record: LogRecord): string | undefined {
    if (record.kind === 'reset') {
      this.entries.length = 0;
      this.next = record.at.index + 1;
      return undefined;
    }
    const { entry } = record;
    const next = this.next ?? entry.Index;
    const first = this.entries[0]?.Index ?? next;
    if (entry.Index > next) return `entry ${entry.Index} where ${next} or less may stand`;
    // The entry may replace entries from an earlier index on, whose segment has been deleted.
    const covered = entry.Index <= this.#coveredThrough;
    this.entries.length = covered ? 0 : Math.max(0, entry.Index - first);
    this.entries.push(detached(entry));
    this.next = entry.Index + 1;
    return undefined;
  }
}

/** Copies the data, so that an entry does not keep the bytes of a whole segment in memory. */
function detached(entry: LogEntry): LogEntry {
  const { Data, Extensions } = entry;
  return {
    ...entry,
    Data: Data && Buffer.from(Data),
    Extensions: Extensions && Buffer.from(Extensions),
  };
}

/** A record that drops all entries; the log continues after `at`. */
export function resetRecord(at: LogPoint): LogRecord {
  return { kind: 'reset', at };
}

function toBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
