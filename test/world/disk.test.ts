/** What only the machine's disk has to get right; `test/compliance` has the rules for all disks. */

import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { nodeDisk } from '../../src/world/node/disk.ts';

it('closes a file only after the durable writes that have begun', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'mobius-disk-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const path = join(folder, 'log');
  const file = await nodeDisk.open(path, 'exclusive');
  await file.writeDurably(0, [Buffer.from('a')]);
  const long = Buffer.alloc(8 * 1024 * 1024, 'b');
  const ended: string[] = [];
  await Promise.all([
    file.writeDurably(1, [long]).then(() => ended.push('write')),
    file.close().then(() => ended.push('close')),
  ]);
  expect(ended).toEqual(['write', 'close']);
  expect(readFileSync(path).subarray(1).equals(long)).toBe(true);
  await expect(file.writeDurably(0, [Buffer.from('late')])).rejects.toThrow(`write ${path}`);
});
