/** Goal: the directory of the history stays within `history.max_mb`, also in the middle of a write. */

import { expect, test } from 'vitest';
import { createMemoryDisk } from '../../../src/world/memory-disk.ts';
import { blockOf, KIB, MIB, T0, version } from './builders.ts';
import { started } from './server.ts';

test.each([
  [1, 4, 'values'],
  [1, 60, 'lines'],
  [2, 14, 'values'],
  [4, 60, 'lines'],
])('a history of %i MiB keeps its limit with %i KiB of %s at a time', async (mib, kib, kind) => {
  const disk = createMemoryDisk();
  const server = await started({ bytesMax: mib * MIB, disk });
  let peak = 0;
  const measure = async (addedBytes: number) => {
    const contents = await Promise.all((await server.files()).map((one) => server.contentOf(one)));
    const bytes = contents.reduce((sum, { length }) => sum + length, addedBytes);
    peak = Math.max(peak, bytes);
  };
  // The directory is largest before a file is removed, and while the index is there twice.
  const [remove, replace] = [disk.remove.bind(disk), disk.writeFileAtomic.bind(disk)];
  disk.remove = (path) => measure(0).then(() => remove(path));
  disk.writeFileAtomic = (path, bytes) => measure(bytes.length).then(() => replace(path, bytes));

  while (server.index * kib * KIB < 1.5 * mib * MIB) {
    const index = ++server.index;
    const text = 'v'.repeat(kib * KIB);
    const content = kind === 'lines' ? { Text: text } : { New: version(text, index) };
    const block = blockOf([{ at: [T0 + index, index], ...content }]);
    server.capture.blocks.push({ lane: 'keys', ...block });
    if (index % 8 === 0) await server.history.write();
  }
  expect(peak).toBeGreaterThan(0.85 * mib * MIB);
  expect(peak).toBeLessThanOrEqual(mib * MIB);
});
