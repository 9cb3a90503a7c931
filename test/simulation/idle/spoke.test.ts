/** Goal: an idle spoke costs its line little, and yet no fault and no change is noticed late. */

import { expect, test } from 'vitest';
import { HOUR_MS, MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import type { Overview } from '../../../src/model/federation/overview.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { expectWithinBudget, openIdlePlace, stayIdle } from './scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

const LONG = { timeout: 2 * HOUR_MS };
/** Tunnels, links and gossip rest again this long after an outage. */
const RESTING_MS = 3 * MINUTE_MS;

test('a spoke of a hub with two gateways stays within the budget', LONG, async () => {
  const place = await openIdlePlace({ kind: 'spoke' });
  await stayIdle(place);
  expectWithinBudget(place, 'spoke');
});

test('a resting spoke gets changes at once, and its faults are noticed', LONG, async () => {
  const { scene, shop, second, session } = await openIdlePlace({ kind: 'spoke', seed: 2 });
  const { hub, simulation } = scene;
  const { network } = simulation;
  await scene.json(hub, 'PUT', '/v1/kv/prices/milk', '2');
  await scene.run(hub, 'intention create -deny -ahead anybody else');
  await simulation.run(2 * SECOND_MS);
  expect(await scene.json(shop, 'GET', '/v1/kv/prices/milk?raw')).toBe(2);
  await scene.json(shop, 'GET', '/v1/config/service-intentions/else?stale');

  await scene.serve(shop, 631);
  await scene.json(shop, 'PUT', '/v1/agent/expose/printer', { Port: 631, Allow: ['office'] });
  const port = { As: 'office', Service: 'printer', Datacenter: 'shop' };
  await scene.json(hub, 'PUT', '/v1/agent/reach/10631', port);
  await scene.reaches(hub, 10_631, shop);
  const back = await scene.connect(hub, 10_631);
  await simulation.run(MINUTE_MS);

  // The tunnel to the second gateway still rests when a call finds the first one dead.
  network.partition(shop.name, [hub.name, second.name]);
  expect(await scene.call(hub, 10_631)).toBe('');
  await simulation.run(15 * SECOND_MS);
  network.heal();
  await scene.reaches(hub, 10_631, shop);
  await simulation.run(RESTING_MS);
  expect([session.isOpen, back.isOpen]).toEqual([true, true]);

  // Either gateway may be the one that the next call would take.
  network.partition(shop.name, hub.name);
  for (const [from, number, to] of [
    [hub, 10_631, shop],
    [shop, 15_432, hub],
  ] as const) {
    const cutAtMs = simulation.nowMs;
    await scene.reaches(from, number, to);
    expect(simulation.nowMs - cutAtMs, `from ${from.name}`).toBeLessThan(4 * SECOND_MS);
  }
  network.heal();
  await simulation.run(RESTING_MS + MINUTE_MS);

  shop.crash();
  await simulation.run(40 * SECOND_MS);
  const { Problems }: Overview = await scene.json(hub, 'GET', '/v1/overview');
  expect(Problems.map(({ Kind }) => Kind)).toContain('datacenter.offline');
  await simulation.run(RESTING_MS);
  const members = await scene.json(hub, 'GET', '/v1/agent/members?wan=1');
  expect(members).toContainEqual(expect.objectContaining({ Name: 'shop-1.shop', Status: 4 }));
});
