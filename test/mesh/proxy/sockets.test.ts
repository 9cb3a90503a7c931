/** Goal: a listener at a unix socket harms no other program and no other file. */

import { once } from 'node:events';
import {
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { ProxyListeners } from '../../../src/mesh/proxy/listeners.ts';
import type { UpstreamSettings } from '../../../src/mesh/proxy/settings.ts';
import { systemError } from '../../../src/world/errors.ts';
import { discard } from '../../../src/world/join.ts';
import { listen } from '../../../src/world/node/api-listener.ts';
import { createNodeWorld } from '../../../src/world/node/node-world.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';

const folder = mkdtempSync(join(tmpdir(), 'sockets-'));
afterAll(() => rmSync(folder, { recursive: true }));

const modeOf = (path: string): number => statSync(path).mode & 0o777;
const upstreamAt = (path: string): UpstreamSettings => ({
  ...{ kind: 'upstream', at: { host: '127.0.0.1', port: 0 }, socket: { path, mode: '0666' } },
  ...{ by: 'service', name: 'stock', datacenter: '', connectTimeoutMs: 1_000 },
});

test.each(['EAGAIN', 'EACCES'])(
  'a proxy leaves a socket whose dial fails with %s',
  async (code) => {
    const connectUnix = () => Promise.reject(systemError(code, 'dial unix'));
    const listeners = new ProxyListeners({ ...createNodeWorld().network, connectUnix }, discard);
    const { open, problems } = await listeners.set([upstreamAt(join(folder, 'busy.sock'))]);
    expect([open, problems]).toEqual([[], [expect.stringContaining('Not checked: ')]]);
  },
);

test('a proxy leaves the socket of another program, and takes the path when that has ended', async () => {
  const path = join(folder, 'taken.sock');
  const other = createServer((socket) => socket.destroy());
  await once(other.listen(path), 'listening');
  const listeners = new ProxyListeners(createNodeWorld().network, discard);
  const upstream = upstreamAt(path);
  expect((await listeners.set([upstream])).problems.join()).toContain('another program listens');
  await once(other.close(), 'close');
  expect((await listeners.set([upstream])).problems).toEqual([]);
  expect(modeOf(path)).toBe(0o666);
  await listeners.set([]);
});

test('a proxy notices that the directory of its socket is gone, and listens again when it is back', async () => {
  const directory = join(folder, 'run');
  const path = join(directory, 'stock.sock');
  const [{ network }, clock] = [createNodeWorld(), new ManualClock()];
  const listeners = new ProxyListeners(network, discard);
  mkdirSync(directory);
  await listeners.set([upstreamAt(path)]);
  const lost = new Promise<void>((resolve) => listeners.watchSockets(clock, resolve));
  rmSync(directory, { recursive: true });
  await clock.advance(2_000);
  await lost;
  expect(await listeners.set([upstreamAt(path)])).toMatchObject({
    open: [],
    problems: [expect.any(String)],
  });
  mkdirSync(directory);
  expect((await listeners.set([upstreamAt(path)])).problems).toEqual([]);
  discard(await network.connectUnix(path));
  await listeners.set([]);
});

test('a file that has replaced the socket is reported, and stays when the proxy closes', async () => {
  const path = join(folder, 'replaced.sock');
  const listeners = new ProxyListeners(createNodeWorld().network, discard);
  await listeners.set([upstreamAt(path)]);
  rmSync(path);
  writeFileSync(path, 'of another program');
  expect((await listeners.set([upstreamAt(path)])).problems).toHaveLength(1);
  await listeners.set([]);
  expect(readFileSync(path, 'utf8')).toBe('of another program');
});

test('the mode of a socket is not given to a file that a link in its place leads to', async () => {
  const [path, secret] = [join(folder, 'swapped.sock'), join(folder, 'secret')];
  writeFileSync(secret, '', { mode: 0o600 });
  const server = createServer().once('listening', () => {
    rmSync(path);
    symlinkSync(secret, path);
  });
  await expect(listen(server, { path, user: '', group: '', mode: '0666' })).rejects.toThrow(
    'another file has replaced the socket',
  );
  expect(modeOf(secret)).toBe(0o600);
});
