import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { borrowCopy, giveBack, share } from '../../src/base/spare-buffers.ts';

const SIZE_MAX = 1024 * 1024;
const SOURCE = new Uint8Array(SIZE_MAX + 17);
const length = fc.oneof(
  fc.integer({ min: 1, max: 70_000 }),
  fc.constantFrom(16_383, 16_384, 16_400, 16_401, 65_536, SIZE_MAX + 16, SIZE_MAX + 17),
);

it('keeps a copy intact until it is given back, in at most twice its size', async () => {
  const writes = fc.array(fc.record({ length, isDone: fc.boolean() }), { maxLength: 12 });
  const property = fc.property(writes, (all) => {
    const held = all.flatMap(({ length, isDone }, mark) => {
      const copy = borrowCopy(SOURCE.subarray(0, length).fill(mark));
      if (isDone) giveBack(copy);
      return isDone ? [] : [{ copy, length, mark }];
    });
    for (const { copy, length, mark } of held) {
      expect([copy.length, copy[0], copy.at(-1)]).toEqual([length, mark, mark]);
      expect(copy.buffer.byteLength).toBeLessThanOrEqual(2 * length);
      giveBack(copy);
    }
  });
  await fc.assert(property, { seed: 1, numRuns: 50 });
});

it('uses a buffer again once its last user has given it back', () => {
  const first = borrowCopy(SOURCE.subarray(0, 100_000));
  const tail = share(first.subarray(99_999));
  giveBack(first);
  expect(borrowCopy(SOURCE.subarray(0, 120_000)).buffer === first.buffer).toBe(false);
  giveBack(tail);
  expect(borrowCopy(SOURCE.subarray(0, 120_000)).buffer === first.buffer).toBe(true);
});

it('takes no memory that it has not lent, and none twice', () => {
  const copy = borrowCopy(SOURCE.subarray(0, 60_000));
  const foreign = new Uint8Array(copy.buffer.byteLength);
  for (const bytes of [copy, copy, foreign]) giveBack(bytes);
  const next = [1, 2, 3].map(() => borrowCopy(SOURCE.subarray(0, 60_000)).buffer);
  expect(new Set([...next, foreign.buffer]).size).toBe(4);
});

it('makes room for the size that is needed now', () => {
  const copiesOf = (bytes: number) =>
    Array.from({ length: 70 }, () => borrowCopy(SOURCE.subarray(0, bytes)));
  const small = copiesOf(20_000);
  for (const copy of [...copiesOf(SIZE_MAX), ...small]) giveBack(copy);
  const copy = borrowCopy(SOURCE.subarray(0, 20_000));
  giveBack(copy);
  expect(borrowCopy(SOURCE.subarray(0, 20_000)).buffer === copy.buffer).toBe(true);
});
