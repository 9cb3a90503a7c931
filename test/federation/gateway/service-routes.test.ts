/** Goal: the names of local services lead to their healthy instances, at a cost that is bounded. */

import { expect, it } from 'vitest';
import { Candidates } from '../../../src/federation/gateway/candidates.ts';
import type { ServiceInstance } from '../../../src/federation/gateway/instances.ts';
import type { Route } from '../../../src/federation/gateway/routes.ts';
import { ServiceRoutes } from '../../../src/federation/gateway/service-routes.ts';
import type { GatewaySnapshot, Resolver } from '../../../src/federation/gateway/snapshot.ts';
import { AgentHttp } from '../../../src/wire/http/agent-client.ts';
import { CONNECTIONS_MAX } from '../../../src/wire/http/client.ts';
import { snapshot } from '../../support/federation/instances.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';

const SUFFIX = '.default.dc1.internal.td.consul';

function instance(port: number, Status = 'passing', Passing = 1): ServiceInstance {
  const Weights = { Passing, Warning: 1 };
  const Service = { ID: `${port}`, Service: 'proxy', Address: '', Port: port, Weights };
  return { Node: { Node: 'n', Address: '10.0.0.1' }, Service, Checks: [{ Status }] };
}

const RESOLVER: Resolver = {
  defaultSubset: 'v1',
  subsets: { v1: { filter: 'one', onlyPassing: false }, v2: { filter: 'two', onlyPassing: true } },
  connectTimeoutMs: 0,
  loadBalancer: { policy: '', choiceCount: 0 },
};

/** `catalog`: by the name of the service, followed by the filter. */
function started(
  catalog: Record<string, readonly ServiceInstance[] | Error>,
  more: Partial<GatewaySnapshot> = {},
) {
  const clock = new ManualClock();
  const asked: string[] = [];
  const agent = {
    problem: () => 'ACL not found',
    mayRead: async (service: string) => service !== 'secret',
    instances: async (service: string, filter: string) => {
      asked.push(service);
      const found = catalog[`${service} ${filter}`.trim()] ?? [];
      if (found instanceof Error) throw found;
      return found;
    },
  };
  const routes = new ServiceRoutes(agent, clock);
  routes.update({ ...snapshot({}), datacenter: 'dc1', trustDomain: 'td.consul', ...more });
  const ports = async (labels: string) => {
    const route = await routes.find(`${labels}${SUFFIX}`);
    return typeof route === 'object' ? route.healthy.map(({ port }) => port) : route;
  };
  return { clock, asked, routes, ports };
}

it('finds services, subsets and default subsets, also with dots and capitals', async () => {
  const { ports, routes } = started(
    {
      'api one': [instance(1), instance(2, 'critical'), instance(3, 'warning')],
      'api two': [instance(4), instance(5, 'warning'), instance(6, 'passing', 0)],
      'v3.api': [instance(7)],
    },
    { resolvers: new Map([['API', RESOLVER]]) },
  );
  expect(await ports('api')).toEqual([1, 3]);
  expect(await ports('v1.api')).toEqual([1, 3]);
  expect(await ports('v2.api')).toEqual([4]);
  expect(await ports('v3.api')).toEqual([7]);
  expect(await ports('constructor.api')).toContain('no such instance');
  expect(routes.find('api.default.dc2.internal.td.consul')).toBeUndefined();
  expect(routes.find('api.default.dc1.internal.other.consul')).toBeUndefined();
  expect(routes.find('server.dc1.consul')).toBeUndefined();
});

it('follows a resolver that gets another default subset', async () => {
  const catalog = { 'api one': [instance(1)], 'api two': [instance(2)] };
  const { ports, routes } = started(catalog, { resolvers: new Map([['api', RESOLVER]]) });
  expect(await ports('api')).toEqual([1]);
  const resolvers = new Map([['api', { ...RESOLVER, defaultSubset: 'v2' }]]);
  routes.update({ ...snapshot({}), datacenter: 'dc1', trustDomain: 'td.consul', resolvers });
  expect(await ports('api')).toEqual([2]);
});

it.each([
  [{ filter: 'two', onlyPassing: false }, [3]],
  [{ filter: 'one', onlyPassing: true }, [1]],
])('follows a subset that becomes %o', async (v1, expected) => {
  const catalog = { 'api one': [instance(1), instance(2, 'warning')], 'api two': [instance(3)] };
  const { ports, routes } = started(catalog, { resolvers: new Map([['api', RESOLVER]]) });
  expect(await ports('v1.api')).toEqual([1, 2]);
  const resolvers = new Map([['api', { ...RESOLVER, subsets: { v1 } }]]);
  routes.update({ ...snapshot({}), datacenter: 'dc1', trustDomain: 'td.consul', resolvers });
  expect(await ports('v1.api')).toEqual(expected);
});

it('says why a name has no route', async () => {
  const { ports } = started({ sick: [instance(1, 'critical')], far: new Error('no leader') });
  expect(await ports('sick')).toBe('no instance of sick is healthy');
  expect(await ports('far')).toBe('the instances cannot be read: no leader');
  expect(await ports('secret')).toContain('lacks service:read for secret');
  const unread = started({}, { trustDomain: '' });
  expect(await unread.ports('api')).toBe('the services cannot be read: ACL not found');
});

it('follows changes within two seconds, and keeps a route while the agent fails', async () => {
  const catalog: Parameters<typeof started>[0] = { api: [instance(1)] };
  const { clock, ports, asked } = started(catalog);
  await Promise.all(Array.from({ length: 100 }, () => ports('api')));
  expect(asked).toHaveLength(1);
  catalog['api'] = [instance(2)];
  await clock.advance(2_000);
  expect(await ports('api')).toEqual([2]);
  catalog['api'] = new Error('connect ECONNREFUSED');
  await clock.advance(600_000);
  expect(await ports('api')).toEqual([2]);
});

it('reads only the services that are called, and few of any number of unknown names', async () => {
  const serviceNames = Array.from({ length: 5_000 }, (_, at) => `s${at}`);
  const { ports, asked } = started({ s4999: [instance(1)] }, { serviceNames });
  for (let at = 0; at < 1_000; at += 1) await ports(`junk${at}`);
  expect(await ports('s4999')).toEqual([1]);
  expect(asked).toHaveLength(100 + 1);
});

it('spreads connections by weight, whatever other routes do in between', async () => {
  const { routes } = started({ api: [instance(1, 'passing', 3), instance(2)] });
  const route = (await routes.find(`api${SUFFIX}`)) as Route;
  const candidates = new Candidates();
  const first = Array.from({ length: 400 }, () => {
    candidates.order({ ...route, name: 'other' }, 0);
    return candidates.order(route, 0)[0]?.port;
  });
  expect(Math.abs(first.filter((port) => port === 1).length - 300)).toBeLessThan(5);
});

it('leads any three successive connections to three instances of equal weight', async () => {
  const { routes } = started({ api: [1, 2, 3].map((port) => instance(port)) });
  const route = (await routes.find(`api${SUFFIX}`)) as Route;
  const candidates = new Candidates();
  const first = Array.from({ length: 30 }, () => candidates.order(route, 0)[0]?.port);
  for (let at = 3; at <= first.length; at += 1)
    expect(first.slice(at - 3, at).sort()).toEqual([1, 2, 3]);
});

it('leaves half of the connections to the agent free for the needs of servers', async () => {
  const ends: (() => void)[] = [];
  const expectOk = () =>
    new Promise<never>((_, reject) => ends.push(() => reject(new Error('late'))));
  const clock = new ManualClock();
  const agent = new AgentHttp({ expectOk }, clock);
  const all = Promise.allSettled(Array.from({ length: 100 }, () => agent.lookUp('/v1/x')));
  while (ends.length > 0) {
    expect(ends.length).toBeLessThanOrEqual(CONNECTIONS_MAX / 2);
    for (const end of ends.splice(0)) end();
    await clock.advance(1);
  }
  expect(await all).toHaveLength(100);
});

it('counts the calls of a peer for the service that is exported to it', async () => {
  const exported = 'api.default.default.shop.external.td.consul';
  const peerTargets = new Map([[exported, { local: `api${SUFFIX}` }]]);
  const { routes } = started({ api: [instance(1)] }, { peerTargets });
  const found = (await routes.find(exported)) ?? 'no route';
  expect(routes.tally(exported, found)).toMatchObject({ Destination: 'api' });
});
