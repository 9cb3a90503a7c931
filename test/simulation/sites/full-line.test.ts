/**
 * Goal: the first call to a service waits for a line that other programs have filled, although its
 * sidecar has no connection that has measured the delay. On a dead line it fails within seconds.
 * On a long line, a call has the time that a new tunnel needs.
 */

import { expect, test } from 'vitest';
import { MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { SiteScene } from './scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

const LONG = { timeout: 600_000 };

/** The ports 9001 and 9002 of the shop have made no call yet. */
async function start() {
  const scene = await SiteScene.of(1);
  const { simulation, hub } = scene;
  const shop = await scene.site('shop');
  await scene.serve(hub, 5432);
  await scene.connectBothWays(shop, 'shop', 1631);
  for (const port of [9001, 9002]) {
    const body = { As: 'till', Service: 'stock', Datacenter: 'hub' };
    await scene.own(shop, 'PUT', `/v1/agent/reach/${port}`, body);
  }
  await simulation.run(30 * SECOND_MS);
  const isAnswered = async (port: number): Promise<boolean> => {
    const to = { host: '127.0.0.1', port, timeoutMs: SECOND_MS };
    const stream = await simulation.settle(shop.host.world.network.connectTcp(to));
    let outcome: boolean | undefined;
    stream.listen({ data: () => (outcome ??= true), closed: () => (outcome ??= false) });
    await simulation.runUntil(() => outcome !== undefined, MINUTE_MS);
    stream.destroy();
    return outcome === true;
  };
  const delay = (ms: number) => simulation.network.link('shop-1', 'hub-1', { latencyMs: [ms, ms] });
  return { simulation, isAnswered, delay };
}

test('a first call waits for a full line, and not for a dead one', LONG, async () => {
  const { simulation, isAnswered, delay } = await start();
  for (const ms of [250, 500, 1_000, 2_000, 3_000]) {
    delay(ms);
    for (const _ of [1, 2, 3]) expect(await isAnswered(15_432), `${ms} ms`).toBe(true);
  }
  expect(await isAnswered(9001)).toBe(true);

  delay(20);
  for (const _ of [1, 2, 3]) {
    await simulation.run(MINUTE_MS);
    expect(await isAnswered(15_432)).toBe(true);
  }
  simulation.network.partition('shop-1', 'hub-1');
  const beganMs = simulation.nowMs;
  expect(await isAnswered(9002)).toBe(false);
  // Its first dial has 5 s, and a resting link needs 2.5 s to fall silent.
  expect(simulation.nowMs - beganMs).toBeLessThan(8 * SECOND_MS);
});

test('a connection that was dialed on a full line knows that the line is full', LONG, async () => {
  const { simulation, isAnswered, delay } = await start();
  for (const ms of [350, 700, 1_400, 2_800, 5_500]) {
    delay(ms);
    for (const _ of [1, 2, 3]) expect(await isAnswered(15_432), `${ms} ms`).toBe(true);
  }
  // A connection is replaced after ten minutes and 100 calls, unless its line is full.
  const untilMs = simulation.nowMs + 22 * MINUTE_MS;
  expect(await isAnswered(9001)).toBe(true);
  for (let call = 2; simulation.nowMs < untilMs; call += 1) {
    const beganMs = simulation.nowMs;
    expect(await isAnswered(9001), `call ${call}`).toBe(true);
    expect(simulation.nowMs - beganMs, `call ${call}`).toBeLessThan(12 * SECOND_MS);
  }
});

test('a call takes its old connection if the dial of a new one fails', LONG, async () => {
  const { simulation, isAnswered, delay } = await start();
  delay(20);
  for (let call = 0; call < 100; call += 1) expect(await isAnswered(9001)).toBe(true);
  await simulation.run(11 * MINUTE_MS);
  // The line fills up while the call dials.
  delay(1_400);
  for (const call of [1, 2, 3]) expect(await isAnswered(9001), `call ${call}`).toBe(true);
});

test('a call on a long line waits until a silent tunnel is replaced', LONG, async () => {
  const scene = await SiteScene.of(1);
  const { simulation, hub } = scene;
  const { network } = simulation;
  network.link('shop-1', 'hub-1', { latencyMs: [250, 250] });
  const shop = await scene.site('shop');
  await scene.serve(hub, 5432);
  await scene.connectBothWays(shop, 'shop', 1631);
  await simulation.run(30 * SECOND_MS);
  await scene.reaches(shop, 15_432, hub);
  await simulation.run(5 * SECOND_MS);

  // A router that has forgotten the connections drops their packets until the site dials again.
  network.partition('shop-1', 'hub-1');
  shop.host.world.clock.setTimeout(() => {
    network.reset('hub-1', 'shop-1', 'there');
    network.heal();
  }, 4 * SECOND_MS);
  expect(await scene.call(shop, 15_432)).toBe(hub.name);
});
