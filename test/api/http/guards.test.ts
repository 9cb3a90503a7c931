/** Goal: endpoints that an operator has blocked are blocked in any spelling of the path. */

import { expect, it } from 'vitest';
import { type GuardSettings, httpGuards } from '../../../src/api/http/guards.ts';
import { type HttpAnswer, jsonAnswer } from '../../../src/api/http/message.ts';
import { RouteTable } from '../../../src/api/http/router.ts';
import { serveRequest } from '../../../src/api/http/serve.ts';

const TABLE = new RouteTable<null>(
  ['/v1/catalog/nodes', '/v1/kv/', '/v1/service/'].map((path) => ({
    path,
    methods: ['GET', 'PUT'],
    ...(path === '/v1/kv/' && { meansOddName: async ({ query }) => query.has('exact') }),
    handler: async (request) => jsonAnswer(JSON.stringify(request.path)),
  })),
);

async function ask(
  line: string,
  settings: Partial<GuardSettings>,
  remoteAddress = '10.1.2.3',
): Promise<HttpAnswer> {
  const [method = '', target = ''] = line.split(' ');
  const never = new AbortController().signal;
  return serveRequest(
    {
      method,
      target,
      headers: {},
      remoteAddress,
      signal: never,
      closing: never,
      contentLength: 0,
      body: async () => Buffer.alloc(0),
      chunks: async function* () {},
    },
    TABLE,
    null,
    {
      aclDefaultPolicy: 'allow',
      guards: httpGuards({
        blockEndpoints: [],
        allowWriteFrom: [],
        responseHeaders: {},
        unprintable: 'refused',
        ...settings,
      }),
    },
  );
}

it.each([
  ['GET /v1/catalog/nodes', 403],
  ['GET /v1/catalog%2Fnodes', 403],
  ['OPTIONS /v1/catalog/nodes', 403],
  ['GET //v1/catalog/nodes', 301],
  ['GET /v1/kv/a', 200],
])('blocked endpoints: %s is %d', async (line, status) => {
  const answer = await ask(line, { blockEndpoints: ['/v1/catalog/'] });
  expect(answer.status).toBe(status);
  if (status === 403) expect(answer.body).toBe('Endpoint is blocked by agent configuration');
});

it('blocks a key with an empty part if it blocks the key without it', async () => {
  const line = 'GET /v1/kv/a%2F%2Fb?exact';
  expect((await ask(line, {})).body).toContain('a//b');
  expect((await ask(line, { blockEndpoints: ['/v1/kv/a/b'] })).status).toBe(403);
});

it.each([
  ['PUT', '10.1.2.3', 200],
  ['PUT', '::ffff:10.1.2.3', 200],
  ['PUT', 'fe80::1%eth0', 200],
  ['PUT', '127.0.0.1', 403],
  ['PUT', '', 403],
  ['GET', '127.0.0.1', 200],
])('writes from allowed networks only: %s from "%s" is %d', async (method, from, status) => {
  const allowWriteFrom = ['10.0.0.0/8', 'fe80::/10'];
  const answer = await ask(`${method} /v1/kv/a`, { allowWriteFrom }, from);
  expect(answer.status).toBe(status);
  if (status === 403) expect(answer.body).toBe('Access is restricted');
});

it('every response has the configured headers', async () => {
  const responseHeaders = { 'X-Office': 'north' };
  for (const line of ['GET /v1/kv/a', 'GET /nowhere', 'POST /v1/kv/a', 'OPTIONS /v1/kv/a']) {
    expect((await ask(line, { responseHeaders })).headers).toMatchObject(responseHeaders);
  }
});

it('keys with unprintable characters can be used when the filter is off', async () => {
  const line = 'GET /v1/kv/old%C2%A0key';
  expect((await ask(line, {})).status).toBe(400);
  expect((await ask(line, { unprintable: 'taken' })).body).toBe('"/v1/kv/old\u00a0key"');
});

it('escaped slashes belong to a name, except in keys', async () => {
  const answer = await ask('GET /v1/service/http%3A%2F%2Fa%2Fb%2F', {});
  expect(answer.body).toBe('"/v1/service/http://a/b/"');
  for (const key of ['/a%20b/../c', '%2Fc', 'a%2F..%2Fc']) {
    expect((await ask(`GET /v1/kv/${key}`, {})).headers['Location']).toBe('/v1/kv/c');
  }
});
