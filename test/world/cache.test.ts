/** Goal: a cache counts its bytes rightly, keeps to its limit, and prefers what is in use. */

import * as fc from 'fast-check';
import { beforeEach, expect, it } from 'vitest';
import { Cache, type SharedPart } from '../../src/world/cache.ts';
import { cacheBytesMax } from '../../src/world/cache-limits.ts';
import { limitCachesToHeapOf } from '../support/world/small-heap.ts';

const MIB = 2 ** 20;
/** Of the cache `notes`, with a heap of 128 MiB. */
const LIMIT = MIB;
const ENTRY_BYTES = 128;

beforeEach(() => limitCachesToHeapOf(128));

it('has a limit that follows the heap, up to a ceiling', () => {
  expect(new Cache('notes').bytesMax).toBe(LIMIT);
  expect([64, 256, 4096].map((heap) => cacheBytesMax('notes', heap * MIB) / MIB)).toEqual([
    0.5, 2, 4,
  ]);
});

it('agrees with a plain map of what it has not reported as removed', async () => {
  const parts = [10_000, 100_000, 300_000].map((bytes) => ({ bytes }));
  const step = fc.record({
    does: fc.constantFrom('set', 'set', 'set', 'get', 'grow', 'delete', 'deleteWhere', 'clear'),
    key: fc.nat(12),
    bytes: fc.oneof(fc.nat(LIMIT / 4), fc.nat(LIMIT / 4), fc.nat(2 * LIMIT)),
    shared: fc.subarray(parts),
  });
  type Value = { key: number; bytes: number; shared: readonly SharedPart[] };
  const holds = fc.property(fc.array(step, { minLength: 40, maxLength: 80 }), (steps) => {
    const model = new Set<Value>();
    const removed = (value: Value) => expect(model.delete(value)).toBe(true);
    const cache = new Cache<number, Value>('notes', { removed });
    for (const { does, key, bytes, shared } of steps) {
      const known = [...model].find((value) => value.key === key);
      if (does === 'set') {
        const value = { key, bytes, shared };
        model.add(value);
        cache.set(key, value, bytes, shared);
        const whole = shared.reduce((sum, part) => sum + part.bytes, ENTRY_BYTES + bytes);
        expect(model.has(value)).toBe(whole <= LIMIT);
      } else if (does === 'grow') {
        if (known) known.bytes += bytes;
        expect(cache.grow(key, bytes)).toBe(known !== undefined && model.has(known));
      } else if (does === 'get') expect(cache.get(key)).toBe(known);
      else if (does === 'delete') cache.delete(key);
      else if (does === 'deleteWhere') cache.deleteWhere((value) => value.key < key / 4);
      else if (key === 0) cache.clear();
      const held = [...model, ...new Set([...model].flatMap((value) => value.shared))];
      const all = held.reduce((sum, one) => sum + one.bytes, ENTRY_BYTES * model.size);
      expect([cache.size, cache.bytes]).toEqual([model.size, all]);
      expect(all).toBeLessThanOrEqual(LIMIT);
    }
  });
  await fc.assert(holds, { seed: 1, numRuns: 60 });
});

it('keeps an entry that is in use through a flood of others, which it evicts by age', () => {
  const cache = new Cache<string, number>('notes');
  cache.set('used', 0, 1_000);
  for (let at = 0; at < 10_000; at++) {
    cache.set(`${at}`, at, 1_000);
    if (at % 100 === 0) expect(cache.get('used')).toBe(0);
  }
  expect(['0', '9000', '9500', '9999'].map((key) => cache.peek(key))).toEqual([
    undefined,
    undefined,
    9500,
    9999,
  ]);
});

it('counts a key that is a text, and evicts nothing for an entry that cannot fit', () => {
  const cache = new Cache<string, true>('notes');
  const long = 'k'.repeat(LIMIT);
  cache.set('short', true, 0);
  cache.set(long, true, 0);
  expect([cache.get('short'), cache.get(long)]).toEqual([true, undefined]);
});

it('keeps the entries of two huge shared parts, but not of three', () => {
  const cache = new Cache<number, true>('notes');
  const huge = [0, 1, 2].map(() => ({ bytes: 10 * LIMIT }));
  for (let at = 0; at < 100; at++) cache.set(at, true, 0, huge.slice(at % 2, (at % 2) + 1));
  expect(cache.size).toBe(100);
  cache.set(100, true, 0, huge.slice(2));
  expect(cache.size).toBeLessThan(3);
});

it('keeps to a number of entries, if it is given one', () => {
  const cache = new Cache<number, number>('notes', { entriesMax: 2 });
  for (const key of [1, 2, 3]) cache.set(key, key, 0);
  expect([1, 2, 3].map((key) => cache.peek(key))).toEqual([undefined, 2, 3]);
});
