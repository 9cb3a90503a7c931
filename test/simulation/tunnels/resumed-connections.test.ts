/** Goal: connections outlive an outage of their tunnel, byte for byte, and those of servers do not wait. */

import { describe, expect, test } from 'vitest';
import { SECOND_MS } from '../../../src/base/time.ts';
import { echoing, labOf, PERIOD } from '../../support/federation/echo-calls.ts';
import { identityOf, type PathLab } from '../../support/federation/path-lab.ts';
import { seeds } from '../../support/seeds.ts';

const LIMIT = { timeout: 600_000 };
const SPOKES = { hub: ['accepts'], shop: ['dials out'], plant: ['dials out'] } as const;

function gatewaysOf(lab: PathLab, datacenter: string): readonly string[] {
  return lab.gateways.filter((one) => one.datacenter === datacenter).map(({ name }) => name);
}

// With the third seed, an old tunnel is heard once more after an outage, and is then closed.
describe.each(seeds([1, 2, 14_962_766]))('seed %i', (seed) => {
  test('no byte is lost or repeated across outages of under 30 s', LIMIT, async () => {
    const hub = seed % 2 === 0 ? (['accepts', 'accepts'] as const) : SPOKES.hub;
    const lab = await labOf(seed, { ...SPOKES, hub });
    const { simulation } = lab;
    const { network } = simulation;
    const random = simulation.random.fork('faults');
    const hubs = gatewaysOf(lab, 'hub');
    network.link(['shop-1', 'plant-1'], hubs, { latencyMs: [5, 30], bytesPerMs: 500, split: 0.5 });
    const calls = [
      await echoing(lab, 'shop-1', 'hub'),
      await echoing(lab, 'hub-1', 'shop'),
      await echoing(lab, 'shop-1', 'plant'),
      await echoing(lab, 'plant-1', 'shop'),
    ];
    const work = async (ms: number): Promise<void> => {
      for (const endMs = simulation.nowMs + ms; simulation.nowMs < endMs;) {
        for (const { send, stream } of calls) {
          const kind = random.float();
          if (kind < 0.6) send(1 + Math.floor(random.float() * (kind < 0.15 ? PERIOD : 40)));
          if (kind > 0.98) stream.pause();
          else if (kind > 0.8) stream.resume();
        }
        await simulation.run(Math.min(random.float() * 400, endMs - simulation.nowMs + 1));
      }
    };
    const outage = async (ms: number, during: () => void = () => {}): Promise<void> => {
      const spoke = random.float() < 0.7 ? 'shop-1' : 'plant-1';
      network.partition(spoke, hubs);
      await work(ms);
      during();
      // As a NAT does that has forgotten its connections, or has a new address.
      if (random.float() < 0.6) network.reset(spoke, hubs);
      network.heal();
    };
    await work(SECOND_MS);
    for (const ms of [29_500, 0, 3_000, 20_000].sort(() => random.float() - 0.5)) {
      await outage(ms * (ms === 29_500 ? 1 : 2 * random.float() * 0.7));
      await work(12 * SECOND_MS);
    }
    // The ends of the connections are sent while their tunnel is down.
    await outage(5 * SECOND_MS, () => {
      for (const { stream } of calls) {
        stream.end();
        stream.resume();
      }
    });
    await simulation.runUntil(() => calls.every(({ end }) => end !== ''), 120 * SECOND_MS);
    const found = calls.map(({ end, wrong, sent, echoed }) => [end, wrong, sent - echoed]);
    expect(found).toEqual(calls.map(() => ['ended', 0, 0]));
    await simulation.run(2 * SECOND_MS);
    const streams = lab.gateways.flatMap(({ process }) => process?.paths()?.tunnels ?? []);
    expect(streams.filter(({ session }) => session.streamCount > 0)).toEqual([]);
  });
});

test(
  'a cut is reported at once, servers do not wait, and others wait for 40 s',
  LIMIT,
  async () => {
    const lab = await labOf(1, SPOKES);
    const { simulation } = lab;
    const service = await echoing(lab, 'shop-1', 'hub');
    const server = await echoing(lab, 'shop-1', 'hub', ['consul/rpc-multi']);
    simulation.network.partition('shop-1', 'hub-1');
    simulation.network.reset('shop-1', 'hub-1');
    await simulation.run(SECOND_MS);
    expect([lab.path('shop-1', 'hub')?.kind, server.end, service.end]).toEqual([
      'none',
      'reset',
      '',
    ]);
    for (let round = 0; round < 340; round++) {
      service.send(PERIOD);
      await simulation.run(100);
    }
    // The sender was paused, so the gateway has not taken the 22 MB.
    expect([service.end, service.sent < 2_000_000]).toEqual(['', true]);
    await simulation.run(6 * SECOND_MS);
    expect(service.end).toBe('reset');
    expect(simulation.network.connections('hub-1', 'hub')).toBe(0);
  },
);

test('a gateway with another key cannot resume, although it has the same ID', LIMIT, async () => {
  const lab = await labOf(1, SPOKES);
  const { simulation } = lab;
  const calls = [await echoing(lab, 'shop-1', 'hub'), await echoing(lab, 'hub-1', 'shop')];
  lab.gateway('shop-1').identity = identityOf('server.shop.consul');
  simulation.network.reset('shop-1', 'hub-1');
  for (const { send } of calls) send(10);
  await simulation.run(45 * SECOND_MS);
  expect(calls.map(({ end, echoed }) => [end, echoed])).toEqual(calls.map(() => ['reset', 0]));
  expect(await lab.reach([['shop-1', 'hub']])).toEqual([true]);
});

test('the connections of a removed datacenter do not wait', LIMIT, async () => {
  const lab = await labOf(1, SPOKES);
  const calls = [await echoing(lab, 'shop-1', 'hub'), await echoing(lab, 'hub-1', 'shop')];
  lab.removed.add('shop');
  await lab.simulation.run(6 * SECOND_MS);
  expect(calls.map(({ end }) => end)).toEqual(['reset', 'reset']);
});
