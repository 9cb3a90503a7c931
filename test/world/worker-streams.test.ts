/** Goal: TLS and lanes in a forwarding worker behave as they do in its parent. */

import { join } from 'node:path';
import { buildSync } from 'esbuild';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { TlsError } from '../../src/world/errors.ts';
import { createNodeWorld } from '../../src/world/node/node-world.ts';
import type { LaneChange, Worker } from '../../src/world/worker-types.ts';
import type { ByteStream } from '../../src/world/world.ts';
import {
  authority,
  type Bench,
  bytes,
  hear,
  identity,
  isClosed,
  streamPair,
} from '../compliance/bench.ts';
import { countedJoin, exchange, expectIntact } from '../compliance/join.ts';
import { temporaryFolder } from '../interop/program.ts';
import { joiningNetwork } from '../support/world/joining.ts';

const PATIENT = { timeout: 120_000 };
const BOTH = { caPem: [authority], minVersion: 'TLSv1.3', handshakeTimeoutMs: 60_000 } as const;
const SERVER = { ...BOTH, identity: identity('server'), clientCertificate: 'require' } as const;
const CLIENT = { ...BOTH, identity: identity('client'), verify: 'chain' } as const;
const BULK = (sent: number): boolean => sent < 3e6;

const folder = temporaryFolder();
let bench: Bench;
let worker: Worker;

beforeAll(async () => {
  const outfile = join(folder.path, 'worker.cjs');
  buildSync({ entryPoints: ['src/cli/worker-main.ts'], outfile, bundle: true, platform: 'node' });
  const network = await joiningNetwork('direct', { args: [outfile] });
  const world = { ...createNodeWorld(), network };
  bench = { world, settle: (it) => it, folder: '', close: async () => {} };
  const { client, server } = await pair();
  const started = network.workers?.({ count: 2, changed: () => {} })?.numbered(1, client);
  if (started === undefined) throw new Error('no worker was started');
  worker = started;
  for (const stream of [client, server]) stream.destroy();
}, PATIENT.timeout);

afterAll(() => folder.remove());

async function pair() {
  const { close, ...ends } = await streamPair(bench);
  await close();
  return ends;
}

async function securedInWorker() {
  const { client, server } = await pair();
  return Promise.all([worker.tlsClient(client, CLIENT), worker.tlsServer(server, SERVER)]);
}

it('reports who the peer is, and then forwards between TLS and a socket', PATIENT, async () => {
  const [outer, inner] = [await pair(), await pair()];
  const [client, near] = await Promise.all([
    bench.world.network.tlsClient(outer.client, CLIENT),
    worker.tlsServer(outer.server, SERVER),
  ]);
  expect(near.tls?.peer?.fingerprint).toMatch(/^[0-9a-f]{64}$/);
  expect(near.remote).toEqual(client.local);
  const between = countedJoin(bench, near, inner.client);
  await expectIntact(bench, { client, server: inner.server, ...between }, BULK);
});

it('refuses a foreign certificate with the same kind of error', PATIENT, async () => {
  const { client, server } = await pair();
  const foreign = { ...CLIENT, identity: identity('foreign') };
  const calling = bench.world.network.tlsClient(client, foreign).then(hear, () => {});
  const error = await worker.tlsServer(server, SERVER).catch((error: unknown) => error);
  expect(error).toBeInstanceOf(TlsError);
  expect(error).toMatchObject({ failure: 'untrusted' });
  await calling;
});

it('lets its parent read and write a stream that is not joined', PATIENT, async () => {
  const [client, server] = await securedInWorker();
  const [out, back] = await Promise.all([
    exchange(bench, client, BULK),
    exchange(bench, server, BULK),
  ]);
  expect([back.received, out.received]).toEqual([out.sent, back.sent]);
});

it('passes a reset on to the other end', PATIENT, async () => {
  const [client, server] = await securedInWorker();
  const heard = hear(client);
  server.reset();
  expect((await heard.until(isClosed)).closings[0]).toBeInstanceOf(Error);
});

it(
  'carries a connection in a lane, after its parent has read the first bytes',
  PATIENT,
  async () => {
    const changes: LaneChange[] = [];
    let arrive: (stream: ByteStream) => void = () => {};
    const arrived = new Promise<ByteStream>((resolve) => {
      arrive = resolve;
    });
    const listener = { opened: arrive, changed: (change: LaneChange) => changes.push(change) };
    const [dialer, acceptor] = [worker.startLane(listener), worker.startLane(listener)];
    const [client, server] = await securedInWorker();
    dialer.attach(client, 'dialer');
    acceptor.attach(server, 'acceptor');
    await expect.poll(() => changes, PATIENT).toEqual(['heard', 'heard']);
    const [caller, service] = [await pair(), await pair()];
    const opened = dialer.open(['shop/a1']);
    if (opened instanceof Error) throw opened;
    caller.server.unshift(bytes('hello'));
    const first = countedJoin(bench, caller.server, opened);
    const near = await arrived;
    const hello = await new Promise<Uint8Array>((resolve) =>
      near.listen({
        data: (chunk) => {
          near.pause();
          resolve(chunk);
        },
      }),
    );
    near.unshift(hello);
    const second = countedJoin(bench, near, service.client);
    caller.client.write(bytes(', shop'));
    caller.client.end();
    const [atCaller, atService] = [hear(caller.client), hear(service.server)];
    expect((await atService.until(({ ended }) => ended)).text).toBe('hello, shop');
    service.server.write(bytes('answer'));
    service.server.end();
    expect((await atCaller.until(isClosed)).text).toBe('answer');
    expect(await Promise.all([first.ending, second.ending])).toEqual([undefined, undefined]);
    expect(second.counts).toEqual({ forward: 11, backward: 6 });
    const asked = (): readonly LaneChange[] => {
      dialer.askIdle();
      return changes;
    };
    await expect.poll(asked, PATIENT).toContain('idle');
    for (const lane of [dialer, acceptor]) lane.close('the test is over');
  },
);
