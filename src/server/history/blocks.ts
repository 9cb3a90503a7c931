/**
 * The format of the history's files. A file is a series of blocks, and a block a series of records:
 *
 *     block   length of the records (4) | their CRC-32 (4) | records
 *     record  length (4) | time (6) | index (6) | part (4) | kind (1) | flags (1) | name | [author]
 *             | action | health | text | node | service | key | old | new
 *     version state (1) | index (6) | [flags (8)] | bytes
 *
 * Numbers are little-endian; texts and bytes follow their length as a varint. A search reads only the
 * fixed fields and the name of most records. A record without an author has that of the one before.
 * An erasure overwrites a value with zeros, so that no record moves.
 */

import { crc32 } from 'node:zlib';
import {
  comparePositions,
  HISTORY_KINDS,
  type Position,
  type StoredChange,
  type Version,
} from '../../model/history/change.ts';
import { authorIn } from '../../state/fsm/trailer.ts';
import { sameBytes } from '../../state/store/same.ts';
import type { Draft } from './describe.ts';

const BLOCK_HEAD_BYTES = 8;
const RECORD_HEAD_BYTES = 22;
const FIRST_CAPACITY = 2_048;
/** The varints, and the fixed fields of two versions. */
const OVERHEAD_BYTES = 80;

const HAS_AUTHOR = 1;
const TIME_IS_APPROXIMATE = 2;

/** By the low bits of a version's first byte. */
const STATES = ['absent', '', 'secret', 'erased', 'skipped'];
const [PRESENT, ERASED] = [1, 3];
const HAS_FLAGS = 0x80;

const KIND_CODES: ReadonlyMap<string, number> = new Map(
  HISTORY_KINDS.map((kind, at) => [kind, at]),
);

/** What the changes of one write have in common. */
export interface Stamp {
  readonly timeMs: number;
  readonly index: number;
  readonly isApproximate: boolean;
  /** The author, as in the log. */
  readonly trailer: Uint8Array;
}

/** What a block or a file holds, so that a search can pass it by. */
export interface Extent {
  readonly oldest: Position;
  readonly newest: Position;
  /** Of its writes; `indexMax` is 0 if it has only events. */
  readonly indexMin: number;
  readonly indexMax: number;
}

export interface Block extends Extent {
  readonly bytes: Buffer;
}

export function joinedExtent(a: Extent, b: Extent): Extent {
  return {
    oldest: comparePositions(a.oldest, b.oldest) <= 0 ? a.oldest : b.oldest,
    newest: comparePositions(a.newest, b.newest) >= 0 ? a.newest : b.newest,
    indexMin: Math.min(a.indexMin, b.indexMin),
    indexMax: Math.max(a.indexMax, b.indexMax),
  };
}

export class BlockWriter {
  #bytes: Buffer;
  #end = BLOCK_HEAD_BYTES;
  /** A copy of the last author, and the trailer of the last record, which the next may share. */
  #author: Uint8Array | undefined;
  #trailer: Uint8Array | undefined;
  readonly #oldest = { TimeMs: Infinity, Index: 0, Part: 0 };
  readonly #newest = { TimeMs: -1, Index: 0, Part: 0 };
  #indexMin = Number.MAX_SAFE_INTEGER;
  #indexMax = 0;

  /** With the size that the block is likely to reach, it need not grow. */
  constructor(capacity = FIRST_CAPACITY) {
    this.#bytes = Buffer.allocUnsafe(capacity);
  }

  get length(): number {
    return this.#end;
  }

  add(stamp: Stamp, part: number, draft: Draft): void {
    const { timeMs, index, trailer } = stamp;
    const { Name, Action, Health, Text, Node, Service, Key, Old, New } = draft;
    const characters = Name.length + Action.length + Health.length + Text.length;
    const textBytes = 3 * (characters + Node.length + Service.length + Key.length);
    const valueBytes = (Old?.Bytes?.length ?? 0) + (New?.Bytes?.length ?? 0);
    this.#reserve(RECORD_HEAD_BYTES + OVERHEAD_BYTES + textBytes + valueBytes + trailer.length);
    const bytes = this.#bytes;
    const start = this.#end;
    const hasAuthor = trailer !== this.#trailer && !sameBytes(this.#author ?? null, trailer);
    this.#trailer = trailer;
    put48(bytes, start + 4, timeMs);
    put48(bytes, start + 10, index);
    put32(bytes, start + 16, part);
    bytes[start + 20] = KIND_CODES.get(draft.Kind) ?? 0xff;
    bytes[start + 21] =
      (hasAuthor ? HAS_AUTHOR : 0) | (stamp.isApproximate ? TIME_IS_APPROXIMATE : 0);
    this.#end += RECORD_HEAD_BYTES;
    this.#text(Name);
    if (hasAuthor) {
      this.#raw(trailer);
      this.#author = bytes.subarray(this.#end - trailer.length, this.#end);
    }
    this.#text(Action);
    this.#text(Health);
    this.#text(Text);
    this.#text(Node);
    this.#text(Service);
    this.#text(Key);
    this.#version(Old);
    this.#version(New);
    put32(bytes, start, this.#end - start);
    this.#extend(timeMs, index, part);
  }

  /** Nothing may be added afterwards. */
  finish(): Block {
    const isRoomy = this.#bytes.length > FIRST_CAPACITY + 2 * this.#end;
    const used = this.#bytes.subarray(0, this.#end);
    const bytes = isRoomy ? Buffer.from(used) : used;
    bytes.writeUInt32LE(this.#end - BLOCK_HEAD_BYTES, 0);
    bytes.writeUInt32LE(crc32(bytes.subarray(BLOCK_HEAD_BYTES)), 4);
    const [indexMin, indexMax] = [this.#indexMin, this.#indexMax];
    return { bytes, oldest: this.#oldest, newest: this.#newest, indexMin, indexMax };
  }

  #extend(TimeMs: number, Index: number, Part: number): void {
    const oldest = this.#oldest;
    const newest = this.#newest;
    if ((TimeMs - oldest.TimeMs || Index - oldest.Index || Part - oldest.Part) < 0) {
      Object.assign(oldest, { TimeMs, Index, Part });
    }
    if ((TimeMs - newest.TimeMs || Index - newest.Index || Part - newest.Part) > 0) {
      newest.TimeMs = TimeMs;
      newest.Index = Index;
      newest.Part = Part;
    }
    if (Index > 0 && Index < this.#indexMin) this.#indexMin = Index;
    if (Index > this.#indexMax) this.#indexMax = Index;
  }

  #reserve(more: number): void {
    if (this.#end + more <= this.#bytes.length) return;
    const larger = Buffer.allocUnsafe(Math.max(2 * this.#bytes.length, this.#end + more));
    this.#bytes.copy(larger, 0, 0, this.#end);
    this.#bytes = larger;
  }

  #varint(value: number): void {
    let left = value;
    for (; left >= 0x80; left >>>= 7) this.#bytes[this.#end++] = (left & 0x7f) | 0x80;
    this.#bytes[this.#end++] = left;
  }

  #text(text: string): void {
    const bytes = this.#bytes;
    const start = this.#end + 1;
    // Most texts are short and ASCII, and a loop copies them faster than a call into Node.
    let at = 0;
    if (text.length < 0x80) {
      for (; at < text.length && text.charCodeAt(at) < 0x80; at++)
        bytes[start + at] = text.charCodeAt(at);
    }
    if (at === text.length) {
      bytes[start - 1] = at;
      this.#end = start + at;
      return;
    }
    this.#varint(Buffer.byteLength(text));
    this.#end += bytes.write(text, this.#end);
  }

  #raw(value: Uint8Array | null): void {
    this.#varint(value?.length ?? 0);
    if (value === null) return;
    this.#bytes.set(value, this.#end);
    this.#end += value.length;
  }

  #version(version: Version | null): void {
    const bytes = this.#bytes;
    if (version === null) {
      bytes[this.#end++] = 0;
      return;
    }
    const hasFlags = version.Flags !== 0n;
    const state = version.Withheld === '' ? PRESENT : STATES.indexOf(version.Withheld);
    bytes[this.#end] = state | (hasFlags ? HAS_FLAGS : 0);
    put48(bytes, this.#end + 1, version.Index);
    this.#end += 7;
    if (hasFlags) this.#end = bytes.writeBigUInt64LE(version.Flags, this.#end);
    this.#raw(version.Bytes);
  }
}

/** Node's own methods check their arguments, which takes longer than the write. */
function put32(bytes: Buffer, at: number, value: number): void {
  bytes[at] = value;
  bytes[at + 1] = value >>> 8;
  bytes[at + 2] = value >>> 16;
  bytes[at + 3] = value >>> 24;
}

function put48(bytes: Buffer, at: number, value: number): void {
  const high = Math.floor(value / 2 ** 32);
  put32(bytes, at, value - high * 2 ** 32);
  bytes[at + 4] = high;
  bytes[at + 5] = high >>> 8;
}

/** The sound blocks of a file. `isWhole` is false if the file is damaged from some block on. */
export function blocksIn(file: Buffer): { readonly blocks: Buffer[]; readonly isWhole: boolean } {
  const blocks: Buffer[] = [];
  let at = 0;
  while (at + BLOCK_HEAD_BYTES < file.length) {
    const end = at + BLOCK_HEAD_BYTES + file.readUInt32LE(at);
    const records = file.subarray(at + BLOCK_HEAD_BYTES, end);
    if (end > file.length || records.length === 0 || crc32(records) !== file.readUInt32LE(at + 4))
      break;
    blocks.push(file.subarray(at, end));
    at = end;
  }
  return { blocks, isWhole: at === file.length };
}

/** Reads the records of a sound block, the last one first. Its fields are those of the current one. */
export class BlockReader implements Position {
  TimeMs = 0;
  Index = 0;
  Part = 0;
  Kind = '';
  readonly #bytes: Buffer;
  readonly #starts: number[] = [];
  /** For each record, the start of the record that has its author. */
  readonly #authors: number[] = [];
  #place: number;
  #at = 0;
  #isRedated = false;

  constructor(block: Buffer) {
    this.#bytes = block;
    let author = BLOCK_HEAD_BYTES;
    for (let at = BLOCK_HEAD_BYTES; at < block.length;) {
      if ((block[at + 21] as number) & HAS_AUTHOR) author = at;
      this.#starts.push(at);
      this.#authors.push(author);
      at += Math.max(RECORD_HEAD_BYTES, block.readUInt32LE(at));
    }
    this.#place = this.#starts.length;
  }

  /** False when no record is left. A kind of a later release is read as an empty text. */
  next(): boolean {
    const start = this.#starts[--this.#place];
    if (start === undefined) return false;
    const bytes = this.#bytes;
    this.TimeMs = bytes.readUIntLE(start + 4, 6);
    this.Index = bytes.readUIntLE(start + 10, 6);
    this.Part = bytes.readUInt32LE(start + 16);
    this.Kind = HISTORY_KINDS[bytes[start + 20] as number] ?? '';
    this.#isRedated = false;
    return true;
  }

  /** Reads the current record as if it had this time. The block is not changed. */
  redate(timeMs: number): void {
    this.#isRedated = timeMs !== this.TimeMs;
    this.TimeMs = timeMs;
  }

  name(): string {
    this.#at = this.#start + RECORD_HEAD_BYTES;
    return this.#text();
  }

  /** Equal for records of a block that are known to have the same author. */
  get authorPlace(): number {
    return this.#authors[this.#place] as number;
  }

  author(): StoredChange['Author'] {
    this.#at = this.authorPlace + RECORD_HEAD_BYTES;
    this.#raw();
    return authorIn(this.#raw());
  }

  get isApproximate(): boolean {
    const flags = this.#bytes[this.#start + 21] as number;
    return this.#isRedated || (flags & TIME_IS_APPROXIMATE) !== 0;
  }

  /** Its values are parts of the block. */
  draft(): Draft {
    const { Kind } = this;
    const Name = this.name();
    if (this.authorPlace === this.#start) this.#raw();
    const [Action, Health, Text] = [this.#text(), this.#text(), this.#text()];
    const [Node, Service, Key] = [this.#text(), this.#text(), this.#text()];
    const [Old, New] = [this.#version(), this.#version()];
    return { Kind, Name, Action, Health, Text, Node, Service, Key, Old, New };
  }

  /** The size of its old and its new value. */
  valueBytes(): number {
    this.#skipToVersions();
    return this.#skipVersion() + this.#skipVersion();
  }

  /** Overwrites the versions up to an index, and says whether there was one. Call `reseal` at the end. */
  erase(through: number): boolean {
    this.#skipToVersions();
    const erased = [0, 1].map(() => {
      const at = this.#at;
      const version = this.#version();
      if (version === null || version.Withheld !== '' || version.Index > through) return false;
      version.Bytes?.fill(0);
      this.#bytes[at] = ((this.#bytes[at] as number) & HAS_FLAGS) | ERASED;
      return true;
    });
    return erased.includes(true);
  }

  reseal(): void {
    this.#bytes.writeUInt32LE(crc32(this.#bytes.subarray(BLOCK_HEAD_BYTES)), 4);
  }

  get #start(): number {
    return this.#starts[this.#place] as number;
  }

  /** The versions follow the name, the author if the record has one, and six texts. */
  #skipToVersions(): void {
    this.#at = this.#start + RECORD_HEAD_BYTES;
    for (let left = this.authorPlace === this.#start ? 8 : 7; left > 0; left--) this.#field();
  }

  /** Returns the start of the field; `#at` is then its end. */
  #field(): number {
    let length = 0;
    for (let unit = 1; ; unit *= 0x80) {
      const group = this.#bytes[this.#at++] ?? 0;
      length += (group & 0x7f) * unit;
      if (group < 0x80) break;
    }
    this.#at += length;
    return this.#at - length;
  }

  #text(): string {
    const from = this.#field();
    return from === this.#at ? '' : this.#bytes.toString('utf8', from, this.#at);
  }

  #raw(): Buffer {
    const from = this.#field();
    return this.#bytes.subarray(from, this.#at);
  }

  /** Returns the size of its value; 0 if that is withheld. */
  #skipVersion(): number {
    const first = this.#bytes[this.#at++] ?? 0;
    if (first === 0) return 0;
    this.#at += first & HAS_FLAGS ? 14 : 6;
    const from = this.#field();
    return (first & ~HAS_FLAGS) === PRESENT ? this.#at - from : 0;
  }

  #version(): Version | null {
    const first = this.#bytes[this.#at++] ?? 0;
    if (first === 0) return null;
    const Index = this.#bytes.readUIntLE(this.#at, 6);
    const Flags = first & HAS_FLAGS ? this.#bytes.readBigUInt64LE(this.#at + 6) : 0n;
    this.#at += first & HAS_FLAGS ? 14 : 6;
    const [Bytes, Withheld] = [this.#raw(), STATES[first & ~HAS_FLAGS] ?? 'skipped'];
    return { Bytes: Withheld === '' && Bytes.length > 0 ? Bytes : null, Flags, Index, Withheld };
  }
}
