/**
 * Goal: the cases of transparent proxies that the comparison with Consul lacks
 * (`test/interop/mesh/transparent.test.ts`): changes, conflicts, an agent's proxy, and the gateway.
 */

import { beforeAll, expect, it } from 'vitest';
import { CLUSTER_TYPE, ENDPOINT_TYPE, LISTENER_TYPE } from '../../../src/mesh/xds/envoy.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { type MeshAgent, startMeshAgent } from '../../support/agents/mesh-agents.ts';
import { podRegistrations } from '../../support/mesh/dataplane-calls.ts';
import { SimulatedEnvoy } from '../../support/mesh/simulated-envoy.ts';

const simulation = createSimulation({ seed: 1 });
const OUTBOUND = 'outbound_listener:127.0.0.1:15001';
let agent: MeshAgent;
let web: SimulatedEnvoy;

async function write(path: string, ...bodies: readonly object[]): Promise<void> {
  for (const body of bodies) await agent.write(path, body);
  await simulation.run(1_000);
}

const pod = (service: string, address: string, Address: string) =>
  write(
    'catalog/register',
    ...podRegistrations({ service, address, more: { TaggedAddresses: { virtual: { Address } } } }),
  );

/** The first labels of the clusters whose chains match this text. */
function clustersFor(text: string): readonly string[] {
  const chains = (web.has.get(LISTENER_TYPE)?.get(OUTBOUND)?.['filterChains'] ?? []) as object[];
  return chains
    .map((chain) => JSON.stringify(chain))
    .filter((chain) => chain.includes(`"${text}"`))
    .map((chain) => /"cluster":"(.*?)\.default/.exec(chain)?.[1] ?? '');
}

beforeAll(async () => {
  agent = await startMeshAgent(simulation);
  await write('agent/service/register', { Name: 'web', Port: 80, Connect: { SidecarService: {} } });
  web = new SimulatedEnvoy(await agent.connect(), 'web-sidecar-proxy');
  await pod('api', '10.1.0.1', '10.96.0.1');
});

it("an agent's sidecar takes its mode from the defaults, and shows it", async () => {
  expect(web.has.get(LISTENER_TYPE)?.has(OUTBOUND)).toBe(false);
  await write('config', { Kind: 'proxy-defaults', Name: 'global', Mode: 'transparent' });
  expect(clustersFor('10.96.0.1')).toEqual(['api']);
  expect(clustersFor('240.0.0.1')).toEqual(['api']);
  const { text } = await agent.ask('GET', 'agent/service/web-sidecar-proxy');
  expect(JSON.parse(text).Proxy.Mode).toBe('transparent');
});

it('gives an address that two services claim to neither, in any spelling', async () => {
  await pod('old', '10.1.0.2', 'fd00:0:0:0:0:0:0:1');
  expect(clustersFor('fd00::1')).toEqual(['old']);
  await pod('new', '10.1.0.3', 'FD00::1');
  expect(clustersFor('fd00::1')).toEqual([]);
  await pod('odd', '10.1.0.4', 'no address');
  expect(clustersFor('no address')).toEqual([]);
});

it('warns of that, and lets no registration take an address that was assigned', async () => {
  expect(agent.log.lines.filter(({ fields }) => fields?.['part'])).toMatchObject([
    {
      level: 'warn',
      fields: {
        part: 'the address fd00::1 of service "old"',
        reason: expect.stringMatching(/^"new"/),
      },
    },
  ]);
  await write('internal/service-virtual-ip', { Service: 'old', ManualVIPs: ['10.96.0.9'] });
  await pod('new', '10.1.0.5', '10.96.0.9');
  expect(clustersFor('10.96.0.9')).toEqual(['old']);
});

it('gives no other service the address of one that is down, until that is deregistered', async () => {
  const reportFormer = (Status: string) =>
    write('catalog/register', {
      Node: 'retired',
      Address: '10.1.0.20',
      Service: {
        Kind: 'connect-proxy',
        Service: 'former-proxy',
        Port: 20_000,
        Proxy: { DestinationServiceName: 'former' },
        TaggedAddresses: { virtual: { Address: '10.96.0.20' } },
      },
      Check: { Name: 'host', Status },
    });
  await reportFormer('critical');
  await pod('successor', '10.1.0.21', '10.96.0.20');
  expect(clustersFor('10.96.0.20')).toEqual([]);
  await reportFormer('passing');
  expect(clustersFor('10.96.0.20')).toEqual([]);
  await write('catalog/deregister', { Node: 'retired' });
  expect(clustersFor('10.96.0.20')).toEqual(['successor']);
});

it('leaves the address of a pod to its first holder, while that is healthy', async () => {
  const report = (name: string, Status: string) =>
    write('catalog/register', {
      ...{ Node: name, Address: '10.1.0.30', Check: { Name: 'host', Status } },
      Service: {
        ...{ Kind: 'connect-proxy', Service: `${name}-proxy`, Port: 20_000 },
        Proxy: { DestinationServiceName: name, TransparentProxy: { DialedDirectly: true } },
      },
    });
  await report('first', 'passing');
  await report('second', 'passing');
  expect(clustersFor('10.1.0.30')).toEqual(['passthrough~first']);
  await report('first', 'critical');
  expect(clustersFor('10.1.0.30')).toEqual(['passthrough~second']);
});

it('follows a new address of an instance, and a denial', async () => {
  await pod('api', '10.1.0.1', '10.96.0.2');
  expect([clustersFor('10.96.0.1'), clustersFor('10.96.0.2')]).toEqual([[], ['api']]);
  const Sources = [{ Name: 'web', Action: 'deny' }];
  await write('config', { Kind: 'service-intentions', Name: 'api', Sources });
  expect(clustersFor('10.96.0.2')).toEqual([]);
  expect([...(web.has.get(CLUSTER_TYPE)?.keys() ?? [])].join()).not.toContain('api.');
});

it('reaches a destination through the terminating gateway that has `*`', async () => {
  const Destination = { Addresses: ['10.9.0.1', 'bank.example'], Port: 443 };
  const exit = { Kind: 'terminating-gateway', Name: 'exit' };
  await write('agent/service/register', { ...exit, Address: '10.1.1.1', Port: 8443 });
  const gateway = new SimulatedEnvoy(await agent.connect(), 'exit');
  await write(
    'config',
    { ...exit, Services: [{ Name: '*' }] },
    { Kind: 'service-defaults', Name: 'bank', Destination },
  );
  expect(clustersFor('bank.example')).toEqual(['destination.bank-example.bank']);
  const about = (proxy: SimulatedEnvoy, type: string, name: string): string =>
    JSON.stringify([...(proxy.has.get(type) ?? [])].find(([one]) => one.startsWith(name)));
  expect(about(web, ENDPOINT_TYPE, 'destination.bank-example')).toContain('10.1.1.1');
  expect(about(gateway, LISTENER_TYPE, 'default')).toContain('["destination.10-9-0-1.bank.');
  expect(about(gateway, ENDPOINT_TYPE, 'destination.10-9-0-1')).toContain('"10.9.0.1"');
  expect(about(gateway, CLUSTER_TYPE, 'destination.bank-example')).toContain('"bank.example"');
});

it('without the mode, the listener and the upstreams by intention go', async () => {
  await write('config', { Kind: 'proxy-defaults', Name: 'global', Mode: 'direct' });
  expect([...(web.has.get(CLUSTER_TYPE)?.keys() ?? [])]).toEqual(['local_app']);
  expect(web.has.get(LISTENER_TYPE)?.has(OUTBOUND)).toBe(false);
});
