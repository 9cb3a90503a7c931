/** Goal: what all responses have in common, over a real socket. */

import { connect } from 'node:net';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type HttpListener, listenHttp } from '../../../src/api/http/listen.ts';
import { emptyAnswer, HttpError, jsonAnswer } from '../../../src/api/http/message.ts';
import { type Route, RouteTable } from '../../../src/api/http/router.ts';
import { createNodeWorld } from '../../../src/world/node/node-world.ts';
import { sendRequest } from '../../replay/client.ts';

const aborted: string[] = [];

async function* listChunks(broken: boolean): AsyncGenerator<Uint8Array> {
  yield Buffer.from('[{"a":"ä"}');
  if (broken) throw new Error('cannot be read');
  yield Buffer.from(',2');
  yield Buffer.from(']');
}

const ROUTES: readonly Route<null>[] = [
  { path: '/v1/thing', methods: ['GET', 'PUT'], handler: async () => jsonAnswer('{"a":[1]}') },
  { path: '/v1/large', methods: ['GET'], handler: async () => jsonAnswer(`"${'x'.repeat(2000)}"`) },
  {
    path: '/v1/long',
    methods: ['GET'],
    handler: async ({ query }) => ({
      ...jsonAnswer(''),
      body: null,
      chunks: listChunks(query.has('broken')),
    }),
  },
  {
    path: '/v1/below/',
    methods: ['GET'],
    handler: async ({ path, query }) => jsonAnswer(JSON.stringify([path, query.all('q')])),
  },
  {
    path: '/v1/denied',
    methods: ['GET'],
    handler: async () => {
      throw new Error('rpc error making call: Permission denied');
    },
  },
  {
    path: '/v1/broken',
    methods: ['GET'],
    handler: async () => {
      throw new Error('No cluster leader');
    },
  },
  {
    path: '/v1/refused',
    methods: ['GET'],
    handler: async () => {
      throw new HttpError(400, 'Missing thing', { 'X-Consul-Index': '7' });
    },
  },
  {
    path: '/v1/echo',
    methods: ['PUT'],
    handler: async (http) => ({ ...emptyAnswer(), body: await http.body() }),
  },
  {
    path: '/v1/wait',
    methods: ['GET'],
    handler: ({ signal }) =>
      new Promise((_resolve, reject) => {
        signal.addEventListener('abort', () => {
          aborted.push(String(signal.reason));
          reject(signal.reason);
        });
      }),
  },
];

let door: HttpListener;

beforeAll(async () => {
  door = await listenHttp({
    world: createNodeWorld(),
    at: { address: '127.0.0.1', port: 0 },
    table: new RouteTable(ROUTES),
    context: null,
    aclDefaultPolicy: 'allow',
    connectionsPerClientMax: 20,
  });
});
afterAll(() => door.close());

function ask(path: string, method = 'GET', headers: Readonly<Record<string, string>> = {}) {
  const url = `http://127.0.0.1:${door.endpoint.port}`;
  return sendRequest(url, { method, path, headers, body: null, framing: 'length' });
}

describe('the HTTP server', () => {
  it.each([
    ['GET', '/v1/nope', 404, ''],
    ['GET', '/v1/denied', 403, 'rpc error making call: Permission denied'],
    ['GET', '/v1/broken', 500, 'No cluster leader'],
    ['GET', '/v1/refused', 400, 'Missing thing'],
    ['POST', '/v1/thing', 405, 'method POST not allowed'],
    ['HEAD', '/v1/thing', 405, ''],
    ['OPTIONS', '/v1/thing', 200, ''],
    ['GET', '/v1/thing?x=%zz', 500, ''],
    ['GET', '/v1/thing%00', 400, ''],
    ['GET', '/v1/thing%FF', 400, 'Bad request: the path is not UTF-8'],
    ['GET', '/v1/below', 301, '<a href="/v1/below/">Moved Permanently</a>.\n\n'],
    ['PUT', '/v1//thing', 301, ''],
    ['GET', '/v1/below/a%2Fb%20c?q=1&q=a+b', 200, '["/v1/below/a/b c",["1","a b"]]'],
    ['GET', '/v1/thing?pretty', 200, '{\n    "a": [\n        1\n    ]\n}\n'],
  ])('%s %s is %d', async (method, path, status, body) => {
    const answer = await ask(path, method);
    expect([answer.status, answer.body.toString()]).toEqual([status, body]);
  });

  it('lists the allowed methods, OPTIONS first', async () => {
    expect((await ask('/v1/thing', 'POST')).headers.get('allow')).toBe('OPTIONS,GET,PUT');
  });

  it.each([
    ['x-consul-default-acl-policy', 'allow'],
    ['vary', 'Accept-Encoding'],
  ])('sends %s on known routes only', async (header, value) => {
    expect((await ask('/v1/broken')).headers.get(header)).toBe(value);
    expect((await ask('/v1/nope')).headers.has(header)).toBe(false);
  });

  it('sets no time limit for persistent connections', async () => {
    const { headers } = await ask('/v1/thing', 'GET', { Connection: 'keep-alive' });
    expect(headers.get('connection')).toBe('keep-alive');
    expect(headers.get('keep-alive')).toBeUndefined();
  });

  it('keeps the headers that go with an error', async () => {
    expect((await ask('/v1/refused')).headers.get('x-consul-index')).toBe('7');
  });

  it('sends streamed JSON like any other, and aborts the response when that fails', async () => {
    expect((await ask('/v1/long')).body.toString()).toBe('[{"a":"ä"},2]');
    const pretty = await ask('/v1/long?pretty', 'GET', { 'Accept-Encoding': 'gzip' });
    expect(pretty.headers.get('content-encoding')).toBe('gzip');
    expect(pretty.body.toString()).toBe('[\n    {\n        "a": "ä"\n    },\n    2\n]\n');
    await expect(ask('/v1/long?broken')).rejects.toThrow();
  });

  it('compresses large responses for clients that accept it', async () => {
    const accepts = { 'Accept-Encoding': 'deflate, gzip' };
    const packed = await ask('/v1/large', 'GET', accepts);
    expect(packed.headers.get('content-encoding')).toBe('gzip');
    expect(packed.json).toBe('x'.repeat(2000));
    expect((await ask('/v1/thing', 'GET', accepts)).headers.has('content-encoding')).toBe(false);
    const refuses = { 'Accept-Encoding': 'gzip;q=0' };
    expect((await ask('/v1/large', 'GET', refuses)).headers.has('content-encoding')).toBe(false);
  });

  it('aborts a waiting handler when its client disconnects', async () => {
    const client = connect(door.endpoint.port, '127.0.0.1');
    await new Promise((resolve) => client.once('connect', resolve));
    client.write('GET /v1/wait HTTP/1.1\r\nHost: x\r\n\r\n');
    await ask('/v1/thing');
    client.destroy();
    await expect.poll(() => aborted).toEqual(['Error: client disconnected']);
  });

  it('rejects connections of one address beyond the limit, with a text', async () => {
    const clients = Array.from({ length: 21 }, () => connect(door.endpoint.port, '127.0.0.1'));
    const last = clients.at(-1);
    const heard = await new Promise<string>((resolve) => {
      for (const client of clients) {
        client.on('error', () => {});
        client.on('data', (chunk) => resolve(chunk.toString()));
      }
    });
    expect(last).toBeDefined();
    expect(heard).toContain('429 Too Many Requests');
    expect(heard).toContain('Your IP is issuing too many concurrent connections');
    for (const client of clients) client.destroy();
  });
});
