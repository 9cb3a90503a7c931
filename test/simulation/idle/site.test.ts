/** Goal: an idle site costs its line almost nothing, and yet no fault and no change is noticed late. */

import { expect, test } from 'vitest';
import { HOUR_MS, MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import type { Overview } from '../../../src/model/federation/overview.ts';
import { LINEAGE_COMPARE } from '../../../src/rpc/methods/lineage.ts';
import { SeenHistory } from '../../../src/wire/lineage-stamp.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { expectWithinBudget, IDLE_MS, type IdlePlace, openIdlePlace, stayIdle } from './scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

const LONG = { timeout: 2 * HOUR_MS };
/** Each is a moment of the 20 s between two heartbeats. */
const PHASES_MS = [0, 7_000, 13_000, 19_000];

/** The latest change of the hub that the site has stored. */
async function readSeenIndex({ scene, shop: { agent } }: IdlePlace): Promise<number> {
  const question = { Datacenter: '', From: 'hub', Epochs: [], HasNews: false };
  const answer = Promise.resolve(agent?.context.rpc.call(LINEAGE_COMPARE, question));
  const { Seen = '' } = (await scene.simulation.settle(answer)) ?? {};
  return SeenHistory.parse(JSON.parse(Seen)).stamp.changeIndex;
}

test('the link and the tunnels to two gateways stay within the budget', LONG, async () => {
  const place = await openIdlePlace({ kind: 'site' });
  await stayIdle(place);
  expectWithinBudget(place, 'site');
});

test('a site stays online on a line with 600 ms and 2 % loss', LONG, async () => {
  const line = { latencyMs: [280, 320], loss: 0.02 } as const;
  const place = await openIdlePlace({ kind: 'site', seed: 2, line });
  const before = await place.scene.statusOf('shop');
  await stayIdle(place, IDLE_MS);
  expect(await place.scene.statusOf('shop')).toMatchObject({
    State: 'online',
    Since: before?.Since,
  });
  expectWithinBudget(place, 'site');
});

test('only a write that concerns the site reaches it, and then at once', LONG, async () => {
  const place = await openIdlePlace({ kind: 'site', seed: 3 });
  const { scene, shop, meter } = place;
  const { hub, simulation } = scene;
  const idleIndex = await readSeenIndex(place);
  await stayIdle(place, 6 * MINUTE_MS);
  expect(await readSeenIndex(place)).toBe(idleIndex);
  expect([...meter.dailyBytesByCause.keys()].filter((cause) => !cause.endsWith('ping'))).toEqual(
    [],
  );

  await scene.json(hub, 'PUT', '/v1/kv/prices/milk', '2');
  await simulation.run(SECOND_MS);
  expect(await scene.own(shop, 'GET', '/v1/kv/prices/milk?raw')).toBe(2);

  for (const line of [
    'intention create -deny -ahead anybody else',
    'intention create -replace -deny till@shop stock',
  ]) {
    await simulation.run(MINUTE_MS);
    const before = await readSeenIndex(place);
    expect((await scene.run(hub, line)).exit).toBe(0);
    await simulation.run(3 * SECOND_MS);
    expect(await readSeenIndex(place), line).toBeGreaterThan(before);
  }
  await simulation.run(30 * SECOND_MS);
  const { Problems }: Overview = await scene.own(shop, 'GET', '/v1/overview');
  expect(Problems.map(({ Kind }) => Kind)).toContain('calls.refused');
});

test('the status shows a dead site within a minute', LONG, async () => {
  const { scene, shop } = await openIdlePlace({ kind: 'site', seed: 4 });
  const { hub, simulation } = scene;
  for (const phaseMs of PHASES_MS) {
    await simulation.run(MINUTE_MS + phaseMs);
    shop.crash();
    const diedAtMs = hub.host.world.clock.now();
    await simulation.run(30 * SECOND_MS);
    expect(await scene.statusOf('shop')).toMatchObject({ State: 'offline' });
    await simulation.run(28 * SECOND_MS);
    const { Problems, Sites }: Overview = await scene.json(hub, 'GET', '/v1/overview');
    const seenAtMs = Date.parse(Sites.find(({ Name }) => Name === 'shop')?.LastSeen ?? '');
    expect(Math.abs(diedAtMs - seenAtMs)).toBeLessThan(25 * SECOND_MS);
    expect(Problems.map(({ Kind }) => Kind)).toContain('site.offline');
    await shop.start();
    await scene.untilOnline('shop');
  }
});

test('after a change of address, the site and the hub reach each other again', LONG, async () => {
  const { scene, shop, session } = await openIdlePlace({ kind: 'site', seed: 5 });
  const { hub, simulation } = scene;
  await scene.connectBothWays(shop, 'shop', 10_631);
  // As behind a NAT: the host keeps its address, and its open connections go silent.
  const loseFlows = () => shop.host.readdress([{ address: shop.address, segment: 'all' }]);
  for (const phaseMs of PHASES_MS) {
    for (const [from, port, to, limitMs] of [
      [shop, 15_432, hub, 4 * SECOND_MS],
      [hub, 10_631, shop, 30 * SECOND_MS],
    ] as const) {
      await simulation.run(MINUTE_MS + phaseMs);
      loseFlows();
      const lostAtMs = simulation.nowMs;
      await scene.reaches(from, port, to);
      expect.soft(simulation.nowMs - lostAtMs, `from ${from.name}`).toBeLessThan(limitMs);
    }
  }
  expect(session.isOpen).toBe(true);
});
