/** Goal: `start` waits for its gateway no longer than that takes, and never for one that cannot run. */

import { EventEmitter } from 'node:events';
import { expect, test } from 'vitest';
import { startCommand } from '../../../src/cli/commands/start.ts';
import { runCommandLine } from '../../../src/cli/run.ts';
import { AgentHttp } from '../../../src/wire/http/agent-client.ts';
import { type ChildProcesses, UNKNOWN_LOOK } from '../../../src/world/child-processes.ts';
import { createMemoryLog } from '../../../src/world/log/log.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import type { World } from '../../../src/world/world.ts';
import { createMemoryTerminal } from '../../support/agents/terminal.ts';
import { type AgentAtWork, createSimulatedClient } from '../../support/whole/agent-client.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';

const FOUNDING = ['-data-dir=/data', '-address=10.0.0.1', '-wan-address=10.0.0.1:8443'];

function start(world: World) {
  const [terminal, log, signals] = [createMemoryTerminal(), createMemoryLog(), new EventEmitter()];
  const locked: string[] = [];
  let agent: AgentAtWork | undefined;
  const command = startCommand({
    ...{ world, signals, hostname: 'host', pid: 1, output: 'pipe', program: 'mobius' },
    lockFolder: async (folder) => {
      locked.push(folder);
      await world.disk.makeDirectory(folder);
      return async () => {};
    },
    openLog: () => ({ ...log, setLevel: () => {}, close: async () => {} }),
    printMetrics: () => {},
    abort: () => {},
    built: ({ context }) => {
      agent = { context, gone: new AbortController().signal };
    },
    ownApi: () => ({ ...createSimulatedClient(() => agent, world.clock), close: () => {} }),
  });
  const ended = runCommandLine('mobius', [command], ['start', ...FOUNDING], terminal);
  return { ended, terminal, locked, texts: () => log.lines.map(({ text }) => text) };
}

function oneHost() {
  const simulation = createSimulation({ seed: 1 });
  return { simulation, host: simulation.host({ name: 'host', addresses: ['10.0.0.1'] }) };
}

test('a restart locks its directory once, and opens the gateway before the duties begin', async () => {
  const { simulation, host } = oneHost();
  const first = start(host.world);
  await simulation.run(2_000);
  expect(first.texts()).toContain('ready');
  host.kill();
  const { texts, locked } = start(host.world);
  await simulation.run(2_000);
  const steps = ['mesh gateway listens', 'initialized primary datacenter CA with provider'];
  expect(texts().filter((text) => steps.includes(text))).toEqual(steps);
  expect(locked).toEqual(['/data']);
});

test('the duties of a new server do not wait for a gateway that needs them', async () => {
  const { simulation, host } = oneHost();
  // With a slow disk, the gateway is opened before the leader is established.
  const slow = (_: number, run: () => void): void => void host.world.clock.setTimeout(run, 20);
  const { texts } = start({ ...host.world, disk: host.disk.door(slow) });
  const untilLogged = async (text: string): Promise<number> => {
    while (!texts().includes(text) && simulation.nowMs < 60_000) await simulation.run(10);
    return simulation.nowMs;
  };
  const leadsMs = await untilLogged('cluster leadership established');
  expect((await untilLogged('member registered')) - leadsMs).toBeLessThan(150);
});

test('a read that comes before its agent has the answer is repeated within moments', async () => {
  const clock = new ManualClock();
  let asked = 0;
  const expectOk = () => Promise.reject(new Error(`no servers yet at request ${++asked}`));
  const ignore = (): void => {};
  const stop = new AgentHttp({ expectOk }, clock).watch(
    '/v1/health/service/consul',
    { failed: ignore, read: ignore },
    ignore,
  );
  for (let ms = 0; ms < 60; ms += 5) await clock.advance(5);
  stop();
  expect(asked).toBe(3);
});

test.each([
  ['ends at once', 'exited with code 127: no libstdc++'],
  ['never answers', 'did not start in time'],
])('start ends with the cause if the process of the gateway %s', async (how, reason) => {
  const { simulation, host } = oneHost();
  const { world } = host;
  const children: ChildProcesses = {
    start: ({ ended }) => {
      if (how === 'ends at once') world.clock.setTimeout(() => ended(reason), 5);
      const channel = { write: () => {}, backlogBytes: () => 0, listen: () => {} };
      return { pid: 0, channel, look: () => UNKNOWN_LOOK, kill: () => {} };
    },
  };
  const { ended, terminal } = start({ ...world, children: async () => children });
  expect(await simulation.settle(ended, 300_000)).toBe(1);
  expect(terminal.stderr()).toContain(
    `The gateway has failed: its process was lost 3 times in a row. The last one ${reason}`,
  );
});
