/**
 * Goal: a line that fails as a whole and returns ends no connection of a service, although its paths
 * neither fall silent nor come back at the same moment.
 */

import { expect, test } from 'vitest';
import { SECOND_MS } from '../../../src/base/time.ts';
import { echoing, labOf } from '../../support/federation/echo-calls.ts';
import { seeds } from '../../support/seeds.ts';

const LIMIT = { timeout: 600_000 };
const EAST = ['east-1', 'east-2'];

/** The spoke makes all gateways keep tunnels, by which they judge their direct paths too. */
async function farApart(seed: number) {
  const sites = { east: ['accepts', 'accepts'], west: ['accepts'], shop: ['dials out'] } as const;
  const lab = await labOf(seed, sites);
  const { network } = lab.simulation;
  network.link(['west-1', 'shop-1'], EAST, { latencyMs: [100, 140] });
  network.link('west-1', 'shop-1', { latencyMs: [200, 240] });
  await lab.simulation.run(15 * SECOND_MS);
  return lab;
}

test.each(seeds([1, 2]))('connections last through outages, seed %i', LIMIT, async (seed) => {
  const lab = await farApart(seed);
  const { simulation } = lab;
  const random = simulation.random.fork('outages');
  const broken: string[] = [];
  for (let round = 0; round < 24; round++) {
    const place = round % 3 === 2 ? 'shop' : 'west';
    const calls = [await echoing(lab, `${place}-1`, 'east'), await echoing(lab, 'east-1', place)];
    const outageMs = Math.round((3 + 25 * random.float()) * SECOND_MS);
    await simulation.run(random.float() * SECOND_MS);
    simulation.network.partition(`${place}-1`, [...EAST, place === 'west' ? 'shop-1' : 'west-1']);
    await simulation.run(outageMs);
    const early = calls.filter(({ end }) => end !== '').length;
    simulation.network.heal();
    await simulation.run(20 * SECOND_MS);
    for (const { send } of calls) send(10);
    await simulation.run(5 * SECOND_MS);
    const lost = calls.filter(({ echoed }) => echoed !== 10).length;
    if (lost > 0) broken.push(`${place}, ${outageMs} ms: ${lost} lost, ${early} in the outage`);
    for (const { stream } of calls) stream.destroy();
  }
  expect(broken).toEqual([]);
});

test(
  'connections to a gateway that stays away are ended, those of servers first',
  LIMIT,
  async () => {
    const lab = await farApart(1);
    const { simulation } = lab;
    const [services, servers] = [[] as { end: string }[], [] as { end: string }[]];
    for (let call = 0; call < 6; call++) services.push(await echoing(lab, 'west-1', 'east'));
    for (let call = 0; call < 6; call++)
      servers.push(await echoing(lab, 'west-1', 'east', ['consul/rpc-multi']));
    const countEnded = (calls: readonly { end: string }[]) => calls.filter(({ end }) => end).length;
    simulation.network.partition('west-1', [...EAST, 'shop-1']);
    await simulation.run(10 * SECOND_MS);
    simulation.network.heal();
    simulation.network.partition('west-1', 'east-2');
    await simulation.runUntil(() => countEnded(servers) > 0, 8 * SECOND_MS);
    expect(countEnded(services)).toBe(0);
    await simulation.run(12 * SECOND_MS);
    expect(countEnded(services)).toBeGreaterThan(0);
    expect(countEnded(services)).toBeLessThan(services.length);
  },
);
