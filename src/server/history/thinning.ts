/**
 * Keeps one writer from pushing the changes of all others out of a full history. Before a lane loses
 * its oldest file, the values that crowd it are removed from its files, the oldest first. The lines
 * stay, and say that their values were not kept.
 *
 * Values crowd a lane in two cases. One writer's values take half of it, and it has other writers too.
 * Or large values take a quarter, whoever wrote them. So the newest values always stay.
 */

import { crc32 } from 'node:zlib';
import * as z from 'zod/mini';
import type { Version } from '../../model/history/change.ts';
import { trailerOf } from '../../state/fsm/trailer.ts';
import { BlockReader, BlockWriter } from './blocks.ts';
import type { Draft } from './describe.ts';

/** A change is large if its old and its new value have this size together. */
export const LARGE_BYTES = 16 * 1024;
const WRITER_SHARE = 1 / 2;
const LARGE_SHARE = 1 / 4;
const WRITERS_NOTED_MAX = 4;

/** What the values in one file take. A writer is the checksum of its token, or else of its address. */
export const Usage = z.object({
  largeBytes: z.number(),
  /** The writers with the most bytes of values, each with those bytes. */
  writers: z.readonly(z.array(z.tuple([z.number(), z.number()]))),
});
export type Usage = Readonly<z.infer<typeof Usage>>;

/** The usage of an empty file, and of a damaged one, which is never rewritten. */
export const NO_USAGE: Usage = { largeBytes: 0, writers: [] };

/** The values to remove: the large ones, or all of one writer. */
export type Crowding = 'large' | { readonly writer: number };

interface Measured {
  readonly bytes: number;
  readonly usage?: Usage | undefined;
}

export function valueBytesOf({ Old, New }: Draft): number {
  return (Old?.Bytes?.length ?? 0) + (New?.Bytes?.length ?? 0);
}

function writerOf(record: BlockReader): number {
  const { By, Token, From } = record.author();
  return crc32(Token || From || By);
}

/** `before` is the usage of the file that these blocks are added to. */
export function usageOf(blocks: readonly Buffer[], before = NO_USAGE): Usage {
  let { largeBytes } = before;
  const writers = new Map(before.writers);
  for (const block of blocks) {
    let [place, writer] = [-1, 0];
    for (const record = new BlockReader(block); record.next();) {
      if (place !== record.authorPlace) [place, writer] = [record.authorPlace, writerOf(record)];
      const bytes = record.valueBytes();
      if (bytes >= LARGE_BYTES) largeBytes += bytes;
      writers.set(writer, (writers.get(writer) ?? 0) + bytes);
    }
  }
  const largest = [...writers].sort((a, b) => b[1] - a[1]);
  return { largeBytes, writers: largest.slice(0, WRITERS_NOTED_MAX) };
}

/** Which values must go, and from which file. `lane` has the files of one lane, the oldest first. */
export function crowdingIn<File extends Measured>(
  lane: readonly File[],
): { readonly crowding: Crowding; readonly file: File } | undefined {
  let [bytes, largeBytes] = [0, 0];
  const writers = new Map<number, number>();
  for (const { usage = NO_USAGE, ...file } of lane) {
    bytes += file.bytes;
    largeBytes += usage.largeBytes;
    for (const [writer, own] of usage.writers)
      writers.set(writer, (writers.get(writer) ?? 0) + own);
  }
  const [writer] = [...writers].find(([, own]) => own > WRITER_SHARE * bytes) ?? [];
  if (writer !== undefined && writers.size > 1) {
    const file = lane.find(({ usage }) =>
      usage?.writers.some(([one, own]) => one === writer && own),
    );
    return file && { crowding: { writer }, file };
  }
  const file = lane.find(({ usage }) => usage !== undefined && usage.largeBytes > 0);
  return file && largeBytes > LARGE_SHARE * bytes ? { crowding: 'large', file } : undefined;
}

export function withoutValue(version: Version | null): Version | null {
  return version?.Bytes ? { ...version, Bytes: null, Withheld: 'skipped' } : version;
}

/** The same records without those values. */
export function thinned(block: Buffer, crowding: Crowding): Buffer {
  const records = [];
  let author = { place: -1, writer: 0, trailer: new Uint8Array(0) as Uint8Array };
  for (const record = new BlockReader(block); record.next();) {
    if (author.place !== record.authorPlace) {
      const trailer = trailerOf(record.author());
      author = { place: record.authorPlace, writer: writerOf(record), trailer };
    }
    const { TimeMs: timeMs, Index: index, Part: part, isApproximate } = record;
    const whole = record.draft();
    const crowds =
      crowding === 'large' ? valueBytesOf(whole) >= LARGE_BYTES : crowding.writer === author.writer;
    const draft = crowds
      ? { ...whole, Old: withoutValue(whole.Old), New: withoutValue(whole.New) }
      : whole;
    records.push({ stamp: { timeMs, index, isApproximate, trailer: author.trailer }, part, draft });
  }
  const writer = new BlockWriter();
  for (const { stamp, part, draft } of records.reverse()) writer.add(stamp, part, draft);
  return writer.finish().bytes;
}
