/**
 * The directory of the history: for each lane a series of files that only grow, and `index.json`,
 * which lists them with their lengths. The index is replaced after the records are durable, so it is
 * the commit point: bytes beyond a listed length, and files that are not listed, do not count.
 *
 * The age of a file is the time for which the server has run since it last wrote to that file. No date
 * has a part in it, so a wrong clock neither removes a file early nor keeps it for ever.
 */

import { checkedJson, hasChecksum, readCheckedJson } from '../../agent/data/checked-json.ts';
import { HOUR_MS } from '../../base/time.ts';
import { codeOf } from '../../world/errors.ts';
import type { Clock, Disk } from '../../world/world.ts';
import { BlockReader, blocksIn, type Extent, joinedExtent } from './blocks.ts';
import type { CopiedFile, Copy, PendingBlock, Progress } from './capture.ts';
import { asListed, EMPTY, type Index, IndexRecord, later, type Segment } from './file-index.ts';
import { LANES, type Lane, SHARES } from './lanes.ts';
import { erasedThrough, type Rule } from './rules.ts';
import { type Crowding, crowdingIn, NO_USAGE, thinned, usageOf } from './thinning.ts';

export const INDEX_FILE = 'index.json';
// Linear: it is anchored, and nothing repeats without a limit.
const FILE_NAME = new RegExp(`^(${LANES.join('|')})-(\\d{1,15})\\.log$`);
/** The limit of the history is this many files, within these sizes. */
const FILES = 128;
const FILE_BYTES = { min: 16 * 1024, max: 8 * 1024 * 1024 };
/**
 * Room is left for the index, and for one more file with its last block. That is the size of four files,
 * but in a small history, where the index and a block count for more, it is the lesser of these two.
 */
const SPARE = { bytes: 256 * 1024, share: 1 / 8 };
/** A file is removed when its newest record is too old, so it spans only this part of the age limit. */
const FILE_AGE_SHARE = 1 / 16;
/** A thinned file is added to the one before it while that has less than this share of a file's size. */
const JOINED_SHARE = 1 / 4;
/** An idle server stores its running time this often. A crash loses what has passed since. */
const IDLE_COMMIT_MS = HOUR_MS;
/** Raft needs the same disk: the history takes at most this share of what would be free without it. */
const DISK_SHARE = 1 / 4;

/** `Segment.log` of a copy of a former log, whose number only its own server knows. */
const FORMER_LOG = -1;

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
  /** Files that thinned ones have replaced. The stored index lists them until the next commit. */
  readonly #replaced: Segment[] = [];
  #index = EMPTY;
  #next = 1;
  #roomBytes = Infinity;
  #saved = '';
  /** The numbers of the files that the stored index lists. */
  #committed: ReadonlySet<number> = new Set();
  /** The monotonic time at which `ranMs` would have been 0. */
  #originMs = 0;

  constructor(disk: Disk, clock: Clock, directory: string, limits: HistoryLimits) {
    this.#disk = disk;
    this.#clock = clock;
    this.#directory = directory;
    this.#limits = limits;
  }

  /** The present index, which is replaced and never changed. */
  get index(): Index {
    return this.#index;
  }

  get bytes(): number {
    return bytesOf(this.#index.segments);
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
    this.#committed = new Set(stored.segments.map(({ number }) => number));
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
    const chunks = taken.map((block) => block.bytes);
    const segment = { ...about, oldest, newest, indexMin, indexMax, ...this.#usage(open, chunks) };
    const file = await this.#disk.open(this.#pathOf(segment), 'create');
    try {
      await file.write(open?.bytes ?? 0, chunks);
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

  /**
   * Removes the files that are too old. Until the rest is within the limit, it removes the values that
   * crowd a lane, and only then the oldest files.
   */
  async trim(progress: Progress): Promise<void> {
    // If a thinned file cannot be written, the removals still keep the limit.
    await this.#thin(progress).catch(() => {});
    await this.#removeSurplus(progress);
  }

  /** After a failed write: a full disk has no room for a thinned file, and none for a commit. */
  async makeRoom(progress: Progress): Promise<void> {
    await this.discard(this.#replaced.splice(0));
    await this.measureRoom();
    await this.#removeSurplus(progress);
  }

  async #removeSurplus(progress: Progress): Promise<void> {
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
    this.#committed = new Set(this.#index.segments.map(({ number }) => number));
    await this.discard(this.#replaced.splice(0));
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

  #hasRoom(segment: Segment, block: Extent, log: number): boolean {
    const { oldest, newest } = joinedExtent(segment, block);
    const isYoung = newest.TimeMs - oldest.TimeMs < this.#limits.ageMaxMs * FILE_AGE_SHARE;
    return segment.log === log && segment.bytes < this.#fileBytes && isYoung;
  }

  /**
   * A full history must know the usage of each file. Counting it now spares reading the file back,
   * but it is wasted on a history that never fills. So the count begins when half the room is taken.
   */
  #usage(open: Segment | undefined, added: readonly Buffer[]): Pick<Segment, 'usage'> {
    const isCounted =
      open === undefined ? this.bytes > this.bytesMax / 2 : open.usage !== undefined;
    return isCounted ? { usage: usageOf(added, open?.usage) } : {};
  }

  /** Records behind a damaged block could not be read. */
  async #isSound(segment: Segment): Promise<boolean> {
    if (this.#sound.get(segment.lane) === segment.number) return true;
    return (await this.#soundBlocks(segment)) !== undefined;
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

  get #isFull(): boolean {
    const kept = this.#index.segments.filter((one) => !this.#isExpired(one));
    const { bytesMax } = this;
    const spareBytes = Math.max(
      (4 * bytesMax) / FILES,
      Math.min(SPARE.bytes, SPARE.share * bytesMax),
    );
    return bytesOf(kept) > bytesMax - spareBytes;
  }

  /** The files of each lane, the oldest first. The lane that is furthest above its share comes first. */
  #lanes(progress: Progress): readonly { readonly files: Segment[]; readonly load: number }[] {
    const endOf = (one: Segment): number => asListed(one, progress).newest.TimeMs;
    return LANES.map((lane) => {
      const files = this.#index.segments.filter((one) => one.lane === lane);
      files.sort((a, b) => a.log - b.log || endOf(a) - endOf(b));
      return { files, load: (100 * bytesOf(files)) / (SHARES[lane] * this.bytesMax) };
    }).sort((a, b) => b.load - a.load);
  }

  /** A lane within its share keeps its values, unless it is the next to lose a file. */
  async #thin(progress: Progress): Promise<void> {
    while (this.#isFull) {
      const lanes = this.#lanes(progress).filter(({ load }, at) => at === 0 || load > 1);
      const unmeasured = lanes.flatMap(({ files }) => files).filter(({ usage }) => !usage);
      for (const file of unmeasured) {
        const blocks = await this.#soundBlocks(file);
        this.#replace([file], { ...file, usage: blocks ? usageOf(blocks) : NO_USAGE });
      }
      if (unmeasured.length > 0) continue;
      const [found] = lanes.flatMap(({ files }) => {
        const next = crowdingIn(files);
        return next ? [{ ...next, before: files[files.indexOf(next.file) - 1] }] : [];
      });
      if (found === undefined) return;
      await this.#rewrite(found.file, found.crowding, found.before);
    }
  }

  /** The result has a new name, so a crash leaves the files that the stored index lists. */
  async #rewrite(file: Segment, crowding: Crowding, before: Segment | undefined): Promise<void> {
    const blocks = (await this.#soundBlocks(file))?.map((block) => thinned(block, crowding));
    if (blocks === undefined) return this.#replace([file], { ...file, usage: NO_USAGE });
    const joins =
      before !== undefined &&
      before.bytes < JOINED_SHARE * this.#fileBytes &&
      this.#hasRoom(before, file, file.log);
    const earlier = joins ? await this.#soundBlocks(before) : undefined;
    const sources = before && earlier ? [before, file] : [file];
    const all = [...(earlier ?? []), ...blocks];
    const content = Buffer.concat(all);
    const segment = {
      ...file,
      ...sources.reduce<Extent>(joinedExtent, file),
      ...{ number: this.#next++, bytes: content.length, usage: usageOf(all) },
      writtenAtMs: Math.max(...sources.map(({ writtenAtMs }) => writtenAtMs)),
    };
    await this.#disk.writeFileAtomic(this.#pathOf(segment), content);
    this.#replace(sources, segment);
    // Only the files that the stored index lists must outlast a crash.
    for (const one of sources) {
      if (this.#committed.has(one.number)) this.#replaced.push(one);
      else await this.discard([one]);
    }
  }

  /** `next` takes the place of the last of these files. */
  #replace(files: readonly Segment[], next: Segment): void {
    const segments = this.#index.segments
      .map((one) => (one === files.at(-1) ? next : one))
      .filter((one) => !files.includes(one));
    this.#index = { ...this.#index, segments };
  }

  /** `undefined` if the file is missing or damaged. */
  async #soundBlocks(segment: Segment): Promise<readonly Buffer[] | undefined> {
    const bytes = await this.read(segment).catch(() => Buffer.alloc(0));
    const { blocks, isWhole } = blocksIn(bytes);
    return isWhole && bytes.length === segment.bytes ? blocks : undefined;
  }

  /** The next file to remove. */
  #surplus(progress: Progress): Segment | undefined {
    const { segments } = this.#index;
    const expired = segments.find((one) => this.#isExpired(one));
    return expired ?? (this.#isFull ? this.#lanes(progress)[0]?.files[0] : undefined);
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

function bytesOf(segments: readonly Segment[]): number {
  return segments.reduce((sum, { bytes }) => sum + bytes, 0);
}

function nameOf({ lane, number }: Pick<Segment, 'lane' | 'number'>): string {
  return `${lane}-${String(number).padStart(8, '0')}.log`;
}

function extentOf(block: Buffer): Extent {
  const extents: Extent[] = [];
  for (const record = new BlockReader(block); record.next();) {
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
