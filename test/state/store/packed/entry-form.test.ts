/** Entries are decoded from their bytes unchanged. */

import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { DirEntry } from '../../../../src/model/kv.ts';
import { entryForm } from '../../../../src/state/store/packed/entry-form.ts';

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

test('an entry is read as it was written, at any position', () => {
  fc.assert(
    fc.property(entries, fc.nat(9), (entry, from) => {
      const slab = Buffer.alloc(from + entryForm.bytesMax(entry));
      const to = entryForm.put(slab, from, entry);
      expect(to).toBeLessThanOrEqual(slab.length);
      expect(entryForm.take(slab, from, to, entry.Key)).toEqual(entry);
    }),
  );
});
