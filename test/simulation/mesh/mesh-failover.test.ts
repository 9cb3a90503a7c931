/**
 * Goal: proxies at a client agent, with only the token of their service, leave a datacenter whose
 * link is down and return to it. A restart of their servers moves none of them.
 */

// Agents load these when they need them; simulated time would not wait for that.
import '../../../actors/mesh/proxy-streams.ts';
import '../../../actors/mesh/served-proxies.ts';
import { expect, test } from 'vitest';
import { ProxyUpstream } from '../../../src/mesh/proxy/upstream.ts';
import { parseUpstreamFlag } from '../../../src/mesh/proxy/upstream-flag.ts';
import { ENDPOINT_TYPE } from '../../../src/mesh/xds/envoy.ts';
import { AgentHttp } from '../../../src/wire/http/agent-client.ts';
import { createMemoryLog } from '../../../src/world/log/log.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { answerOf, ROOT } from '../../support/acl/acl-agent.ts';
import { startSimulatedAgent } from '../../support/agents/simulated-agent.ts';
import { aclSettings, WanDatacenter } from '../../support/federation/wan-datacenter.ts';
import { SimulatedEnvoy } from '../../support/mesh/simulated-envoy.ts';
import { seeds } from '../../support/seeds.ts';
import { createSimulatedClient } from '../../support/whole/agent-client.ts';
import { useRepeatableSignatures } from '../../support/world/repeatable.ts';

useRepeatableSignatures();

const CLIENT = '10.1.0.50';
const [FIRST, SPARE] = ['10.2.0.9', '10.1.0.9'];
const FAILOVER_MS = 5_000;
/** A link notices silence within 10 s, and closes its silent connections 3 s later. */
const SILENT_FAILOVER_MS = 16_000;
const RETURN_MS = 30_000;

async function started(seed: number) {
  const simulation = createSimulation({ seed });
  const pace = seed % 2 === 0 ? 'quick' : 'default';
  const east = new WanDatacenter(simulation, { datacenter: 'east', number: 1, pace });
  const west = new WanDatacenter(simulation, { datacenter: 'west', number: 2, joins: [1], pace });
  for (const [site, Address] of [
    [east, SPARE],
    [west, FIRST],
  ] as const) {
    await site.start();
    const Service = { Service: 'api', Port: 443, Connect: { Native: true } };
    const body = { Node: 'api', Address, Service };
    const registers = async () => (await site.ask('PUT', '/v1/catalog/register', { body })).status;
    await site.until('a registration', async () => (await registers()) === 200);
  }
  const Failover = { '*': { Datacenters: ['east'] } };
  await east.json('PUT', '/v1/config', { Kind: 'service-resolver', Name: 'api', Failover });
  const { SecretID: token } = await east.json<{ SecretID: string }>('PUT', '/v1/acl/token', {
    ServiceIdentities: [{ ServiceName: 'web' }],
  });

  const { world } = simulation.host({ name: 'client', addresses: [CLIENT] });
  const config = {
    datacenter: 'east',
    primary_datacenter: 'east',
    node_name: 'client',
    data_dir: '/data',
    bind_addr: CLIENT,
    client_addr: CLIENT,
    retry_join: ['10.1.0.1'],
    ports: { http: -1, dns: -1, grpc: 8502 },
    connect: { enabled: true },
    acl: aclSettings({ agent: ROOT }),
  };
  const agent = await simulation.settle(
    startSimulatedAgent(world, createMemoryLog(), [JSON.stringify(config)]),
  );
  await simulation.run(10_000);
  const Upstreams = [{ DestinationName: 'api', Datacenter: 'west', LocalBindPort: 9191 }];
  const body = { Name: 'web', Port: 80, Connect: { SidecarService: { Proxy: { Upstreams } } } };
  await simulation.settle(answerOf(agent, 'PUT', '/v1/agent/service/register', { token, body }));

  const { network, clock } = world;
  const dialed = network.connectTcp({ host: CLIENT, port: 8502, timeoutMs: 1_000 });
  const grpc = await simulation.settle(dialed.then((stream) => network.http2Client(stream)));
  const envoy = new SimulatedEnvoy(grpc, 'web-sidecar-proxy', 'changes', token);
  const atWork = { context: agent.context, gone: new AbortController().signal };
  const http = new AgentHttp(
    createSimulatedClient(() => atWork, clock, token),
    clock,
  );
  const deps = { agent: http, clock, datacenter: 'east' };
  const builtIn = new ProxyUpstream(deps, parseUpstreamFlag('api:9191', 'west'));

  /** Where the next connection of each proxy goes. */
  const choices = async (): Promise<readonly unknown[]> => {
    const [hop] = (await simulation.settle(builtIn.destinations(0))).flatMap(({ hops }) => hops);
    const [healthy] = [...(envoy.has.get(ENDPOINT_TYPE) ?? [])]
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([, assignment]) => JSON.stringify(assignment))
      .filter((text) => text.includes('"HEALTHY"'));
    return [hop?.host, /"address":"([\d.]+)"/.exec(healthy ?? '')?.[1]];
  };
  const untilAt = (address: string, limitMs: number) =>
    east.until(
      `both proxies at ${address}`,
      async () => (await choices()).every((choice) => choice === address),
      limitMs,
    );
  return { simulation, east, west, choices, untilAt };
}

test.each(seeds([1]))('seed %i', { timeout: 600_000 }, async (seed) => {
  const { simulation, east, west, choices, untilAt } = await started(seed);
  await untilAt(FIRST, 2 * RETURN_MS);

  east.kill();
  await east.start();
  for (const endMs = simulation.nowMs + RETURN_MS; simulation.nowMs < endMs;) {
    expect(await choices(), 'after a restart').toEqual([FIRST, FIRST]);
    await simulation.run(500);
  }

  west.kill();
  await untilAt(SPARE, FAILOVER_MS);
  await west.start();
  await untilAt(FIRST, RETURN_MS);

  await simulation.run(simulation.random.between(5_000, 15_000));
  simulation.network.partition(east.names, west.names);
  await untilAt(SPARE, SILENT_FAILOVER_MS);
  simulation.network.heal();
  await untilAt(FIRST, RETURN_MS);
});
