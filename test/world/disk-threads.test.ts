/** Raft's threads beside calls that hang. Opening a named pipe without a writer is such a call. */

import { execFileSync } from 'node:child_process';
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Worker } from 'node:worker_threads';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { nodeDisk } from '../../src/world/node/disk.ts';
import { startThreadDisk } from '../../src/world/node/disk-threads.ts';
import type { Disk } from '../../src/world/world.ts';

const LIMIT = { timeout: 30_000 };
const folder = mkdtempSync(join(tmpdir(), 'mobius-'));
const pipe = join(folder, 'pipe');
execFileSync('mkfifo', [pipe]);
const disk = startThreadDisk();
afterAll(() => rmSync(folder, { recursive: true }));

/** Holds `count` threads of a disk until the test has ended. */
function hold(of: Disk, count: number): void {
  const opened = Array.from({ length: count }, () => of.open(pipe, 'read'));
  onTestFinished(async () => {
    const writer = openSync(pipe, 'r+');
    for (const file of await Promise.all(opened)) await file.close();
    closeSync(writer);
  });
}

async function writes(name: string, chunks = [Buffer.from('entry')]): Promise<void> {
  const path = join(folder, name);
  await disk.writeFileAtomic(`${path}.vote`, Buffer.from('vote'));
  const file = await disk.open(path, 'exclusive');
  await file.writeDurably(0, chunks);
  await file.close();
  expect(readFileSync(path).equals(Buffer.concat(chunks))).toBe(true);
}

it("writes while all threads of Node's pool are held", LIMIT, async () => {
  hold(nodeDisk, 8);
  const pooled = nodeDisk.exists(folder).then(() => 'the pool was free');
  expect(await Promise.race([writes('beside-pool'), pooled])).toBeUndefined();
});

it('a write does not wait for a long call of its own disk', LIMIT, async () => {
  hold(disk, 1);
  await writes('beside-snapshot');
});

it('a further thread ends when it is not needed, and its files stay open', LIMIT, async () => {
  const own = startThreadDisk(10);
  await own.exists(folder);
  const ended: unknown[] = [];
  const note = (worker: Worker) => worker.once('exit', () => ended.push(worker));
  process.on('worker', note);
  onTestFinished(() => void process.off('worker', note));
  for (const round of [1, 2]) {
    const held = own.open(pipe, 'read');
    const file = await own.open(join(folder, `of-spare-${round}`), 'exclusive');
    const writer = openSync(pipe, 'r+');
    await (await held).close();
    closeSync(writer);
    await expect.poll(() => ended.length).toBeGreaterThanOrEqual(round);
    await file.writeDurably(0, [Buffer.from('entry')]);
    expect(await file.size()).toBe(5);
    await file.close();
  }
});

it('writes and reads more than the shared memory holds', LIMIT, async () => {
  const chunks = [1, 2, 3].map((byte) => Buffer.alloc(3_000_001, byte));
  await writes('large', chunks);
  const whole = Buffer.concat(chunks);
  expect(whole.equals(await disk.readFile(join(folder, 'large')))).toBe(true);
  const file = await disk.open(join(folder, 'large'), 'read');
  expect(whole.subarray(5).equals(await file.read(5, whole.length))).toBe(true);
  await file.close();
});

it('a closed file never reaches the file that has its descriptor now', LIMIT, async () => {
  const closed = await disk.open(join(folder, 'closed'), 'exclusive');
  await closed.close();
  const next = await disk.open(join(folder, 'next'), 'exclusive');
  await expect(closed.write(0, [Buffer.from('stray')])).rejects.toMatchObject({ code: 'EBADF' });
  await closed.close();
  expect(await next.size()).toBe(0);
  await next.close();
});
