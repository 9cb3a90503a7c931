/** Goal: a listener at a unix socket harms no other program and no other file. */

import { once } from 'node:events';
import { mkdtempSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { ProxyListeners } from '../../../src/mesh/proxy/listeners.ts';
import type { UpstreamSettings } from '../../../src/mesh/proxy/settings.ts';
import { discard } from '../../../src/world/join.ts';
import { listen } from '../../../src/world/node/api-listener.ts';
import { createNodeWorld } from '../../../src/world/node/node-world.ts';

const folder = mkdtempSync(join(tmpdir(), 'sockets-'));
afterAll(() => rmSync(folder, { recursive: true }));

const modeOf = (path: string): number => statSync(path).mode & 0o777;

test('a proxy leaves the socket of another program, and takes the path when that has ended', async () => {
  const path = join(folder, 'taken.sock');
  const other = createServer((socket) => socket.destroy());
  await once(other.listen(path), 'listening');
  const listeners = new ProxyListeners(createNodeWorld().network, discard);
  const upstream: UpstreamSettings = {
    ...{ kind: 'upstream', at: { host: '127.0.0.1', port: 0 }, socket: { path, mode: '0666' } },
    ...{ by: 'service', name: 'stock', datacenter: '', connectTimeoutMs: 1_000 },
  };
  expect((await listeners.set([upstream])).problems.join()).toContain('another program listens');
  await once(other.close(), 'close');
  expect((await listeners.set([upstream])).problems).toEqual([]);
  expect(modeOf(path)).toBe(0o666);
  await listeners.set([]);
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
