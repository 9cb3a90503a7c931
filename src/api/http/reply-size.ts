/** Estimates the memory that the reply of a read keeps alive, in a time that does not grow with its lists. */

import { objectBytes } from '../../state/store/size.ts';
import type { Sequence } from '../../wire/msgpack/sequence.ts';

/** The size of a longer list is computed from so many of its items. */
const SAMPLED_ITEMS = 32;

export function estimateReplyBytes(value: unknown): number {
  if (typeof value !== 'object' || value === null) return objectBytes(value);
  if (value instanceof Uint8Array) return value.length;
  if (Array.isArray(value)) return estimateFromSample(value.length, takeEvenly(value));
  if (value instanceof Map) return estimateFromSample(value.size, value);
  // Other sequences read their items from the store while they are iterated.
  if (Symbol.iterator in value) return (value as Sequence<unknown>).encodedBytes ?? 0;
  return Object.values(value).reduce((sum: number, field) => sum + estimateReplyBytes(field), 0);
}

function* takeEvenly(items: readonly unknown[]): Generator<unknown> {
  const step = Math.ceil(items.length / SAMPLED_ITEMS);
  for (let at = 0; at < items.length; at += step) yield items[at];
}

function estimateFromSample(length: number, items: Iterable<unknown>): number {
  let bytes = 0;
  let count = 0;
  for (const item of items) {
    bytes += objectBytes(item);
    count += 1;
    if (count === SAMPLED_ITEMS) break;
  }
  return count === 0 ? 0 : Math.ceil((bytes * length) / count);
}
