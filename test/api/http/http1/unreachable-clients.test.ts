/**
 * Goal: a request whose response cannot reach the client is not performed. As in Go's server, a
 * response that fails or closes the connection ends the requests that are pipelined behind it.
 */

import { connect, type Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { Http1Connection } from '../../../../src/api/http/http1/connection.ts';
import { type HttpListener, listenHttp } from '../../../../src/api/http/listen.ts';
import { type HttpAnswer, jsonAnswer, textAnswer } from '../../../../src/api/http/message.ts';
import { RouteTable } from '../../../../src/api/http/router.ts';
import { createNodeWorld } from '../../../../src/world/node/node-world.ts';

const ADDRESS = '127.0.0.1';

async function* broken(): AsyncGenerator<Uint8Array> {
  yield Buffer.from('part');
  throw new Error('the source failed');
}

const ANSWERS: Readonly<Record<string, () => HttpAnswer | Promise<HttpAnswer>>> = {
  '/v1/closing': () => textAnswer(200, 'last', { connection: 'Close' }),
  '/v1/impossible': () => textAnswer(200, 'x', { 'X-Line': 'a\nb' }),
  '/v1/impossible-late': async () => textAnswer(200, 'x', { 'X-Line': 'a\nb' }),
  '/v1/broken': () => ({ ...jsonAnswer(''), body: null, chunks: broken() }),
};

let written = 0;
let server: HttpListener;

beforeAll(async () => {
  const write = async (): Promise<HttpAnswer> => textAnswer(200, `write ${++written}`);
  const routes = Object.entries({ ...ANSWERS, '/v1/write': write });
  server = await listenHttp({
    world: createNodeWorld(),
    at: { address: ADDRESS, port: 0 },
    table: new RouteTable(
      routes.map(([path, handler]) => ({ path, methods: ['GET', 'PUT'], handler })),
    ),
    context: null,
    aclDefaultPolicy: 'allow',
  });
});
afterAll(() => server.close());
beforeEach(() => {
  written = 0;
});

const request = (method: string, path: string): string =>
  `${method} ${path} HTTP/1.1\r\nHost: x\r\n\r\n`;

/** Sends all requests in one packet, and returns all that came back until the end. */
function exchange(requests: string): Promise<string> {
  return new Promise((resolve, reject) => {
    let got = '';
    const client = connect(server.endpoint.port, ADDRESS, () => client.write(requests));
    client.on('data', (bytes) => {
      got += bytes.toString('latin1');
    });
    client.on('error', reject).on('end', () => resolve(got));
  });
}

it.each(Object.keys(ANSWERS))('%s ends the requests behind it, not those before', async (path) => {
  for (const method of ['GET', 'PUT']) {
    written = 0;
    const write = request('PUT', '/v1/write');
    const got = await exchange(write + request(method, path) + write + write);
    expect(written).toBe(1);
    expect(got).toContain('write 1');
  }
});

/** The client is gone: writes to it fail, as the system reports after a reset. */
class ResetSocket extends Duplex {
  override _read(): void {}

  override _write(_chunk: Buffer, _encoding: string, done: (error: Error) => void): void {
    done(new Error('write EPIPE'));
  }
}

it.each(['GET', 'PUT'])('a client that is gone after %s gets no write performed', async (first) => {
  const socket = new ResetSocket();
  const methods: string[] = [];
  const answer = ({ method }: { readonly method: string }): HttpAnswer => {
    methods.push(method);
    return textAnswer(200, 'done');
  };
  const serve = { answer, closing: new AbortController().signal, failed: () => {} };
  const settings = { headerBytesMax: 1_000, dateLine: () => '' };
  new Http1Connection(socket as unknown as Socket, serve, settings);
  const closed = new Promise((resolve) => socket.once('close', resolve));
  socket.push(request(first, '/') + request('PUT', '/').repeat(3));
  await closed;
  expect(methods).toEqual([first]);
});
