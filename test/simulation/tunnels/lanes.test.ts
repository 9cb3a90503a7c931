/** Goal: lanes share the traffic of an overloaded tunnel, and never allow more than that tunnel. */

import { expect, test } from 'vitest';
import { MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import { echoing, labOf, PERIOD } from '../../support/federation/echo-calls.ts';
import { identityOf, type PathLab } from '../../support/federation/path-lab.ts';
import { seeds } from '../../support/seeds.ts';

const LIMIT = { timeout: 600_000 };
const SITES = { hub: ['accepts'], shop: ['dials out'], plant: ['dials out'] } as const;

/** The tunnel of the shop, and its lanes. */
const connectionsOfShop = ({ simulation }: PathLab): number =>
  simulation.network.connections('shop-1', 'hub-1');

function streamsInTunnel(lab: PathLab): number {
  const tunnels = lab.gateway('shop-1').process?.paths()?.tunnels ?? [];
  return tunnels.reduce((sum, { session }) => sum + session.streamCount, 0);
}

/** One call from before the overload, and three in each direction from after it. */
async function overloaded(seed: number, gateway: 'hub-1' | 'shop-1') {
  const lab = await labOf(seed, SITES);
  const calls = [await echoing(lab, 'shop-1', 'hub')];
  lab.overload(gateway, 3);
  await lab.simulation.run(SECOND_MS);
  for (let count = 0; count < 3; count++) {
    calls.push(await echoing(lab, 'shop-1', 'hub'), await echoing(lab, 'hub-1', 'shop'));
  }
  return { lab, calls };
}

test.each(['hub-1', 'shop-1'] as const)(
  '%s gets lanes, which end after their use',
  LIMIT,
  async (gateway) => {
    const { lab, calls } = await overloaded(1, gateway);
    const { simulation } = lab;
    expect([connectionsOfShop(lab), streamsInTunnel(lab)]).toEqual([3, 3]);
    // A relayed connection takes no lane.
    const relayed = [await echoing(lab, 'shop-1', 'plant'), await echoing(lab, 'plant-1', 'shop')];
    expect(streamsInTunnel(lab)).toBe(5);
    await simulation.run(6 * MINUTE_MS);
    const late = [await echoing(lab, 'shop-1', 'hub'), await echoing(lab, 'shop-1', 'hub')];
    expect([connectionsOfShop(lab), streamsInTunnel(lab)]).toEqual([3, 7]);
    const all = [...calls, ...relayed, ...late];
    for (const { send, stream } of all) {
      send(PERIOD);
      stream.end();
    }
    await simulation.run(12 * SECOND_MS);
    expect(all.map(({ end, echoed }) => [end, echoed])).toEqual(all.map(() => ['ended', PERIOD]));
    expect(connectionsOfShop(lab)).toBe(1);
  },
);

test('the bytes of lanes count for the line, as those of the tunnel do', LIMIT, async () => {
  const { lab, calls } = await overloaded(1, 'hub-1');
  for (const { send } of calls) send(PERIOD);
  await lab.simulation.run(12 * SECOND_MS);
  for (const gateway of ['hub-1', 'shop-1']) {
    const gauges = lab.gateway(gateway).process?.paths()?.lines.listGauges() ?? [];
    const counted = gauges.find(
      ({ labels }) => labels['use'] === 'calls' && labels['to'] !== 'plant',
    );
    const ratio = (counted?.value ?? 0) / (2 * PERIOD * calls.length);
    expect(ratio).toBeGreaterThan(1);
    expect(ratio).toBeLessThan(1.15);
  }
});

test('lanes take new connections for as long as the overload lasts', LIMIT, async () => {
  const { lab } = await overloaded(1, 'hub-1');
  for (let minute = 0; minute < 6; minute++) {
    await lab.simulation.run(MINUTE_MS);
    lab.overload('hub-1', 3);
  }
  const before = streamsInTunnel(lab);
  for (let count = 0; count < 3; count++) await echoing(lab, 'shop-1', 'hub');
  expect([connectionsOfShop(lab), streamsInTunnel(lab)]).toEqual([3, before + 1]);
});

test.each(seeds([1, 2]))(
  'seed %i: no byte in a lane is lost across outages',
  LIMIT,
  async (seed) => {
    const { lab, calls } = await overloaded(seed, 'hub-1');
    const { simulation } = lab;
    const { network } = simulation;
    const random = simulation.random.fork('faults');
    network.link(['shop-1'], ['hub-1'], { latencyMs: [5, 30], bytesPerMs: 500, split: 0.5 });
    const work = async (ms: number): Promise<void> => {
      for (const endMs = simulation.nowMs + ms; simulation.nowMs < endMs;) {
        for (const { send } of calls) send(1 + Math.floor(random.float() ** 4 * PERIOD));
        await simulation.run(Math.min(random.float() * 800, endMs - simulation.nowMs + 1));
      }
    };
    for (const ms of [0, 29_000 * random.float(), 29_000]) {
      network.partition('shop-1', 'hub-1');
      await work(ms);
      if (random.float() < 0.6) network.reset('shop-1', 'hub-1');
      network.heal();
      await work(12 * SECOND_MS);
    }
    for (const { stream } of calls) stream.end();
    await simulation.runUntil(() => calls.every(({ end }) => end !== ''), 120 * SECOND_MS);
    const found = calls.map(({ end, wrong, sent, echoed }) => [end, wrong, sent - echoed]);
    expect(found).toEqual(calls.map(() => ['ended', 0, 0]));
  },
);

test('the lanes of a removed datacenter end with its tunnel', LIMIT, async () => {
  const { lab, calls } = await overloaded(1, 'hub-1');
  lab.removed.add('shop');
  await lab.simulation.run(6 * SECOND_MS);
  expect(lab.simulation.network.connections('hub-1', 'hub')).toBe(0);
  // The shop may learn of its closed tunnel first, and then waits as for any outage.
  await lab.simulation.run(40 * SECOND_MS);
  expect(calls.map(({ end }) => end)).toEqual(calls.map(() => 'reset'));
});

test('a lane carries nothing while its tunnel is closed', LIMIT, async () => {
  const { lab, calls } = await overloaded(1, 'hub-1');
  lab.gateway('shop-1').blocked.add(lab.gateway('hub-1').wan);
  for (const tunnel of lab.gateway('shop-1').process?.paths()?.tunnels ?? []) tunnel.retire('cut');
  await lab.simulation.run(SECOND_MS);
  for (const { send } of calls) send(10);
  await lab.simulation.run(5 * SECOND_MS);
  expect(calls.map(({ end, echoed }) => [end, echoed])).toEqual(calls.map(() => ['', 0]));
  lab.gateway('shop-1').blocked.clear();
  await lab.simulation.run(15 * SECOND_MS);
  expect(calls.map(({ end, echoed }) => [end, echoed])).toEqual(calls.map(() => ['', 10]));
});

test.each(['shop', 'hub'])('a lane is refused if %s shows another key', LIMIT, async (name) => {
  const lab = await labOf(1, SITES);
  await echoing(lab, 'shop-1', 'hub');
  lab.gateway(`${name}-1`).identity = identityOf(`server.${name}.consul`);
  lab.overload('hub-1', 2);
  await lab.simulation.run(10 * SECOND_MS);
  for (const from of ['shop-1', 'shop-1']) await echoing(lab, from, 'hub');
  for (const from of ['hub-1', 'hub-1']) await echoing(lab, from, 'shop');
  expect(streamsInTunnel(lab)).toBe(5);
});
