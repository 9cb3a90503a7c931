/** What only the node world has for joined streams: its check, its dials, and its workers. */

import { readFileSync, readSync } from 'node:fs';
import { connect, Server, Socket } from 'node:net';
import { join } from 'node:path';
import tls from 'node:tls';
import { buildSync } from 'esbuild';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { JoinCores } from '../../src/world/join-types.ts';
import { READ_BYTES } from '../../src/world/node/direct/buffers.ts';
import { directProblem, NODE_NEWEST_TESTED } from '../../src/world/node/direct/check.ts';
import { bindings } from '../../src/world/node/direct/handles.ts';
import { DirectStream } from '../../src/world/node/direct/stream.ts';
import { PERIOD_MS } from '../../src/world/node/direct/worker-messages.ts';
import { createNodeWorld } from '../../src/world/node/node-world.ts';
import { NodeStream } from '../../src/world/node/stream.ts';
import type { ByteStream, Network } from '../../src/world/world.ts';
import {
  authority,
  type Bench,
  bytes,
  hear,
  identity,
  isClosed,
  streamPair,
} from '../compliance/bench.ts';
import { countedJoin, exchange, expectIntact, joinedEnds } from '../compliance/join.ts';
import { pause, temporaryFolder } from '../interop/program.ts';
import { joiningNetwork } from '../support/world/joining.ts';

/**
 * Lets bytes arrive at a stream that nobody reads yet, which shows no sign of them. If they are late,
 * the result must be the same.
 */
const HEAD_START_MS = 20;

const PATIENT = { timeout: 120_000 };

it('lets an idle connection, dialed or accepted, last through an outage of 40 s', async () => {
  const sample = bindings().createHandle();
  const asked = vi.spyOn(Object.getPrototypeOf(sample), 'setKeepAlive');
  onTestFinished(() => asked.mockRestore());
  sample.close();
  expect(await directProblem('join-tls', { env: {}, version: process.version })).toBeUndefined();
  const lasts = (asked.mock.calls as number[][]).map(
    ([, , every = 1, probes = 10]) => every * probes,
  );
  expect(lasts.filter((seconds) => seconds > 40).length).toBeGreaterThanOrEqual(2);
});

describe('the check at the start', () => {
  it('does not try a Node that is newer than the tested ones', async () => {
    const version = `v${NODE_NEWEST_TESTED + 1}.0.0`;
    expect(await directProblem('join-tls', { env: {}, version })).toContain(`this is ${version}`);
  });

  it('names what has failed', async () => {
    const broken = vi.spyOn(bindings(), 'createHandle').mockImplementation(() => {
      throw new Error('no such class');
    });
    const problem = await directProblem('join-tls', { env: {}, version: process.version });
    broken.mockRestore();
    expect(problem).toBe('the trial of the faster way has failed: no such class');
  });

  it('notices a socket that reads a chunk after its write has returned', async () => {
    const { write } = Socket.prototype;
    const late = vi.spyOn(Socket.prototype, 'write').mockImplementation(function (
      this: Socket,
      ...given
    ) {
      this.cork();
      process.nextTick(() => this.uncork());
      return write.apply(this, given);
    });
    const problem = await directProblem('join-tls', { env: {}, version: process.version });
    const ofGateway = await directProblem('join', { env: {}, version: process.version });
    late.mockRestore();
    expect(ofGateway).toBeUndefined();
    expect(problem).toMatch(/^the trial of the faster way with TLS has failed: 0 of \d+ bytes/);
  });

  it('passes where only TLS 1.2 is allowed, as with --tls-max-v1.2', async () => {
    const usual = tls.DEFAULT_MAX_VERSION;
    tls.DEFAULT_MAX_VERSION = 'TLSv1.2';
    const problem = await directProblem('join-tls', { env: {}, version: process.version });
    tls.DEFAULT_MAX_VERSION = usual;
    expect(problem).toBeUndefined();
  });

  const socketCount = () =>
    process.getActiveResourcesInfo().filter((kind) => kind.startsWith('TCP')).length;

  it.each([
    ['the faster way', DirectStream],
    ['the faster way with TLS', NodeStream],
  ])('tries the reads of %s, and leaves no socket open if they fail', async (subject, kind) => {
    const before = socketCount();
    const broken = vi.spyOn(kind.prototype, 'lendChunks').mockImplementation(() => {
      throw new Error('no such call');
    });
    const problem = await directProblem('join-tls', { env: {}, version: process.version });
    broken.mockRestore();
    expect(problem).toBe(`the trial of ${subject} has failed: no such call`);
    await expect.poll(socketCount).toBeLessThanOrEqual(before);
  });

  it('closes the silent connection of another program to the trial of TLS', async () => {
    const { address } = Server.prototype;
    let silent: Socket | undefined;
    const bound = vi.spyOn(Server.prototype, 'address').mockImplementation(function (this: Server) {
      const at = address.call(this);
      const isForTls = this !== bound.mock.contexts[0];
      if (isForTls && typeof at === 'object' && at) {
        silent ??= connect(at.port, at.address).on('error', () => {});
      }
      return at;
    });
    onTestFinished(() => void silent?.destroy());
    const problem = await directProblem('join-tls', { env: {}, version: process.version });
    bound.mockRestore();
    expect(problem).toBeUndefined();
    await expect.poll(() => silent?.closed).toBe(true);
  });
});

it('dials a host name as a direct stream, and loses nothing that arrives first', async () => {
  const network = await joiningNetwork('direct');
  const listener = await network.listenTcp({ address: '127.0.0.1', port: 0 }, (stream) => {
    stream.listen({ data: () => {}, end: () => stream.end() });
    stream.write(bytes('welcome'));
  });
  const stream = await network.connectTcp({
    ...listener.endpoint,
    host: 'localhost',
    timeoutMs: 30_000,
  });
  expect(stream).toBeInstanceOf(DirectStream);
  stream.end();
  expect(await hear(stream).until(isClosed)).toMatchObject({
    text: 'welcome',
    closings: [undefined],
  });
  await listener.close();
});

it('writes nothing ahead of bytes that wait, although the system has room again', async () => {
  const world = { ...createNodeWorld(), network: await joiningNetwork('direct') };
  const bench: Bench = { world, settle: (it) => it, folder: '', close: async () => {} };
  const { client, server, close } = await streamPair(bench);
  await close();
  if (!(server instanceof DirectStream)) throw new Error('the stream is not direct');
  const block = new Uint8Array(1 << 20);
  hear(client);
  while (client.write(block));
  // Within one turn of the event loop, so that the writer does not notice.
  const { handle } = server.surrender(client);
  readSync(handle.fd, new Uint8Array(block.length));
  client.write(Uint8Array.of(1));
  client.end();
  const reader = new DirectStream(handle);
  let last: number | undefined;
  await new Promise<void>((end) =>
    reader.listen({
      data: (chunk) => {
        last = chunk.at(-1);
      },
      end,
    }),
  );
  reader.end();
  expect(last).toBe(1);
});

describe('a TLS stream that is joined to a direct stream', () => {
  /** As a sidecar joins them. `early` runs before the join. */
  async function sidecar(early: (client: ByteStream) => Promise<void> = async () => {}) {
    const world = createNodeWorld();
    const bench: Bench = { world, settle: (it) => it, folder: '', close: async () => {} };
    const direct = { ...bench, world: { ...world, network: await network } };
    const [outer, inner] = [await streamPair(bench), await streamPair(direct)];
    await Promise.all([outer.close(), inner.close()]);
    const both = { caPem: [authority], minVersion: 'TLSv1.2', handshakeTimeoutMs: 30_000 } as const;
    const [client, near] = await Promise.all([
      world.network.tlsClient(outer.client, { ...both, verify: 'chain' }),
      world.network.tlsServer(outer.server, {
        ...both,
        identity: identity('server'),
        clientCertificate: 'none',
      }),
    ]);
    await early(client);
    return { bench, client, near, server: inner.server, ...countedJoin(bench, near, inner.client) };
  }
  let network: Promise<Network>;
  beforeAll(() => {
    network = joiningNetwork('direct');
  });

  it(
    'keeps the bytes of several connections apart, while their readers pause',
    PATIENT,
    async () => {
      const all = [await sidecar(), await sidecar()];
      await Promise.all(all.map((ends) => expectIntact(ends.bench, ends, (sent) => sent < 8e6)));
    },
  );

  it('keeps no reference to a chunk, whether its write waits or not', PATIENT, async () => {
    const { client, server, near } = await sidecar();
    const [chunks, sent]: [Uint8Array[], Uint8Array[]] = [[], []];
    const ended = new Promise<void>((end) =>
      client.listen({ data: (one) => chunks.push(one), end }),
    );
    const lent = new Uint8Array(READ_BYTES);
    for (const [round, size] of [1, 20_000, READ_BYTES].entries()) {
      for (const value of [1, 2, 3]) {
        near.write(lent.fill(3 * round + value).subarray(0, size));
        sent.push(lent.slice(0, size));
        lent.fill(0);
      }
      await vi.waitFor(() => expect(near.bufferedBytes).toBe(0), { ...PATIENT, interval: 5 });
    }
    hear(server);
    server.end();
    await ended;
    client.end();
    expect(Buffer.concat(chunks).equals(Buffer.concat(sent))).toBe(true);
  });

  it('forwards in their order the records that have filled its socket before the join', async () => {
    const sent = createNodeWorld().random.bytes(300_000);
    const { client, server } = await sidecar(async (early) => {
      early.write(sent.subarray(0, 5));
      await pause(HEAD_START_MS);
      early.write(sent.subarray(5));
      early.end();
      await pause(HEAD_START_MS);
    });
    hear(client);
    const chunks: Uint8Array[] = [];
    await new Promise<unknown>((closed) =>
      server.listen({ data: (chunk) => chunks.push(chunk), end: () => server.end(), closed }),
    );
    const received = Buffer.concat(chunks);
    expect([received.length, received.equals(sent)]).toEqual([sent.length, true]);
  });

  it.each([0, 5, 300_000])(
    'forwards %i bytes and an end that came before the join',
    async (size) => {
      const { client, server, ending } = await sidecar(async (early) => {
        early.write(new Uint8Array(size));
        early.end();
        await pause(HEAD_START_MS);
      });
      const atClient = hear(client);
      expect((await hear(server).until((h) => h.ended)).bytes).toBe(size);
      server.write(bytes('answer'));
      server.end();
      expect([(await atClient.until(isClosed)).text, await ending]).toEqual(['answer', undefined]);
    },
  );
});

describe('workers', () => {
  const folder = temporaryFolder();
  afterAll(() => folder.remove());
  const outfile = join(folder.path, 'worker.cjs');
  const entryPoints = ['src/cli/worker-main.ts'];
  buildSync({ entryPoints, outfile, bundle: true, platform: 'node' });

  /** Two connections that carry bytes until `stop` is called. */
  async function busy(args: readonly string[]) {
    const network = await joiningNetwork('direct', { args, busyFrom: 0 });
    const world = { ...createNodeWorld(), network };
    const bench: Bench = { world, settle: (it) => it, folder: '', close: async () => {} };
    const changes: [number, string | undefined][] = [];
    const cores: JoinCores = {
      count: 2,
      changed: (workers, problem) => changes.push([workers, problem?.message]),
    };
    const all = [await joinedEnds(bench, cores), await joinedEnds(bench, cores)];
    return { bench, all, changes, cores };
  }

  /** Only a connection without waiting bytes is moved, so senders rest until the first move. */
  function watchMoves(): () => number {
    const surrender = vi.spyOn(DirectStream.prototype, 'surrender');
    surrender.mockClear();
    return () => surrender.mock.calls.length / 2;
  }

  it('take over a connection in the midst of its bytes, and report them', PATIENT, async () => {
    const moves = watchMoves();
    const { bench, all, changes } = await busy([outfile]);
    const inWorker = new Map<object, number>();
    await Promise.all(
      all.map((ends) =>
        expectIntact(
          bench,
          ends,
          (sent) => {
            if (moves() === 0) inWorker.set(ends, sent + 4e6);
            return sent < (inWorker.get(ends) ?? 0);
          },
          () => moves() === 0,
        ),
      ),
    );
    expect(moves()).toBeGreaterThan(0);
    expect(changes).toEqual([[1, undefined]]);
  });

  it('take no connection while some of its bytes wait in this process', PATIENT, async () => {
    const moves = watchMoves();
    const { bench, all, cores } = await busy([outfile]);
    const isUnmoved = (): boolean => moves() === 0;
    await Promise.all(all.map((ends) => expectIntact(bench, ends, isUnmoved, isUnmoved)));
    // The worker reports that it is free.
    await pause(3 * PERIOD_MS);
    const stalled = [await joinedEnds(bench, cores), await joinedEnds(bench, cores)];
    const transfers = stalled.map(async ({ client, server }) => {
      const sending = exchange(bench, client, (sent) => sent < 12e6);
      // The receiver reads nothing for several periods, in which the connection must not move.
      await pause(4 * PERIOD_MS);
      const [out, back] = await Promise.all([sending, exchange(bench, server, () => false)]);
      expect(back.received).toBe(out.sent);
    });
    await Promise.all(transfers);
  });

  it('close a connection that is destroyed', PATIENT, async () => {
    const moves = watchMoves();
    const { bench, all } = await busy([outfile]);
    const ends = all.flatMap(({ client, server }) => [client, server]);
    const exchanges = Promise.allSettled(
      ends.map((end) =>
        exchange(
          bench,
          end,
          () => true,
          () => moves() === 0,
        ),
      ),
    );
    await expect.poll(moves, PATIENT).toBeGreaterThan(0);
    for (const { joined } of all) joined.destroy();
    await Promise.all([exchanges, ...all.map(({ ending }) => ending)]);
  });

  it('end only their own connections when they are killed', PATIENT, async () => {
    const moves = watchMoves();
    const pidFile = join(folder.path, 'pid');
    const noted = `fs.writeFileSync(${JSON.stringify(pidFile)}, String(process.pid))`;
    const { bench, all, changes } = await busy([
      '-e',
      `${noted}; require(process.argv[1])`,
      outfile,
    ]);
    let isKilled = false;
    const more = (): boolean => {
      if (moves() > 0 && !isKilled)
        isKilled = process.kill(Number(readFileSync(pidFile, 'utf8')), 9);
      return changes.length < 2;
    };
    const ends = await Promise.allSettled(
      all.map((one) => expectIntact(bench, one, more, () => moves() === 0)),
    );
    expect(ends.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected']);
    expect(changes.map(([workers]) => workers)).toEqual([1, 0]);
    expect(changes[1]?.[1]).toMatch(/SIGKILL|EPIPE|ECONNRESET/);
  });

  it('that cannot start leave the connections where they are', PATIENT, async () => {
    const { bench, all, changes } = await busy(['-e', 'process.exit(3)']);
    await Promise.all(all.map((ends) => expectIntact(bench, ends, () => changes.length < 2)));
    expect(changes.at(-1)).toEqual([0, 'the worker has ended with code 3']);
  });
});
