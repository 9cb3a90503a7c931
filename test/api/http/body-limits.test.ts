/** Bodies that are too large are rejected before they are sent, also with Expect: 100-continue. */

import { connect } from 'node:net';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { KV_VALUE_BYTES_DEFAULT_MAX } from '../../../src/api/http/context.ts';
import { JSON_BYTES_MAX } from '../../../src/api/http/exchange.ts';
import { type BoxedServer, startBoxedServer } from '../../replay/in-process.ts';

let server: BoxedServer;
beforeAll(async () => {
  server = await startBoxedServer();
});
afterAll(() => server.close());

const REFUSED = 'HTTP/1.1 413 Payload Too Large';

/** The response to a head, and to a body that is sent after the first response byte. */
async function answersTo(head: string, body = ''): Promise<string> {
  const { port, hostname } = new URL(server.target.baseUrl);
  const client = connect(Number(port), hostname);
  client.write(`${head}\r\nHost: x\r\nConnection: close\r\n\r\n`);
  let text = '';
  for await (const chunk of client) {
    if (text === '' && body !== '') client.write(body);
    text += chunk;
  }
  return text;
}

it('a value is rejected by its length alone, also with Expect: 100-continue', async () => {
  const length = KV_VALUE_BYTES_DEFAULT_MAX + 1;
  for (const expect100 of ['', '\r\nExpect: 100-continue']) {
    const answer = await answersTo(
      `PUT /v1/kv/large HTTP/1.1\r\nContent-Length: ${length}${expect100}`,
    );
    expect(answer.startsWith(REFUSED)).toBe(true);
    expect(answer).toContain(
      `Request body(${length} bytes) too large, max size: ${KV_VALUE_BYTES_DEFAULT_MAX} bytes. ` +
        'See https://www.consul.io/docs/agent/options.html#kv_max_value_size.',
    );
  }
});

it('a client with Expect: 100-continue may send when the body is read', async () => {
  const head = 'PUT /v1/kv/small HTTP/1.1\r\nContent-Length: 5\r\nExpect: 100-continue';
  const answer = await answersTo(head, 'value');
  expect(answer).toMatch(/^HTTP\/1\.1 100 Continue\r\n\r\nHTTP\/1\.1 200 OK[\s\S]*\r\n\r\ntrue$/);
});

it('a single huge registration is rejected', async () => {
  const length = JSON_BYTES_MAX + 1;
  for (const path of ['/v1/catalog/register', '/v1/config']) {
    const answer = await answersTo(`PUT ${path} HTTP/1.1\r\nContent-Length: ${length}`);
    expect(answer.startsWith(REFUSED)).toBe(true);
    expect(answer).toContain(
      `Request body(${length} bytes) too large, max size: ${JSON_BYTES_MAX} bytes`,
    );
  }
});
