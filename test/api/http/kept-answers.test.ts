/**
 * Random writes and reads: every cached response equals the one that would be computed now, for
 * each token; and callers that wake together are answered together.
 */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { PolicyAuthorizer } from '../../../src/acl/authorizer.ts';
import { parseRules } from '../../../src/acl/parse.ts';
import type { HttpContext } from '../../../src/api/http/context.ts';
import { CATALOG_ROUTES } from '../../../src/api/http/handlers/catalog.ts';
import { HEALTH_ROUTES } from '../../../src/api/http/handlers/health.ts';
import { KV_ROUTES } from '../../../src/api/http/handlers/kv.ts';
import { RouteTable } from '../../../src/api/http/router.ts';
import { type RawRequest, serveRequest } from '../../../src/api/http/serve.ts';
import { ConnectProxyConfig, ServiceSpecificRequest } from '../../../src/model/catalog/catalog.ts';
import { keptAnswers } from '../../../src/rpc/kept-answers.ts';
import { OwnCall, type RpcCaller } from '../../../src/rpc/method.ts';
import { CATALOG_SERVICE_NODES } from '../../../src/rpc/methods/catalog.ts';
import { HEALTH_SERVICE_NODES } from '../../../src/rpc/methods/health.ts';
import { catalogEndpoints } from '../../../src/server/endpoints/catalog.ts';
import { healthEndpoints } from '../../../src/server/endpoints/health.ts';
import { guardedAll } from '../../../src/server/endpoints/index.ts';
import { kvsEndpoints } from '../../../src/server/endpoints/kvs.ts';
import type { StoreSource } from '../../../src/state/store/store.ts';
import { cacheBytesMax } from '../../../src/world/cache-limits.ts';
import { simulatedServer } from '../../support/store/simulated-server.ts';
import { StoreHarness, sessionId } from '../../support/store/store-harness.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';

const KEPT_BYTES_MAX = cacheBytesMax('answers');
const TABLE = new RouteTable([...KV_ROUTES, ...HEALTH_ROUTES, ...CATALOG_ROUTES]);

const RIGHTS = new Map(
  Object.entries({
    all: 'key_prefix "" { policy = "read" } node_prefix "" { policy = "read" } service_prefix "" { policy = "read" }',
    some: 'key "a/1" { policy = "read" } node "n1" { policy = "read" } service "web" { policy = "read" }',
    none: '',
  }).map(([token, policy]) => [token, new PolicyAuthorizer([parseRules(policy)], 'deny')]),
);

/** Calls the endpoints of a leader with this store. */
function callerOf(
  store: StoreSource,
  access: 'open' | 'by tokens',
  clock = new ManualClock(),
): RpcCaller {
  const acls = { resolve: (token: string) => RIGHTS.get(token) as PolicyAuthorizer };
  const deps = simulatedServer({ acls: access === 'open' ? null : acls, store, clock });
  const all = [...kvsEndpoints(deps), ...healthEndpoints(deps), ...catalogEndpoints(deps)];
  const methods = new Map(guardedAll(deps, all).map((served) => [served.method.name, served]));
  return {
    call: async (method, request, by) =>
      (await methods.get(method.name)?.handle(request, new OwnCall(by))) as never,
  };
}

/** The same store without a cache of responses. */
function forgetful(store: StoreSource): StoreSource {
  return {
    view: () => store.view(),
    watch: (watches, wake) => store.watch(watches, wake),
    keep: (watches, drop) => store.keep(watches, drop),
    follow: (changed) => store.follow(changed),
  };
}

async function ask(rpc: RpcCaller, target: string, token: string): Promise<unknown> {
  const context = {
    rpc,
    clock: new ManualClock(),
    agent: { own: { datacenter: 'dc1', node: 'n1', segment: '' }, defaultToken: () => token },
  } as unknown as HttpContext;
  const { signal } = new AbortController();
  const raw = { method: 'GET', target, headers: {}, signal, closing: signal };
  const answer = await serveRequest(raw as unknown as RawRequest, TABLE, context, {
    aclDefaultPolicy: 'deny',
  });
  const { status, headers, body } = answer;
  return { status, headers, body: body === null ? null : Buffer.from(body).toString() };
}

const TARGETS = [
  ...['a/1', 'a/2', 'b', 'a/1?raw', 'a?recurse', 'a/?keys', '?keys&separator=/'].map(
    (key) => `/v1/kv/${key}`,
  ),
  ...['service/web', 'service/web?passing', 'service/db', 'service/web?tag=t', 'connect/web'].map(
    (path) => `/v1/health/${path}`,
  ),
  ...['checks/web', 'state/any', 'state/critical', 'node/n1', 'service/web?near=n2'].map(
    (path) => `/v1/health/${path}`,
  ),
  ...['services', 'services?node-meta=k:v', 'nodes', 'service/web', 'service/db', 'node/n1'].map(
    (path) => `/v1/catalog/${path}`,
  ),
  '/v1/catalog/services?pretty',
  '/v1/health/service/web?filter=Node.Node==n1',
] as const;

type Write = (store: StoreHarness) => unknown;

const node = fc.constantFrom('n1', 'n2');
const service = fc.constantFrom('web', 'db');
const key = fc.constantFrom('a/1', 'a/2', 'b');
const text = fc.constantFrom('x', 'y');
const status = fc.constantFrom('passing', 'critical');

const write: fc.Arbitrary<Write> = fc.oneof(
  fc.tuple(key, text).map(
    ([k, t]): Write =>
      (store) =>
        store.kv('set', k, { text: t }),
  ),
  key.map(
    (k): Write =>
      (store) =>
        store.kv('delete', k),
  ),
  fc.constantFrom('a/', 'a/1', '').map(
    (k): Write =>
      (store) =>
        store.kv('delete-tree', k),
  ),
  fc.constant<Write>((store) => store.reap(store.index)),
  fc.tuple(node, service, fc.constantFrom([], ['t']), fc.nat(1)).map(
    ([n, s, Tags, Port]): Write =>
      (store) =>
        store.service(n, { Service: s, Tags, Port }),
  ),
  fc.tuple(node, service).map(
    ([n, s]): Write =>
      (store) =>
        store.service(n, {
          ID: `${s}-proxy`,
          Service: `${s}-proxy`,
          Kind: 'connect-proxy',
          Proxy: ConnectProxyConfig.of({ DestinationServiceName: s }),
        }),
  ),
  fc.tuple(node, text).map(
    ([n, v]): Write =>
      (store) =>
        store.node(n, { Address: `10.0.0.${v.length}`, NodeMeta: { k: v === 'x' ? 'v' : 'w' } }),
  ),
  fc.tuple(node, service, status).map(
    ([n, s, Status]): Write =>
      (store) =>
        store.check(n, { CheckID: `of ${s}`, ServiceID: s, ServiceName: s, Status }),
  ),
  fc.tuple(node, status).map(
    ([n, Status]): Write =>
      (store) =>
        store.check(n, { CheckID: 'alive', Status }),
  ),
  fc.tuple(node, service).map(
    ([n, s]): Write =>
      (store) =>
        store.deregister({ Node: n, ServiceID: s }),
  ),
  fc.tuple(node, service).map(
    ([n, s]): Write =>
      (store) =>
        store.deregister({ Node: n, CheckID: `of ${s}` }),
  ),
  node.map(
    (n): Write =>
      (store) =>
        store.deregister({ Node: n }),
  ),
  fc.tuple(node, fc.nat(1), key).map(([n, id, k]): Write => {
    return (store) => {
      store.session('create', { ID: sessionId(id), Node: n });
      store.kv('lock', k, { text: 'locked', Session: sessionId(id) });
    };
  }),
);

const turn = fc.record({
  write,
  asks: fc.array(fc.tuple(fc.constantFrom(...TARGETS), fc.constantFrom('all', 'some', 'none')), {
    minLength: 1,
    maxLength: 4,
  }),
});

describe('cached responses', () => {
  it.each(['open', 'by tokens'] as const)(
    'equal those that would be computed now (%s)',
    async (access) => {
      await fc.assert(
        fc.property(fc.array(turn, { minLength: 5, maxLength: 25 }), async (turns) => {
          const harness = new StoreHarness();
          const keeping = callerOf(harness.store, access);
          for (const n of ['n1', 'n2']) harness.node(n);
          // Responses are cached when their request is repeated.
          for (const target of TARGETS) await ask(keeping, target, 'all');
          for (const { write, asks } of turns) {
            for (const target of TARGETS) await ask(keeping, target, 'all');
            write(harness);
            for (const [target, token] of asks) {
              const made = await ask(callerOf(forgetful(harness.store), access), target, token);
              expect(await ask(keeping, target, token), `${target} as ${token}`).toEqual(made);
              expect(await ask(keeping, target, token), `${target} as ${token}`).toEqual(made);
            }
          }
        }),
        { numRuns: 15 },
      );
    },
  );

  it('follow the node of a check whose instance has got another name', async () => {
    const harness = new StoreHarness();
    for (const n of ['n1', 'n2']) harness.service(n, { ID: 'one', Service: 'web' });
    harness.check('n1', { CheckID: 'alive', ServiceID: 'one' });
    harness.service('n1', { ID: 'one', Service: 'db' });
    const keeping = callerOf(harness.store, 'open');
    const target = '/v1/health/checks/web?node-meta=k:v';
    for (let again = 0; again < 2; again++) await ask(keeping, target, '');
    harness.node('n1', { NodeMeta: { k: 'v' } });
    expect(await ask(keeping, target, '')).toMatchObject({
      body: expect.stringContaining('alive'),
    });
  });

  it('follow the node of an instance that is found by its address', async () => {
    const harness = new StoreHarness();
    harness.service('n1', { Service: 'web', Address: '10.1.0.1' });
    const rpc = callerOf(harness.store, 'open');
    const request = ServiceSpecificRequest.of({ ServiceAddress: '10.1.0.1' });
    for (let again = 0; again < 2; again++) await rpc.call(CATALOG_SERVICE_NODES, request);
    harness.node('n1', { Address: '10.0.0.9' });
    const { ServiceNodes } = await rpc.call(CATALOG_SERVICE_NODES, request);
    expect(ServiceNodes).toMatchObject([{ Address: '10.0.0.9' }]);
  });

  it('are shared by all callers that one change wakes', async () => {
    const harness = new StoreHarness();
    harness.service('n1', { Service: 'web' });
    const clock = new ManualClock();
    const rpc = callerOf(harness.store, 'open', clock);
    const request = ServiceSpecificRequest.of({ Datacenter: 'dc1', ServiceName: 'web' });
    const MinQueryIndex = harness.index;
    const waiting = [1, 2, 3].map(() =>
      rpc.call(HEALTH_SERVICE_NODES, { ...request, MinQueryIndex }),
    );
    await clock.advance(0);
    harness.service('n1', { Service: 'web', Port: 7 });
    await clock.advance(0);
    const [first, ...others] = await Promise.all(waiting);
    expect(first).toMatchObject({ Index: harness.index, Nodes: [{ Service: { Port: 7 } }] });
    for (const other of others) expect(other.Nodes).toBe(first?.Nodes);
  });

  it('stay within their memory limit, and take none when they are gone', async () => {
    const harness = new StoreHarness();
    const rpc = callerOf(harness.store, 'open');
    const text = 'x'.repeat(KEPT_BYTES_MAX / 8);
    for (let at = 0; at < 9; at++) {
      harness.kv('set', `large/${at}`, { text });
      for (let again = 0; again < 2; again++) await ask(rpc, `/v1/kv/large/${at}`, '');
      expect(keptAnswers(harness.store).bytes).toBeLessThanOrEqual(KEPT_BYTES_MAX);
    }
    expect(keptAnswers(harness.store).bytes).toBeGreaterThan(KEPT_BYTES_MAX / 2);
    harness.kv('delete-tree', 'large/');
    expect(keptAnswers(harness.store).bytes).toBe(0);
  });

  it('are not made for questions that return only after thousands of others', () => {
    const answers = keptAnswers(new StoreHarness().store);
    const read = () => ({ index: 1, result: {} });
    const put = (question: string) =>
      answers.read({ question, read, finish: () => ({}), bytesOf: () => 0, comesAgain: false });
    for (let at = 0; at < 20_000; at++) put(`key ${at % 10_000}`);
    expect(answers.bytes).toBe(0);
    put('key 9999');
    expect(answers.find('key 9999')).toBeDefined();
  });
});
