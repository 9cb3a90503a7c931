/** Goal: how long the server waits for a client, and that the client can read its response. */

import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { Http1Connection } from '../../../../src/api/http/http1/connection.ts';
import { textAnswer } from '../../../../src/api/http/message.ts';

const server = createServer({ allowHalfOpen: true });
let client: Socket;
let connection: Http1Connection;

beforeEach(async () => {
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  client = connect((server.address() as AddressInfo).port, '127.0.0.1');
  const [socket] = (await once(server, 'connection')) as [Socket];
  const serve = {
    answer: () => textAnswer(413, 'too large'),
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
  connection.refuseLateHead();
  client.write('GET / HTTP/1.1\r\nHost');
  await expect
    .poll(() => {
      connection.refuseLateHead();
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
