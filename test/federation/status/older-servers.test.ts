/** Consul logs an error for each call of a method that it lacks, so the status must spare it. */

import { beforeEach, expect, it, vi } from 'vitest';
import type { ShownStatus } from '../../../src/cli/federation-status-text.ts';
import type { HealthCheck } from '../../../src/model/catalog/health-check.ts';
import { createMemoryLog } from '../../../src/world/log/log.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { answerOf } from '../../support/acl/acl-agent.ts';
import { startSimulatedAgent } from '../../support/agents/simulated-agent.ts';

// The server `old` and the datacenter `west` lack the methods of the status, and the newer tags.
const OLD = vi.hoisted(() => ({
  node_name: 'old',
  node_id: '00000000-0000-4000-8000-000000000001',
}));
const refused = vi.hoisted((): string[] => []);
vi.mock('../../../src/server/endpoints/federation-status.ts', async (original) => {
  const real =
    await original<typeof import('../../../src/server/endpoints/federation-status.ts')>();
  const { RpcError, serve } = await import('../../../src/rpc/method.ts');
  const all = await import('../../../src/rpc/methods/federation-status.ts');
  const refuse = (name: string): never => {
    refused.push(name);
    throw new RpcError(`rpc: can't find method ${name}`);
  };
  const federationStatusEndpoints: typeof real.federationStatusEndpoints = (deps) =>
    deps.status?.node === 'old'
      ? [
          serve(all.STATUS_CERTIFICATES, () => refuse(all.STATUS_CERTIFICATES.name)),
          ...[all.OPERATOR_SERVER_REPORT, all.OPERATOR_DATACENTER_STATUS].map((one) =>
            serve<unknown, unknown>(one as never, () => refuse(one.name)),
          ),
        ]
      : real.federationStatusEndpoints(deps);
  return { federationStatusEndpoints };
});
vi.mock('../../../src/model/cluster/consul-tags.ts', async (original) => {
  const real = await original<typeof import('../../../src/model/cluster/consul-tags.ts')>();
  const serverTags: typeof real.serverTags = (facts, pool) => {
    const { ft_status, ft_v, ...older } = real.serverTags(facts, pool);
    return facts.nodeId === OLD.node_id ? older : real.serverTags(facts, pool);
  };
  return { ...real, serverTags };
});
vi.mock('../../../src/federation/replication/announcement.ts', async (original) => {
  const real =
    await original<typeof import('../../../src/federation/replication/announcement.ts')>();
  const announcementOf: typeof real.announcementOf = (reader, names) =>
    names.datacenter === 'west' ? {} : real.announcementOf(reader, names);
  return { ...real, announcementOf };
});

beforeEach(() => void refused.splice(0));

type Seen = ShownStatus & { checksAfterLoss(): Promise<readonly HealthCheck[]> };

/** Starts `e1` in east and the given servers, and reads the status at `e1` three times. */
async function statusBeside(...others: readonly object[]): Promise<Seen> {
  const simulation = createSimulation({ seed: 1 });
  const hosts: { kill(): void }[] = [];
  const start = (settings: object, at: number) => {
    const address = `10.0.0.${at}`;
    const host = simulation.host({ name: `host${at}`, addresses: [address] });
    hosts.push(host);
    const config = JSON.stringify({
      ...{ server: true, datacenter: 'east', primary_datacenter: 'east', data_dir: '/data' },
      ...{ bind_addr: address, ports: { http: -1, dns: -1 }, ...settings },
    });
    return simulation.settle(startSimulatedAgent(host.world, createMemoryLog(), [config]));
  };
  const agent = await start({ node_name: 'e1', bootstrap: true }, 1);
  for (const [at, settings] of others.entries()) await start(settings, at + 2);
  let text = '';
  for (let look = 0; look < 3; look++) {
    await simulation.run(10_000);
    ({ text } = await simulation.settle(answerOf(agent, 'GET', '/v1/federation/status', {})));
  }
  const checksAfterLoss = async () => {
    hosts.at(-1)?.kill();
    await simulation.run(12_000);
    const answer = await simulation.settle(answerOf(agent, 'GET', '/v1/health/checks/consul', {}));
    return JSON.parse(answer.text) as HealthCheck[];
  };
  return { ...(JSON.parse(text) as ShownStatus), checksAfterLoss };
}

const WEST = { datacenter: 'west', bootstrap: true, retry_join_wan: ['10.0.0.1'] };

it('never asks an older server of its own datacenter, and makes no check critical beside it', async () => {
  const old = { ...OLD, retry_join: ['10.0.0.1'] };
  const { Datacenters, Findings, checksAfterLoss } = await statusBeside(old, {
    ...WEST,
    node_name: 'w1',
  });
  expect(Datacenters[0]?.Servers.map(({ Node }) => Node)).toEqual(['e1', 'old']);
  expect(Findings).toEqual([]);
  const link = (await checksAfterLoss()).find(({ CheckID }) => CheckID === 'federation:link:west');
  expect(link).toMatchObject({ Status: 'warning', Output: expect.stringContaining('refused') });
  expect(refused).toEqual([]);
});

it('never asks a datacenter of older servers', async () => {
  const { Datacenters } = await statusBeside({ ...WEST, ...OLD });
  expect(Datacenters.map(({ Report }) => Report)).toEqual(['current', 'unsupported']);
  expect(refused).toEqual([]);
});
