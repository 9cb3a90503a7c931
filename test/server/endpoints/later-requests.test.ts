/**
 * Goal: what agents of later Consul versions leave to their servers is done, also for a request
 * that another datacenter forwards. Every call here goes from dc2 to dc1.
 */

import { beforeAll, expect, test } from 'vitest';
import { DCSpecificRequest } from '../../../src/model/blocks.ts';
import {
  NodeService,
  NodeServiceListRequest,
  RegisterRequest,
  ServiceSpecificRequest,
} from '../../../src/model/catalog/catalog.ts';
import { HealthCheck } from '../../../src/model/catalog/health-check.ts';
import { configEntryRow } from '../../../src/model/config-entry/config-entry.ts';
import type { RpcMethod } from '../../../src/rpc/method.ts';
import * as catalog from '../../../src/rpc/methods/catalog.ts';
import {
  CONFIG_ENTRY_APPLY,
  CONFIG_ENTRY_LIST,
  CONFIG_ENTRY_RESOLVE_SERVICE_CONFIG,
} from '../../../src/rpc/methods/config-entry.ts';
import { HEALTH_SERVICE_NODES } from '../../../src/rpc/methods/health.ts';
import type { MsgpackAny } from '../../../src/wire/msgpack/reader.ts';
import { any, decode, encode } from '../../../src/wire/msgpack/schema.ts';
import { callAt } from '../../support/whole/call.ts';
import { WholeFederation } from '../../support/whole/federation.ts';
import type { WholeServer } from '../../support/whole/server.ts';

const federation = new WholeFederation({ seed: 1, servers: 1, gateways: 1, pace: 'quick' });
const Datacenter = 'dc1';

function send<Request, Reply>(method: RpcMethod<Request, Reply>, request: Request): Promise<Reply> {
  const server = federation.serversOf('dc2')[0] as WholeServer;
  return callAt(server, server.host.world.clock, ({ rpc }) => rpc.call(method, request));
}

const call: typeof send = (method, request) => federation.simulation.settle(send(method, request));

/** The node `Node` with one instance; `of` tells whose check has the status. */
function register(Node: string, Status: string, of: 'node' | 'service' = 'service') {
  const Service = NodeService.of({ ID: 'web', Service: 'web', Tags: [Node] });
  const ServiceID = of === 'node' ? '' : 'web';
  const Check = HealthCheck.of({ Node, CheckID: 'c', Name: 'c', Status, ServiceID });
  const request = { Datacenter, Node, Address: '10.9.0.1', Service, Check };
  return call(catalog.CATALOG_REGISTER, RegisterRequest.of(request));
}

function put(Kind: string, Name: string, fields: Readonly<Record<string, MsgpackAny>>) {
  const Entry = configEntryRow(encode(any, { Kind, Name, ...fields }));
  return call(CONFIG_ENTRY_APPLY, { Kind, Datacenter, Op: 'upsert', Token: '', Entry });
}

const web = (more: Partial<ServiceSpecificRequest>): ServiceSpecificRequest =>
  ServiceSpecificRequest.of({ Datacenter, ServiceName: 'web', ...more });

async function nodes(more: Partial<ServiceSpecificRequest>): Promise<readonly string[]> {
  const { Nodes } = await call(HEALTH_SERVICE_NODES, web(more));
  return Array.from(Nodes ?? [], ({ Node }) => Node?.Node ?? '');
}

beforeAll(async () => {
  federation.startAll();
  await federation.simulation.run(20_000);
  await register('a', 'passing');
  await register('b', 'warning');
  await register('c', 'critical');
  await register('d', 'critical', 'node');
  const proxy = { ...NodeService.zero().Proxy, DestinationServiceName: 'web' };
  const Service = NodeService.of({
    Service: 'proxy',
    Kind: 'connect-proxy',
    Port: 1,
    Proxy: proxy,
  });
  const request = { Datacenter, Node: 'a', Address: '10.9.0.1', Service };
  await call(catalog.CATALOG_REGISTER, RegisterRequest.of(request));
  await put('service-defaults', 'web', { Protocol: 'http' });
  await put('service-defaults', 'db', { Protocol: 'tcp' });
});

test('HealthFilterType leaves out instances by their checks and those of their nodes', async () => {
  // Answers are cached from the second time on.
  for (let round = 0; round < 3; round++) {
    expect(await nodes({ HealthFilterType: 0 })).toEqual(['a', 'b', 'c', 'd']);
    expect(await nodes({ HealthFilterType: 1 })).toEqual(['a', 'b']);
    expect(await nodes({ HealthFilterType: 2 })).toEqual(['a']);
  }
  expect(await nodes({ HealthFilterType: 1, Filter: 'Node.Node != a' })).toEqual(['b']);
  expect(await nodes({ HealthFilterType: 2, TagFilter: true, ServiceTags: ['b'] })).toEqual([]);
  await expect(nodes({ HealthFilterType: 3 })).rejects.toThrow('unknown HealthFilterType 3');
});

test('a blocking query with the filter ends when an instance fails', async () => {
  const { Index: MinQueryIndex } = await call(HEALTH_SERVICE_NODES, web({ HealthFilterType: 1 }));
  const waiting = send(HEALTH_SERVICE_NODES, web({ HealthFilterType: 1, MinQueryIndex }));
  await register('b', 'critical');
  expect([...((await federation.simulation.settle(waiting)).Nodes ?? [])]).toHaveLength(1);
});

test('requests without the later fields have the bytes that older servers know', () => {
  const sent = decode(any, encode(ServiceSpecificRequest, web({})));
  expect(sent).not.toHaveProperty('HealthFilterType');
  expect(sent).not.toHaveProperty('MergeCentralConfig');
});

test('MergeCentralConfig applies the defaults to proxies, and follows their changes', async () => {
  const settings = async (MergeCentralConfig: boolean): Promise<readonly unknown[]> => {
    const request = web({ Connect: true, MergeCentralConfig });
    const onNode = NodeServiceListRequest.of({ Datacenter, Node: 'a', MergeCentralConfig });
    const [instance] = (await call(HEALTH_SERVICE_NODES, request)).Nodes ?? [];
    const [row] = (await call(catalog.CATALOG_SERVICE_NODES, request)).ServiceNodes ?? [];
    const [own] =
      (await call(catalog.CATALOG_NODE_SERVICE_LIST, onNode)).NodeServices.Services ?? [];
    return [instance?.Service?.Proxy, row?.ServiceProxy, own?.Proxy].map(
      (one) => one?.Config?.['protocol'],
    );
  };
  for (let round = 0; round < 3; round++) {
    expect(await settings(true)).toEqual(['http', 'http', 'http']);
    expect(await settings(false)).toEqual([undefined, undefined, undefined]);
  }
  const request = web({ Connect: true, MergeCentralConfig: true });
  const { Index: MinQueryIndex } = await call(HEALTH_SERVICE_NODES, request);
  const waiting = send(HEALTH_SERVICE_NODES, { ...request, MinQueryIndex });
  await put('service-defaults', 'web', { Protocol: 'grpc' });
  expect((await federation.simulation.settle(waiting)).Index).toBeGreaterThan(MinQueryIndex);
  expect(await settings(true)).toEqual(['grpc', 'grpc', 'grpc']);
});

test('refuses defaults that would be repeated beyond what an answer can carry', async () => {
  const Defaults = { EnvoyClusterJSON: JSON.stringify({ name: 'c'.repeat(1_000_000) }) };
  await put('service-defaults', 'wide', { UpstreamConfig: { Defaults } });
  const resolve = (upstreams: number) =>
    call(CONFIG_ENTRY_RESOLVE_SERVICE_CONFIG, {
      ...CONFIG_ENTRY_RESOLVE_SERVICE_CONFIG.request.zero(),
      Datacenter,
      Name: 'wide',
      UpstreamIDs: Array.from({ length: upstreams }, (_, at) => ({ ID: `u${at}` })),
    });
  expect((await resolve(2)).UpstreamIDConfigs).toHaveLength(2);
  await expect(resolve(40)).rejects.toThrow('the defaults of "wide" are too large');
});

test('a filter of the list of services selects their instances', async () => {
  const list = async (Filter: string) => {
    const request = DCSpecificRequest.of({ Datacenter, Filter });
    return Object.fromEntries((await call(catalog.CATALOG_LIST_SERVICES, request)).Services ?? []);
  };
  expect(await list('Node == c')).toEqual({ web: ['c'] });
  expect(await list('ServiceKind == "connect-proxy"')).toEqual({ proxy: [] });
  await expect(list('Nope == 1')).rejects.toThrow('Nope');
});

test('a filter of config entries selects service-defaults, and is refused for others', async () => {
  const list = (Kind: string) =>
    call(CONFIG_ENTRY_LIST, {
      ...CONFIG_ENTRY_LIST.request.zero(),
      Datacenter,
      Kind,
      Filter: 'Protocol == tcp',
    });
  expect(Array.from((await list('service-defaults')).Entries ?? [], ({ Name }) => Name)).toEqual([
    'db',
  ]);
  await expect(list('proxy-defaults')).rejects.toThrow('filtering not supported');
});
