/** The connections of the HTTP API and their limits are the same in every world. */

import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import {
  REFUSALS_MAX,
  STREAMS_MAX,
  STREAMS_PER_ALLOWED_CONNECTION,
} from '../../src/api/http/client-connections.ts';
import { type HttpListener, type ListenOptions, listenHttp } from '../../src/api/http/listen.ts';
import { jsonAnswer } from '../../src/api/http/message.ts';
import { type Route, RouteTable } from '../../src/api/http/router.ts';
import { pause } from '../../src/world/pause.ts';
import type { ByteStream, Http2Client } from '../../src/world/world.ts';
import { authority, type Bench, bytes, hear, identity, isClosed, type OpenBench } from './bench.ts';
import { called, until } from './http2.ts';

const TLS = { caPem: [authority], minVersion: 'TLSv1.2', handshakeTimeoutMs: 20_000 } as const;
const tls = () => ({ ...TLS, identity: identity('server'), clientCertificate: 'none' as const });
const NOTHING = new Uint8Array();
const get = (path: string) => ({ ':method': 'GET', ':path': path });
const PUT = { ':method': 'PUT', ':path': '/v1/echo' };

/** What the handlers and the listener have seen. */
class Seen {
  readonly waiting = new Set<() => void>();
  readonly bodies: string[] = [];
  readonly refusals: string[] = [];
  begun = 0;
  gone = 0;
}

const ROUTES: readonly Route<Seen>[] = [
  {
    path: '/v1/echo',
    methods: ['GET', 'PUT'],
    handler: async (request, seen) => {
      seen.begun += 1;
      const body = await request.body().then(String, () => 'cut off');
      seen.bodies.push(body);
      return { ...jsonAnswer(`"${body}"`), headers: { 'Keep-Alive': 'timeout=5' } };
    },
  },
  {
    path: '/v1/wait',
    methods: ['GET'],
    handler: ({ signal }, seen) =>
      new Promise((resolve, reject) => {
        const answer = (): void => resolve(jsonAnswer('"news"'));
        seen.waiting.add(answer);
        signal.addEventListener('abort', () => {
          seen.waiting.delete(answer);
          seen.gone += 1;
          reject(signal.reason as Error);
        });
      }),
  },
  {
    path: '/v1/broken',
    methods: ['GET'],
    handler: () => ({ status: 200, headers: {}, body: null, chunks: broken() }),
  },
];

async function* broken(): AsyncGenerator<Uint8Array> {
  yield bytes('half');
  throw new Error('the source has failed');
}

export function apiCompliance(name: string, open: OpenBench): void {
  describe(`connections of the HTTP API in the ${name} world`, () => {
    let bench: Bench;
    let seen: Seen;
    let listener: HttpListener;
    let ends: (() => void)[];

    const listen = async (options: Partial<ListenOptions<Seen>> = {}): Promise<void> => {
      const listening = listenHttp({
        world: bench.world,
        at: { address: '127.0.0.1', port: 0 },
        table: new RouteTable(ROUTES),
        context: seen,
        aclDefaultPolicy: 'allow',
        refused: (address, why) => seen.refusals.push(`${address}: ${why}`),
        ...options,
      });
      listener = await bench.settle(listening);
    };
    const dial = async (alpn?: string): Promise<ByteStream> => {
      const { network } = bench.world;
      const to = { host: '127.0.0.1', port: listener.endpoint.port, timeoutMs: 20_000 };
      const plain = await bench.settle(network.connectTcp(to));
      ends.push(() => plain.destroy());
      if (alpn === undefined) return plain;
      return bench.settle(network.tlsClient(plain, { ...TLS, verify: 'chain', alpn: [alpn] }));
    };
    const dialHttp2 = async (): Promise<Http2Client> => {
      const client = await bench.settle(bench.world.network.http2Client(await dial('h2')));
      ends.unshift(() => client.close());
      return client;
    };
    const asked = (stream: ByteStream, path: string) => {
      stream.write(bytes(`GET ${path} HTTP/1.1\r\nHost: localhost\r\n\r\n`));
      return hear(stream);
    };
    const answer = async (client: Http2Client, head: Record<string, string>, body = NOTHING) => {
      const got = await bench.settle(client.request(head, body));
      return `${got.headers[':status']} ${Buffer.from(got.body)}`;
    };

    beforeEach(async () => {
      bench = await open();
      seen = new Seen();
      ends = [];
    });
    afterEach(async () => {
      for (const end of ends) end();
      await bench.settle(listener.close());
      await bench.close();
    });

    describe.each([
      ['HTTP/1', {}, undefined],
      ['HTTP/1 over TLS', { tls }, 'http/1.1'],
    ])('%s', (_, options, alpn) => {
      it('answers pipelined requests in order, one with a large body', async () => {
        await listen(options);
        const stream = await dial(alpn);
        const head = 'PUT /v1/echo HTTP/1.1\r\nHost: localhost\r\nContent-Length: 600000\r\n\r\n';
        stream.write(
          bytes(
            `${head}${'x'.repeat(600_000)}${head.replace('600000', '1\r\nConnection: close')}y`,
          ),
        );
        const heard = hear(stream);
        await bench.settle(heard.until(({ ended }) => ended));
        expect(seen.bodies.map(({ length }) => length)).toEqual([600_000, 1]);
        expect(heard.bytes).toBeGreaterThan(600_200);
      });

      it('ends the wait of a client that has disconnected', async () => {
        await listen(options);
        const stream = await dial(alpn);
        asked(stream, '/v1/wait');
        await until(bench, () => seen.waiting.size === 1);
        stream.destroy();
        await until(bench, () => seen.gone === 1);
      });

      it('drains: closes idle connections, and answers the others first', async () => {
        await listen(options);
        const idle = asked(await dial(alpn), '/v1/echo');
        const busy = asked(await dial(alpn), '/v1/wait');
        await until(bench, () => seen.waiting.size === 1 && idle.text !== '');
        const drained = listener.drain();
        await until(bench, () => idle.ended);
        for (const wake of seen.waiting) wake();
        await bench.settle(drained);
        await until(bench, () => busy.ended);
        expect(busy.text).toMatch(/^HTTP\/1.1 200 .*"news"$/s);
      });

      it('answers a connection above the limit with 429, and reports it', async () => {
        await listen({ ...options, connectionsPerClientMax: 1 });
        await dial(alpn);
        const refused = hear(await dial(alpn));
        await until(bench, () => refused.ended);
        expect(refused.text).toMatch(/^HTTP\/1.1 429 .*too many concurrent connections/s);
        expect(seen.refusals).toEqual([
          '127.0.0.1: it has 1 connections open already; limits.http_max_conns_per_client allows more',
        ]);
      });
    });

    it('keeps only a few refused connections waiting for their handshake', async () => {
      await listen({ tls, connectionsPerClientMax: 1 });
      const allowed = hear(await dial());
      const refused: ReturnType<typeof hear>[] = [];
      for (let n = 0; n <= REFUSALS_MAX; n += 1) refused.push(hear(await dial()));
      const isOver = (heard: typeof allowed): boolean => heard.ended || isClosed(heard);
      await until(bench, () => refused.some(isOver));
      expect(seen.refusals).toHaveLength(REFUSALS_MAX + 1);
      await until(bench, () => refused.every(isOver));
      expect(isOver(allowed)).toBe(false);
    });

    describe('HTTP/2', () => {
      it('answers, also a HEAD, a large body and an expectation', async () => {
        await listen({ tls });
        const client = await dialHttp2();
        const large = 'x'.repeat(200_000);
        expect(await answer(client, PUT, new Uint8Array(bytes(large)))).toBe(`200 "${large}"`);
        expect(await answer(client, { ...PUT, ':method': 'HEAD' })).toMatch(/^\d+ $/);
        expect(await answer(client, { ...PUT, expect: '100-continue' })).toBe('200 ""');
        expect(await answer(client, { ...PUT, expect: 'more' })).toMatch(/^417 /);
      });

      it('ends the wait of a cancelled request, and takes no half body for a whole', async () => {
        await listen({ tls });
        const client = await dialHttp2();
        const { call } = called(client, get('/v1/wait'), NOTHING);
        called(client, PUT, 'streamed').call.write(bytes('half'));
        await until(bench, () => seen.waiting.size === 1 && seen.begun === 1);
        call.cancel();
        await until(bench, () => seen.gone === 1);
        for (const end of ends.slice(1)) end();
        await until(bench, () => seen.bodies.length === 1);
        expect(seen.bodies).toEqual(['cut off']);
      });

      it('does not let a response that was cut off look complete', async () => {
        await listen({ tls });
        const client = await dialHttp2();
        await expect(answer(client, get('/v1/broken'))).rejects.toThrow('INTERNAL_ERROR');
      });

      it(`takes ${STREAMS_MAX} requests of a connection at once, and then the next`, async () => {
        await listen({ tls });
        const client = await dialHttp2();
        await bench.settle(client.ping());
        const wait = () => called(client, get('/v1/wait'), NOTHING);
        const calls = Array.from({ length: STREAMS_MAX + 10 }, wait);
        await until(bench, () => seen.waiting.size >= STREAMS_MAX);
        // No further request may be taken in this time.
        await bench.settle(client.ping().then(() => pause(bench.world.clock, 20)));
        expect(seen.waiting.size).toBe(STREAMS_MAX);
        await until(bench, () => {
          for (const wake of seen.waiting) wake();
          return calls.every(({ text }) => text === '"news"');
        });
      });

      it('limits the requests of an address over all its connections', async () => {
        await listen({ tls, connectionsPerClientMax: 2 });
        const [one, two] = [await dialHttp2(), await dialHttp2()];
        const max = 2 * STREAMS_PER_ALLOWED_CONNECTION;
        const calls = Array.from({ length: max }, () => called(one, get('/v1/wait'), NOTHING));
        await until(bench, () => seen.waiting.size === max);
        expect(await answer(two, get('/v1/echo'))).toBe(
          '429 Your IP has 100 HTTP/2 requests open already; limits.http_max_conns_per_client allows more\n',
        );
        calls[0]?.call.cancel();
        await until(bench, () => seen.gone === 1);
        await bench.settle(one.ping());
        expect(await answer(two, get('/v1/echo'))).toBe('200 ""');
      });

      it('answers a connection above the limit with 429, and closes it', async () => {
        await listen({ tls, connectionsPerClientMax: 1 });
        await dialHttp2();
        const refused = await dialHttp2();
        expect(await answer(refused, get('/v1/echo'))).toMatch(/^429 .*too many concurrent/);
        await until(bench, () => !refused.usable);
      });

      it('drains: answers open requests, then closes', async () => {
        await listen({ tls });
        const client = await dialHttp2();
        const waiting = called(client, get('/v1/wait'), NOTHING);
        await until(bench, () => seen.waiting.size === 1);
        const drained = listener.drain();
        await until(bench, () => !client.usable);
        for (const wake of seen.waiting) wake();
        await bench.settle(drained);
        await until(bench, () => waiting.text === '"news"');
      });
    });
  });
}
