/** Goal: everything that is accepted can be read again; too large input is rejected with a text. */

import { afterAll, beforeAll, expect, it } from 'vitest';
import {
  ConfigEntryRequest,
  configEntryRow,
} from '../../../src/model/config-entry/config-entry.ts';
import { CONFIG_ENTRY_APPLY } from '../../../src/rpc/methods/config-entry.ts';
import { any, encode } from '../../../src/wire/msgpack/schema.ts';
import { sendRequest } from '../../replay/client.ts';
import { type BoxedServer, startBoxedServer } from '../../replay/in-process.ts';

let server: BoxedServer;
beforeAll(async () => {
  server = await startBoxedServer();
});
afterAll(() => server.close());

async function ask(method: string, path: string, json?: string) {
  const body = json === undefined ? null : Buffer.from(json);
  const request = { method, path, headers: {}, body, framing: 'length' } as const;
  const { status, body: text } = await sendRequest(server.target.baseUrl, request);
  return { status, text: text.toString() };
}

it.each([60, 64, 100, 500])(
  'a config entry of %d levels from an agent of Consul',
  async (levels) => {
    const config = `${'{"a":'.repeat(levels)}1${'}'.repeat(levels)}`;
    const entry = `{"Kind":"proxy-defaults","Name":"global","Config":${config}}`;
    const Entry = configEntryRow(encode(any, JSON.parse(entry)));
    const request = { ...ConfigEntryRequest.zero(), Kind: Entry.Kind, Op: 'upsert', Entry };
    expect(await server.rpc.call(CONFIG_ENTRY_APPLY, request)).toBe(true);
    const read = await ask('GET', '/v1/config/proxy-defaults/global');
    expect(read.status).toBe(200);
    expect(read.text).toContain(config);
  },
);

it.each([
  [32, 200],
  [33, 400],
  [600, 400],
])('a config entry of %d levels from a client: %d', async (levels, status) => {
  const config = `${'{"a":'.repeat(levels)}1${'}'.repeat(levels)}`;
  const entry = `{"Kind":"proxy-defaults","Name":"global","Config":${config}}`;
  expect((await ask('PUT', '/v1/config', entry)).status).toBe(status);
});

it.each([
  [128, 200],
  [129, 413],
])('a transaction of %d operations: %d', async (count, status) => {
  const set = (at: number) => `{"KV":{"Verb":"set","Key":"t${at}","Value":"MQ=="}}`;
  const answer = await ask(
    'PUT',
    '/v1/txn',
    `[${Array.from({ length: count }, (_, at) => set(at))}]`,
  );
  expect(answer.status).toBe(status);
});

it('a query with thousands of parameters', async () => {
  const many = Array.from({ length: 5_000 }, (_, at) => `p${at}`).join('&');
  expect((await ask('GET', `/v1/catalog/nodes?${many}`)).status).toBe(200);
});
