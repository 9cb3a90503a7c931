/** Goal: a listener of this host is seen for as long as it listens, and gets no connection. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createReadStream } from 'node:fs';
import { mkdtemp, rm, symlink } from 'node:fs/promises';
import { type AddressInfo, createServer } from 'node:net';
import { networkInterfaces, tmpdir } from 'node:os';
import { basename } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { seesListener } from '../../../src/world/node/seen-listeners.ts';

vi.mock('node:fs', async (original) => {
  const real = await original<typeof import('node:fs')>();
  return { ...real, createReadStream: vi.fn(real.createReadStream) };
});

const hasIpv6 = Object.values(networkInterfaces())
  .flat()
  .some((one) => one?.address === '::1');

describe.runIf(process.platform === 'linux')('on Linux', () => {
  it.each([
    ['127.0.0.77', '127.0.0.77', true],
    ['127.0.0.77', '127.0.0.78', false],
    ['0.0.0.0', '127.0.0.77', true],
    ['0.0.0.0', '192.0.2.77', false],
  ])('a listener at %s counts for %s: %s', async (bound, address, isSeen) => {
    const server = createServer(() => expect.unreachable('a connection'));
    await once(server.listen(0, bound), 'listening');
    const at = { address, port: (server.address() as AddressInfo).port };
    const before = await seesListener(at);
    await once(server.close(), 'close');
    expect([before, await seesListener(at)]).toEqual([isSeen, false]);
  });

  it.runIf(hasIpv6).each([true, false])(
    'a listener at :: is certain only for IPv6 (limited to it: %s)',
    async (ipv6Only) => {
      const server = createServer(() => expect.unreachable('a connection'));
      onTestFinished(() => void server.close());
      await once(server.listen({ port: 0, host: '::', ipv6Only }), 'listening');
      const { port } = server.address() as AddressInfo;
      expect(await seesListener({ address: '127.0.0.77', port })).toBe('perhaps');
      expect(await seesListener({ address: '::1', port })).toBe(true);
    },
  );

  it.runIf(hasIpv6)('a listener at ::ffff:0.0.0.0 counts for IPv4 alone', async () => {
    const server = createServer(() => expect.unreachable('a connection'));
    onTestFinished(() => void server.close());
    await once(server.listen(0, '::ffff:0.0.0.0'), 'listening');
    const { port } = server.address() as AddressInfo;
    const seen = ['127.0.0.77', '::1'].map((address) => seesListener({ address, port }));
    expect(await Promise.all(seen)).toEqual([true, false]);
  });

  it('a socket that was bound by a relative path may be the one, while its program runs', async () => {
    const cwd = await mkdtemp(`${tmpdir()}/seen-`);
    const name = basename(cwd);
    const program = `require('node:net').createServer().listen('./${name}', () => console.log())`;
    const child = spawn(process.execPath, ['-e', program], { cwd });
    onTestFinished(() => rm(cwd, { recursive: true }).finally(() => child.kill('SIGKILL')));
    await once(child.stdout, 'data');
    const before = await seesListener(`${cwd}/${name}`);
    child.kill('SIGKILL');
    await once(child, 'exit');
    expect([before, await seesListener(`${cwd}/${name}`)]).toEqual(['perhaps', false]);
  });

  it('many checks share one reading of each table', async () => {
    vi.mocked(createReadStream).mockClear();
    const looks = Array.from({ length: 200 }, () =>
      seesListener({ address: '127.0.0.77', port: 1 }),
    );
    expect(new Set(await Promise.all(looks))).toEqual(new Set([false]));
    const read = vi.mocked(createReadStream).mock.calls.map(([path]) => path);
    expect(read).toEqual(['/proc/net/tcp', '/proc/net/tcp6']);
  });

  it('a socket counts by each of its names, until its file is deleted', async () => {
    const folder = await mkdtemp(`${tmpdir()}/seen `);
    const server = createServer(() => expect.unreachable('a connection'));
    onTestFinished(() => void server.close());
    await symlink('.', `${folder}/link`);
    await once(server.listen(`${folder}/link/db`), 'listening');
    const look = () =>
      Promise.all(['db', 'link/db'].map((name) => seesListener(`${folder}/${name}`)));
    const before = await look();
    await rm(folder, { recursive: true });
    expect([...before, ...(await look())]).toEqual([true, true, false, false]);
  });
});
