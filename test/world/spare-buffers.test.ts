import fc from 'fast-check';
import { expect, it } from 'vitest';
import { borrowCopy, giveBack, READ_BYTES } from '../../src/world/node/direct/buffers.ts';

const SOURCE = new Uint8Array(READ_BYTES + 1);
/** The buffer that Node shares among short ones. On Node 26 it is a little above `poolSize`. */
const SHARED_BYTES = Buffer.allocUnsafe(1).buffer.byteLength;
const length = fc.oneof(
  fc.integer({ min: 1, max: 70_000 }),
  fc.constantFrom(16_383, 16_384, 16_385, 65_536, READ_BYTES, READ_BYTES + 1),
);

it('keeps a copy intact until it is given back, in at most twice its size', () => {
  const writes = fc.array(fc.record({ length, isDone: fc.boolean() }), { maxLength: 12 });
  const property = fc.property(writes, (all) => {
    const held = all.flatMap(({ length, isDone }, mark) => {
      const copy = borrowCopy(SOURCE.subarray(0, length).fill(mark));
      if (isDone) giveBack(copy);
      return isDone ? [] : [{ copy, length, mark }];
    });
    for (const { copy, length, mark } of held) {
      expect([copy.length, copy[0], copy.at(-1)]).toEqual([length, mark, mark]);
      expect(copy.buffer.byteLength).toBeLessThanOrEqual(Math.max(2 * length, SHARED_BYTES));
      giveBack(copy);
    }
  });
  fc.assert(property, { seed: 1, numRuns: 50 });
});

it('uses a buffer again', () => {
  // Earlier tests of this process may have left no room for another spare one.
  for (let size = 16_384; size <= READ_BYTES; size *= 2) {
    for (let count = 0; count < 8; count += 1) borrowCopy(SOURCE.subarray(0, size));
  }
  const first = borrowCopy(SOURCE.subarray(0, 100_000));
  giveBack(first);
  expect(borrowCopy(SOURCE.subarray(0, 120_000)).buffer).toBe(first.buffer);
});
