/** Goal: connections between services, and the services behind gateways, as in Consul 1.9. */

import { afterAll, beforeAll, expect, test } from 'vitest';
import { DCSpecificRequest } from '../../../src/model/blocks.ts';
import {
  NodeService,
  RegisterRequest,
  ServiceSpecificRequest,
  Upstream,
} from '../../../src/model/catalog/catalog.ts';
import { ManualAddressesRequest } from '../../../src/model/catalog/virtual-ip.ts';
import { configEntryRow } from '../../../src/model/config-entry/config-entry.ts';
import { CATALOG_GATEWAY_SERVICES, CATALOG_REGISTER } from '../../../src/rpc/methods/catalog.ts';
import { CONFIG_ENTRY_APPLY } from '../../../src/rpc/methods/config-entry.ts';
import {
  INTERNAL_ASSIGN_MANUAL_SERVICE_VIPS,
  INTERNAL_EXPORTED_PEERED_SERVICES,
  INTERNAL_GATEWAY_SERVICE_DUMP,
  INTERNAL_INTENTION_UPSTREAMS,
  INTERNAL_INTENTION_UPSTREAMS_DESTINATION,
  INTERNAL_PEERED_UPSTREAMS,
  INTERNAL_SERVICE_TOPOLOGY,
} from '../../../src/rpc/methods/internal.ts';
import type { MsgpackAny } from '../../../src/wire/msgpack/reader.ts';
import { any, encode } from '../../../src/wire/msgpack/schema.ts';
import { type BoxedServer, startBoxedServer } from '../../replay/in-process.ts';

let server: BoxedServer;
beforeAll(async () => {
  server = await startBoxedServer();
  await put('service-defaults', 'api', { Protocol: 'http' });
  await put('ingress-gateway', 'ing', {
    Listeners: [
      { Port: 8080, Protocol: 'http', Services: [{ Name: '*', Hosts: null }] },
      { Port: 9090, Protocol: 'tcp', Services: [{ Name: 'web', Hosts: null }] },
    ],
  });
  await put('terminating-gateway', 'term', {
    Services: [
      { Name: '*', CAFile: '/all.pem' },
      { Name: 'legacy', CAFile: '/ca.pem', SNI: 'legacy.example' },
    ],
  });
  await put('service-intentions', 'api', {
    Sources: [{ Name: 'web', Action: 'deny', Precedence: 9, Type: 'consul' }],
  });
  for (const name of ['web', 'api', 'legacy']) await register({ Service: name });
  await register({
    Service: 'web-proxy',
    Kind: 'connect-proxy',
    Port: 81,
    Proxy: {
      ...NodeService.zero().Proxy,
      DestinationServiceName: 'web',
      Upstreams: [
        upstream('', 'api', 1),
        upstream('prepared_query', 'query', 2),
        upstream('', 'absent', 3),
      ],
    },
  });
});
afterAll(() => server.close());

function upstream(DestinationType: string, DestinationName: string, LocalBindPort: number) {
  return Upstream.of({ DestinationType, DestinationName, LocalBindPort });
}

async function put(Kind: string, Name: string, fields: Readonly<Record<string, MsgpackAny>>) {
  const Entry = configEntryRow(encode(any, { Kind, Name, ...fields }));
  const request = { Kind, Datacenter: 'dc1', Op: 'upsert', Token: '', Entry };
  await server.rpc.call(CONFIG_ENTRY_APPLY, request);
}

async function register(service: Partial<NodeService> & { readonly Service: string }) {
  const Service = NodeService.of({ ID: service.Service, ...service });
  const request = { Datacenter: 'dc1', Node: 'n1', Address: '10.0.0.1', Service };
  await server.rpc.call(CATALOG_REGISTER, RegisterRequest.of(request));
}

const about = (ServiceName: string, ServiceKind = '') =>
  ServiceSpecificRequest.of({ Datacenter: 'dc1', ServiceName, ServiceKind });

test('links equal the entries; a name has precedence over a wildcard', async () => {
  const ingress = await server.rpc.call(CATALOG_GATEWAY_SERVICES, about('ing'));
  expect(ingress.Services).toMatchObject([
    { Service: { Name: 'api' }, Port: 8080, Protocol: 'http', FromWildcard: true },
    { Service: { Name: 'web' }, Port: 9090, Protocol: 'tcp', FromWildcard: false },
  ]);
  const terminating = await server.rpc.call(CATALOG_GATEWAY_SERVICES, about('term'));
  expect(terminating.Services).toMatchObject([
    { Service: { Name: 'api' }, CAFile: '/all.pem', FromWildcard: true },
    { Service: { Name: 'legacy' }, CAFile: '/ca.pem', SNI: 'legacy.example', FromWildcard: false },
    { Service: { Name: 'web' }, CAFile: '/all.pem', FromWildcard: true },
  ]);
  expect((await server.rpc.call(CATALOG_GATEWAY_SERVICES, about('none'))).Services).toBeNull();
});

test('the instances behind a gateway are returned with their links', async () => {
  await put('ingress-gateway', 'lone', {
    Listeners: [{ Port: 1, Protocol: 'tcp', Services: [{ Name: 'nobody', Hosts: null }] }],
  });
  const dump = async (name: string) =>
    (await server.rpc.call(INTERNAL_GATEWAY_SERVICE_DUMP, about(name))).Dump;
  expect(await dump('ing')).toMatchObject([
    { Service: { Service: 'api' }, GatewayService: { Port: 8080 } },
    { Service: { Service: 'web' }, GatewayService: { Port: 9090 } },
  ]);
  expect(await dump('lone')).toMatchObject([
    { Node: null, Service: null, GatewayService: { Service: { Name: 'nobody' } } },
  ]);
  await expect(dump('')).rejects.toThrow('Must provide gateway name');
});

test('the upstreams and downstreams of a service, with the decision of intentions', async () => {
  const topology = async (name: string, kind = '') =>
    (await server.rpc.call(INTERNAL_SERVICE_TOPOLOGY, about(name, kind))).ServiceTopology;
  expect(await topology('web')).toMatchObject({
    MetricsProtocol: 'tcp',
    Upstreams: [{ Service: { Service: 'api' } }],
    UpstreamDecisions: {
      absent: { Allowed: true, HasExact: false },
      api: { Allowed: false, HasExact: true },
    },
    Downstreams: [],
    DownstreamDecisions: { ing: { Allowed: true } },
  });
  expect(await topology('api')).toMatchObject({
    MetricsProtocol: 'http',
    Downstreams: [{ Service: { Service: 'web' } }, { Service: { Service: 'web-proxy' } }],
    DownstreamDecisions: { ing: { Allowed: true }, web: { Allowed: false } },
  });
  expect(await topology('ing', 'ingress-gateway')).toMatchObject({ MetricsProtocol: 'tcp' });
  await expect(topology('web', 'mesh-gateway')).rejects.toThrow('unsupported kind "mesh-gateway"');
  await expect(topology('')).rejects.toThrow('Must provide a service name');
});

test('the services that intentions allow a transparent proxy to call', async () => {
  const upstreams = async (name: string) =>
    (await server.rpc.call(INTERNAL_INTENTION_UPSTREAMS, about(name))).Services;
  expect(await upstreams('web')).toEqual([{ Name: 'legacy' }]);
  expect(await upstreams('legacy')).toEqual([{ Name: 'api' }, { Name: 'web' }]);
  await expect(upstreams('')).rejects.toThrow('Must provide a service name');
  const outside = await server.rpc.call(INTERNAL_INTENTION_UPSTREAMS_DESTINATION, about('web'));
  expect(outside.Services).toEqual([]);
});

test('no services are exported to other clusters, and there is an index to wait on', async () => {
  const request = DCSpecificRequest.of({ Datacenter: 'dc1' });
  const exported = await server.rpc.call(INTERNAL_EXPORTED_PEERED_SERVICES, request);
  expect(exported).toMatchObject({ Services: {}, Index: 1 });
  const imported = await server.rpc.call(INTERNAL_PEERED_UPSTREAMS, request);
  expect(imported).toMatchObject({ Services: [], Index: 1 });
});

test('addresses are assigned manually only to services with a virtual one', async () => {
  const assignTo = (Service: string, ...ManualVIPs: string[]) => {
    const request = ManualAddressesRequest.of({ Datacenter: 'dc1', Service, ManualVIPs });
    return server.rpc.call(INTERNAL_ASSIGN_MANUAL_SERVICE_VIPS, request);
  };
  const assign = assignTo.bind(null, 'web');
  expect(await assignTo('absent', '10.99.0.1')).toEqual({ Found: false, UnassignedFrom: null });
  expect(await assign('10.99.0.1')).toEqual({ Found: true, UnassignedFrom: null });
  await expect(assign('::1')).rejects.toThrow('"::1" is not a valid IPv4 address');
  await expect(assign(...Array(9).fill('10.99.0.1'))).rejects.toThrow('more than 8 manual');
});

test("Consul's agents learn which links are destinations, until the service has instances", async () => {
  await put('service-defaults', 'far', { Destination: { Addresses: ['far.test'], Port: 443 } });
  await put('terminating-gateway', 'named', { Services: [{ Name: 'far' }, { Name: 'web' }] });
  const destinations = async (gateway: string, MinQueryIndex = 0) => {
    const request = { ...about(gateway), MinQueryIndex };
    const { Services, Index } = await server.rpc.call(CATALOG_GATEWAY_SERVICES, request);
    const links = [...(Services ?? [])].filter(({ ServiceKind }) => ServiceKind === 'destination');
    return { names: links.map(({ Service }) => Service.Name), Index };
  };
  const named = await destinations('named');
  expect(named.names).toEqual(['far']);
  expect((await destinations('term')).names).toEqual(['far']);
  const waiting = destinations('named', named.Index);
  await register({ Service: 'far' });
  expect((await waiting).names).toEqual([]);
});
