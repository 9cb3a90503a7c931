/** Goal: handlers get what has changed, and the only effect of an error is a log line. */

import { createServer, type IncomingHttpHeaders, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { readWatch } from '../../../src/agent/watch/definition.ts';
import { handleNews } from '../../../src/agent/watch/handle.ts';
import { createMemoryLog } from '../../../src/world/log/log.ts';
import { createNodeWorld } from '../../../src/world/node/node-world.ts';

const NEWS = { index: '7', json: '{"Key":"ä"}' };

let server: Server;
let got: { headers: IncomingHttpHeaders; method: string | undefined; body: string }[] = [];
beforeEach(async () => {
  got = [];
  server = createServer((request, response) => {
    let body = '';
    request.on('data', (chunk: Buffer) => {
      body += chunk.toString();
    });
    request.on('end', () => {
      got.push({ headers: request.headers, method: request.method, body });
      response.statusCode = request.url === '/no' ? 500 : 200;
      if (request.url !== '/never') response.end('thanks');
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
});
afterEach(() => {
  server.closeAllConnections();
  server.close();
});

async function handle(parameters: object): Promise<readonly string[]> {
  const log = createMemoryLog();
  const watch = readWatch({ type: 'key', key: 'ä', ...parameters });
  await handleNews(watch, NEWS, { world: createNodeWorld(), log }, new AbortController().signal);
  return log.lines.map(({ level, fields }) => `${level} ${fields['output'] ?? fields['error']}`);
}

const byHttp = (path: string, more: object = {}) => ({
  handler_type: 'http',
  http_handler_config: {
    path: `http://127.0.0.1:${(server.address() as AddressInfo).port}${path}`,
    ...more,
  },
});

it('a server gets the JSON, its index and the configured headers', async () => {
  const lines = await handle(byHttp('/', { method: 'PUT', header: { 'x-a': ['1', '2'] } }));
  expect(lines).toEqual(['debug thanks']);
  expect(got).toMatchObject([
    {
      method: 'PUT',
      body: '{"Key":"ä"}\n',
      headers: { 'x-consul-index': '7', 'content-type': 'application/json', 'x-a': '1, 2' },
    },
  ]);
});

it('the user and password of the URL are sent unless a header replaces them, and are not logged', async () => {
  const path = byHttp('/no').http_handler_config.path.replace('//', '//ann:s3cret%40@');
  const log = createMemoryLog();
  for (const header of [{}, { authorization: ['Bearer b'] }]) {
    const watch = readWatch({ type: 'nodes', ...byHttp('', { path, header }) });
    await handleNews(watch, NEWS, { world: createNodeWorld(), log }, new AbortController().signal);
  }
  expect(got.map(({ headers }) => headers.authorization)).toEqual([
    `Basic ${btoa('ann:s3cret@')}`,
    'Bearer b',
  ]);
  expect(log.lines[0]?.fields['watch']).toBe(path.replace('s3cret%40', '***'));
});

it.each([
  ['ann:p%E4ss', 'ann:p\xe4ss', 'ann'],
  ['ann:100%', 'ann:100%', 'ann'],
  ['ann:p@ss', 'ann:p@ss', 'ann'],
  ['ann@example.com:pass', 'ann@example.com:pass', 'ann@example.com'],
])(
  '%s in the URL is sent byte by byte, and its password is not logged',
  async (written, sent, user) => {
    const pathWith = (pair: string) =>
      byHttp('/no').http_handler_config.path.replace('//', `//${pair}@`);
    const log = createMemoryLog();
    const watch = readWatch({ type: 'nodes', ...byHttp('', { path: pathWith(written) }) });
    await handleNews(watch, NEWS, { world: createNodeWorld(), log }, new AbortController().signal);
    expect(got.map(({ headers }) => headers.authorization)).toEqual([`Basic ${btoa(sent)}`]);
    expect(log.lines[0]?.fields['watch']).toBe(pathWith(`${user}:***`));
  },
);

it('a program gets the JSON and its index', async () => {
  expect(await handle({ handler: 'cat; echo $CONSUL_INDEX' })).toEqual(['debug {"Key":"ä"}\n7\n']);
});

it.each([
  [() => byHttp('/no'), '500 Internal Server Error: thanks'],
  [() => byHttp('/never', { timeout: '100ms' }), 'no answer in 100 ms'],
  [() => ({ handler: 'echo why; exit 2' }), 'exit status 2: why'],
  [() => ({ args: ['/nowhere'] }), 'no such file or directory'],
])('a failure is logged: %#', async (parameters, text) => {
  const [line = '', ...more] = await handle(parameters());
  expect(more).toEqual([]);
  expect(line).toMatch(/^error /);
  expect(line).toContain(text);
});
