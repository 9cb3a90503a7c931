/**
 * Estimates the memory that the data of the store take, for its quota. The estimate follows each
 * write and depends only on the rows, so garbage and open requests never change it. The constants
 * are those of V8 on 64 bits; `test/simulation/consensus/store-size.test.ts` compares the result with
 * the heap.
 */

import type { Rows } from './rows.ts';

export interface StoreSize {
  /** The part in V8's heap, which has a limit of its own. */
  readonly heapBytes: number;
  /** With the keys and their values, which are outside the heap. */
  readonly totalBytes: number;
}

export const NO_SIZE: StoreSize = { heapBytes: 0, totalBytes: 0 };

const WORD_BYTES = 8;
const TEXT_BYTES = 16;
const OBJECT_BYTES = 40;
const LIST_BYTES = 64;
const BUFFER_BYTES = 200;
/** A key of a map may need a hidden class of its own, which the field of a record does not. */
const MAP_ENTRY_BYTES = 64;
/** The places of a key and its row in the half-filled nodes of a tree. */
const TREE_ENTRY_BYTES = 48;
/** Shorter texts are not searched for characters that take two bytes. */
const SHORT_TEXT_LENGTH = 40;
const BEYOND_LATIN_1 = /[\u0100-\uffff]/;
/** The fields whose keys are chosen by users. */
const MAPS: ReadonlySet<string> = new Set([
  'Meta',
  'NodeMeta',
  'TaggedAddresses',
  'Config',
  'Header',
  'Arguments',
]);

/** Rounded up to whole words, so the three states of a check have the same size. */
function textBytes(text: string): number {
  const { length } = text;
  if (length === 0) return 0;
  const bytes = length > SHORT_TEXT_LENGTH && BEYOND_LATIN_1.test(text) ? 2 * length : length;
  return TEXT_BYTES + ((bytes + WORD_BYTES - 1) & -WORD_BYTES);
}

/** What a key takes in a tree of objects, without its row. */
export function keyBytes(key: string): number {
  return TREE_ENTRY_BYTES + textBytes(key);
}

/** What a row or a request takes, with all that it contains. */
export function objectBytes(value: unknown): number {
  return bytesOf(value, 'record');
}

function bytesOf(value: unknown, kind: 'record' | 'map'): number {
  if (typeof value === 'string') return textBytes(value);
  if (typeof value !== 'object' || value === null) return 0;
  if (value instanceof Uint8Array) return BUFFER_BYTES + value.length;
  if (Array.isArray(value)) {
    let bytes = LIST_BYTES + 2 * WORD_BYTES * value.length;
    for (const item of value) bytes += bytesOf(item, kind);
    return bytes;
  }
  let bytes = OBJECT_BYTES;
  for (const name in value) {
    const field = (value as Record<string, unknown>)[name];
    bytes += kind === 'map' ? MAP_ENTRY_BYTES + textBytes(name) : WORD_BYTES;
    if (typeof field === 'string') bytes += textBytes(field);
    else if (typeof field === 'object' && field !== null) {
      bytes += bytesOf(field, MAPS.has(name) ? 'map' : kind);
    }
  }
  return bytes;
}

export function sizeOf(trees: readonly Rows<unknown>[]): StoreSize {
  let heapBytes = 0;
  let packedBytes = 0;
  for (const tree of trees) {
    heapBytes += tree.heapBytes;
    packedBytes += tree.packedBytes;
  }
  return { heapBytes, totalBytes: heapBytes + packedBytes };
}

/** The size after one tree has been replaced. */
export function sizeWith(size: StoreSize, before: Rows<unknown>, after: Rows<unknown>): StoreSize {
  const heapBytes = after.heapBytes - before.heapBytes;
  const totalBytes = size.totalBytes + heapBytes + after.packedBytes - before.packedBytes;
  return { heapBytes: size.heapBytes + heapBytes, totalBytes };
}

export function sumOf(a: StoreSize, b: StoreSize): StoreSize {
  return { heapBytes: a.heapBytes + b.heapBytes, totalBytes: a.totalBytes + b.totalBytes };
}

export function differenceOf(a: StoreSize, b: StoreSize): StoreSize {
  return { heapBytes: a.heapBytes - b.heapBytes, totalBytes: a.totalBytes - b.totalBytes };
}
