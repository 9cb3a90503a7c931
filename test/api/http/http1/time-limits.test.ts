/** Goal: how long the server waits for a client, and that the client can read its response. */

import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { Http1Connection } from '../../../../src/api/http/http1/connection.ts';
import { DEFAULT_TIMEOUTS, intervalOf } from '../../../../src/api/http/http1/time-limits.ts';
import { textAnswer } from '../../../../src/api/http/message.ts';

const server = createServer({ allowHalfOpen: true });
let client: Socket;
let accepted: Socket;
let connection: Http1Connection;

beforeEach(async () => {
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  client = connect((server.address() as AddressInfo).port, '127.0.0.1');
  const [socket] = (await once(server, 'connection')) as [Socket];
  accepted = socket;
  const serve = {
    answer: ({ target }: { target: string }) =>
      target === '/wait' ? new Promise<never>(() => {}) : textAnswer(413, 'too large'),
    closing: new AbortController().signal,
    failed: () => {},
  };
  const settings = { headerBytesMax: 1_000, dateLine: () => '' };
  connection = new Http1Connection(socket, serve, settings);
});
afterEach(() => {
  client.destroy();
  server.close();
});

/** All bytes until the server closes; rejects when the connection is reset. */
async function heard(): Promise<string> {
  let text = '';
  for await (const chunk of client) text += chunk;
  return text;
}

it('an incomplete head is rejected after a timeout', async () => {
  connection.enforce(DEFAULT_TIMEOUTS, intervalOf(DEFAULT_TIMEOUTS));
  client.write('GET / HTTP/1.1\r\nHost');
  await expect
    .poll(() => {
      connection.enforce(DEFAULT_TIMEOUTS, intervalOf(DEFAULT_TIMEOUTS));
      return client.bytesRead;
    })
    .toBeGreaterThan(0);
  expect(await heard()).toBe('HTTP/1.1 408 Request Timeout\r\nConnection: close\r\n\r\n');
});

it('a client that is still sending a rejected body can read the response', async () => {
  client.write('PUT / HTTP/1.1\r\nHost: x\r\nConnection: close\r\nContent-Length: 9000000\r\n\r\n');
  client.write(Buffer.alloc(9_000_000));
  expect(await heard()).toMatch(/^HTTP\/1\.1 413 [\s\S]*\r\n\r\ntoo large$/);
});

const NO_LIMITS = { idle: 0, head: 0, body: 0, answer: 0 };
const PHASES = [
  ['idle', 'GET / HTTP/1.1\r\nHost: x\r\n\r\n', /too large$/],
  ['head', 'GET / HTTP/1.1\r\n', /^HTTP\/1.1 408 /],
  ['body', 'PUT /wait HTTP/1.1\r\nHost: x\r\nContent-Length: 9\r\n\r\n1', /^HTTP\/1.1 408 /],
  ['answer', 'GET /wait HTTP/1.1\r\nHost: x\r\n\r\n', /^$/],
] as const;

it.each(PHASES)('the phase %s ends at its own limit, and at no other', async (phase, sent, got) => {
  client.write(sent);
  await once(accepted, 'data');
  await expect.poll(() => accepted.writableLength).toBe(0);
  const others = { idle: 1, head: 1, body: 1, answer: 1, [phase]: 0 };
  for (let round = 0; round < 3; round += 1) connection.enforce(others, 100);
  connection.enforce({ ...NO_LIMITS, [phase]: 400 }, 100);
  expect(accepted.writable).toBe(true);
  connection.enforce({ ...NO_LIMITS, [phase]: 400 }, 100);
  expect(await heard()).toMatch(got);
});

it('a connection that is used between two intervals is not idle', async () => {
  for (let round = 0; round < 4; round += 1) {
    client.write('GET / HTTP/1.1\r\nHost: x\r\n\r\n');
    await once(client, 'data');
    connection.enforce({ ...NO_LIMITS, idle: 100 }, 100);
  }
  expect(accepted.writable).toBe(true);
});
