/** What HTTP/2 does in every world. */

import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { pause } from '../../src/world/pause.ts';
import type { Http2Client, Http2Exchange, Http2Headers } from '../../src/world/world.ts';
import { type Bench, bytes, hear, isClosed, type OpenBench, streamPair } from './bench.ts';

const POLL_MS = 5;

const POST = { ':method': 'POST', ':path': '/a' };
const PIECE = new Uint8Array(32 * 1024);

/** Looks every few milliseconds of the bench's world. */
export async function until(bench: Bench, condition: () => boolean): Promise<void> {
  for (let looks = 0; !condition(); looks += 1) {
    if (looks > 4_000) throw new Error(`never true: ${condition}`);
    await bench.settle(pause(bench.world.clock, POLL_MS));
  }
}

/** Opens a call, and records its response. */
export function called(client: Http2Client, head: Http2Headers, body: Uint8Array | 'streamed') {
  const seen = {
    headers: undefined as Http2Headers | undefined,
    text: '',
    ends: [] as { trailers: Http2Headers; error: Error | undefined }[],
  };
  const call = client.open(head, body, {
    headers: (headers) => {
      seen.headers = headers;
    },
    data: (chunk) => {
      seen.text += Buffer.from(chunk).toString('latin1');
    },
    ended: (trailers, error) => void seen.ends.push({ trailers, error }),
  });
  return Object.assign(seen, { call });
}

function served(exchange: Http2Exchange) {
  const seen = { exchange, text: '', ended: false, drains: 0, closings: 0 };
  exchange.listen({
    data: (chunk) => {
      seen.text += Buffer.from(chunk).toString('latin1');
    },
    end: () => Object.assign(seen, { ended: true }),
    drain: () => Object.assign(seen, { drains: seen.drains + 1 }),
    closed: () => Object.assign(seen, { closings: seen.closings + 1 }),
  });
  return seen;
}

export function http2Compliance(name: string, open: OpenBench): void {
  describe(`HTTP/2 of the ${name} world`, () => {
    let bench: Bench;
    let pair: Awaited<ReturnType<typeof streamPair>>;
    let client: Http2Client;
    let serving: Promise<void>;
    let requests: ReturnType<typeof served>[];
    const request = async (at: number) => {
      await until(bench, () => requests.length > at);
      return requests[at] as ReturnType<typeof served>;
    };

    beforeEach(async () => {
      bench = await open();
      pair = await streamPair(bench);
      requests = [];
      const { network } = bench.world;
      serving = network.http2Server(pair.server, (exchange) => requests.push(served(exchange)));
      client = await bench.settle(network.http2Client(pair.client));
    });
    afterEach(async () => {
      client.close();
      await bench.settle(Promise.all([serving, pair.close()]));
      await bench.close();
    });

    it('carries headers, a large body in each direction, and trailers', async () => {
      const large = 'x'.repeat(300_000);
      const asked = called(client, { ...POST, 'x-token': 't' }, bytes(large));
      const got = await request(0);
      await until(bench, () => got.ended);
      expect(got.exchange.headers).toMatchObject({ ...POST, 'x-token': 't' });
      expect(got.text).toBe(large);
      got.exchange.respond({ ':status': '200', a: '1' });
      got.exchange.write(bytes(large));
      got.exchange.end({ 'grpc-status': '0' });
      await until(bench, () => asked.ends.length > 0 && got.closings > 0);
      expect(asked.headers).toMatchObject({ ':status': '200', a: '1' });
      expect(asked.text).toBe(large);
      expect(asked.ends).toEqual([{ trailers: { 'grpc-status': '0' }, error: undefined }]);
      expect(got.closings).toBe(1);
    });

    it('sends trailers without a response as its headers', async () => {
      const asked = called(client, POST, bytes(''));
      (await request(0)).exchange.end({ ':status': '200', 'grpc-status': '7' });
      await until(bench, () => asked.ends.length > 0);
      expect(asked.headers).toMatchObject({ 'grpc-status': '7' });
      expect(asked.ends).toEqual([{ trailers: {}, error: undefined }]);
    });

    it('lets both sides of a streamed call write in turns', async () => {
      const asked = called(client, POST, 'streamed');
      const got = await request(0);
      got.exchange.respond({ ':status': '200' });
      for (const text of ['a', 'ab']) {
        asked.call.write(bytes(text.slice(-1)));
        await until(bench, () => got.text === text);
        got.exchange.write(bytes(text.slice(-1)));
        await until(bench, () => asked.text === text);
      }
      expect(got.ended).toBe(false);
    });

    it('slows down only the stream whose reader has paused', async () => {
      const slow = called(client, POST, bytes(''));
      slow.call.pause();
      const got = await request(0);
      got.exchange.respond({ ':status': '200' });
      const taken = Array.from({ length: 32 }, () => got.exchange.write(PIECE));
      expect(taken.at(-1)).toBe(false);
      const other = client.request(POST, bytes(''));
      (await request(1)).exchange.end({ ':status': '204' });
      expect((await bench.settle(other)).headers[':status']).toBe('204');
      expect([slow.text, got.drains]).toEqual(['', 0]);
      slow.call.resume();
      await until(bench, () => slow.text.length === 32 * PIECE.length && got.drains > 0);
    });

    it('lets the server cancel a response that its client does not read', async () => {
      called(client, POST, bytes('')).call.pause();
      const got = await request(0);
      got.exchange.respond({ ':status': '200' });
      for (let count = 0; count < 32; count += 1) got.exchange.write(PIECE);
      got.exchange.end({ 'grpc-status': '8' });
      await bench.settle(client.ping());
      expect(got.closings).toBe(0);
      got.exchange.cancel();
      await until(bench, () => got.closings > 0);
      got.exchange.cancel();
      await bench.settle(client.ping());
      expect([got.closings, client.usable]).toEqual([1, true]);
    });

    it('reports a cancelled call to both sides, and keeps the connection', async () => {
      const asked = called(client, POST, bytes(''));
      const got = await request(0);
      asked.call.cancel();
      await until(bench, () => got.closings > 0 && asked.ends.length > 0);
      expect(got.exchange.write(PIECE)).toBe(false);
      await bench.settle(client.ping());
      expect(client.usable).toBe(true);
    });

    it('ends all calls without trailers when the server drops the connection', async () => {
      const asked = called(client, POST, bytes(''));
      const got = await request(0);
      pair.server.destroy();
      await bench.settle(serving);
      await until(bench, () => got.closings > 0 && asked.ends.length > 0 && !client.usable);
      expect(asked.ends[0]?.trailers).toEqual({});
      await expect(bench.settle(client.ping())).rejects.toThrow();
    });

    it('ends all exchanges when the client closes', async () => {
      called(client, POST, 'streamed');
      const got = await request(0);
      client.close();
      await bench.settle(serving);
      await until(bench, () => got.closings === 1);
    });

    it('disconnects a client that speaks another protocol', async () => {
      const other = await streamPair(bench);
      const refusing = bench.world.network.http2Server(other.server, () => {});
      const heard = hear(other.client);
      other.client.write(bytes('GET / HTTP/1.1\r\nHost: example\r\n\r\n'));
      await bench.settle(refusing);
      await bench.settle(heard.until(() => heard.ended || isClosed(heard)));
      other.client.destroy();
      await bench.settle(other.close());
    });
  });
}
