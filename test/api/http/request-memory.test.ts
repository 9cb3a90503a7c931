/** Goal: all open requests share one limit, at which large ones end and small ones are served. */

import { once } from 'node:events';
import http2 from 'node:http2';
import { connect, type Socket } from 'node:net';
import * as fc from 'fast-check';
import { afterEach, expect, it } from 'vitest';
import { PACKED_RESPONSES_MAX } from '../../../src/api/http/exchange.ts';
import { type HttpListener, listenHttp } from '../../../src/api/http/listen.ts';
import { listAnswer } from '../../../src/api/http/long-list.ts';
import { jsonAnswer, textAnswer } from '../../../src/api/http/message.ts';
import { REQUEST_BYTES, RequestMemory } from '../../../src/api/http/request-memory.ts';
import { type Route, RouteTable } from '../../../src/api/http/router.ts';
import { str } from '../../../src/model/json/output.ts';
import { createNodeWorld } from '../../../src/world/node/node-world.ts';
import { testCa, testCertificate } from '../../support/protocols/tls-files.ts';
import { WorkingClock } from '../../support/world/working-clock.ts';

const LIMIT = 2 * 1024 * 1024;

it('never holds more than its limit, counts exactly, and never refuses a small request', async () => {
  const amounts = fc.oneof(fc.nat(65_535), fc.nat(2 * LIMIT));
  const property = fc.property(
    fc.array(fc.tuple(fc.nat(20), amounts), { size: 'medium' }),
    (steps) => {
      const memory = new RequestMemory(() => {}, LIMIT);
      const open = new Map<number, { hold(bytes: number): boolean; bytes: number }>();
      for (const [id, bytes] of steps) {
        const one = open.get(id) ?? { ...memory.share('', () => open.delete(id)), bytes: 0 };
        open.set(id, one);
        if (one.hold(bytes)) one.bytes = bytes;
        else expect(bytes).toBeGreaterThan(65_535);
        expect(memory.bytes).toBe([...open.values()].reduce((sum, held) => sum + held.bytes, 0));
        expect(memory.bytes).toBeLessThanOrEqual(LIMIT);
      }
    },
  );
  await fc.assert(property, { seed: 1 });
});

it.each([
  ['a token from many addresses', (at: number) => `10.0.0.${at % 250}`, 'guest'],
  ['an address', () => '10.0.0.1', ''],
])('the small requests of %s end only each other', (_, addressOf, guest) => {
  const memory = new RequestMemory(() => {}, LIMIT);
  const ended = new Set<string>();
  const wait = (address: string, token: string, bytes: number): void => {
    const share = memory.share(address, () => ended.add(token));
    expect(share.hold(bytes)).toBe(true);
    share.noteToken(token);
  };
  for (let at = 0; at < 20; at++) wait('127.0.0.1', 'gateway', 3 * REQUEST_BYTES);
  for (let at = 0; at < 1_000; at++) wait(addressOf(at), guest, REQUEST_BYTES);
  expect([...ended]).toEqual([guest]);
});

let waiting = 0;
const ROUTES: readonly Route<null>[] = [
  {
    path: '/v1/size',
    methods: ['GET', 'PUT'],
    handler: async (http) => textAnswer(200, `${(await http.body()).length}`),
  },
  {
    path: '/v1/upload',
    methods: ['PUT'],
    async handler(http) {
      let size = 0;
      for await (const chunk of http.chunks()) size += chunk.length;
      return textAnswer(200, `${size}`);
    },
  },
  {
    path: '/v1/list',
    methods: ['GET'],
    handler(http) {
      async function* stall(): AsyncGenerator<Uint8Array> {
        yield Buffer.from('[');
        await once(http.signal, 'abort');
      }
      if (http.query.has('uncounted')) return { ...jsonAnswer(''), body: null, chunks: stall() };
      const list = listAnswer(str, Array(1_000).fill('a'.repeat(1_000)), {}, new WorkingClock());
      return { ...list, chunks: stall() };
    },
  },
  {
    path: '/v1/wait',
    methods: ['GET'],
    async handler(http) {
      http.hold?.(Number(http.query.get('bytes')));
      waiting += 1;
      await once(http.signal, 'abort');
      waiting -= 1;
      return textAnswer(200, 'gone');
    },
  },
];

let server: HttpListener;
let memory: RequestMemory;
const sockets: { destroy(): void }[] = [];

async function listen(over: 'plain' | 'tls'): Promise<void> {
  memory = new RequestMemory(() => {}, LIMIT);
  const identity = testCertificate('localhost');
  const tls = () =>
    ({
      caPem: [],
      identity,
      clientCertificate: 'none',
      minVersion: 'TLSv1.2',
      handshakeTimeoutMs: 60_000,
    }) as const;
  server = await listenHttp({
    ...{ world: createNodeWorld(), at: { address: '127.0.0.1', port: 0 }, context: null, memory },
    table: new RouteTable(ROUTES),
    aclDefaultPolicy: 'allow',
    hasOwnTurns: (token) => token === 'valid',
    ...(over === 'tls' && { tls }),
  });
}

afterEach(async () => {
  if (sockets.length === 0) return;
  for (const socket of sockets.splice(0)) socket.destroy();
  await server.close();
  await expect.poll(() => [memory.bytes, waiting]).toEqual([0, 0]);
});

/** Resolves with the first bytes of the response. */
async function send(line: string, rest = '\r\n'): Promise<string> {
  const socket: Socket = connect(server.endpoint.port, '127.0.0.1').on('error', () => {});
  sockets.push(socket);
  socket.write(`${line} HTTP/1.1\r\nHost: x\r\n${rest}`);
  return new Promise((resolve) => socket.once('data', (bytes) => resolve(`${bytes}`)));
}

const body = (length: number, letter = 'a'): string =>
  `Content-Length: ${length}\r\n\r\n${letter.repeat(length)}`;

it.each([
  ['a head that has not ended', `X: ${'a'.repeat(100_000)}`],
  ['a body that has not ended', body(3_000_000).slice(0, -1)],
  ['a body in single bytes', `Transfer-Encoding: chunked\r\n\r\n${'1\r\na\r\n'.repeat(20_000)}`],
  ['a body of many objects', body(20_000, '{')],
])('refuses %s that takes too much, and says what to do', async (_, rest) => {
  await listen('plain');
  expect(await send('PUT /v1/size', rest)).toMatch(/^HTTP\/1.1 429 .*--max-old-space-size/s);
});

it('ends a large request for a small one, and refuses another large one', async () => {
  await listen('plain');
  const large = send(`GET /v1/wait?bytes=${LIMIT - 2 * REQUEST_BYTES - 1_000}`);
  await expect.poll(() => waiting).toBe(1);
  expect(await send(`GET /v1/wait?bytes=${LIMIT / 2}`)).toMatch(/^HTTP\/1.1 429 /);
  expect(await send('GET /v1/size')).toMatch(/^HTTP\/1.1 200 /);
  expect(await large).toMatch(/^HTTP\/1.1 429 /);
  await expect.poll(() => waiting).toBe(0);
});

it.each(['', 'invented'])(
  'large requests with the token "%s" give way to a valid one',
  async (token) => {
    await listen('plain');
    const wait = (bytes: number, sent: string) => send(`GET /v1/wait?bytes=${bytes}&token=${sent}`);
    const others = Array.from({ length: 9 }, () => wait(LIMIT / 10, token));
    await expect.poll(() => waiting).toBe(9);
    expect(await send('PUT /v1/size?token=valid', body(200_000))).toMatch(/200000$/);
    expect(await Promise.race(others)).toMatch(/^HTTP\/1.1 429 /);
    const known = wait(0.9 * LIMIT, 'valid');
    await Promise.all(others);
    expect(await Promise.race([known, wait(LIMIT / 5, token).then(() => 'refused')])).toBe(
      'refused',
    );
  },
);

it('counts nothing of a large request after its response, nor an upload that has been read', async () => {
  await listen('plain');
  expect(await send(`PUT /v1/size?${'a'.repeat(20_000)}`, body(100_000))).toMatch(/100000$/);
  expect(await send('PUT /v1/upload', body(3 * LIMIT))).toMatch(`${3 * LIMIT}`);
  await expect.poll(() => memory.bytes).toBeLessThan(3 * REQUEST_BYTES);
});

it('counts requests over HTTP/2 too', async () => {
  await listen('tls');
  const session = http2.connect(`https://127.0.0.1:${server.endpoint.port}`, {
    ca: testCa.certPem,
    servername: 'localhost',
  });
  sockets.push(session.on('error', () => {}));
  const status = async (path: string, sent?: string) => {
    const stream = session.request({ ':path': path, ':method': sent ? 'PUT' : 'GET' });
    if (sent) stream.end(sent);
    const [head] = await once(stream.resume(), 'response');
    return head[':status'];
  };
  const large = status(`/v1/wait?bytes=${LIMIT - 3 * REQUEST_BYTES}`);
  await expect.poll(() => waiting).toBe(1);
  expect([await status('/v1/size', 'a'), await large]).toEqual([200, 429]);
  expect(await status(`/v1/size?${'a'.repeat(50_000)}`)).toBe(429);
  expect(await status('/v1/size', '{'.repeat(20_000))).toBe(429);
  const anonymous = status(`/v1/wait?bytes=${0.45 * LIMIT}`);
  await expect.poll(() => waiting).toBe(1);
  expect(await status('/v1/size?token=valid', 'a'.repeat(250_000))).toBe(200);
  expect(await anonymous).toBe(429);
  await expect.poll(() => memory.bytes).toBe(REQUEST_BYTES);
});

it('counts the long lists that wait for their clients, and serves a small request beside them', async () => {
  await listen('plain');
  const statuses = new Set<string>();
  for (let at = 0; at < 20; at++) statuses.add((await send('GET /v1/list')).slice(9, 12));
  expect([...statuses]).toEqual(['200', '429']);
  expect(await send('GET /v1/size')).toMatch(/^HTTP\/1.1 200 /);
});

it('compresses only a limited number of long responses at once', async () => {
  await listen('plain');
  const heads = await Promise.all(
    Array.from({ length: PACKED_RESPONSES_MAX + 1 }, () =>
      send('GET /v1/list?uncounted', 'Accept-Encoding: gzip\r\n\r\n'),
    ),
  );
  expect(heads.filter((head) => !head.includes('gzip'))).toEqual([
    expect.stringContaining('200 OK'),
  ]);
});
