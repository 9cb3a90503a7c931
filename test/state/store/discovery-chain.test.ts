/** Goal: chains from the entries in a store, and writes that would break one. */

import { describe, expect, test } from 'vitest';
import { invalidInputStatus } from '../../../src/api/http/invalid-input.ts';
import { CAConfiguration, CARequest } from '../../../src/model/ca/connect-ca.ts';
import {
  ConfigEntryRequest,
  configEntryRow,
} from '../../../src/model/config-entry/config-entry.ts';
import { DiscoveryChainRequest } from '../../../src/model/discovery-chain/discovery-chain.ts';
import { requireSmallChains } from '../../../src/server/endpoints/chain-sizes.ts';
import { COMMAND_TYPES } from '../../../src/state/fsm/command-types.ts';
import type { FsmResponse } from '../../../src/state/fsm/commands.ts';
import { discoveryChain } from '../../../src/state/store/read/discovery-chain.ts';
import type { MsgpackAny } from '../../../src/wire/msgpack/reader.ts';
import { any, decode, encode } from '../../../src/wire/msgpack/schema.ts';
import { atOnce } from '../../../src/world/turns.ts';
import { StoreHarness } from '../../support/store/store-harness.ts';

type Fields = Readonly<Record<string, MsgpackAny>>;

function withAuthority(): StoreHarness {
  const store = new StoreHarness();
  const Config = CAConfiguration.of({ Provider: 'consul', ClusterID: 'trust' });
  const request = CARequest.of({ Op: 'set-config', Config });
  store.apply(COMMAND_TYPES.ConnectCA, CARequest, request);
  return store;
}

function write(store: StoreHarness, Op: string, Kind: string, Name: string, fields: Fields = {}) {
  const Entry = configEntryRow(encode(any, { Kind, Name, ...fields }));
  const request = { Kind, Datacenter: 'dc1', Op, Token: '', Entry };
  return refusal(store.apply(COMMAND_TYPES.ConfigEntry, ConfigEntryRequest, request));
}

const put = (store: StoreHarness, kind: string, name: string, fields: Fields) =>
  write(store, 'upsert', kind, name, fields);
const remove = (store: StoreHarness, kind: string, name: string) =>
  write(store, 'delete', kind, name);

function refusal(response: FsmResponse): string | null {
  return response instanceof Error ? response.message : null;
}

function chainOf(store: StoreHarness, request: Partial<DiscoveryChainRequest>) {
  return discoveryChain(store.view, DiscoveryChainRequest.of(request), 'dc1').result;
}

test('uses protocol and gateway mode from the entries, the mode for other datacenters only', () => {
  const store = withAuthority();
  const proxies = { Config: { protocol: 'http' }, MeshGateway: { Mode: 'local' } };
  put(store, 'proxy-defaults', 'global', proxies);
  put(store, 'service-defaults', 'db', { Protocol: 'tcp', MeshGateway: { Mode: 'remote' } });
  expect(chainOf(store, { Name: 'web' })).toMatchObject({
    Protocol: 'http',
    Targets: {
      'web.default.dc1': {
        MeshGateway: { Mode: '' },
        SNI: 'web.default.dc1.internal.trust.consul',
      },
    },
  });
  const elsewhere = { EvaluateInDatacenter: 'dc2' };
  expect(chainOf(store, { Name: 'web', ...elsewhere })).toMatchObject({
    StartNode: 'resolver:web.default.dc2',
    Targets: { 'web.default.dc2': { MeshGateway: { Mode: 'local' } } },
  });
  expect(chainOf(store, { Name: 'db', ...elsewhere })).toMatchObject({
    Protocol: 'tcp',
    Targets: { 'db.default.dc2': { MeshGateway: { Mode: 'remote' } } },
  });
});

test('needs a CA, because names of targets end with its trust domain', () => {
  expect(() => chainOf(new StoreHarness(), { Name: 'web' })).toThrow('no cluster ca config setup');
});

describe('a write is rejected that breaks', () => {
  /** `web` is split into two subsets, and `shop` is redirected there. */
  function split(): StoreHarness {
    const store = withAuthority();
    put(store, 'proxy-defaults', 'global', { Config: { protocol: 'http' } });
    put(store, 'service-resolver', 'web', { Subsets: { v1: {}, v2: {} } });
    const Splits = [
      { Weight: 90, ServiceSubset: 'v1' },
      { Weight: 10, ServiceSubset: 'v2' },
    ];
    put(store, 'service-splitter', 'web', { Splits });
    const Routes = [{ Destination: { Service: 'web' } }];
    expect(put(store, 'service-router', 'shop', { Routes })).toBeNull();
    return store;
  }

  test('the chain of its service by another protocol', () => {
    const store = split();
    expect(put(store, 'service-defaults', 'web', { Protocol: 'tcp' })).toMatch(
      /^discovery chain "web" uses a protocol "tcp" that does not permit/,
    );
    expect(chainOf(store, { Name: 'web' }).Protocol).toBe('http');
  });

  test('the chain of a service that refers to it', () => {
    expect(put(split(), 'service-defaults', 'web', { Protocol: 'grpc' })).toMatch(
      /^discovery chain "shop" uses inconsistent protocols/,
    );
  });

  test('a splitter by removing its subsets', () => {
    const store = split();
    const text = 'service "web" does not have a subset named "v1"';
    expect(remove(store, 'service-resolver', 'web')).toBe(text);
    expect(put(store, 'service-resolver', 'web', { Subsets: { v2: {} } })).toBe(text);
    expect(remove(store, 'service-splitter', 'web')).toBeNull();
    expect(remove(store, 'service-resolver', 'web')).toBeNull();
  });

  test('any chain by removing the default protocol', () => {
    expect(remove(split(), 'proxy-defaults', 'global')).toMatch(/does not permit advanced routing/);
  });

  test('a TCP listener by adding routes, though another protocol alone is allowed', () => {
    const store = withAuthority();
    const Services = [{ Name: 'web' }];
    const gateway = { Listeners: [{ Port: 80, Protocol: 'tcp', Services }] };
    expect(put(store, 'ingress-gateway', 'door', gateway)).toBeNull();
    expect(put(store, 'service-defaults', 'web', { Protocol: 'http' })).toBeNull();
    expect(put(store, 'service-splitter', 'web', { Splits: [{ Weight: 100 }] })).toBe(
      'service "web" has protocol "http", which does not match defined listener protocol "tcp"',
    );
  });

  test('intentions with HTTP rules', () => {
    const store = withAuthority();
    put(store, 'service-defaults', 'web', { Protocol: 'http' });
    const Permissions = [{ Action: 'allow', HTTP: { PathPrefix: '/' } }];
    const Sources = [{ Name: 'api', Permissions }];
    expect(put(store, 'service-intentions', 'web', { Sources })).toBeNull();
    expect(remove(store, 'service-defaults', 'web')).toBe(
      'service "web" has protocol "tcp", which is incompatible with L7 intentions permissions',
    );
  });
});

test('names have a partition when the caller sends that field, even if it is empty', () => {
  const store = withAuthority();
  const startFor = (fields: Fields) =>
    chainOf(store, decode(DiscoveryChainRequest, encode(any, { Name: 'web', ...fields })))
      .StartNode;
  expect(startFor({ EvaluateInPartition: '' })).toBe('resolver:web.default.default.dc1');
  expect(startFor({ EvaluateInPartition: 'default' })).toBe('resolver:web.default.default.dc1');
  expect(startFor({})).toBe('resolver:web.default.dc1');
});

describe('entries that multiply', () => {
  const names = (count: number, prefix: string) =>
    Array.from({ length: count }, (_, at) => `${prefix}${at}`);

  /** A store with the resolver, and a router to all its subsets that is not written yet. */
  function multiplied(subsets: number, datacenters: number, Filter = '') {
    const store = withAuthority();
    put(store, 'service-defaults', 'web', { Protocol: 'http' });
    put(store, 'service-resolver', 'web', {
      Subsets: Object.fromEntries(names(subsets, 's').map((name) => [name, { Filter }])),
      Failover: { '*': { Datacenters: names(datacenters, 'd') } },
    });
    const Routes = names(subsets, 's').map((ServiceSubset) => ({ Destination: { ServiceSubset } }));
    return { store, Routes, check: () => checkSizes(store, 'service-router', 'web', { Routes }) };
  }

  function checkSizes(store: StoreHarness, kind: string, name: string, fields: Fields | null) {
    const row = fields && configEntryRow(encode(any, { Kind: kind, Name: name, ...fields }));
    atOnce(requireSmallChains(store.view, { kind, name, row }));
  }

  test('are refused if they make the chain of another service too large, unless it is so already', () => {
    const { store } = multiplied(110, 1);
    const subsets = names(110, 's');
    const Routes = subsets.map((ServiceSubset) => ({
      Destination: { Service: 'web', ServiceSubset },
    }));
    put(store, 'service-defaults', 'Shop', { Protocol: 'http' });
    expect(put(store, 'service-router', 'Shop', { Routes })).toBeNull();
    const resolver = {
      Subsets: Object.fromEntries(subsets.map((name) => [name, {}])),
      Failover: { '*': { Datacenters: names(100, 'd') } },
    };
    const check = () => checkSizes(store, 'service-resolver', 'web', resolver);
    expect(check).toThrow('the chain of "shop" is too large');
    put(store, 'service-resolver', 'web', resolver);
    expect(check).not.toThrow();
    expect(() => checkSizes(store, 'service-router', 'Shop', null)).not.toThrow();
  });

  test('are accepted for 20 subsets in 100 datacenters', () => {
    const { store, Routes, check } = multiplied(20, 100);
    check();
    put(store, 'service-router', 'web', { Routes });
    expect(Object.keys(chainOf(store, { Name: 'web' }).Targets ?? {})).toHaveLength(21 * 101);
  });

  test.each([
    ['10000 failover targets', 150, 150, ''],
    ['16 MiB', 1, 100, `Service.ID == "${'a'.repeat(200_000)}"`],
  ])('beyond %s are refused by the leader and by a read', (limit, subsets, places, filter) => {
    const { store, Routes, check } = multiplied(subsets, places, filter);
    const text = `the chain of "web" is too large: it has more than ${limit}.`;
    expect(check).toThrow(text);
    expect(invalidInputStatus(text)).toBe(400);
    // A leader of Consul commits the write, and every server must then apply it.
    expect(put(store, 'service-router', 'web', { Routes })).toBeNull();
    expect(() => chainOf(store, { Name: 'web' })).toThrow(text);
  });

  test.each([10, 150])('have each failover rule checked, also behind %i subsets', (subsets) => {
    const { store, Routes } = multiplied(subsets, 150);
    const Subsets = { v1: {} };
    put(store, 'service-defaults', 'api', { Protocol: 'http' });
    put(store, 'service-resolver', 'api', { Subsets });
    const last = { Destination: { Service: 'api', ServiceSubset: 'v1' } };
    expect(put(store, 'service-router', 'web', { Routes: [...Routes, last] })).toBeNull();
    const failover = (rule: Fields) =>
      put(store, 'service-resolver', 'api', { Subsets, Failover: { v1: rule } });
    expect(failover({ Service: 'db', Datacenters: ['dc1', 'dc2'] })).toContain('"db" has "tcp"');
    expect(failover({ Targets: [{ Datacenter: 'dc2' }, { ServiceSubset: 'v2' }] })).toContain(
      'does not have a subset named "v2"',
    );
    expect(failover({ Datacenters: ['dc1', 'dc2'] })).toBeNull();
  });

  test('give an exported service over TCP no new target, however many it fails over to', () => {
    const store = withAuthority();
    const Services = [{ Name: 'web', Consumers: [{ Peer: 'shop' }] }];
    const Targets = names(10_001, 's').map((Service) => ({ Service }));
    put(store, 'service-resolver', 'api', { Failover: { '*': { Targets } } });
    expect(put(store, 'exported-services', 'default', { Services })).toBeNull();
    expect(put(store, 'service-resolver', 'web', { Redirect: { Service: 'api' } })).toContain(
      'cannot introduce new discovery chain targets',
    );
  });

  test.each([
    ['', 10, 100],
    ['100000 splits and changes of headers', 1_000, 200],
  ])('in nested splitters are refused beyond: %j', (limit, headers, splits) => {
    const store = withAuthority();
    const subsets = names(splits, 's');
    const changing = (count: number) => ({ RequestHeaders: { Remove: names(count, 'h') } });
    put(store, 'proxy-defaults', 'global', { Config: { protocol: 'http' } });
    put(store, 'service-resolver', 'api', {
      Subsets: Object.fromEntries(subsets.map((name) => [name, {}])),
    });
    put(store, 'service-splitter', 'api', {
      Splits: subsets.map((ServiceSubset) => ({
        ServiceSubset,
        Weight: 100 / splits,
        ...changing(1),
      })),
    });
    const Splits = [{ Service: 'api', Weight: 100, ...changing(headers) }];
    expect(put(store, 'service-splitter', 'web', { Splits })).toBeNull();
    const uses = [
      () => checkSizes(store, 'service-splitter', 'web', { Splits }),
      () => chainOf(store, { Name: 'web' }),
    ];
    for (const use of uses) {
      if (limit === '') expect(use).not.toThrow();
      else expect(use).toThrow(`it has more than ${limit}`);
    }
  });
});
