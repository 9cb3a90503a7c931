/** Goal: a sidecar's configuration is published when it is complete, and after each change. */

import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { KEPT_WITHOUT_STREAM_MS, Proxies } from '../../../actors/mesh/proxies.ts';
import { SharedReads } from '../../../src/mesh/watch/shared-reads.ts';
import type { ResourceSet } from '../../../src/mesh/xds/encoded.ts';
import { CLUSTER_TYPE, ENDPOINT_TYPE, LISTENER_TYPE } from '../../../src/mesh/xds/envoy.ts';
import { IssuedCert } from '../../../src/model/ca/connect-ca.ts';
import {
  CheckServiceNode,
  ConnectProxyConfig,
  Node,
  NodeService,
  Upstream,
} from '../../../src/model/catalog/catalog.ts';
import { EnvoyExtension } from '../../../src/model/catalog/service-parts.ts';
import { configEntryRow } from '../../../src/model/config-entry/config-entry.ts';
import { IngressGatewayEntry } from '../../../src/model/config-entry/gateway-entries.ts';
import { SHAPE_KIND, SHAPE_NAME } from '../../../src/model/federation/shape.ts';
import {
  CONFIG_ENTRY_LIST_ALL,
  CONFIG_ENTRY_RESOLVE_SERVICE_CONFIG,
} from '../../../src/rpc/methods/config-entry.ts';
import { CONNECT_CA_ROOTS, CONNECT_CA_SIGN } from '../../../src/rpc/methods/connect-ca.ts';
import { DISCOVERY_CHAIN_GET } from '../../../src/rpc/methods/discovery-chain.ts';
import { HEALTH_SERVICE_NODES } from '../../../src/rpc/methods/health.ts';
import { INTENTION_MATCH } from '../../../src/rpc/methods/intention.ts';
import { INTERNAL_SERVICE_DUMP } from '../../../src/rpc/methods/internal.ts';
import { encode } from '../../../src/wire/msgpack/schema.ts';
import { periodOf } from '../../../src/wire/tls/pki/x509.ts';
import { createMemoryLog } from '../../../src/world/log/log.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';
import { chain } from '../xds/sidecar-state.ts';
import { FakeServers } from './fake-servers.ts';

const recorded = readFileSync(new URL('../../vectors/xds/sidecars.json', import.meta.url), 'utf8');
const [, quoted = '""'] = /"inlineString":\s*("-----BEGIN CERT[^"]*")/.exec(recorded) ?? [];
const CertPEM = JSON.parse(quoted) as string;

const random = {
  float: () => 0.5,
  uint32: () => 1,
  bytes: (n: number) => new Uint8Array(n).fill(7),
};

function sidecarFor(...upstreams: readonly Partial<Upstream>[]): NodeService {
  const proxy = ConnectProxyConfig.of({
    DestinationServiceName: 'web',
    LocalServicePort: 8080,
    Upstreams: upstreams.map((one) => Upstream.of({ LocalBindPort: 9191, ...one })),
  });
  return NodeService.of({ Kind: 'connect-proxy', ID: 'web-proxy', Port: 21_000, Proxy: proxy });
}

async function started(registration: NodeService, prepare: (rpc: FakeServers) => void = () => {}) {
  // A certificate that is not valid yet would be asked for again.
  const clock = new ManualClock(periodOf(CertPEM).fromMs);
  const rpc = new FakeServers();
  const log = createMemoryLog();
  const registered = { current: registration };
  const seen: ResourceSet[] = [];
  rpc.set(CONNECT_CA_SIGN, () => IssuedCert.of({ CertPEM }));
  rpc.set(CONFIG_ENTRY_RESOLVE_SERVICE_CONFIG, () => ({}));
  rpc.set(CONFIG_ENTRY_LIST_ALL, () => ({}));
  rpc.set(INTENTION_MATCH, () => ({ Matches: [[]] }));
  rpc.set(
    DISCOVERY_CHAIN_GET,
    ({ Name, EvaluateInDatacenter: datacenter, OverrideMeshGateway }) => ({
      Chain: chain(Name, { datacenter, mode: OverrideMeshGateway.Mode }),
    }),
  );
  rpc.set(HEALTH_SERVICE_NODES, ({ Datacenter }) => (Datacenter === 'dc1' ? {} : undefined));
  rpc.set(INTERNAL_SERVICE_DUMP, () => ({}));
  prepare(rpc);
  const calls = { rpc, reads: new SharedReads(rpc, clock, log) };
  const proxies = new Proxies({
    callsOf: () => calls,
    clock,
    random,
    log,
    datacenter: 'dc1',
    domain: 'consul',
    intentionsDefault: 'allow',
    registered: () => registered.current,
    checkPathsOf: () => [],
    agentAddress: '127.0.0.9',
  });
  const unfollow = proxies.follow('web-proxy', (resources) => seen.push(resources));
  await clock.advance(10_000);
  const names = (type: string) => [...(seen.at(-1)?.get(type)?.keys() ?? [])];
  return { clock, rpc, log, registered, proxies, seen, names, unfollow };
}

const ready = (rpc: FakeServers): void =>
  rpc.set(CONNECT_CA_ROOTS, () => ({ ActiveRootID: 'r', TrustDomain: 'td.consul', Roots: [] }));

it('waits for the CA, but not for another datacenter that is unreachable', async () => {
  const remote = { DestinationName: 'far', Datacenter: 'dc2', LocalBindPort: 9192 };
  const { clock, rpc, seen, names } = await started(sidecarFor({ DestinationName: 'api' }, remote));
  expect(seen).toEqual([]);
  ready(rpc);
  await clock.advance(1_900);
  expect(seen).toEqual([]);
  await clock.advance(1_000);
  const api = 'api.default.dc1.internal.td.consul';
  expect(names(CLUSTER_TYPE)).toEqual(['local_app', api, 'far.default.dc2.internal.td.consul']);
  // An Envoy that already runs keeps its addresses.
  expect(names(ENDPOINT_TYPE)).toEqual([api]);
});

it('requests chains again when the defaults of all upstreams change', async () => {
  const remote = { DestinationName: 'api', Datacenter: 'dc2' };
  const { clock, rpc, names } = await started(sidecarFor(remote));
  ready(rpc);
  rpc.set(HEALTH_SERVICE_NODES, () => ({}));
  await clock.advance(1_000);
  expect(rpc.asked).not.toContain(INTERNAL_SERVICE_DUMP.name);
  rpc.set(CONFIG_ENTRY_RESOLVE_SERVICE_CONFIG, () => ({ MeshGateway: { Mode: 'local' } }));
  await clock.advance(1_000);
  expect(rpc.asked).toContain(INTERNAL_SERVICE_DUMP.name);
  expect(names(CLUSTER_TYPE)).toEqual(['local_app', 'api.default.dc2.internal.td.consul']);
});

it('neither calls nor admits a datacenter from the moment that it is apart', async () => {
  const { clock, rpc, seen } = await started(
    sidecarFor({ DestinationName: 'api', Datacenter: 'dc2' }),
    ready,
  );
  const instance = CheckServiceNode.of({
    Node: Node.of({ Node: 'far', Address: '10.2.0.7', Datacenter: 'dc2' }),
    Service: NodeService.of({ Kind: 'connect-proxy', Port: 21_000 }),
  });
  rpc.set(HEALTH_SERVICE_NODES, () => ({ Nodes: [instance] }));
  const withShape = async (Meta: Record<string, string>) => {
    const entry = IngressGatewayEntry.of({ Kind: SHAPE_KIND, Name: SHAPE_NAME, Meta });
    rpc.set(CONFIG_ENTRY_LIST_ALL, () => ({
      Entries: [configEntryRow(encode(IngressGatewayEntry, entry))],
    }));
    await clock.advance(3_000);
    const has = (type: string, text: string): boolean =>
      [...(seen.at(-1)?.get(type)?.values() ?? [])].some(({ bytes }) =>
        Buffer.from(bytes).includes(text),
      );
    return {
      calls: has(ENDPOINT_TYPE, '10.2.0.7'),
      refuses: has(LISTENER_TYPE, 'spiffe://td.consul/ns/default/dc/dc2/'),
    };
  };
  expect(await withShape({ apart: 'dc2:dc3' })).toEqual({ calls: true, refuses: false });
  expect(await withShape({ apart: 'dc2:dc1' })).toEqual({ calls: false, refuses: true });
  expect(await withShape({})).toEqual({ calls: true, refuses: false });
});

it('keeps its certificate when the proxy is registered again', async () => {
  const { clock, rpc, registered, proxies, names } = await started(sidecarFor());
  ready(rpc);
  await clock.advance(1_000);
  registered.current = sidecarFor({ DestinationName: 'api' });
  proxies.registrationsChanged();
  await clock.advance(1_000);
  expect(names(CLUSTER_TYPE)).toEqual(['local_app', 'api.default.dc1.internal.td.consul']);
  expect(rpc.asked.filter((name) => name === CONNECT_CA_SIGN.name)).toHaveLength(1);
});

it('keeps its configuration and its certificate for a minute without a stream', async () => {
  const { clock, rpc, proxies, seen, unfollow } = await started(sidecarFor(), ready);
  const signed = (): number => rpc.asked.filter((name) => name === CONNECT_CA_SIGN.name).length;
  unfollow();
  await clock.advance(KEPT_WITHOUT_STREAM_MS - 1);
  const given: ResourceSet[] = [];
  const unfollowAgain = proxies.follow('web-proxy', (resources) => given.push(resources));
  expect(given).toEqual(seen);
  await clock.advance(2 * KEPT_WITHOUT_STREAM_MS);
  proxies.follow('web-proxy', (resources) => given.push(resources))();
  expect([given.length, signed()]).toEqual([2, 1]);

  unfollowAgain();
  await clock.advance(KEPT_WITHOUT_STREAM_MS);
  proxies.follow('web-proxy', (resources) => given.push(resources));
  expect(given).toHaveLength(2);
  await clock.advance(1_000);
  expect([given.length, signed()]).toEqual([3, 2]);
});

it('gives a new stream nothing from before a registration that came between streams', async () => {
  const { clock, registered, proxies, unfollow } = await started(sidecarFor(), ready);
  unfollow();
  registered.current = sidecarFor({ DestinationName: 'api' });
  proxies.registrationsChanged();
  const given: ResourceSet[] = [];
  proxies.follow('web-proxy', (resources) => given.push(resources));
  await clock.advance(1_000);
  expect(given.map((resources) => resources.get(CLUSTER_TYPE)?.size)).toEqual([2]);
});

it('keeps its configuration when a setting is invalid, and logs that', async () => {
  const { clock, rpc, seen, log } = await started(sidecarFor());
  ready(rpc);
  await clock.advance(1_000);
  rpc.set(CONFIG_ENTRY_RESOLVE_SERVICE_CONFIG, () => ({
    ProxyConfig: { envoy_local_cluster_json: '{' },
  }));
  await clock.advance(1_000);
  expect(seen).toHaveLength(1);
  expect(log.lines.map(({ text }) => text)).toEqual([
    'proxy keeps its configuration: no new one can be made',
  ]);
});

it('logs the upstream whose chain cannot be compiled, and configures the others', async () => {
  const upstreams = [{ DestinationName: 'api' }, { DestinationName: 'bad', LocalBindPort: 9192 }];
  const { clock, rpc, log, names } = await started(sidecarFor(...upstreams), (servers) =>
    servers.set(DISCOVERY_CHAIN_GET, ({ Name }) => {
      if (Name === 'bad') throw new Error('service "bad" does not speak http');
      return { Chain: chain(Name) };
    }),
  );
  ready(rpc);
  await clock.advance(10_000);
  expect(names(CLUSTER_TYPE)).toEqual(['local_app', 'api.default.dc1.internal.td.consul']);
  expect(log.lines).toMatchObject([
    {
      text: 'proxies go on without an answer',
      fields: { question: 'DiscoveryChain.Get', of: 'bad' },
    },
  ]);
});

it('does not keep old clusters when a chain changes while a configuration is due', async () => {
  const { clock, rpc, names } = await started(sidecarFor({ DestinationName: 'api' }), ready);
  rpc.set(INTENTION_MATCH, () => ({ Matches: [[]] }));
  await clock.advance(5);
  // The instances of the new target answer only after that configuration was made.
  rpc.set(DISCOVERY_CHAIN_GET, ({ Name }) => ({ Chain: chain(Name, { datacenter: 'dc2' }) }));
  await clock.advance(500);
  rpc.set(HEALTH_SERVICE_NODES, () => ({}));
  await clock.advance(5_000);
  expect(names(CLUSTER_TYPE)).toEqual(['local_app', 'api.default.dc2.internal.td.consul']);
});

it('does not give the key of a service to a new stream after the proxy has changed its service', async () => {
  const { registered, proxies } = await started(sidecarFor(), ready);
  const { Proxy: before } = registered.current;
  registered.current = {
    ...registered.current,
    Proxy: { ...before, DestinationServiceName: 'db' },
  };
  proxies.registrationsChanged();
  const given: ResourceSet[] = [];
  proxies.follow('web-proxy', (resources) => given.push(resources));
  expect(given).toEqual([]);
});

it('denies all calls while the defaults ask for an authorizer that it lacks', async () => {
  const { clock, rpc, log, seen } = await started(sidecarFor(), ready);
  const listeners = () => JSON.stringify([...(seen.at(-1)?.get(LISTENER_TYPE)?.values() ?? [])]);
  const open = listeners();
  const withExtension = async (Name: string) => {
    const EnvoyExtensions = [EnvoyExtension.of({ Name })];
    rpc.set(CONFIG_ENTRY_RESOLVE_SERVICE_CONFIG, () => ({ EnvoyExtensions }));
    await clock.advance(1_000);
    expect(JSON.stringify(log.lines)).toContain(`EnvoyExtensions: ${Name}`);
    return listeners();
  };
  expect(await withExtension('builtin/ext-authz')).not.toBe(open);
  expect(await withExtension('builtin/lua')).toBe(open);
});
