// Goal: the sidecars of a server run in a child process. Its loss ends only its own connections,
// it is replaced, and it ends with the server.

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { NETWORK } from '../program.ts';
import { Hosts, READY_MS } from '../started-nodes.ts';

const ADDRESS = `${NETWORK}.54.1`;
const PATIENT = { timeout: READY_MS, interval: 200 };
/** Below the ports that the system hands out by itself. */
const PORT = 15_459;

const hosts = new Hosts();
afterAll(() => hosts.close());

/** Resolves with the connection once the service has spoken, or with `null` if the call fails. */
function call(): Promise<Socket | null> {
  return new Promise((resolve) => {
    const socket = connect(PORT, '127.0.0.1');
    socket.on('error', () => {}).on('close', () => resolve(null));
    socket.on('data', () => resolve(socket));
  });
}

function isAlive(pid: number): boolean {
  try {
    return !/^State:\s+Z/m.test(readFileSync(`/proc/${pid}/status`, 'utf8'));
  } catch {
    return false;
  }
}

test('a killed or frozen process for sidecars is replaced', { timeout: 600_000 }, async () => {
  const host = hosts.host('hub');
  const server = await host.start(
    `-datacenter=hub -node=hub-1 -address=${ADDRESS} -wan-address=${ADDRESS}:8443`,
  );
  const logged = (text: string) =>
    server.lines.filter((line) => line.includes(text) && line.includes('process.sidecars'));
  const children = (): number[] =>
    logged('a child process is started').map((line) => JSON.parse(line).child);
  const service = createServer((socket) =>
    socket
      .on('error', () => {})
      .resume()
      .write('hello'),
  );
  await once(service.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void service.close());
  expect(children()).toEqual([]);
  await host.output(`expose -allow=till stock ${(service.address() as AddressInfo).port}`);
  await host.output(`reach -as=till stock ${PORT}`);

  for (const [at, signal] of (['SIGKILL', 'SIGSTOP'] as const).entries()) {
    let open: Socket | null = null;
    const opens = async () => {
      open = await call();
      return open !== null;
    };
    await expect.poll(opens, PATIENT).toBe(true);
    const child = children()[at] ?? Number.NaN;
    process.kill(child, signal);
    await expect.poll(() => open?.destroyed, PATIENT).toBe(true);
    await expect.poll(() => children().length, PATIENT).toBe(at + 2);
    await expect.poll(() => isAlive(child), PATIENT).toBe(false);
  }
  await expect.poll(async () => (await call()) !== null, PATIENT).toBe(true);
  // The removal of one sidecar does not disturb the others.
  await host.output(`reach -as=guest stock ${PORT + 1}`);
  await host.output(`reach -remove ${PORT + 1}`);
  expect(await host.output('reach')).toMatch(/till +listening/);
  expect(logged('a child process is replaced')).toHaveLength(2);

  server.child.kill('SIGKILL');
  await expect.poll(() => children().some(isAlive), PATIENT).toBe(false);
  expect(await call()).toBeNull();
});
