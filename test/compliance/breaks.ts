/** In every world, a break between two joined streams reaches the ends as an error. */

import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { ByteStream } from '../../src/world/world.ts';
import {
  authority,
  type Bench,
  bytes,
  type Heard,
  hear,
  identity,
  isClosed,
  type OpenBench,
  streamPair,
} from './bench.ts';
import { countedJoin, expectIntact, joinedEnds } from './join.ts';

const MEBIBYTE = new Uint8Array(1 << 20);
const TLS = {
  caPem: [authority],
  minVersion: 'TLSv1.2',
  handshakeTimeoutMs: 30_000,
  closeNotify: 'required',
} as const;
const SIDES = [
  ['client', 'server'],
  ['server', 'client'],
] as const;

/** A client and a server with two sidecars between them, and a gateway between those. */
async function throughSidecars(bench: Bench) {
  const { network } = bench.world;
  const [first, last] = [await streamPair(bench), await streamPair(bench)];
  const [toGateway, fromGateway] = [await streamPair(bench), await streamPair(bench)];
  await Promise.all([first, last, toGateway, fromGateway].map(({ close }) => close()));
  const gateway = countedJoin(bench, toGateway.server, fromGateway.client);
  const server = { ...TLS, identity: identity('server'), clientCertificate: 'none' } as const;
  const [outbound, inbound] = await bench.settle(
    Promise.all([
      network.tlsClient(toGateway.client, { ...TLS, verify: 'chain' }),
      network.tlsServer(fromGateway.server, server),
    ]),
  );
  countedJoin(bench, inbound, last.client);
  return {
    ...countedJoin(bench, first.server, outbound),
    client: first.client,
    server: last.server,
    gateway: gateway.joined,
    /** What the system does for a process that was killed: each connection gets a plain end. */
    killGateway: () => {
      for (const stream of [toGateway.server, fromGateway.client]) {
        stream.listen({ data: () => {} });
        stream.end();
      }
    },
  };
}

export function breakCompliance(name: string, open: OpenBench, bulkBytes = 8e6): void {
  describe(`a broken connection in the ${name} world`, () => {
    let bench: Bench;
    beforeEach(async () => {
      bench = await open();
    });
    afterEach(() => bench.close());

    async function expectBroken(heard: Heard): Promise<void> {
      await bench.settle(heard.until((h) => h.ended || isClosed(h)));
      expect([heard.ended, heard.closings]).toEqual([false, [expect.any(Error)]]);
    }

    async function talking(ends: { client: ByteStream; server: ByteStream }) {
      const heard = { client: hear(ends.client), server: hear(ends.server) };
      ends.client.write(bytes('half'));
      ends.server.write(bytes('half'));
      await bench.settle(Promise.all(Object.values(heard).map((h) => h.until(() => h.bytes > 0))));
      return heard;
    }

    describe.each([
      ['one join', (at: Bench) => joinedEnds(at)],
      ['sidecars and a gateway', throughSidecars],
    ])('through %s', (_, connect) => {
      it.each(SIDES)('is an error when the %s resets, also behind bytes', async (one, other) => {
        const ends = await connect(bench);
        const heard = await talking(ends);
        ends[one].write(bytes('more'));
        ends[one].reset();
        await expectBroken(heard[other]);
      });

      it.each(SIDES)('follows all bytes of the %s, also to a slow writer', async (one, other) => {
        const ends = await connect(bench);
        const heard = await talking(ends);
        const seen: unknown[] = [];
        let received = 0;
        ends[other].listen({
          data: ({ length }) => (received += length),
          broken: () => {},
          end: () => seen.push('end'),
          closed: (error) => seen.push(error),
        });
        ends[other].pause();
        const { clock } = bench.world;
        const rest = (ms: number) =>
          bench.settle(new Promise((resolve) => clock.setTimeout(resolve, ms)));
        // More than the reader's own buffers take, so that bytes wait at each hop.
        ends[one].write(MEBIBYTE);
        ends[one].resetAfterWrites?.();
        for (let round = 0; seen.length === 0; round += 1) {
          ends[other].write(bytes('ping'));
          await rest(10);
          if (round >= 20 || isClosed(heard[one])) ends[other].resume();
        }
        expect([received, seen]).toEqual([MEBIBYTE.length, [expect.any(Error)]]);
      });

      it.each(SIDES)('is an error for the %s that has half-closed', async (one, other) => {
        const ends = await connect(bench);
        const heard = await talking(ends);
        ends[one].end();
        await bench.settle(heard[other].until((h) => h.ended));
        ends[other].reset();
        await expectBroken(heard[one]);
      });

      it('is an error at both ends when the proxy stops', async () => {
        const ends = await connect(bench);
        const heard = await talking(ends);
        ends.joined.destroy();
        await Promise.all([expectBroken(heard.client), expectBroken(heard.server)]);
      });
    });

    it('is an error at both ends when a gateway stops', async () => {
      const ends = await throughSidecars(bench);
      const heard = await talking(ends);
      ends.gateway.destroy();
      await Promise.all([expectBroken(heard.client), expectBroken(heard.server)]);
    });

    it('is an error at both ends when a gateway is killed in a TLS session', async () => {
      const ends = await throughSidecars(bench);
      const heard = await talking(ends);
      ends.killGateway();
      await Promise.all([expectBroken(heard.client), expectBroken(heard.server)]);
    });

    it('is an error when bytes before a half-close are lost', async () => {
      const { client, server, close } = await streamPair(bench);
      await close();
      hear(client);
      while (client.write(MEBIBYTE));
      client.end();
      client.reset();
      await expectBroken(hear(server));
    });

    it('closes a stream that is reset right after its half-close', async () => {
      const { client, server, close } = await streamPair(bench);
      await close();
      const heard = hear(client);
      client.end();
      client.reset();
      await bench.settle(heard.until(isClosed));
      server.destroy();
    });

    it('is not seen in orderly ends, whose readers pause', { timeout: 60_000 }, async () => {
      for (const size of [0, 1, 20_000, bulkBytes]) {
        const ends = await throughSidecars(bench);
        await bench.settle(expectIntact(bench, ends, (sent) => sent < size));
      }
    });
  });
}
