/** Goal: the heap grows to half of a large container, and never against the operator's own size. */

import { expect, it } from 'vitest';
import { largerHeap } from '../../src/world/node/container-heap.ts';

const GIB = 2 ** 30;

it.each<[string, number, number, readonly string[], number | undefined]>([
  ['a container of 8 GiB', 8, 2, [], 4096],
  ['a container of 32 GiB', 32, 4, ['--enable-source-maps'], 16_384],
  ['a container of which Node takes half already', 4, 2, [], undefined],
  ['a host without a limit', 64, 4, [], undefined],
  ['a size of the operator', 32, 4, ['--max_old_space_size=4096'], undefined],
  ['a share of the operator', 32, 4, ['--max-old-space-size-percentage=10'], undefined],
  ["a shell's pipe, which would be lost", 32, 4, ['-join=@/dev/fd/63'], undefined],
])('%s', (_, totalGib, heapGib, words, wanted) => {
  const limits = { totalBytes: totalGib * GIB, heapBytes: heapGib * GIB };
  expect(largerHeap({ limits, hostBytes: 64 * GIB, words })).toBe(wanted);
});
