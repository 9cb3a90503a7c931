/** What every implementation of `Network.join` must do. */

import { createHash } from 'node:crypto';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { JoinCores } from '../../src/world/join-types.ts';
import type { ByteStream } from '../../src/world/world.ts';
import { type Bench, bytes, hear, isClosed, type OpenBench, streamPair } from './bench.ts';

/** A client and a server whose connections are joined between them. */
export async function joinedEnds(bench: Bench, cores?: JoinCores, head = '') {
  const [first, second] = [await streamPair(bench), await streamPair(bench)];
  await Promise.all([first.close(), second.close()]);
  first.server.unshift(bytes(head));
  const between = countedJoin(bench, first.server, second.client, cores);
  return { client: first.client, server: second.server, ...between };
}

export function countedJoin(bench: Bench, near: ByteStream, far: ByteStream, cores?: JoinCores) {
  const counts = { forward: 0, backward: 0 };
  let closed: (error?: Error) => void = () => {};
  const ending = new Promise<Error | undefined>((resolve) => {
    closed = resolve;
  });
  const count = (direction: keyof typeof counts) => (amount: number) => {
    counts[direction] += amount;
  };
  const listener = { forward: count('forward'), backward: count('backward'), closed };
  const joined = bench.world.network.join(near, far, listener, cores);
  return { joined, counts, ending };
}

/** Bytes without a short period, so that one from another place or connection shows. */
const NOISE = new Uint8Array(createHash('shake128', { outputLength: 1 << 20 }).digest());

const BURST_BYTES = 512 * 1024;
const REST_MS = 60;

/**
 * Sends pieces of many sizes while `more` says so, and then half-closes. It reads with pauses, so
 * that the other end must wait. While `rests` says so, it sends in bursts, between which the
 * connection is empty. Resolves with the digests of both directions.
 */
export function exchange(
  { world: { clock, random } }: Bench,
  stream: ByteStream,
  more: (sentBytes: number) => boolean,
  rests: () => boolean = () => false,
): Promise<{ readonly sent: string; readonly received: string; readonly sentBytes: number }> {
  const [sent, received] = [createHash('sha1'), createHash('sha1')];
  let sentBytes = 0;
  let restedAt = 0;
  const pump = (): void => {
    while (more(sentBytes)) {
      if (rests() && sentBytes - restedAt >= BURST_BYTES) {
        restedAt = sentBytes;
        clock.setTimeout(pump, REST_MS);
        return;
      }
      const start = random.uint32() % (NOISE.length / 2);
      const piece = NOISE.subarray(start, start + Math.ceil(2 ** (19 * random.float())));
      sent.update(piece);
      sentBytes += piece.length;
      if (!stream.write(piece)) return;
    }
    stream.end();
  };
  return new Promise((resolve, reject) => {
    stream.listen({
      data: (chunk) => {
        received.update(chunk);
        if (random.float() > 0.1) return;
        stream.pause();
        clock.setTimeout(() => stream.resume(), 2);
      },
      drain: pump,
      closed: (error) => {
        if (error) reject(error);
        else resolve({ sent: sent.digest('hex'), received: received.digest('hex'), sentBytes });
      },
    });
    pump();
  });
}

/** Resolves when both ends have got what the other has sent, and the join has counted it. */
export async function expectIntact(
  bench: Bench,
  { client, server, counts, ending }: Awaited<ReturnType<typeof joinedEnds>>,
  more: (sentBytes: number) => boolean,
  rests?: () => boolean,
): Promise<void> {
  const [out, back, error] = await Promise.all([
    exchange(bench, client, more, rests),
    exchange(bench, server, more, rests),
    ending,
  ]);
  expect([back.received, out.received, error]).toEqual([out.sent, back.sent, undefined]);
  expect(counts).toEqual({ forward: out.sentBytes, backward: back.sentBytes });
}

/** `bulkBytes` must be more than the system's buffers take, so that writes wait. */
export function joinCompliance(name: string, open: OpenBench, bulkBytes = 8e6): void {
  describe(`joined streams of the ${name} world`, () => {
    let bench: Bench;
    beforeEach(async () => {
      bench = await open();
    });
    afterEach(() => bench.close());

    it('forward what was put back first, and a half-close in each direction', async () => {
      const { client, server, counts, ending } = await joinedEnds(bench, undefined, 'head ');
      const [atClient, atServer] = [hear(client), hear(server)];
      client.write(bytes('question'));
      client.end();
      await bench.settle(atServer.until((h) => h.ended));
      server.write(bytes('late answer'));
      server.end();
      await bench.settle(Promise.all([atClient.until(isClosed), atServer.until(isClosed)]));
      expect([atServer.text, atClient.text]).toEqual(['head question', 'late answer']);
      expect(await bench.settle(ending)).toBeUndefined();
      expect(counts).toEqual({ forward: 13, backward: 11 });
    });

    it('keep the bytes of several connections apart, while their readers pause', async () => {
      const all = [await joinedEnds(bench), await joinedEnds(bench), await joinedEnds(bench)];
      const more = (sent: number): boolean => sent < bulkBytes;
      await bench.settle(Promise.all(all.map((ends) => expectIntact(bench, ends, more))));
    });

    it('stop reading while the other end does not read, and close both when destroyed', async () => {
      const { client, server, joined, counts, ending } = await joinedEnds(bench);
      const atClient = hear(client);
      const { clock } = bench.world;
      for (let sent = 0; sent < 8 * bulkBytes; sent += NOISE.length) {
        client.write(NOISE);
        await bench.settle(new Promise((resolve) => clock.setTimeout(resolve, 1)));
      }
      expect(counts.forward).toBeLessThan(4 * bulkBytes);
      joined.destroy(new Error('enough'));
      expect((await bench.settle(ending))?.message).toBe('enough');
      await bench.settle(atClient.until(isClosed));
      await bench.settle(hear(server).until((h) => h.ended || isClosed(h)));
      server.destroy();
    });

    it('close one end when the other is gone and bytes are sent to it', async () => {
      const { client, server, ending } = await joinedEnds(bench);
      server.destroy();
      await expect(bench.settle(exchange(bench, client, () => true))).rejects.toThrow();
      expect(await bench.settle(ending)).toHaveProperty(
        'code',
        expect.stringMatching(/EPIPE|RESET/),
      );
    });
  });
}
