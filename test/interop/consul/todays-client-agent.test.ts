/**
 * A client agent of Consul 1.19 or later (CONSUL_BIN_TODAY) with our servers. It leaves the health
 * filter and more to them, and must give the same answers as our own client agent.
 */

import { Resolver } from 'node:dns/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type Agent, MixedDatacenter } from '../mixed-datacenter.ts';
import { pathOr, todaysConsulPeer } from '../peers/find.ts';

const CONSUL = pathOr('client agents since Consul 1.19', todaysConsulPeer());
const READY_LIMIT_MS = 90_000;
const DNS_PORT = 8600;

/** The checks of the instances at 10.0.0.1, 10.0.0.2 and so on. */
const CHECKS = [
  { Status: 'passing', ServiceID: 'web' },
  { Status: 'warning', ServiceID: 'web' },
  { Status: 'critical', ServiceID: 'web' },
  { Status: 'critical', CheckID: '_node_maintenance' },
];

interface Instance {
  readonly Node: { readonly Node: string };
  readonly Service: { readonly Proxy: { readonly Config?: object } };
}

describe.skipIf(CONSUL === null)('with three servers of ours', () => {
  let datacenter: MixedDatacenter;

  beforeAll(async () => {
    datacenter = await MixedDatacenter.start({
      consul: CONSUL ?? '',
      subnet: 87,
      servers: ['mobius', 'mobius', 'mobius'],
      clients: ['consul', 'mobius'],
      security: 'open',
      // Without stale reads, followers forward to the leader.
      clientSettings: {
        ports: { dns: DNS_PORT, grpc: -1, serf_wan: -1 },
        dns_config: { allow_stale: false },
      },
    });
    const put = async (path: string, body: object): Promise<void> => {
      const { status, text } = await (datacenter.clients[0] as Agent).put(path, body);
      expect(status, text).toBe(200);
    };
    for (const [at, check] of CHECKS.entries()) {
      const node = { Node: `n${at + 1}`, Address: `10.0.0.${at + 1}` };
      const Check = { CheckID: 'c', Name: 'c', ...check };
      await put('/v1/catalog/register', { ...node, Service: { Service: 'web', Port: 80 }, Check });
    }
    const proxy = { Service: 'proxy', Kind: 'connect-proxy', Port: 81 };
    const Service = { ...proxy, Proxy: { DestinationServiceName: 'web' } };
    await put('/v1/catalog/register', { Node: 'n1', Address: '10.0.0.1', Service });
    await put('/v1/config', { Kind: 'service-defaults', Name: 'web', Protocol: 'http' });
  }, READY_LIMIT_MS);

  afterAll(() => datacenter?.stop());

  test('streams the newer fields to the agent of Consul', async () => {
    const client = datacenter.clients[0] as Agent;
    const node = { Node: 'later', Address: '10.0.0.9', Locality: { Region: 'north' } };
    const Ports = [{ Name: 'http', Port: 80, Default: true }];
    const proxy = {
      DestinationServiceName: 'later',
      Mode: 'transparent',
      TransparentProxy: { OutboundListenerPort: 15_001 },
      AccessLogs: { Enabled: true },
      EnvoyExtensions: [{ Name: 'builtin/lua', Required: true, Arguments: { Script: 'x' } }],
      Upstreams: [
        { DestinationName: '*', CentrallyConfigured: true },
        { DestinationName: 'a', DestinationPeer: 'b', DestinationPort: 'c', LocalBindPort: 1 },
      ],
    };
    const services = [
      { ID: '1', Ports, Locality: { Zone: 'a' } },
      { ID: '2', SocketPath: '/run/a.sock' },
      { ID: '3', Kind: 'connect-proxy', Port: 1, Proxy: proxy },
    ];
    const tls = { TCPUseTLS: true, H2PingUseTLS: true, TLSServerName: 'a' };
    const kinds = { UDP: 'b', H2PING: 'c', OSService: 'd', SessionName: 'e' };
    const Definition = { ...tls, ...kinds, DisableRedirects: true };
    const Check = { Name: 'c', Interval: '1s', Timeout: '2s', ExposedPort: 3, Definition };
    for (const service of services) {
      const body = { ...node, Service: { Service: 'later', ...service }, Check };
      expect((await client.put('/v1/catalog/register', body)).status).toBe(200);
    }
    const expected = services.map((Service) => ({ Node: node, Service, Checks: [Check] }));
    expect(await client.json('/v1/health/service/later')).toMatchObject(expected);
    const streamed = () => client.ask('/v1/health/service/later?index=1');
    await expect
      .poll(async () => JSON.parse((await streamed()).text), { timeout: READY_LIMIT_MS })
      .toHaveLength(3);
    const { headers, text } = await streamed();
    expect(headers.get('x-consul-query-backend')).toBe('streaming');
    expect(JSON.parse(text)).toMatchObject(expected);
  });

  describe.each([
    ['Consul', 0],
    ['mobius', 1],
  ])('the client agent of %s', (_, at) => {
    const client = (): Agent => datacenter.clients[at] as Agent;

    test('hands out no critical instance by DNS, and none in maintenance', async () => {
      const resolver = new Resolver();
      resolver.setServers([`${client().address}:${DNS_PORT}`]);
      const addresses = await resolver.resolve4('web.service.consul');
      expect(addresses.toSorted()).toEqual(['10.0.0.1', '10.0.0.2']);
    });

    test('answers with the virtual address of a service', async () => {
      const resolver = new Resolver();
      resolver.setServers([`${client().address}:${DNS_PORT}`]);
      expect(await resolver.resolve4('web.virtual.consul')).toEqual(['240.0.0.1']);
    });

    test.each([
      ['', ['n1', 'n2', 'n3', 'n4']],
      ['passing', ['n1']],
      ['passing&consistent', ['n1']],
      ['passing&filter=Node.Node!%3Dn1', []],
    ])('lists the right instances for ?%s', async (query, expected) => {
      const instances = await client().json<Instance[]>(`/v1/health/service/web?${query}`);
      expect(instances.map(({ Node }) => Node.Node).toSorted()).toEqual(expected);
    });

    test('shows proxies with their central settings on request', async () => {
      const path = '/v1/health/connect/web?merge-central-config';
      const [proxy] = await client().json<Instance[]>(path);
      expect(proxy?.Service.Proxy.Config).toEqual({ protocol: 'http' });
    });

    test('filters the list of services', async () => {
      expect(await client().json('/v1/catalog/services?filter=Node%3D%3Dn2')).toEqual({ web: [] });
    });
  });
});
