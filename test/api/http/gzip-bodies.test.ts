import { gunzipSync } from 'node:zlib';
import { expect, it } from 'vitest';
import { PackedBodies } from '../../../src/api/http/gzip-bodies.ts';
import { limitCachesToHeapOf } from '../../support/world/small-heap.ts';

it('a body is compressed once for all callers', async () => {
  const bodies = new PackedBodies();
  const [text, bytes] = ['x'.repeat(2_000), Buffer.alloc(20_000, 'y')];
  for (const body of [text, bytes]) {
    const packed = bodies.pack(body);
    expect(bodies.pack(body)).toBe(packed);
    expect(gunzipSync(await packed).toString()).toBe(body.toString());
    expect(bodies.pack(body)).toBe(await packed);
  }
  // An equal copy, or a slice of larger memory, is compressed again.
  expect(bodies.pack(Buffer.from(bytes))).not.toBe(bodies.pack(bytes));
  const piece = bytes.subarray(1);
  expect(bodies.pack(piece)).not.toBe(bodies.pack(piece));
});

it('the oldest entries are evicted', async () => {
  limitCachesToHeapOf(256);
  const bodies = new PackedBodies();
  const texts = Array.from({ length: 10 }, (_, n) => String(n).repeat(1_000_000));
  const packed = texts.map((text) => bodies.pack(text));
  await Promise.all(packed);
  expect(bodies.pack(texts[9] as string)).toBe(await packed[9]);
  expect(bodies.pack(texts[0] as string)).toBeInstanceOf(Promise);
});

it('two thousand short bodies fit into the cache of a small heap', () => {
  limitCachesToHeapOf(256);
  const bodies = new PackedBodies();
  const texts = Array.from({ length: 2_000 }, (_, n) => String(n).padEnd(2_000));
  const packed = texts.map((text) => bodies.pack(text));
  expect(texts.filter((text, n) => bodies.pack(text) !== packed[n])).toEqual([]);
});
