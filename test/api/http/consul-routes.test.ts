/**
 * Goal: every route of Consul exists with its methods, and each parameter that a client may send has
 * an effect there, or is refused or warned about by name.
 */

import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import type { HttpContext } from '../../../src/api/http/context.ts';
import { Query } from '../../../src/api/http/query.ts';
import { API_ROUTES, HTTP_ROUTE_TABLE } from '../../../src/api/http/routes.ts';
import { type AclAgent, answerOf, ROOT, startAclAgent } from '../../support/acl/acl-agent.ts';

const IGNORED = 'X-Mobius-Ignored-Parameters';

const ROUTES = readFileSync(new URL('fixtures/consul-routes.txt', import.meta.url), 'utf8')
  .split('\n')
  .filter((line) => line !== '' && !line.startsWith('#'))
  .map((line) => {
    const [[path = '', ...methods] = [], own = []] = line
      .split(' ? ')
      .map((part) => part.split(' '));
    return { path, methods, own };
  });

/** What Go's client adds to any request. Handlers read these together, so an effect must be seen. */
const COMMON = {
  dc: 'other',
  datacenter: 'other',
  stale: '',
  consistent: '',
  cached: '',
  max_stale: '1s',
  index: '1',
  wait: '1s',
  near: 'one',
  'node-meta': 'a:b',
  filter: 'Nope == 1',
  cas: '1',
  ns: 'other',
  partition: 'other',
  peer: 'other',
  'sameness-group': 'other',
  'merge-central-config': '',
  unknown: '',
};
/** Parameters without which a route does nothing. */
const REQUIRED: Readonly<Record<string, string>> = {
  '/v1/internal/ui/exported-services': 'peer=other',
  '/v1/agent/maintenance': 'enable=false',
  '/v1/agent/service/maintenance/': 'enable=false',
  '/v1/connect/intentions/check': 'source=a&destination=b',
  '/v1/connect/intentions/exact': 'source=a&destination=b',
  '/v1/connect/intentions/match': 'by=source&name=a',
  '/v1/internal/ui/service-topology/': 'kind=',
  '/v1/operator/raft/peer': 'id=a',
  '/v1/agent/service/': 'hash=a',
  '/v1/agent/connect/ca/leaf/': 'wait=1s',
  '/v1/agent/connect/ca/roots': 'wait=1s',
  '/v1/event/list': 'wait=1s',
};
const BODIES: Readonly<Record<string, unknown>> = {
  '/v1/agent/service/register': { Name: 'web' },
  '/v1/config': { Kind: 'service-defaults', Name: 'web' },
  '/v1/internal/acl/authorize': [],
  '/v1/txn': [{ KV: { Verb: 'get', Key: 'web' } }],
};
/** The rest of a path, if it is not `web`. */
const NAMES: Readonly<Record<string, string>> = {
  'GET /v1/config/': 'service-defaults',
  'DELETE /v1/config/': 'service-defaults/web',
  'GET /v1/query/': 'web/execute',
  'GET /v1/connect/intentions/': ROOT,
  'GET /v1/health/state/': 'any',
};

let agent: AclAgent;
beforeAll(async () => {
  agent = await startAclAgent();
  await agent.ask('PUT', '/v1/agent/service/register', { token: ROOT, body: { Name: 'web' } });
  await agent.ask('PUT', '/v1/kv/web', { token: ROOT, body: '1' });
});
afterAll(() => agent.stop());

/** The answer, and what the handler has asked of servers. Writes do not get there. */
async function outcome(method: string, path: string, parameter: string) {
  const calls: unknown[] = [];
  const real = agent.running.context;
  const stopped = (...asked: unknown[]): Promise<never> => {
    calls.push(asked[0]);
    return Promise.reject(new Error('stopped'));
  };
  const context: HttpContext = {
    ...real,
    agent: { ...real.agent, leave: stopped, reload: stopped, join: stopped, forceLeave: stopped },
    snapshots: { exchange: stopped },
    rpc: {
      call: (called, request, signal) => {
        const waits = (request as { readonly MinQueryIndex?: number }).MinQueryIndex;
        if (waits || (method !== 'GET' && !path.includes('discovery-chain')))
          return stopped(request);
        calls.push(request);
        return real.rpc.call(called, request, signal);
      },
    },
  };
  const name = path.endsWith('/') ? (NAMES[`${method} ${path}`] ?? 'web') : '';
  const target = `${path}${name}?${parameter}&${REQUIRED[path] ?? ''}`;
  const asked = { token: ROOT, body: method === 'GET' ? undefined : (BODIES[path] ?? {}) };
  const answer = await agent.simulation.settle(answerOf({ context }, method, target, asked));
  return { ...answer, calls };
}

it('has every route, with at least the methods of Consul', () => {
  const ours = new Map(HTTP_ROUTE_TABLE.routes.map((route) => [route.path, route.methods]));
  const missing = ROUTES.filter(({ path, methods }) => {
    const served: readonly string[] = ours.get(path) ?? [];
    return !methods.every((method) => served.includes(method));
  });
  expect(missing).toEqual([]);
});

it('describes each route that is not refused as a whole', async () => {
  const lacking = API_ROUTES.filter(({ operations }) => operations.some((one) => one.lacking));
  const paths = lacking.map(({ path }) => path).filter((path) => /^\/v1\/(?!.*metrics)/.test(path));
  expect(paths).toContain('/v1/namespaces');
  for (const path of paths) {
    expect(await agent.ask('GET', path)).toMatchObject({
      status: 404,
      text: expect.stringContaining(`unsupported route ${path}: mobius has no`),
    });
  }
});

it('ignores no parameter in silence', async () => {
  const spies = (['get', 'has', 'all'] as const).map((name) => vi.spyOn(Query.prototype, name));
  const silent: string[] = [];
  for (const { path, methods, own } of ROUTES.filter((one) => one.path.startsWith('/v1/'))) {
    for (const method of methods) {
      const plain = await outcome(method, path, '');
      for (const [name, value] of [
        ...Object.entries(COMMON),
        ...own.map((one) => [one, '1'] as const),
      ]) {
        for (const spy of spies) spy.mockClear();
        const { status, text, headers, calls } = await outcome(
          method,
          path,
          `${name}=${encodeURIComponent(value)}`,
        );
        const isNamed =
          headers[IGNORED] === name.replace('datacenter', 'dc') ||
          (status >= 400 && text.includes(`"${name}"`));
        const isRead = spies.some((spy) => spy.mock.calls.some(([asked]) => asked === name));
        const isPassedOn =
          JSON.stringify(calls, plainNumbers) !== JSON.stringify(plain.calls, plainNumbers);
        const hasEffect =
          name === 'filter'
            ? text.includes('Selector "Nope"')
            : isPassedOn ||
              (name === 'cached' && 'X-Cache' in headers) ||
              (own.includes(name) && isRead);
        if (!isNamed && !hasEffect && !OTHERWISE.includes(`${path}?${name}`))
          silent.push(`${method} ${path}?${name}`);
      }
    }
  }
  for (const spy of spies) spy.mockRestore();
  expect(silent).toEqual([]);
});

/** Their effect does not show in these requests, but in the tests of their routes. */
const OTHERWISE: readonly string[] = [
  ...['/v1/agent/service/?wait', '/v1/event/list?index', '/v1/event/list?wait'],
  ...['/v1/event/fire/?dc', '/v1/event/fire/?datacenter', '/v1/kv/?separator', '/v1/kv/?seperator'],
  // These lists are always empty.
  ...[
    '/v1/exported-services?filter',
    '/v1/imported-services?filter',
    '/v1/internal/ui/exported-services?peer',
  ],
];

function plainNumbers(_: string, value: unknown): unknown {
  return typeof value === 'bigint' ? String(value) : value;
}

it('answers in spite of a parameter without effect, and names it within limits', async () => {
  const ask = (target: string, method = 'GET') =>
    agent.ask(method, `/v1/${target}`, { token: ROOT });
  expect(await ask('kv/web?raw&near=x&a%0D%0Ab')).toMatchObject({
    text: '1',
    headers: { [IGNORED]: 'near, a%0D%0Ab' },
  });
  expect((await ask('kv/web?raw&stale&filter=')).headers).not.toHaveProperty(IGNORED);
  const many = Array.from({ length: 500 }, (_, at) => `${'x'.repeat(at)}y`).join('&');
  expect((await ask(`kv/web?${many}`)).headers[IGNORED]?.length).toBeLessThan(600);
  expect((await ask('federation/all/catalog/nodes?tag=a&timeout=5s')).headers[IGNORED]).toBe('tag');
  expect((await ask('kv/?recurse&filter=Key%3D%3Dx', 'DELETE')).status).toBe(400);
  expect((await ask('kv/web')).status).toBe(200);
});

it.each([
  ['PUT', '/v1/agent/service/deregister/'],
  ['DELETE', '/v1/acl/policy/'],
  ['POST', '/v1/query'],
])('refuses cas in %s %s, and writes nothing', async (method, path) => {
  expect(await outcome(method, path, 'cas=1')).toMatchObject({
    status: 400,
    text: expect.stringContaining('compares no index'),
    calls: [],
  });
});
