/** The status of a federation without gateways and with ACLs, from whole simulated agents. */

import { expect, it } from 'vitest';
import type { RunningAgent } from '../../../actors/assembly/start.ts';
import type { Terminal } from '../../../src/cli/command.ts';
import { type ShownStatus, statusText } from '../../../src/cli/federation-status-text.ts';
import { datacenterStatus, federationStatus } from '../../../src/federation/status/compose.ts';
import type { StatusSources } from '../../../src/federation/status/server-report.ts';
import { LinkStatus, ServerReport } from '../../../src/model/federation/federation-status.ts';
import { createMemoryLog } from '../../../src/world/log/log.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { answerOf, ROOT } from '../../support/acl/acl-agent.ts';
import { startSimulatedAgent } from '../../support/agents/simulated-agent.ts';
import { StoreHarness } from '../../support/store/store-harness.ts';
import { useRepeatableSignatures } from '../../support/world/repeatable.ts';

useRepeatableSignatures();

const RECOVERY = '5ec2e700-0000-4000-8000-00000000000b';
const PATH = '/v1/federation/status';

function site() {
  const simulation = createSimulation({ seed: 1 });
  let hosts = 0;
  const start = async (datacenter: string, node: string) => {
    const address = `10.0.0.${++hosts}`;
    const host = simulation.host({ name: node, addresses: [address] });
    const log = createMemoryLog();
    const config = JSON.stringify({
      ...{ server: true, bootstrap: true, node_name: node, datacenter, primary_datacenter: 'east' },
      ...{ data_dir: '/data', bind_addr: address, ports: { http: -1, dns: -1 } },
      retry_join_wan: ['10.0.0.1'],
      acl: {
        ...{ enabled: true, default_policy: 'deny', enable_token_replication: true },
        tokens: {
          ...(datacenter === 'east' ? { initial_management: ROOT } : { replication: ROOT }),
          ...{ agent: ROOT, agent_recovery: RECOVERY },
        },
      },
    });
    return {
      host,
      log,
      agent: await simulation.settle(startSimulatedAgent(host.world, log, [config])),
    };
  };
  const ask = (agent: RunningAgent, method: string, path: string, token: string, body?: object) =>
    simulation.settle(answerOf(agent, method, path, { token, body }));
  const status = async (agent: RunningAgent, token = ROOT) =>
    JSON.parse((await ask(agent, 'GET', PATH, token)).text) as ShownStatus;
  return { simulation, start, ask, status };
}

it('needs operator:read in each datacenter, and shows a lost one with its age', async () => {
  const { simulation, start, ask, status } = site();
  const east = await start('east', 'e1');
  const west = await start('west', 'w1');
  await simulation.run(20_000);
  expect((await status(west.agent)).Summary).toBe('2 datacenters, all reach each other.');
  expect((await ask(east.agent, 'GET', PATH, '')).status).toBe(403);

  await ask(east.agent, 'PUT', '/v1/acl/policy', ROOT, { Name: 'o', Rules: 'operator = "read"' });
  const local = { Local: true, Policies: [{ Name: 'o' }] };
  const { SecretID } = JSON.parse(
    (await ask(east.agent, 'PUT', '/v1/acl/token', ROOT, local)).text,
  );
  await status(east.agent);
  const seen = await status(east.agent, SecretID);
  expect(seen.Datacenters[1]).toMatchObject({ Report: 'missing', Copies: [] });
  expect(seen.Findings[0]?.Fault?.Remedy).toBe('Use a global token with operator = "read".');

  west.host.kill();
  await simulation.run(5_500);
  const text = statusText(await status(east.agent), {} as Terminal);
  expect(text).toMatch(/^east is refused at 10.0.0.2:8300, a server of west.\n {2}Since .*\(5 s\)/);
  expect(text).toMatch(/\n {2}to west +down for 5 s\n/);
  expect(text).toMatch(/\nwest: no report, last answer \d+ s ago, shown as it was [56] s ago\n/);
});

it('answers the recovery token in a secondary that has never reached its primary', async () => {
  const { simulation, start, ask, status } = site();
  const { agent } = await start('west', 'w1');
  await simulation.run(20_000);
  expect((await status(agent, RECOVERY)).Summary).toBe('west knows no server of east.');
  const { text } = await ask(agent, 'GET', '/v1/status/leader?dc=east', '');
  expect(text).toMatch(/^No path to datacenter: west knows no server of east\. Down since /);
});

it('names a second group that has joined under the name of a datacenter', async () => {
  const { simulation, start, status } = site();
  const east = await start('east', 'e1');
  const west = await start('west', 'w1');
  await start('west', 'w2');
  await simulation.run(20_000);
  const { Findings } = await status(east.agent);
  expect(Findings.map(({ Fault }) => Fault?.ID)).toEqual(['datacenter.name-taken']);
  const causes = west.log.lines.flatMap(({ fields }) => fields['cause'] ?? []);
  expect(causes).toEqual(['Two groups of servers call themselves west: w1 and w2.']);
});

it('does not blame the token alone if a datacenter has not replicated it', () => {
  const sources = {
    ...{ datacenter: 'east', primaryDatacenter: 'east', store: new StoreHarness().store },
    ...{ servers: () => [], clock: { now: () => 0 } },
    links: () => new Map([['west', { state: 'up' }]]),
  };
  const parts = new Map([['west', { error: 'rpc error making call: ACL not found' }]]);
  const { Datacenters } = federationStatus(sources as unknown as StatusSources, parts, new Map());
  expect(Datacenters[1]?.Findings[0]?.Fault?.Remedy).toMatch(
    /west has not replicated it yet: check that its servers have room on their disks/,
  );
});

it.each([
  ['up', 'down', { Node: 'e2', State: 'degraded', Health: 'warning' }],
  ['down', 'up', { Node: 'e1', State: 'degraded', Health: 'warning' }],
  ['down', 'down', { Node: 'e1', State: 'down', Health: 'critical' }],
])('shows the worst link of two servers, which are %s and %s', (first, second, shown) => {
  const parts = [first, second].map((State, at) => {
    const Node = `e${at + 1}`;
    const Health = State === 'up' ? 'passing' : 'critical';
    const Links = [LinkStatus.of({ To: 'west', Node, State, Health })];
    return [Node, { status: ServerReport.of({ Node, Links }), index: 0 }] as const;
  });
  const sources = { servers: () => [], leader: () => 'e1', clock: { now: () => 0 } };
  const { Links } = datacenterStatus(sources as unknown as StatusSources, new Map(parts));
  expect(Links).toMatchObject([shown]);
});
