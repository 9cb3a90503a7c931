/** Goal: blocking queries find an index in every response, and wake only for their own changes. */

import { afterAll, beforeAll, expect, it } from 'vitest';
import { sendRequest } from '../../replay/client.ts';
import { type BoxedServer, startBoxedServer } from '../../replay/in-process.ts';

let server: BoxedServer;
beforeAll(async () => {
  server = await startBoxedServer();
});
afterAll(() => server.close());

function ask(path: string, method = 'GET', headers: Readonly<Record<string, string>> = {}) {
  const body = method === 'PUT' ? Buffer.from('1') : null;
  return sendRequest(server.target.baseUrl, { method, path, headers, body, framing: 'length' });
}

it.each([
  '/v1/coordinate/node/none',
  '/v1/query/11111111-2222-3333-4444-555555555555',
  '/v1/query/none/execute',
])('%s has an index with its 404, for clients that accept gzip', async (path) => {
  const packed = await ask(path, 'GET', { 'Accept-Encoding': 'gzip' });
  expect([packed.status, Number(packed.headers.get('x-consul-index')) > 0]).toEqual([404, true]);
  expect((await ask(path)).headers.has('x-consul-index')).toBe(false);
});

it.each(['app/leader', 'app/none/?recurse'])(
  'a query for %s, which does not exist, waits while keys elsewhere change',
  async (key) => {
    for (const other of ['app/a', 'other/a']) await ask(`/v1/kv/${other}`, 'PUT');
    const index = (await ask(`/v1/kv/${key}`)).headers.get('x-consul-index');
    const more = `${key.includes('?') ? '&' : '?'}index=${index}`;
    const waiting = ask(`/v1/kv/${key}${more}&wait=10s`);
    let woken = false;
    void waiting.then(() => {
      woken = true;
    });
    // The response to a write is sent after those to the queries that it wakes.
    for (const other of ['other/a', 'other/b', 'third']) await ask(`/v1/kv/${other}`, 'PUT');
    await ask('/v1/status/leader');
    expect(woken).toBe(false);
    await ask(`/v1/kv/${key.replace('?recurse', 'x')}`, 'PUT');
    expect((await waiting).status).toBe(200);
  },
);
