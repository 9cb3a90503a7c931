/**
 * Copies what this server lacks of the history from another one: all that was before its first start,
 * and the writes that it has missed. Without that, replacing the servers one by one would lose it.
 *
 *     History.Copy {}         the other server's spans, and its list of files
 *     History.Copy {Number}   one file, of which the missing records go into a temporary file
 *
 * The temporary files count only when the writer lists them, together with their spans, in one commit.
 * So a copy that is interrupted leaves nothing, and no write is ever in the files twice.
 */

import type { Span } from '../../model/history/change.ts';
import { CopyReply, type CopyRequest, type ListedFile } from '../../model/history/copy.ts';
import { RpcError } from '../../rpc/errors.ts';
import { trailerOf } from '../../state/fsm/trailer.ts';
import { Turns } from '../../world/turns.ts';
import {
  type Block,
  BlockReader,
  BlockWriter,
  blocksIn,
  type Extent,
  joinedExtent,
} from './blocks.ts';
import type { CopiedFile, Copy } from './capture.ts';
import { asListed } from './file-index.ts';
import type { ServerHistory } from './history.ts';
import { LANES, type Lane, SHARES } from './lanes.ts';
import { covers, lacksIn, overlapOf } from './spans.ts';
import { type Correction, listedSpan, listedTime } from './write-times.ts';

/** The lanes with events and commands, which no span covers. */
const NOTE_LANES: readonly string[] = ['settings', 'events'];
/** The families whose removed records decide how far back the history reaches. */
const LASTING_LANES: readonly string[] = ['keys', 'settings'];

/** The server that has the history. */
export interface Source {
  readonly node: string;
  ask(request: CopyRequest): Promise<CopyReply>;
}

type Removal = CopyReply['Removed'][number];
type KnownFile = ListedFile & { readonly Lane: Lane };

/** Answers another server. */
export async function serveCopy(history: ServerHistory, asked: CopyRequest): Promise<CopyReply> {
  const { capture, files, deps } = history;
  if (!history.isLoaded) throw new RpcError(`the history of ${deps.node} cannot be read`);
  const { segments, removed } = files.index;
  if (asked.Number > 0) {
    const segment = segments.find(({ number }) => number === asked.Number);
    if (segment === undefined) throw new RpcError('that file of the history has been removed');
    return CopyReply.of({ Content: await files.read(segment, deps.disks.reading) });
  }
  // The stored spans of an idle server are behind, although its files have everything.
  const { covered, newestMs, log } = capture.hasPending ? files.index : capture.progress;
  if (log !== capture.progress.log) throw new RpcError('the history has just begun a new log');
  const { corrections } = capture.progress.times;
  return CopyReply.of({
    Covered: covered.map((span) => listedSpan(corrections, span)),
    NewestMs: newestMs,
    Files: segments.map((one) => ({
      ...{ Lane: one.lane, Number: one.number, Bytes: one.bytes, IsOfFormerLog: one.log < log },
      ...{ IndexMin: one.indexMin, IndexMax: one.indexMax, AgeMs: files.ageOf(one) },
      NewestMs: asListed(one, capture.progress).newest.TimeMs,
    })),
    Corrections: corrections.map(({ clock, after, through, timeMs }) => ({
      ...{ IsAhead: clock === 'ahead', After: after, Through: through, TimeMs: timeMs },
    })),
    Removed: Object.entries(removed).map(([Lane, point]) => ({
      ...{ Lane, Index: point.log === log ? point.index : 0, TimeMs: point.timeMs },
    })),
  });
}

/** `undefined` if the source has nothing that is missing here. A failure leaves no file behind. */
export async function copyFrom(
  history: ServerHistory,
  source: Source,
  signal: AbortSignal,
): Promise<Copy | undefined> {
  const listing = await source.ask({ Number: 0 });
  const { covered, log } = history.capture.progress;
  const spans = wantedSpans(covered, listing);
  if (spans.length === 0 && !history.lacksEarlierEvents) return undefined;
  const sieve = new Sieve(history, spans, source.node, signal);
  await sieve.readOwnNotes();
  const corrections = correctionsIn(listing);
  const { directory, disks } = history.deps;
  const [files, paths, removed]: [CopiedFile[], string[], Removal[]] = [[], [], []];
  let bytes = 0;
  try {
    for (const file of byWorth(listing.Files).filter((one) => sieve.concerns(one))) {
      if (bytes >= history.files.bytesMax) {
        const Index = file.IsOfFormerLog ? 0 : file.IndexMax;
        removed.push({ Lane: file.Lane, Index, TimeMs: file.NewestMs });
        continue;
      }
      const blocks = await sieve.sift(file, await contentOf(source, file), corrections);
      if (blocks.length === 0) continue;
      const path = `${directory}/copied-${files.length}.log.tmp`;
      const content = Buffer.concat(blocks.map((block) => block.bytes));
      if (paths.push(path) === 1) await disks.writing.makeDirectory(directory);
      await disks.writing.writeFileAtomic(path, content);
      const { oldest, newest, indexMin, indexMax } = blocks.reduce<Extent>(
        joinedExtent,
        blocks[0] as Block,
      );
      const about = { lane: file.Lane, bytes: content.length, isFormer: file.IsOfFormerLog };
      files.push({ path, oldest, newest, indexMin, indexMax, ageMs: file.AgeMs, ...about });
      bytes += content.length;
    }
  } catch (error) {
    // What cannot be removed now is removed at the next start.
    for (const path of paths) await disks.writing.remove(path).catch(() => {});
    throw error;
  }
  const points = [...listing.Removed, ...removed].flatMap((point) => withinSpans(point, spans));
  return { log, files, spans, newestMs: listing.NewestMs, removed: points, isLast: false };
}

function correctionsIn({ Corrections }: CopyReply): readonly Correction[] {
  return Corrections.map(({ IsAhead, After: after, Through: through, TimeMs: timeMs }) => ({
    clock: IsAhead ? 'ahead' : 'behind',
    ...{ after, through, timeMs },
  }));
}

/** A hole is taken only if the source still has all its keys and settings. */
function wantedSpans(covered: readonly Span[], { Covered, Removed }: CopyReply): readonly Span[] {
  const lasting = Removed.filter(({ Lane }) => LASTING_LANES.includes(Lane));
  const removedIndex = Math.max(0, ...lasting.map(({ Index }) => Index));
  const beginning = covered[0]?.After ?? 0;
  return lacksIn(covered)
    .flatMap((lack) => Covered.flatMap((span) => overlapOf(lack, span) ?? []))
    .filter(({ After, Through }) => Through <= beginning || After >= removedIndex);
}

/** What the source has removed is missing here only as far as the copied spans go. */
function withinSpans({ Lane, Index, TimeMs }: Removal, spans: readonly Span[]): Copy['removed'] {
  const span = spans.findLast(({ After }) => After < Index);
  if (span === undefined) return [];
  const timeMs = Math.min(TimeMs, span.ToMs);
  return [{ lane: Lane, index: Math.min(Index, span.Through), timeMs }];
}

/** The files in the reverse of the order in which a history that is too large would lose them. */
function byWorth(files: readonly ListedFile[]): readonly KnownFile[] {
  const loaded = LANES.flatMap((Lane) => {
    let load = 0;
    const own = files.filter((file) => file.Lane === Lane).sort((a, b) => b.NewestMs - a.NewestMs);
    return own.map((file) => {
      load += file.Bytes / SHARES[Lane];
      return { ...file, Lane, load };
    });
  });
  return loaded.sort((a, b) => a.load - b.load);
}

async function contentOf(source: Source, file: ListedFile): Promise<readonly Buffer[]> {
  const { Content } = await source.ask({ Number: file.Number });
  const bytes = Buffer.from(Content ?? []).subarray(0, file.Bytes);
  const { blocks, isWhole } = blocksIn(bytes);
  if (isWhole && bytes.length === file.Bytes) return blocks;
  throw new Error(`its file number ${file.Number} of ${file.Lane} is damaged`);
}

/** Tells the records that are missing here from those that are not. */
class Sieve {
  readonly #history: ServerHistory;
  readonly #spans: readonly Span[];
  readonly #source: string;
  readonly #signal: AbortSignal;
  readonly #turns: Turns;
  readonly #notes = new Set<number>();

  constructor(history: ServerHistory, spans: readonly Span[], source: string, signal: AbortSignal) {
    this.#history = history;
    this.#spans = spans;
    this.#source = source;
    this.#signal = signal;
    this.#turns = new Turns(history.deps.clock);
  }

  /** Notes that are still in memory may be copied again. A reader gets each of them once all the same. */
  async readOwnNotes(): Promise<void> {
    const { files, deps } = this.#history;
    for (const segment of files.index.segments.filter(({ lane }) => NOTE_LANES.includes(lane))) {
      // The notes of a file that cannot be read are missing too.
      const bytes = await files.read(segment, deps.disks.reading).catch(() => Buffer.alloc(0));
      for (const block of blocksIn(bytes).blocks) {
        for (const record = new BlockReader(block); record.next();) {
          if (record.Index === 0) this.#notes.add(keyOfNote(record));
        }
        await this.#pause();
      }
    }
  }

  concerns(file: KnownFile): boolean {
    if (file.NewestMs <= this.#removedMs(file.Lane)) return false;
    if (NOTE_LANES.includes(file.Lane)) return true;
    if (file.IsOfFormerLog) return this.#history.lacksEarlierEvents;
    return this.#spans.some((span) => span.After < file.IndexMax && span.Through >= file.IndexMin);
  }

  async sift(
    file: KnownFile,
    blocks: readonly Buffer[],
    corrections: readonly Correction[],
  ): Promise<readonly Block[]> {
    const isMissing = this.#ruleFor(file);
    const sifted: Block[] = [];
    for (const block of blocks) {
      const records = [];
      let author = { place: -1, trailer: new Uint8Array(0) as Uint8Array };
      for (const record = new BlockReader(block); record.next();) {
        if (!file.IsOfFormerLog)
          record.redate(listedTime(corrections, record.Index, record.TimeMs));
        if (!isMissing(record)) continue;
        if (author.place !== record.authorPlace)
          author = { place: record.authorPlace, trailer: this.#trailerOf(record) };
        const { TimeMs: timeMs, Index: index, Part: part, isApproximate } = record;
        const stamp = { timeMs, index, isApproximate, trailer: author.trailer };
        records.push({ stamp, part, draft: record.draft() });
      }
      const writer = new BlockWriter();
      for (const { stamp, part, draft } of records.reverse()) writer.add(stamp, part, draft);
      if (records.length > 0) sifted.push(writer.finish());
      await this.#pause();
    }
    return sifted;
  }

  /** The writes of a former log have no spans. Those before all that this server has are missing. */
  #ruleFor({ Lane, IsOfFormerLog }: KnownFile): (record: BlockReader) => boolean {
    const { segments, log } = this.#history.files.index;
    const former = segments.filter((one) => one.lane === Lane && one.log < log && one.indexMax > 0);
    const formerFromMs = Math.min(...former.map(({ oldest }) => oldest.TimeMs));
    const removedMs = this.#removedMs(Lane);
    return (record) => {
      if (record.TimeMs <= removedMs) return false;
      if (record.Index === 0) return !this.#notes.has(keyOfNote(record));
      return IsOfFormerLog ? record.TimeMs < formerFromMs : covers(this.#spans, record.Index);
    };
  }

  /** An event has no author. In a copy, that place names the server that has observed it. */
  #trailerOf(record: BlockReader): Uint8Array {
    const author = record.author();
    return trailerOf(author.By === '' ? { ...author, From: author.From || this.#source } : author);
  }

  #removedMs(lane: Lane): number {
    return this.#history.files.index.removed[lane]?.timeMs ?? -1;
  }

  async #pause(): Promise<void> {
    if (this.#turns.over) await this.#turns.next();
    this.#signal.throwIfAborted();
  }
}

/** The 31 bits of its part, and as many of its time as a number holds exactly. */
function keyOfNote({ TimeMs, Part }: BlockReader): number {
  return (TimeMs % 2 ** 22) * 2 ** 31 + Part;
}
