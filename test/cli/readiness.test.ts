/** Goal: systemd is told of a start only when the ports of `reach` listen, or cannot. */

import { expect, test } from 'vitest';
import { reportReadiness, reportReadyStatus, untilPortsOpen } from '../../src/cli/readiness.ts';
import { reachRegistration } from '../../src/mesh/own/registrations.ts';
import { createMemoryLog } from '../../src/world/log/log.ts';
import { pause } from '../../src/world/pause.ts';
import { createSimulation } from '../../src/world/simulated/simulation.ts';
import type { Programs } from '../../src/world/world.ts';
import { startSimulatedAgent } from '../support/agents/simulated-agent.ts';

const PORT = { As: 'till', Service: 'stock', Datacenter: '', Host: '', Port: 9191 };
const SERVER = 'server = true, bootstrap = true, connect { enabled = true }';

test.each([
  ['listens', SERVER, 'listening', 0],
  ['gets no certificate', '', 'no certificate', 60_000],
])('a stored port that %s', async (_, settings, state, earliestMs) => {
  const simulation = createSimulation({ seed: 1 });
  const host = simulation.host({ name: 'host', addresses: ['10.0.0.1'] });
  const log = createMemoryLog();
  const common = 'data_dir = "/data", bind_addr = "10.0.0.1", ports { http = -1, dns = -1 }';
  const start = () => simulation.settle(startSimulatedAgent(host.world, log, [common, settings]));
  const first = await start();
  await simulation.settle(first.context.local.registerService(reachRegistration(PORT, ''), 'keep'));
  await simulation.run(1_000);
  host.kill();

  const agent = await start();
  const [beganMs, told] = [simulation.nowMs, [] as unknown[]];
  const run: Programs['run'] = async () => {
    told.push(agent.context.sidecars?.states().get('reach-9191'));
    expect(simulation.nowMs - beganMs).toBeGreaterThanOrEqual(earliestMs);
    return { code: 0, timedOut: false, output: new Uint8Array(), outputBytes: 0 };
  };
  const world = { clock: host.world.clock, programs: { run } };
  const reports = [
    reportReadiness(agent, world, log, new AbortController().signal),
    // A node of `start` first waits for its leader, and then 20 s at most.
    pause(world.clock, Math.max(20, earliestMs - 20_000)).then(async () => {
      if (await untilPortsOpen(agent, world.clock, log)) await reportReadyStatus(world, log);
    }),
  ];
  await simulation.settle(Promise.all(reports), 70_000);
  expect(told).toEqual([state, state]);
  const texts = log.lines.map(({ text }) => text).join('\n');
  expect(texts.includes('ports of reach are closed')).toBe(state !== 'listening');
  expect(texts).not.toMatch(/cannot report the sta/);
});
