/** Goal: a configuration that an earlier release has run still starts, with a warning. */

import { expect, it } from 'vitest';
import { loadPlan } from '../../src/config/load.ts';
import { createMemoryLog } from '../../src/world/log/log.ts';
import { createSimulation } from '../../src/world/simulated/simulation.ts';
import { startSimulatedAgent } from '../support/agents/simulated-agent.ts';

const ADDRESS = '10.0.0.1';
const COMMON = `data_dir = "/data" bind_addr = "${ADDRESS}" client_addr = "${ADDRESS}"`;

function scene() {
  const simulation = createSimulation({ seed: 1 });
  return { simulation, world: simulation.host({ name: 'one', addresses: [ADDRESS] }).world };
}

it.each([
  ['serf_lan_interval = "30s"', 'serf_lan_interval'],
  ['non_voting_server = "true"', 'non_voting_server'],
  ['ui_content_path = ""', 'ui_content_path'],
  ['tls { https { verify_server_hostname = true } }', 'tls.https.verify_server_hostname'],
  ['tls { grpc { verify_server_hostname = true } }', 'tls.grpc.verify_server_hostname'],
  ['tls { grpc { verify_outgoing = true } }', 'tls.grpc.verify_outgoing'],
  ['ports { http = 8600 }', 'DNS is off, since ports.http'],
])('%s is accepted with a warning', async (piece, named) => {
  const { simulation, world } = scene();
  const nothing = { paths: [], format: undefined, lists: new Map(), others: new Map() };
  const request = { mode: 'normal', ...nothing, pieces: [COMMON, piece] } as const;
  const loaded = await simulation.settle(loadPlan(request, world, 'one'));
  expect(loaded).toMatchObject({ ok: true, warnings: [expect.stringContaining(named)] });
  expect(loaded).toMatchObject({ plan: { tls: { verifyOutgoing: false } } });
});

it('a second agent on an address runs without DNS, unless it has chosen the port', async () => {
  const { simulation, world } = scene();
  const log = createMemoryLog();
  const start = (number: number, dns: string) => {
    const own = `data_dir = "/data${number}" ports { http = -1 serf_lan = ${8400 + number} ${dns} }`;
    return simulation.settle(startSimulatedAgent(world, log, [COMMON, own]));
  };
  const agents = [await start(1, ''), await start(2, ''), await start(3, 'dns = 53')];
  const answers = agents.map(({ root }) => root.actor.system.get('dns-listener') !== undefined);
  expect(answers).toEqual([true, false, true]);
  expect(log.lines.filter(({ text }) => text.includes('answers no DNS queries'))).toHaveLength(1);
  await expect(start(4, 'dns = 53')).rejects.toThrow('Error starting DNS server');
  for (const { root } of agents) await simulation.settle(root.shutdown());
});
