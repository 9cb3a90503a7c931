/**
 * The directory of the history: for each lane a series of files that only grow, and `index.json`,
 * which lists them with their lengths. The index is replaced after the records are durable, so it is
 * the commit point: bytes beyond a listed length, and files that are not listed, do not count.
 *
 * The age of a file is the time for which the server has run since it last wrote to that file. No date
 * has a part in it, so a wrong clock neither removes a file early nor keeps it for ever.
 */

import * as z from 'zod/mini';
import { checkedJson, hasChecksum, readCheckedJson } from '../../agent/data/checked-json.ts';
import { HOUR_MS } from '../../base/time.ts';
import { codeOf } from '../../world/errors.ts';
import type { Clock, Disk } from '../../world/world.ts';
import { AppliedRange } from './applied.ts';
import { BlockReader, blocksIn, type Extent, joinedExtent } from './blocks.ts';
import {
  type CopiedFile,
  type Copy,
  NO_PROGRESS,
  type PendingBlock,
  type Progress,
} from './capture.ts';
import { LANES, type Lane, SHARES } from './lanes.ts';
import { erasedThrough, type Rule } from './rules.ts';
import { listedExtent, NO_TIMES, WriteTimes } from './write-times.ts';

export const INDEX_FILE = 'index.json';
const FILE_NAME = new RegExp(`^(${LANES.join('|')})-(\\d{1,15})\\.log$`);
/** The limit of the history is this many files, within these sizes. */
const FILES = 128;
const FILE_BYTES = { min: 16 * 1024, max: 8 * 1024 * 1024 };
/** A file is removed when its newest record is too old, so it spans only this part of the age limit. */
const FILE_AGE_SHARE = 1 / 16;
/** An idle server stores its running time this often. A crash loses what has passed since. */
const IDLE_COMMIT_MS = HOUR_MS;
/** Raft needs the same disk: the history takes at most this share of what would be free without it. */
const DISK_SHARE = 1 / 4;

/** `Segment.log` of a copy of a former log, whose number only its own server knows. */
const FORMER_LOG = -1;

const Place = z.object({ TimeMs: z.number(), Index: z.number(), Part: z.number() });
const SegmentRecord = z.object({
  lane: z.enum(LANES),
  number: z.number(),
  bytes: z.number(),
  /** `Progress.log` when it was written. */
  log: z.number(),
  oldest: Place,
  newest: Place,
  indexMin: z.number(),
  indexMax: z.number(),
  /** `ranMs` when it was last written to. */
  writtenAtMs: z._default(z.number(), 0),
});
const IndexRecord = z.object({
  covered: z.readonly(
    z.array(
      z.object({ After: z.number(), Through: z.number(), FromMs: z.number(), ToMs: z.number() }),
    ),
  ),
  newestMs: z.number(),
  log: z.number(),
  times: z._default(WriteTimes, NO_TIMES),
  applied: z._default(z.readonly(z.array(AppliedRange)), []),
  /** For how long servers have run with this directory. */
  ranMs: z._default(z.number(), 0),
  segments: z.readonly(z.array(SegmentRecord)),
  /** For each lane, the newest record that was removed. */
  removed: z.record(
    z.string(),
    z.object({ log: z.number(), index: z.number(), timeMs: z.number() }),
  ),
  /** The digest of the rules by which the files were last searched for values to erase. */
  erased: z.string(),
  /** When the directory was made. Absent once the other servers have been asked for earlier events. */
  createdMs: z.optional(z.number()),
});

/** One file. */
export type Segment = Readonly<z.infer<typeof SegmentRecord>>;
type Index = Readonly<z.infer<typeof IndexRecord>>;

const EMPTY: Index = { ...NO_PROGRESS, ranMs: 0, segments: [], removed: {}, erased: '' };

export interface HistoryLimits {
  readonly bytesMax: number;
  readonly ageMaxMs: number;
}

export class HistoryFiles {
  readonly #disk: Disk;
  readonly #clock: Clock;
  readonly #directory: string;
  readonly #limits: HistoryLimits;
  /** For each lane, the file that this run has written to. */
  readonly #sound = new Map<Lane, number>();
  /** The copied files that have their final names, and are not listed yet. */
  readonly #renamed = new WeakMap<CopiedFile, number>();
  #index = EMPTY;
  #next = 1;
  #roomBytes = Infinity;
  #saved = '';
  /** The monotonic time at which `ranMs` would have been 0. */
  #originMs = 0;

  constructor(disk: Disk, clock: Clock, directory: string, limits: HistoryLimits) {
    this.#disk = disk;
    this.#clock = clock;
    this.#directory = directory;
    this.#limits = limits;
  }

  /** It is replaced, never changed. */
  get index(): Index {
    return this.#index;
  }

  get bytes(): number {
    return this.#index.segments.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** Resolves with `rebuilt` if the index was damaged or missing: it then covers nothing. */
  async load(): Promise<'read' | 'rebuilt'> {
    const names: readonly string[] = await this.#disk
      .list(this.#directory)
      .catch((error: unknown) => {
        if (codeOf(error) === 'ENOENT') return [];
        throw error;
      });
    const files = names.flatMap((name) => {
      const [, lane, number] = FILE_NAME.exec(name) ?? [];
      return lane === undefined ? [] : [{ lane: lane as Lane, number: Number(number) }];
    });
    this.#next = Math.max(0, ...files.map(({ number }) => number)) + 1;
    const stored = names.includes(INDEX_FILE) ? await this.#storedIndex() : undefined;
    this.#originMs = this.#clock.monotonic() - (stored?.ranMs ?? 0);
    if (stored === undefined) {
      const createdMs = this.#clock.now();
      this.#index = { ...EMPTY, segments: await this.#surveyed(files), createdMs };
      return files.length > 0 || names.includes(INDEX_FILE) ? 'rebuilt' : 'read';
    }
    this.#next = Math.max(this.#next, ...stored.segments.map(({ number }) => number + 1));
    const listed = new Set(stored.segments.map(nameOf));
    // A temporary file of an erasure that was interrupted has values too.
    for (const name of names) {
      const isOurs = /\.log\b|\bindex\.json./.test(name);
      if (isOurs && !listed.has(name)) await this.#disk.remove(`${this.#directory}/${name}`);
    }
    this.#index = stored;
    return 'read';
  }

  /** The listed part of a file; less if it was cut short. */
  async read(
    segment: Pick<Segment, 'lane' | 'number' | 'bytes'>,
    disk = this.#disk,
  ): Promise<Buffer> {
    const { buffer, byteOffset, length } = await disk.readFile(this.#pathOf(segment));
    return Buffer.from(buffer, byteOffset, Math.min(length, segment.bytes));
  }

  /**
   * Makes blocks of one lane durable, as many as fit into its file. `stored` gets them in the same step
   * in which the index lists them, so that a reader finds each record exactly once.
   */
  async append(
    blocks: readonly [PendingBlock, ...PendingBlock[]],
    log: number,
    stored: (blocks: readonly PendingBlock[]) => void,
  ): Promise<void> {
    const [first] = blocks;
    const last = this.#index.segments.findLast(({ lane }) => lane === first.lane);
    const mayGrow =
      last !== undefined && this.#hasRoom(last, first, log) && (await this.#isSound(last));
    const open = mayGrow ? last : undefined;
    if (open === undefined) await this.#prepareNewFile();
    const taken: PendingBlock[] = [];
    let bytes = open?.bytes ?? 0;
    for (const block of blocks) {
      if (taken.length > 0 && bytes >= this.#fileBytes) break;
      taken.push(block);
      bytes += block.bytes.length;
    }
    const { oldest, newest, indexMin, indexMax } = taken.reduce<Extent>(
      joinedExtent,
      open ?? first,
    );
    const number = open?.number ?? this.#next;
    const about = { lane: first.lane, number, bytes, log, writtenAtMs: this.#ranMs };
    const segment = { ...about, oldest, newest, indexMin, indexMax };
    const file = await this.#disk.open(this.#pathOf(segment), 'create');
    try {
      await file.write(
        open?.bytes ?? 0,
        taken.map((block) => block.bytes),
      );
      await file.sync();
    } finally {
      await file.close();
    }
    this.#next = Math.max(this.#next, number + 1);
    this.#sound.set(first.lane, number);
    const segments = [...this.#index.segments.filter((one) => one !== open), segment];
    this.#index = { ...this.#index, segments };
    stored(taken);
  }

  /** Gives the files of a copy their final names. After a failure it can be called again. */
  async named({ files, log }: Copy): Promise<readonly Segment[]> {
    const segments: Segment[] = [];
    for (const file of files) {
      const { path, isFormer, ageMs, ...about } = file;
      const number = this.#renamed.get(file) ?? this.#next++;
      const writtenAtMs = this.#ranMs - ageMs;
      const segment = { number, log: isFormer ? FORMER_LOG : log, writtenAtMs, ...about };
      this.#renamed.set(file, number);
      // A file that is in neither place is a gap, as any other listed file that is missing.
      if (await this.#disk.exists(path)) await this.#disk.rename(path, this.#pathOf(segment));
      segments.push(segment);
    }
    return segments;
  }

  /** Lists the files of a copy. Its source may not have carried out every erasure yet. */
  include({ removed: points, log, isLast }: Copy, copied: readonly Segment[]): void {
    const { createdMs, ...before } = this.#index;
    const removed = { ...before.removed };
    for (const { lane, ...point } of points)
      removed[lane] = later(removed[lane], { log, ...point });
    // They come first, because new records are added to the last file of their lane.
    const segments = [...copied, ...before.segments];
    const erased = copied.length > 0 ? '' : before.erased;
    this.#index = { ...before, segments, removed, erased, ...(!isLast && { createdMs }) };
  }

  async discard(segments: readonly Segment[]): Promise<void> {
    for (const segment of segments) await this.#disk.remove(this.#pathOf(segment));
  }

  ageOf({ writtenAtMs }: Segment): number {
    return this.#ranMs - writtenAtMs;
  }

  /** Whether a file is too old, or the index lacks much of the age that the files have. */
  hasAged(): boolean {
    const { segments, ranMs } = this.#index;
    if (segments.some((one) => this.#isExpired(one))) return true;
    return segments.length > 0 && this.#ranMs - ranMs >= IDLE_COMMIT_MS;
  }

  /** Removes the files that are too old, and then the oldest until the rest is within the limit. */
  async trim(progress: Progress): Promise<void> {
    const gone: Segment[] = [];
    const nowMs = Math.max(Math.floor(this.#clock.now()), progress.times.lastMs);
    for (let next = this.#surplus(progress); next !== undefined; next = this.#surplus(progress)) {
      const { lane, log, indexMax, newest } = asListed(next, progress);
      const last = { log, index: indexMax, timeMs: newest.TimeMs };
      const latest = later(this.#index.removed[lane], last);
      // With a time in the future, the history would seem to begin then.
      const timeMs = latest.timeMs > nowMs ? nowMs - this.ageOf(next) : latest.timeMs;
      const point = { ...latest, timeMs: Math.max(0, timeMs) };
      const segments = this.#index.segments.filter((one) => one !== next);
      this.#index = {
        ...this.#index,
        segments,
        removed: { ...this.#index.removed, [lane]: point },
      };
      gone.push(next);
    }
    // Before the index is written, which a full disk would prevent. A listed file that is missing is a gap.
    await this.discard(gone);
  }

  /** Overwrites the values that the rules name. */
  async erase(rules: readonly Rule[], digest: string, log: number): Promise<void> {
    const kinds = new Set(rules.map(({ kind }) => kind));
    for (const segment of this.#index.segments) {
      const { lane } = segment;
      if (!kinds.has(lane === 'settings' ? 'config' : 'key')) continue;
      if (lane !== 'settings' && lane !== 'keys' && lane !== 'locks') continue;
      const bytes = await this.read(segment).catch((error: unknown) => {
        if (codeOf(error) === 'ENOENT') return Buffer.alloc(0);
        throw error;
      });
      // A copy, which also drops what is damaged: it cannot be searched, and may hold a value.
      const { blocks, isWhole } = blocksIn(Buffer.from(bytes));
      const changed = blocks.map((block) => eraseIn(block, rules, segment.log < log));
      if (isWhole && !changed.includes(true)) continue;
      if (!isWhole) this.#sound.delete(lane);
      await this.#disk.writeFileAtomic(this.#pathOf(segment), Buffer.concat(blocks));
    }
    this.#index = { ...this.#index, erased: digest };
  }

  /** All records up to `progress` must be in the files. */
  async commit(progress: Progress): Promise<void> {
    this.#index = { ...this.#index, ...progress, ranMs: this.#ranMs };
    const text = checkedJson(this.#index);
    if (text === this.#saved) return;
    if (this.#saved === '') await this.#disk.makeDirectory(this.#directory);
    await this.#disk.writeFileAtomic(`${this.#directory}/${INDEX_FILE}`, Buffer.from(text));
    this.#saved = text;
  }

  get bytesMax(): number {
    return Math.min(this.#limits.bytesMax, this.#roomBytes);
  }

  get #ranMs(): number {
    return Math.floor(this.#clock.monotonic() - this.#originMs);
  }

  get #fileBytes(): number {
    return Math.min(FILE_BYTES.max, Math.max(FILE_BYTES.min, this.bytesMax / FILES));
  }

  #hasRoom(segment: Segment, block: PendingBlock, log: number): boolean {
    const { oldest, newest } = joinedExtent(segment, block);
    const isYoung = newest.TimeMs - oldest.TimeMs < this.#limits.ageMaxMs * FILE_AGE_SHARE;
    return segment.log === log && segment.bytes < this.#fileBytes && isYoung;
  }

  /** Records behind a damaged block could not be read. */
  async #isSound(segment: Segment): Promise<boolean> {
    if (this.#sound.get(segment.lane) === segment.number) return true;
    const bytes = await this.read(segment).catch(() => Buffer.alloc(0));
    return bytes.length === segment.bytes && blocksIn(bytes).isWhole;
  }

  async #prepareNewFile(): Promise<void> {
    await this.#disk.makeDirectory(this.#directory);
    await this.measureRoom();
  }

  /** Lowers the limit if the disk is short of space. Some file systems report no size. */
  async measureRoom(): Promise<void> {
    const { totalBytes, freeBytes } = await this.#disk.space(this.#directory);
    const roomBytes = Math.max(
      LANES.length * FILE_BYTES.min,
      (freeBytes + this.bytes) * DISK_SHARE,
    );
    this.#roomBytes = totalBytes === 0 ? Infinity : roomBytes;
  }

  #isExpired(segment: Segment): boolean {
    return this.ageOf(segment) > this.#limits.ageMaxMs;
  }

  /** The next file to remove. Room is left for one more file and for the index. */
  #surplus(progress: Progress): Segment | undefined {
    const { segments } = this.#index;
    const expired = segments.find((one) => this.#isExpired(one));
    if (expired !== undefined || this.bytes <= this.bytesMax * (1 - 4 / FILES)) return expired;
    const loadOf = (lane: Lane): number =>
      segments.reduce((sum, one) => sum + (one.lane === lane ? one.bytes : 0), 0) / SHARES[lane];
    const [fullest] = LANES.toSorted((a, b) => loadOf(b) - loadOf(a));
    const ofLane = segments.filter(({ lane }) => lane === fullest);
    const endOf = (one: Segment): number => asListed(one, progress).newest.TimeMs;
    return ofLane.sort((a, b) => a.log - b.log || endOf(a) - endOf(b))[0];
  }

  #pathOf(file: Pick<Segment, 'lane' | 'number'>): string {
    return `${this.#directory}/${nameOf(file)}`;
  }

  async #storedIndex(): Promise<Index | undefined> {
    const bytes = await this.#disk.readFile(`${this.#directory}/${INDEX_FILE}`);
    const text = Buffer.from(bytes).toString();
    return hasChecksum(text) ? IndexRecord.safeParse(readCheckedJson(text)).data : undefined;
  }

  /** Lists the sound part of each file. */
  async #surveyed(files: readonly Pick<Segment, 'lane' | 'number'>[]): Promise<readonly Segment[]> {
    const segments: Segment[] = [];
    for (const file of files.toSorted((a, b) => a.number - b.number)) {
      const { blocks } = blocksIn(await this.read({ ...file, bytes: Infinity }));
      const bytes = blocks.reduce((sum, block) => sum + block.length, 0);
      const about = { ...file, bytes, log: 0, writtenAtMs: 0 };
      if (bytes === 0) await this.#disk.remove(this.#pathOf(file));
      else segments.push({ ...about, ...blocks.map(extentOf).reduce(joinedExtent) });
    }
    return segments;
  }
}

/** The file with the times at which its records are listed. Only the present log has corrections. */
export function asListed(segment: Segment, { log, times }: Progress): Segment {
  return segment.log < log ? segment : listedExtent(times.corrections, segment);
}

type Point = Index['removed'][string];

/** Indexes can be compared only within one log. */
function later(known: Point | undefined, point: Point): Point {
  if (known === undefined) return point;
  const log = Math.max(known.log, point.log);
  const index = Math.max(...[known, point].map((one) => (one.log === log ? one.index : 0)));
  return { log, index, timeMs: Math.max(known.timeMs, point.timeMs) };
}

function nameOf({ lane, number }: Pick<Segment, 'lane' | 'number'>): string {
  return `${lane}-${String(number).padStart(8, '0')}.log`;
}

function extentOf(block: Buffer): Extent {
  const extents: Extent[] = [];
  for (const record = new BlockReader(block); record.next(); ) {
    const { TimeMs, Index, Part } = record;
    const [oldest, indexMin] = [{ TimeMs, Index, Part }, Index || Number.MAX_SAFE_INTEGER];
    extents.push({ oldest, newest: oldest, indexMin, indexMax: Index });
  }
  return extents.reduce(joinedExtent);
}

/** The indexes of a former log say nothing, so all its versions count as older than a rule. */
function eraseIn(block: Buffer, rules: readonly Rule[], isFormer: boolean): boolean {
  const record = new BlockReader(block);
  let isChanged = false;
  while (record.next()) {
    const through = erasedThrough(rules, record.Kind, record.name());
    if (through >= 0 && record.erase(isFormer ? Infinity : through)) isChanged = true;
  }
  if (isChanged) record.reseal();
  return isChanged;
}
