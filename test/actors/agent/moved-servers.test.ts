/** Whole servers in a simulated world whose addresses all change at once, as those of pods do. */

import { expect, it } from 'vitest';
import type { RaftView } from '../../../src/state/consensus.ts';
import { createMemoryLog } from '../../../src/world/log/log.ts';
import { createSimulation, type SimulatedHost } from '../../../src/world/simulated/simulation.ts';
import { startSimulatedAgent } from '../../support/agents/simulated-agent.ts';

const NUMBERS = [1, 2, 3] as const;
const LIMIT_MS = 120_000;

interface RaftChanged {
  readonly type: string;
  readonly view: RaftView;
}

const addressOf = (number: number, place: number): string => `10.0.${place}.${number}`;

function configOf(number: number, place: number): string {
  const others = NUMBERS.map((other) => `"${addressOf(other, place)}"`).join(', ');
  return `
    server = true
    bootstrap_expect = 3
    node_name = "s${number}"
    data_dir = "/data"
    bind_addr = "${addressOf(number, place)}"
    ports { http = -1, dns = -1, serf_wan = -1 }
    performance { raft_multiplier = 1 }
    retry_join = [${others}]
    retry_interval = "1s"
  `;
}

it('servers that all restart at new addresses elect a leader, which stores them', async () => {
  const simulation = createSimulation({ seed: 5 });
  const hosts = NUMBERS.map((number) =>
    simulation.host({ name: `s${number}`, addresses: [0, 1].map((at) => addressOf(number, at)) }),
  );
  const views = new Map<SimulatedHost, RaftView>();
  const hear = (host: SimulatedHost, message: { readonly type: string }): void => {
    if (message.type === 'raft.changed') views.set(host, (message as RaftChanged).view);
  };
  const start = async (host: SimulatedHost, number: number, place: number): Promise<void> => {
    const agent = await startSimulatedAgent(host.world, createMemoryLog(), [
      configOf(number, place),
    ]);
    agent.bus.observe(({ message }) => hear(host, message));
  };
  const ledAt = (place: number) => (): boolean => {
    const leads = [...views.values()].find(({ role }) => role === 'leader');
    const known = leads?.configuration.servers.map(({ address }) => address).sort() ?? [];
    return `${known}` === `${NUMBERS.map((number) => `${addressOf(number, place)}:8300`)}`;
  };
  for (const [at, host] of hosts.entries()) await simulation.settle(start(host, at + 1, 0));
  await simulation.runUntil(ledAt(0), LIMIT_MS);

  for (const host of hosts) host.kill();
  views.clear();
  for (const [at, host] of hosts.entries()) await simulation.settle(start(host, at + 1, 1));
  await simulation.runUntil(ledAt(1), LIMIT_MS);
  expect(views.size).toBe(3);
});
