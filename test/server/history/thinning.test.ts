/** A full history gives up the values that crowd it before it gives up any line. */

import { expect, it, vi } from 'vitest';
import type { Author } from '../../../src/model/history/change.ts';
import { blocksIn } from '../../../src/server/history/blocks.ts';
import { usageOf } from '../../../src/server/history/thinning.ts';
import { systemError } from '../../../src/world/errors.ts';
import { blockOf, DEPLOY, KIB, MIB, T0, textIn, version } from './builders.ts';
import { failing, started, type TestServer } from './server.ts';

const OPERATOR: Author = { ...DEPLOY, Token: 'operator' };
const BYTES_MAX = MIB;

/** Writes changes of settings, each with a new value of this size, and commits after every tenth. */
async function write(server: TestServer, author: Author, count: number, bytes: number) {
  for (let left = count; left > 0; left--) {
    const index = ++server.index;
    const [Name, New] = [`${author.Token}/${index}`, version('x'.repeat(bytes), index)];
    const block = blockOf([{ at: [T0 + index, index], author, Kind: 'config', Name, New }]);
    server.capture.blocks.push({ lane: 'settings', ...block });
    if (left % 10 === 1) await server.history.write();
  }
}

/** The size of each value of that token, or why it has none; the oldest first. */
async function valuesOf(server: TestServer, { Token }: Author) {
  const { Changes } = await server.read();
  return Changes.filter(({ Author }) => Author.Token === Token)
    .map(({ New }) => (New?.Withheld ? textIn(New) : New?.Bytes?.length))
    .reverse();
}

async function bytesOnDisk(server: TestServer): Promise<number> {
  const contents = await Promise.all((await server.files()).map((one) => server.contentOf(one)));
  return contents.reduce((sum, { length }) => sum + length, 0);
}

it.each([
  ['large', 420, 40 * KIB],
  ['small', 1_000, 4 * KIB],
])('the %s values of one writer push out nothing of another', async (_, count, bytes) => {
  const server = await started({ bytesMax: BYTES_MAX });
  await write(server, OPERATOR, 20, 100);
  await write(server, OPERATOR, 1, 20 * KIB);
  await write(server, DEPLOY, count, bytes);
  for (const run of [server, await server.restarted([])]) {
    expect(await valuesOf(run, OPERATOR)).toEqual([...Array(20).fill(100), 20 * KIB]);
    const values = await valuesOf(run, DEPLOY);
    expect([values.length, values[0], values.at(-1)]).toEqual([count, '<skipped>', bytes]);
    expect(values.filter((one) => one === bytes).length * bytes).toBeGreaterThan(BYTES_MAX / 2);
  }
  expect(await bytesOnDisk(server)).toBeLessThan(BYTES_MAX);
  expect((await server.files()).length).toBeLessThan(100);
});

it('large values go before lines, however many tokens have written them', async () => {
  const server = await started({ bytesMax: BYTES_MAX });
  await write(server, OPERATOR, 20, 100);
  for (let job = 0; job < 60; job++)
    await write(server, { ...DEPLOY, Token: `${job}` }, 1, 40 * KIB);
  expect(await valuesOf(server, OPERATOR)).toEqual(Array(20).fill(100));
  expect((await server.read()).Changes).toHaveLength(80);
});

it('the only writer keeps its small values for as long as its lines', async () => {
  const server = await started({ bytesMax: BYTES_MAX });
  await write(server, DEPLOY, 400, 4 * KIB);
  expect(new Set(await valuesOf(server, DEPLOY))).toEqual(new Set([4 * KIB]));
});

it('a history that stays full does not read back what it writes', async () => {
  const server = await started({ bytesMax: BYTES_MAX });
  await write(server, DEPLOY, 400, 4 * KIB);
  const readFile = vi.spyOn(server.disk, 'readFile');
  await write(server, DEPLOY, 400, 4 * KIB);
  expect(readFile).not.toHaveBeenCalled();
  const { files } = server.history;
  for (const file of files.index.segments) {
    expect(file.usage).toEqual(usageOf(blocksIn(await files.read(file)).blocks));
  }
  expect(readFile).toHaveBeenCalled();
});

it('a crash before the commit leaves the files as they were', async () => {
  const server = await started({ bytesMax: BYTES_MAX });
  await write(server, DEPLOY, 21, 40 * KIB);
  server.history.files.commit = failing(systemError('EIO', 'write'));
  await expect(write(server, DEPLOY, 9, 40 * KIB)).rejects.toThrow();
  expect(await valuesOf(server, DEPLOY)).toContain('<skipped>');
  expect(await valuesOf(await server.restarted([]), DEPLOY)).toEqual(Array(21).fill(40 * KIB));
});

it('keeps to its limit when a thinned file cannot be written', async () => {
  const server = await started({ bytesMax: BYTES_MAX });
  const { disk } = server;
  const atomic = disk.writeFileAtomic.bind(disk);
  disk.writeFileAtomic = (path, ...rest) =>
    path.endsWith('.log') ? Promise.reject(systemError('ENOSPC', 'write')) : atomic(path, ...rest);
  await write(server, DEPLOY, 60, 40 * KIB);
  expect(await bytesOnDisk(server)).toBeLessThan(BYTES_MAX);
});

it('a burst of large config entries loses values, and leaves the rate of keys alone', async () => {
  const server = await started();
  for (let at = 0; at < 60; at++) {
    server.config('upsert', 'proxy-defaults', 'global', {
      Config: { a: `${at}`.padEnd(400 * KIB) },
    });
  }
  server.put('large', 'x'.repeat(400 * KIB));
  const records = server.pending();
  expect(records).toHaveLength(61);
  const last = (kind: string) => records.findLast(({ Kind }) => Kind === kind)?.New?.Withheld;
  expect([last('config'), last('key')]).toEqual(['skipped', '']);
});
