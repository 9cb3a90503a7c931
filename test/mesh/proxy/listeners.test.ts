/** Goal: a built-in proxy gets from any set of listeners to any other in one step. */

import { expect, test } from 'vitest';
import { ProxyListeners } from '../../../src/mesh/proxy/listeners.ts';
import type { UpstreamSettings } from '../../../src/mesh/proxy/settings.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { pick, some } from '../../support/choices.ts';

const HOST = '10.0.0.1';
const PORTS = [9001, 9002, 9003];

test('each port leads to the upstream of the latest set, and other ports are closed', async () => {
  const simulation = createSimulation({ seed: 1 });
  const { network } = simulation.host({ name: 'proxy', addresses: [HOST] }).world;
  let reached: UpstreamSettings[] = [];
  const listeners = new ProxyListeners(network, (stream, settings) => {
    if (settings.kind === 'upstream') reached.push(settings);
    stream.destroy();
  });
  const { random } = simulation;
  const randomSet = (): UpstreamSettings[] =>
    some(random, PORTS).map((port) => ({
      kind: 'upstream',
      at: { host: HOST, port },
      by: 'service',
      name: pick(random, ['web', 'db']),
      datacenter: pick(random, ['', '', 'dc2']),
      connectTimeoutMs: 1_000,
    }));
  for (let step = 0; step < 50; step++) {
    if (random.chance(0.5)) void listeners.set(randomSet());
    const wanted = randomSet();
    expect((await simulation.settle(listeners.set(wanted))).problems).toEqual([]);
    reached = [];
    for (const port of PORTS) {
      const connecting = network.connectTcp({ host: HOST, port, timeoutMs: 1_000 });
      const stream = await simulation.settle(connecting.catch(() => undefined));
      await simulation.run(100);
      stream?.destroy();
    }
    expect(reached).toEqual(wanted);
  }
});
