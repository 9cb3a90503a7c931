/**
 * Lists of the whole catalog, and of all tokens, are read, summarized and written in many short turns,
 * so that other clients are served meanwhile. Rows are counted, not milliseconds.
 */

import { describe, expect, it } from 'vitest';
import type { HttpContext } from '../../../src/api/http/context.ts';
import { ACL_ROUTES } from '../../../src/api/http/handlers/acl.ts';
import { CATALOG_ROUTES } from '../../../src/api/http/handlers/catalog.ts';
import { CATALOG_SUM_ROUTES } from '../../../src/api/http/handlers/catalog-sums.ts';
import { HEALTH_ROUTES } from '../../../src/api/http/handlers/health.ts';
import { INTERNAL_UI_ROUTES } from '../../../src/api/http/handlers/internal-ui.ts';
import { INTERNAL_UI_SERVICE_ROUTES } from '../../../src/api/http/handlers/internal-ui-services.ts';
import type { HttpAnswer } from '../../../src/api/http/message.ts';
import { RouteTable } from '../../../src/api/http/router.ts';
import { type RawRequest, serveRequest } from '../../../src/api/http/serve.ts';
import {
  ConnectProxyConfig,
  ServiceDumpRequest,
  ServiceSpecificRequest,
  Upstream,
} from '../../../src/model/catalog/catalog.ts';
import { OwnCall, type RpcCaller } from '../../../src/rpc/method.ts';
import { CATALOG_SERVICE_NODES } from '../../../src/rpc/methods/catalog.ts';
import { INTERNAL_SERVICE_DUMP } from '../../../src/rpc/methods/internal.ts';
import { tokenEndpoints } from '../../../src/server/endpoints/acl/tokens.ts';
import { catalogEndpoints } from '../../../src/server/endpoints/catalog.ts';
import { catalogSumEndpoints } from '../../../src/server/endpoints/catalog-sums.ts';
import { healthEndpoints } from '../../../src/server/endpoints/health.ts';
import { internalEndpoints } from '../../../src/server/endpoints/internal.ts';
import { AclStore, granted, links } from '../../acl/builders.ts';
import { CountedStore } from '../../support/store/counted-rows.ts';
import { simulatedServer } from '../../support/store/simulated-server.ts';
import { StoreHarness } from '../../support/store/store-harness.ts';
import { WorkingClock } from '../../support/world/working-clock.ts';

const NODES = 50;
const SERVICES = 2_000;
const WIDE_NODES = 2_000;
const TOKENS = 2_000;
/** A small part of the catalog: a slice of JSON, or two nodes with their services and checks. */
const ROWS_MAX = 400;

const TABLE = new RouteTable([
  ...ACL_ROUTES,
  ...HEALTH_ROUTES,
  ...CATALOG_ROUTES,
  ...CATALOG_SUM_ROUTES,
  ...INTERNAL_UI_ROUTES,
  ...INTERNAL_UI_SERVICE_ROUTES,
]);

const LISTS = [
  '/v1/catalog/services',
  '/v1/catalog/services?node-meta=odd:yes',
  '/v1/health/state/any',
  '/v1/health/state/any?node-meta=odd:yes',
  '/v1/health/state/any?node-meta=odd:never',
  '/v1/health/state/passing',
  '/v1/health/state/any?filter=Status!=critical',
  '/v1/internal/ui/services',
  '/v1/internal/ui/nodes',
  '/v1/internal/ui/catalog-overview',
  '/v1/operator/usage',
];

/** Lists of one service with an instance on each node, with their lengths. */
const WIDE_LISTS = [
  ['/v1/catalog/nodes', WIDE_NODES],
  ['/v1/catalog/nodes?node-meta=last:yes', 1],
  ['/v1/catalog/service/web', WIDE_NODES],
  ['/v1/catalog/service/web?tag=last', 1],
  ['/v1/catalog/service/web?node-meta=last:yes', 1],
  ['/v1/health/service/web', WIDE_NODES],
  ['/v1/health/service/web?passing', WIDE_NODES],
  ['/v1/health/service/web?tag=last', 1],
  ['/v1/health/service/web?node-meta=last:yes', 1],
  ['/v1/health/checks/web', WIDE_NODES],
  ['/v1/health/checks/web?node-meta=last:yes', 1],
  ['/v1/internal/ui/nodes', WIDE_NODES],
] as const;

function wide(): StoreHarness {
  const store = new StoreHarness();
  for (let at = 1; at <= WIDE_NODES; at++) {
    const [node, isLast] = [`n${10_000 + at}`, at === WIDE_NODES];
    store.node(node, { NodeMeta: { last: isLast ? 'yes' : 'no' } });
    const Address = isLast ? '10.1.1.1' : '';
    store.service(node, { Service: 'web', Address, Tags: isLast ? ['last'] : [] });
    store.check(node, { CheckID: 'alive', ServiceID: 'web', ServiceName: 'web' });
  }
  const Upstreams = [Upstream.of({ DestinationName: 'web', LocalBindPort: 9_000 })];
  const proxy = ConnectProxyConfig.of({ DestinationServiceName: 'shop', Upstreams });
  store.service('n10001', { Service: 'shop-proxy', Kind: 'connect-proxy', Proxy: proxy });
  return store;
}

function filled(): StoreHarness {
  const store = new StoreHarness();
  for (let at = 0; at < SERVICES; at++) {
    const node = `n${at % NODES}`;
    if (at < NODES) store.node(node, { NodeMeta: { odd: at % 2 === 1 ? 'yes' : 'no' } });
    const ID = `service-${at}`;
    store.service(node, { Service: ID, ID, Tags: ['b', 'a'] });
    store.check(node, { CheckID: `${ID}-alive`, ServiceID: ID, ServiceName: ID });
  }
  return store;
}

function contextOf(store: CountedStore, clock: WorkingClock): HttpContext {
  const deps = simulatedServer({ store, clock });
  const all = [
    ...healthEndpoints(deps),
    ...catalogEndpoints(deps),
    ...internalEndpoints(deps),
    ...catalogSumEndpoints(deps),
    ...tokenEndpoints(deps),
  ];
  const methods = new Map(all.map((served) => [served.method.name, served]));
  const rpc: RpcCaller = {
    call: async (method, request, by) =>
      (await methods.get(method.name)?.handle(request, new OwnCall(by))) as never,
  };
  const agent = {
    own: { datacenter: 'dc1', node: 'n1', segment: '' },
    defaultToken: () => '',
    members: () => [],
  };
  return { rpc, clock, agent, cache: {} } as unknown as HttpContext;
}

async function ask(target: string, context: HttpContext): Promise<unknown> {
  const { signal } = new AbortController();
  const raw = {
    method: 'GET',
    target,
    headers: {},
    remoteAddress: '127.0.0.1',
    signal,
    closing: signal,
  };
  const answer = await serveRequest(raw as unknown as RawRequest, TABLE, context, {
    aclDefaultPolicy: 'allow',
  });
  expect(answer.status).toBe(200);
  return JSON.parse(await textOf(answer));
}

async function textOf({ body, chunks }: HttpAnswer): Promise<string> {
  const pieces: Uint8Array[] = [Buffer.from(body ?? '')];
  for await (const chunk of chunks ?? []) pieces.push(chunk);
  return Buffer.concat(pieces).toString();
}

describe('a list of the whole catalog', () => {
  const { store } = filled();

  it.each(LISTS)('%s reads few rows in a turn', async (target) => {
    const clock = new WorkingClock();
    const counted = new CountedStore(store, clock);
    const context = contextOf(counted, clock);
    const first = await ask(target, context);
    expect(counted.mostInTurn).toBeGreaterThan(0);
    expect(counted.mostInTurn).toBeLessThan(ROWS_MAX);
    // The second response is cached for some of them, and must be the same.
    expect(await ask(target, context)).toEqual(first);
    expect(counted.mostInTurn).toBeLessThan(ROWS_MAX);
  });
});

describe('a list of a service with many instances reads few rows in a turn', () => {
  const { store } = wide();

  async function inShortTurns<T>(read: (context: HttpContext) => Promise<T>): Promise<T> {
    const clock = new WorkingClock();
    const counted = new CountedStore(store, clock);
    const result = await read(contextOf(counted, clock));
    expect(counted.mostInTurn).toBeLessThan(ROWS_MAX);
    return result;
  }

  it.each(WIDE_LISTS)('%s', async (target, length) => {
    expect(await inShortTurns((context) => ask(target, context))).toHaveLength(length);
  });

  it('as the upstream in a topology', async () => {
    const target = '/v1/internal/ui/service-topology/shop?kind=';
    expect(await inShortTurns((context) => ask(target, context))).toMatchObject({
      Upstreams: [{ Name: 'web', InstanceCount: WIDE_NODES, ChecksPassing: WIDE_NODES }],
    });
  });

  it('by address, for a reverse lookup in DNS', async () => {
    const request = ServiceSpecificRequest.of({ ServiceAddress: '10.1.1.1' });
    const reply = await inShortTurns(({ rpc }) => rpc.call(CATALOG_SERVICE_NODES, request));
    expect([...(reply.ServiceNodes ?? [])].map(({ Node }) => Node)).toEqual(['n12000']);
  });

  it('by kind', async () => {
    const request = ServiceDumpRequest.of({ UseServiceKind: true, ServiceKind: '' });
    const reply = await inShortTurns(({ rpc }) => rpc.call(INTERNAL_SERVICE_DUMP, request));
    expect(reply.Nodes).toHaveLength(WIDE_NODES);
  });
});

it('a list of all tokens looks up the policies of few tokens in a turn', async () => {
  const stored = new AclStore().policy(0, '');
  for (let number = 1; number <= TOKENS; number++) stored.token(number, { Policies: links(0) });
  const clock = new WorkingClock();
  const counted = new CountedStore(stored.store, clock);
  const acls = { resolve: () => granted('acl:read', 'acl:write') };
  const context = { ...contextOf(counted, clock), acls } as unknown as HttpContext;
  expect(await ask('/v1/acl/tokens', context)).toHaveLength(TOKENS);
  // One scan collects the stored tokens, which is cheap. The work on each token, which shows here as
  // the lookup of its policy, must be spread over many turns.
  expect(counted.total).toBeGreaterThanOrEqual(2 * TOKENS);
  expect(counted.mostInTurn).toBeLessThan(TOKENS + ROWS_MAX);
});
