/** Entries are decoded from their bytes unchanged. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { DirEntry } from '../../../../src/model/kv/kv.ts';
import { entryForm } from '../../../../src/state/store/packed/entry-form.ts';
import { PackedTree } from '../../../../src/state/store/packed/packed-tree.ts';

const index = fc.maxSafeNat();
const text = fc.string({ unit: 'grapheme', maxLength: 5000 });

const entries: fc.Arbitrary<DirEntry> = fc.record({
  Key: text,
  LockIndex: index,
  CreateIndex: index,
  ModifyIndex: index,
  Flags: fc.oneof(fc.constant(0n), fc.bigInt({ min: 0n, max: 2n ** 64n - 1n })),
  Session: fc.oneof(fc.constant(''), fc.uuid(), text),
  Value: fc.option(fc.uint8Array({ maxLength: 300 }).map((bytes) => Buffer.from(bytes))),
});

test('an entry is read as it was written, at any position', async () => {
  await fc.assert(
    fc.property(entries, fc.nat(9), (entry, from) => {
      const slab = Buffer.alloc(from + entryForm.bytesMax(entry));
      const to = entryForm.put(slab, from, entry);
      expect(to).toBeLessThanOrEqual(slab.length);
      expect(entryForm.take(slab, from, to, entry.Key)).toEqual(entry);
    }),
  );
});

test('a large value is copied only if it would keep much more memory, and survives compaction', () => {
  const tree = new PackedTree(entryForm);
  const set = (Key: string, Value: Uint8Array): void => tree.set(Key, DirEntry.of({ Key, Value }));
  const whole = Buffer.alloc(200_000, 'w');
  const part = Buffer.alloc(500_000, 'p').subarray(0, 200_000);
  set('whole', whole);
  set('part', part);
  const before = tree.freeze();
  for (let n = 0; n < 3_000; n++) {
    set(`small/${n % 7}`, Buffer.alloc(4_000, n));
    if (n % 500 === 0) set('replaced', Buffer.alloc(150_000, n));
  }
  expect(tree.get('whole')?.Value).toBe(whole);
  expect(tree.get('part')?.Value?.buffer).not.toBe(part.buffer);
  expect(part.equals(tree.get('part')?.Value ?? Buffer.of())).toBe(true);
  expect(Buffer.alloc(150_000, 2_500).equals(tree.get('replaced')?.Value ?? Buffer.of())).toBe(
    true,
  );
  tree.delete('whole');
  set('next', Buffer.alloc(200_000, 'n'));
  expect(before.get('whole')?.Value).toBe(whole);
});
