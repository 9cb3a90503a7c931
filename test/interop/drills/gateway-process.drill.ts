// Goal: the gateway of `start` runs in a child process. Its loss ends only the connections through
// it, it is replaced, and it ends with its server. A flood of connections gets through.

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { clientHello } from '../../support/protocols/client-hello.ts';
import { flood } from '../flood.ts';
import { figure, NETWORK, type Program } from '../program.ts';
import { Hosts, READY_MS, untilReaches } from '../started-nodes.ts';

const [HUB, SHOP] = [`${NETWORK}.55.1`, `${NETWORK}.55.2`];
const PATIENT = { timeout: READY_MS, interval: 50 };
const LIMIT = { timeout: 600_000 };
/** Below the ports that the system hands out by itself. */
const [FAR_PORT, NEAR_PORT] = [15_461, 15_462];

const hosts = new Hosts();
const hub = hosts.host('hub', ['env', 'MOBIUS_TRAFFIC_CORES=2']);
const shop = hosts.host('shop');
const service = createServer((socket) => socket.on('error', () => {}).pipe(socket));
let server: Program;
let spoke: Program;

beforeAll(async () => {
  await once(service.listen({ port: 0, host: '127.0.0.1', backlog: 4_096 }), 'listening');
  const { port } = service.address() as AddressInfo;
  server = await hub.start(`-datacenter=hub -node=hub-1 -address=${HUB} -wan-address=${HUB}:8443`);
  const invitation = await hub.output('federation invite -trusted -data-dir=mobius-data shop');
  spoke = await shop.start(`-join=${invitation} -node=shop-1 -address=${SHOP}`);
  await untilReaches(HUB, 'shop', hub.managementToken());
  await shop.output(`expose -data-dir=mobius-data -allow=till stock ${port}`);
  await hub.output(`expose -data-dir=mobius-data -allow=till prices ${port}`);
  await hub.output(`reach -data-dir=mobius-data -as=till stock.shop ${FAR_PORT}`);
  await hub.output(`reach -data-dir=mobius-data -as=till prices ${NEAR_PORT}`);
}, LIMIT.timeout);

afterAll(async () => {
  service.close();
  await hosts.close();
});

const logged = ({ lines }: Program, text: string) =>
  lines.filter((line) => line.includes(text) && line.includes('process.gateway'));
const gateways = (of: Program): number[] =>
  logged(of, 'a child process is started').map((line) => JSON.parse(line).child);

function isAlive(pid: number): boolean {
  try {
    return !/^State:\s+Z/m.test(readFileSync(`/proc/${pid}/status`, 'utf8'));
  } catch {
    return false;
  }
}

function echoes(socket: Socket): Promise<boolean> {
  return new Promise((resolve) => {
    if (socket.destroyed) resolve(false);
    socket.once('close', () => resolve(false)).once('data', () => resolve(true));
    socket.write('.');
  });
}

async function opened(port: number): Promise<Socket> {
  let socket: Socket | undefined;
  const opens = (): Promise<boolean> => {
    socket = connect(port, '127.0.0.1').on('error', () => {});
    return echoes(socket);
  };
  await expect.poll(opens, PATIENT).toBe(true);
  return socket as Socket;
}

async function ask(
  method: 'GET' | 'PUT',
  path: string,
  body: string | null = null,
): Promise<string> {
  const headers = { 'X-Consul-Token': hub.managementToken() };
  return (await fetch(`http://${HUB}:8500/v1/${path}`, { method, headers, body })).text();
}

test.each(['SIGKILL', 'SIGSTOP'] as const)('after %s it is replaced', LIMIT, async (signal) => {
  const [far, near] = [await opened(FAR_PORT), await opened(NEAR_PORT)];
  const before = gateways(server);
  const child = before.at(-1) ?? Number.NaN;
  const beganMs = performance.now();
  process.kill(child, signal);
  expect((await ask('PUT', 'kv/key')).trim()).toBe('true');
  await expect.poll(() => gateways(server).length, PATIENT).toBe(before.length + 1);
  figure(`${signal}: replaced after ${Math.round(performance.now() - beganMs)} ms`);
  await expect.poll(() => far.destroyed && !isAlive(child), PATIENT).toBe(true);
  (await opened(FAR_PORT)).destroy();
  figure(`${signal}: calls work after ${Math.round(performance.now() - beganMs)} ms`);
  expect(await echoes(near)).toBe(true);
  expect(logged(server, 'a child process is replaced')).toHaveLength(before.length);
  near.destroy();
});

test("the server's metrics have the tunnels of its gateway", LIMIT, async () => {
  const tunnels = /gateway\.tunnels",\s*"Value":\s*1,\s*"Labels":\s*\{\s*"datacenter":\s*"shop"/;
  await expect.poll(() => ask('GET', 'agent/metrics'), PATIENT).toMatch(tunnels);
});

test('most of 2,000 connections at once are answered', LIMIT, async () => {
  (await opened(FAR_PORT)).destroy();
  const beganMs = performance.now();
  const answered = await flood(FAR_PORT, 2_000);
  figure(`${answered} of 2,000 in ${Math.round(performance.now() - beganMs)} ms`);
  expect(answered).toBeGreaterThan(1_000);
});

test('a busy gateway moves connections to a worker, which ends with it', LIMIT, async () => {
  const sink = createServer((socket) => socket.on('error', () => {}).resume());
  await once(sink.listen(0, HUB), 'listening');
  const { port: Port } = sink.address() as AddressInfo;
  const native = { Name: 'sink', Address: HUB, Port, Connect: { Native: true } };
  await ask('PUT', 'agent/service/register', JSON.stringify(native));
  await expect.poll(() => ask('GET', 'catalog/service/sink'), PATIENT).toContain('sink');
  const { TrustDomain } = JSON.parse(await ask('GET', 'connect/ca/roots'));
  const hello = await clientHello(`sink.default.hub.internal.${TrustDomain}`);
  const block = Buffer.alloc(1024 * 1024);
  const senders = Array.from({ length: 16 }, () => {
    const socket = connect(8443, HUB).on('error', () => {});
    const fill = (): void => {
      while (socket.write(block));
    };
    socket.on('drain', fill).write(hello);
    fill();
    return socket;
  });
  const gateway = gateways(server).at(-1) ?? Number.NaN;
  const workerOf = () => Number(readFileSync(`/proc/${gateway}/task/${gateway}/children`, 'utf8'));
  const written = () =>
    workerOf() && Number(/wchar: (\d+)/.exec(readFileSync(`/proc/${workerOf()}/io`, 'utf8'))?.[1]);
  await expect.poll(written, PATIENT).toBeGreaterThan(10 * block.length);
  expect(senders.filter(({ destroyed }) => destroyed)).toEqual([]);
  const worker = workerOf();
  process.kill(gateway, 'SIGKILL');
  await expect.poll(() => isAlive(worker), PATIENT).toBe(false);
  await expect.poll(() => senders.every(({ destroyed }) => destroyed), PATIENT).toBe(true);
  sink.close();
  (await opened(FAR_PORT)).destroy();
});

test('it ends with its server, in order or after kill -9', LIMIT, async () => {
  const linesBefore = spoke.lines.length;
  spoke.child.kill('SIGTERM');
  expect((await spoke.ended).code).toBe(0);
  const complaints = /dead letter|cannot read the agent|is replaced|did not finish/;
  expect(spoke.lines.slice(linesBefore).filter((line) => complaints.test(line))).toEqual([]);
  // A frozen child cannot notice the end of its parent.
  process.kill(gateways(server).at(-1) ?? Number.NaN, 'SIGSTOP');
  server.child.kill('SIGKILL');
  const all = [...gateways(spoke), ...gateways(server)];
  await expect.poll(() => all.some(isAlive), PATIENT).toBe(false);
  await hub.start('');
});
