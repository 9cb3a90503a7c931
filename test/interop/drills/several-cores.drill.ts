// Goal: under load, the sidecars and the tunnel of `start` use worker processes. No byte is changed, and
// a worker that is killed or frozen takes only its own connections with it.

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { flood } from '../flood.ts';
import { figure, NETWORK, type Program, until } from '../program.ts';
import { Hosts, READY_MS, untilReaches } from '../started-nodes.ts';

const [HUB, SHOP] = [`${NETWORK}.55.11`, `${NETWORK}.55.12`];
const PATIENT = { timeout: READY_MS, interval: 200 };
const LIMIT = { timeout: 600_000 };
/** Below the ports that the system hands out by itself. */
const PORT = 15_463;
/** A prime, so that a lost or repeated piece shows. */
const PERIOD = 262_139;
const PATTERN = Buffer.from(
  Array.from({ length: 2 * PERIOD }, (_, at) => ((at % PERIOD) * 7) >>> 3),
);

const hosts = new Hosts();
const TWO_CORES = ['env', 'MOBIUS_TRAFFIC_CORES=2'];
const [hub, shop] = [hosts.host('hub', TWO_CORES), hosts.host('shop', TWO_CORES)];
const nodes: Program[] = [];
const downloads: Download[] = [];

/** No request of a browser begins so. Until a port of `reach` knows that, it keeps a call on its first core. */
const ORDER = 'download\n';

/** Sends the pattern without end after `ORDER`, and returns any other byte. */
const service = createServer((socket) => {
  const fill = (): void => {
    while (socket.write(PATTERN.subarray(0, PERIOD)));
  };
  socket.on('error', () => {});
  socket.once('data', (order) => {
    if (order.toString() !== ORDER) return void socket.write(order);
    socket.on('drain', fill);
    fill();
  });
});

interface Download {
  readonly socket: Socket;
  bytes: number;
  wrong: number;
}

function download(count: number): readonly Download[] {
  const begun = Array.from({ length: count }, () => {
    const socket = connect(PORT, '127.0.0.1').on('error', () => {});
    const one = { socket, bytes: 0, wrong: 0 };
    socket.write(ORDER);
    socket.on('data', (chunk: Buffer) => {
      const at = one.bytes % PERIOD;
      if (!chunk.equals(PATTERN.subarray(at, at + chunk.length))) one.wrong += 1;
      one.bytes += chunk.length;
    });
    return one;
  });
  downloads.push(...begun);
  return begun;
}

async function untilEachGets(some: readonly Download[], bytes: number): Promise<void> {
  const goals = some.map((one) => one.bytes + bytes);
  const isBehind = (one: Download, at: number) =>
    !one.socket.destroyed && one.bytes < (goals[at] ?? 0);
  await expect.poll(() => some.filter(isBehind).length, PATIENT).toBe(0);
}

const proc = (pid: number, file: string): string => readFileSync(`/proc/${pid}/${file}`, 'utf8');
const childrenOf = (pid: number): number[] =>
  (proc(pid, `task/${pid}/children`).match(/\d+/g) ?? []).map(Number);

function workerOf({ child }: Program, kind: 'gateway' | 'sidecars'): number | undefined {
  const isOfKind = (pid: number) => proc(pid, 'cmdline').startsWith(`mobius-${kind}`);
  return childrenOf(child.pid ?? 0)
    .filter(isOfKind)
    .flatMap(childrenOf)[0];
}

const workers = () =>
  nodes.flatMap((node) => [workerOf(node, 'gateway'), workerOf(node, 'sidecars')]);
const writtenBy = (pid: number | undefined): number =>
  pid === undefined ? 0 : Number(/wchar: (\d+)/.exec(proc(pid, 'io'))?.[1]);
const open = (): readonly Download[] => downloads.filter(({ socket }) => !socket.destroyed);

beforeAll(async () => {
  await once(service.listen({ port: 0, host: '127.0.0.1', backlog: 4_096 }), 'listening');
  const { port } = service.address() as AddressInfo;
  nodes.push(
    await hub.start(`-datacenter=hub -node=hub-1 -address=${HUB} -wan-address=${HUB}:8443`),
  );
  const invitation = await hub.output('federation invite -trusted -data-dir=mobius-data shop');
  nodes.push(await shop.start(`-join=${invitation} -node=shop-1 -address=${SHOP}`));
  await untilReaches(HUB, 'shop', hub.managementToken());
  await shop.output(`expose -data-dir=mobius-data -allow=till stock ${port}`);
  await hub.output(`reach -data-dir=mobius-data -as=till stock.shop ${PORT}`);
  await until('the first call', READY_MS, async () => (await flood(PORT, 1)) === 1);
}, LIMIT.timeout);

afterAll(async () => {
  for (const { socket } of downloads) socket.destroy();
  service.close();
  await hosts.close();
});

test('the workers of both gateways and both sidecars carry downloads', LIMIT, async () => {
  const isSpread = async (): Promise<boolean> => {
    if (downloads.length < 60) await untilEachGets(download(3), 4e6);
    return workers().every((pid) => writtenBy(pid) > 20e6);
  };
  await expect.poll(isSpread, { ...PATIENT, interval: 1_000 }).toBe(true);
  figure(`MB by worker: ${workers().map((pid) => Math.round(writtenBy(pid) / 1e6))}`);
  expect(open()).toHaveLength(downloads.length);
  const answered = await flood(PORT, 500);
  figure(`${answered} of 500 new connections were answered beside ${downloads.length} downloads`);
  expect(answered).toBe(500);
});

test.each([
  ['gateway', 'SIGKILL'],
  ['sidecars', 'SIGSTOP'],
] as const)(
  'a worker of the %s gets %s, and the other connections go on',
  LIMIT,
  async (kind, signal) => {
    await untilEachGets(download(8), 1e6);
    const [before, node] = [open().length, nodes[0] as Program];
    const worker = workerOf(node, kind) ?? Number.NaN;
    process.kill(worker, signal);
    await expect.poll(() => workerOf(node, kind), PATIENT).not.toBe(worker);
    await untilEachGets(open(), 20e6);
    figure(`${open().length} of ${before} downloads go on`);
    expect(open().length).toBeGreaterThan(0);
    expect(open().length).toBeLessThan(before);
    expect(await flood(PORT, 20)).toBe(20);
    expect(downloads.filter(({ wrong }) => wrong > 0)).toEqual([]);
  },
);
