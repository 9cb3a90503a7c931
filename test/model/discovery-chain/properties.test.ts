/**
 * Goal: for any config entries, a chain is either compiled or rejected, and all references in a
 * compiled chain exist. Method: random entries of a few services that refer to each other in every
 * way.
 */

import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import {
  ResolverFailover,
  ResolverRedirect,
  ResolverSubset,
  RouteDestination,
  ServiceRoute,
  ServiceSplit,
} from '../../../src/model/config-entry/routing.ts';
import {
  WEIGHT_STEPS,
  weightOfSteps,
  weightSteps,
} from '../../../src/model/config-entry/split-weights.ts';
import { ChainError } from '../../../src/model/discovery-chain/chain-error.ts';
import {
  chainChecker,
  checkChain,
  compileChain,
} from '../../../src/model/discovery-chain/compile.ts';
import type { CompiledDiscoveryChain } from '../../../src/model/discovery-chain/discovery-chain.ts';
import { type ChainRequest, NO_OVERRIDES } from '../../../src/model/discovery-chain/draft.ts';
import { chainEntries } from './entries.ts';

const RUNS = 3_000;
const SERVICES = ['web', 'a', 'b', 'c', 'd'];

const service = fc.constantFrom('', ...SERVICES);
const subset = fc.constantFrom('', '', '', 'v1');
const datacenter = fc.constantFrom('', 'dc1', 'dc2');
const maybe = <T>(value: fc.Arbitrary<T>) => fc.option(value, { nil: undefined, freq: 2 });

function byService<T>(entry: fc.Arbitrary<T>): fc.Arbitrary<Readonly<Record<string, T>>> {
  return fc.dictionary(fc.constantFrom(...SERVICES), entry, { noNullPrototype: true });
}

const route = fc
  .record({ Service: service, ServiceSubset: subset })
  .map((to) => ServiceRoute.of({ Destination: RouteDestination.of(to) }));

/** Weights of all sizes that add up to 100. */
const splits = fc
  .array(fc.tuple(service, subset, fc.nat(WEIGHT_STEPS)), { minLength: 1, maxLength: 4 })
  .map((parts) => {
    let left = WEIGHT_STEPS;
    return parts.map(([Service, ServiceSubset, desired], at) => {
      const steps = at === parts.length - 1 ? left : Math.min(left, desired);
      left -= steps;
      return ServiceSplit.of({ Service, ServiceSubset, Weight: weightOfSteps(steps) });
    });
  });

const redirect = fc
  .record({ Service: service, ServiceSubset: subset, Datacenter: datacenter })
  .map((to) => ResolverRedirect.of(to));
const failover = fc
  .record({ Service: service, ServiceSubset: subset, Datacenters: fc.array(datacenter) })
  .map((to) => ({ '*': ResolverFailover.of(to) }));
const resolver = fc.record({
  DefaultSubset: subset,
  Subsets: fc.constantFrom(null, { v1: ResolverSubset.of({ Filter: 'v1' }) }),
  Redirect: maybe(redirect).map((one) => one ?? null),
  Failover: maybe(failover).map((one) => one ?? null),
});

const entries = fc.record({
  routers: byService(fc.array(route, { maxLength: 3 }).map((Routes) => ({ Routes }))),
  splitters: byService(splits.map((Splits) => ({ Splits }))),
  resolvers: byService(resolver),
  proxies: fc.constant({ Config: { protocol: 'http' }, MeshGateway: { Mode: 'local' } }),
});

const REQUEST: ChainRequest = {
  service: 'web',
  datacenter: 'dc1',
  usedIn: 'dc1',
  trustDomain: 'trust.consul',
  overrides: NO_OVERRIDES,
};

function orRefusal<T>(make: () => T): T | string {
  try {
    return make();
  } catch (error) {
    if (error instanceof ChainError) return error.message;
    throw error;
  }
}

/** Each node and target that is referenced exists, and there are no others. */
function expectWhole({ StartNode, Nodes, Targets }: CompiledDiscoveryChain): void {
  const nodes = Object.entries(Nodes ?? {});
  const ways = nodes.flatMap(([, { Routes, Splits }]) => [...(Routes ?? []), ...(Splits ?? [])]);
  const named = new Set([StartNode, ...ways.map(({ NextNode }) => NextNode)]);
  expect(new Set(nodes.map(([key]) => key))).toEqual(named);
  const targets = nodes.flatMap(([, { Resolver }]) =>
    Resolver === null ? [] : [Resolver.Target, ...(Resolver.Failover?.Targets ?? [])],
  );
  expect(new Set(Object.keys(Targets ?? {}))).toEqual(new Set(targets));
}

test('chains are complete, have one level of splitters, and weights of 100 percent', async () => {
  let compiled = 0;
  const property = fc.property(entries, (written) => {
    const chain = orRefusal(() => compileChain(REQUEST, chainEntries(written)));
    const head = orRefusal(() => checkChain(REQUEST, chainEntries(written)));
    if (typeof chain === 'string') {
      expect(head).toBe(chain);
      return;
    }
    compiled += 1;
    expectWhole(chain);
    const nodes = chain.Nodes ?? {};
    expect(head).toEqual({ protocol: 'http', startsWith: nodes[chain.StartNode]?.Type });
    for (const { Splits } of Object.values(nodes)) {
      if (Splits === null) continue;
      expect(Splits.every(({ NextNode }) => nodes[NextNode]?.Type === 'resolver')).toBe(true);
      expect(Splits.reduce((sum, { Weight }) => sum + weightSteps(Weight), 0)).toBe(WEIGHT_STEPS);
    }
  });
  await fc.assert(property, { numRuns: RUNS });
  expect(compiled).toBeGreaterThan(RUNS / 20);
});

test('chains that are checked together get the verdicts and errors that each gets alone', async () => {
  const defaults = fc.dictionary(
    fc.constantFrom(...SERVICES),
    fc.record({ Protocol: fc.constantFrom('http', 'grpc', 'tcp') }),
    { noNullPrototype: true, maxKeys: 2 },
  );
  const order = fc.shuffledSubarray([...SERVICES, ...SERVICES], { minLength: SERVICES.length });
  let valid = 0;
  const property = fc.property(entries, defaults, order, (written, own, services) => {
    const all = chainEntries({ ...written, defaults: own });
    const check = chainChecker(REQUEST, all);
    const alone = services.map((one) =>
      orRefusal(() => checkChain({ ...REQUEST, service: one }, all)),
    );
    expect(services.map((one) => orRefusal(() => check(one)))).toEqual(alone);
    valid += alone.filter((verdict) => typeof verdict !== 'string').length;
  });
  await fc.assert(property, { numRuns: RUNS / 2 });
  expect(valid).toBeGreaterThan(RUNS / 2);
});

test('a failover that one chain overlooks, because two targets have one name, breaks another', () => {
  const half = (Service: string, ServiceSubset = '') =>
    ServiceSplit.of({ Service, ServiceSubset, Weight: 50 });
  const check = chainChecker(
    REQUEST,
    chainEntries({
      splitters: { web: { Splits: [half('a', 'v1'), half('v1.a')] } },
      resolvers: {
        a: { Subsets: { v1: ResolverSubset.of({}) } },
        'v1.a': { Failover: { '*': ResolverFailover.of({ Service: 'b', ServiceSubset: 'none' }) } },
      },
      proxies: { Config: { protocol: 'http' } },
    }),
  );
  expect(check('web').startsWith).toBe('splitter');
  expect(() => check('v1.a')).toThrow('does not have a subset named "none"');
});

test('a large splitter or failover rule is read once, however many chains lead to it', () => {
  const names = (prefix: string, length: number) =>
    Array.from({ length }, (_, at) => `${prefix}${at}`);
  const to = (Service: string) =>
    ServiceRoute.of({ Destination: RouteDestination.of({ Service }) });
  const routed = names('routed', 100);
  const all = chainEntries({
    routers: Object.fromEntries(routed.map((name) => [name, { Routes: [to('web'), to('db')] }])),
    splitters: { web: { Splits: names('s', 500).map((Service) => ServiceSplit.of({ Service })) } },
    resolvers: {
      db: { Failover: { '*': ResolverFailover.of({ Datacenters: names('dc', 500) }) } },
    },
    proxies: { Config: { protocol: 'http' } },
  });
  const resolver = vi.spyOn(all, 'resolver');
  const check = chainChecker(REQUEST, all);
  for (const name of routed) expect(check(name).startsWith).toBe('router');
  expect(resolver).toHaveBeenCalledTimes(routed.length + 500 + 1 + 500);
});

/** `r0` is redirected to `r1`, and so on. */
function rowOf(redirects: readonly Partial<ResolverRedirect>[]) {
  const Subsets = { v1: ResolverSubset.of({}) };
  const links = redirects.map((to, at) => {
    return [`r${at}`, { Redirect: ResolverRedirect.of({ ...to, Service: `r${at + 1}` }) }] as const;
  });
  return { ...Object.fromEntries(links), [`r${redirects.length}`]: { Subsets } };
}

test('targets that enter one long row of redirects end where each ends alone', async () => {
  const rarely = (value: string) => fc.constantFrom(value, ...Array.from({ length: 9 }, () => ''));
  const link = fc.record({
    ServiceSubset: subset,
    Datacenter: rarely('far'),
    Peer: rarely('shop'),
  });
  const entrance = fc.record({ Service: fc.nat(12).map((at) => `r${at}`), Datacenter: datacenter });
  const row = fc.array(link, { minLength: 12, maxLength: 20 });
  const property = fc.property(row, fc.array(entrance, { minLength: 2 }), (links, entrances) => {
    const endsOf = (some: typeof entrances) => {
      const Targets = some.map((one) => ({ ...one, ServiceSubset: '', Peer: '' }));
      const web = { Failover: { '*': ResolverFailover.of({ Targets }) } };
      const chain = compileChain(REQUEST, chainEntries({ resolvers: { ...rowOf(links), web } }));
      return chain.Nodes?.[chain.StartNode]?.Resolver?.Failover?.Targets;
    };
    expect(endsOf(entrances)).toEqual(entrances.flatMap((one) => endsOf([one])));
  });
  await fc.assert(property, { numRuns: 200 });
});

test('a long row of redirects is walked once, and still needs the protocol of each chain', () => {
  const length = 300;
  const Datacenters = Array.from({ length }, (_, at) => `dc${at}`);
  const toRow = { Failover: { '*': ResolverFailover.of({ Service: 'r0', Datacenters }) } };
  const all = chainEntries({
    resolvers: { ...rowOf(Array.from({ length }, () => ({}))), web: toRow, a: toRow, b: toRow },
    defaults: { b: { Protocol: 'http' } },
  });
  const resolver = vi.spyOn(all, 'resolver');
  const check = chainChecker(REQUEST, all);
  check('web');
  check('a');
  expect(resolver.mock.calls.length).toBeLessThan(6 * length);
  expect(() => check('b')).toThrow('inconsistent protocols');
});

test('splitters with endless nesting are rejected, at any depth', () => {
  const level = (Service: string) => ServiceSplit.of({ Service, Weight: 50 });
  const depth = 20_000;
  const chain = Object.fromEntries(
    Array.from({ length: depth }, (_, at) => [
      at === 0 ? 'web' : `s${at}`,
      { Splits: [ServiceSplit.of({ Service: `s${at + 1}`, Weight: 100 })] },
    ]),
  );
  const proxies = { Config: { protocol: 'http' } };
  expect(checkChain(REQUEST, chainEntries({ splitters: chain, proxies })).startsWith).toBe(
    'splitter',
  );
  const doubling = Object.fromEntries(
    Array.from({ length: 40 }, (_, at) => [
      ...['x', 'y'].map((side) => [
        `${side}${at}`,
        { Splits: [level(`x${at + 1}`), level(`y${at + 1}`)] },
      ]),
    ]).flat(),
  );
  const splitters = { ...doubling, web: { Splits: [level('x0'), level('y0')] } };
  expect(() => compileChain(REQUEST, chainEntries({ splitters, proxies }))).toThrow(
    'it has more than 10000 splits',
  );
});
