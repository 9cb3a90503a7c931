/** Goal: a site recovers without an operator, and each end learns what only another one knows. */

import { expect, test } from 'vitest';
import { DAY_MS, HOUR_MS, MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import { seeds } from '../../support/seeds.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { PATH, SiteScene } from './scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

const LONG = { timeout: 600_000 };
const TWELVE_YEARS_MS = 12 * 365 * DAY_MS;

test(
  'the root of the mesh is replaced if it is dated ahead, or has expired while its host was off',
  LONG,
  async () => {
    const scene = await SiteScene.of(1);
    const { hub, simulation } = scene;
    const shop = await scene.site('shop');
    await scene.serve(hub, 5432);
    await scene.connectBothWays(shop, 'shop', 1631);
    const readRootId = async () =>
      (await scene.own(shop, 'GET', '/v1/connect/ca/roots')).ActiveRootID;
    const firstId = await readRootId();
    shop.crash();
    shop.host.clockSkewMs = TWELVE_YEARS_MS;
    await shop.start();
    await simulation.run(20 * SECOND_MS);
    expect(await readRootId()).not.toBe(firstId);
    shop.host.clockSkewMs = 0;
    await simulation.run(1.5 * MINUTE_MS);
    expect(await scene.call(shop, 15_432)).toBe(hub.name);

    for (const node of [hub, shop]) node.crash();
    for (const node of [hub, shop]) {
      node.host.clockSkewMs = TWELVE_YEARS_MS;
      await node.start();
    }
    await scene.serve(hub, 5432);
    await simulation.run(MINUTE_MS);
    expect(await scene.call(shop, 15_432)).toBe(hub.name);
  },
);

test.each(seeds([], [1]))(
  'calls return after a site has run for an hour with its clock years ahead, seed %i',
  LONG,
  async (seed) => {
    const scene = await SiteScene.of(seed);
    const { hub, simulation } = scene;
    const shop = await scene.site('shop');
    await scene.serve(hub, 5432);
    await scene.connectBothWays(shop, 'shop', 1631);
    await shop.stop();
    shop.host.clockSkewMs = TWELVE_YEARS_MS;
    await shop.start();
    await simulation.run(HOUR_MS + 2 * MINUTE_MS);
    shop.host.clockSkewMs = 0;
    await simulation.run(2 * MINUTE_MS);
    expect(await scene.call(shop, 15_432)).toBe(hub.name);
  },
);

test(
  'a call that another site denies, or that a deleted export cuts off, is named',
  LONG,
  async () => {
    const scene = await SiteScene.of(1);
    const shop = await scene.site('shop');
    const depot = await scene.site('depot');
    await scene.serve(scene.hub, 5432);
    await scene.connectBothWays(shop, 'shop', 1631);
    await scene.serve(depot, 5432);
    await scene.own(depot, 'PUT', '/v1/agent/expose/stock', { Port: 5432, Allow: ['till@shop'] });
    await scene.own(shop, 'PUT', '/v1/agent/reach/15433', {
      As: 'till',
      Service: 'stock',
      Datacenter: 'depot',
    });
    await scene.reaches(shop, 15_433, depot);
    await scene.run(depot, 'intention delete till@shop stock', await scene.tokenOf(depot));
    await scene.eventually(async () => {
      const calls: { Problem: unknown }[] = await scene.own(shop, 'GET', '/v1/overview/calls');
      expect(calls.filter(({ Problem }) => Problem)).toMatchObject([
        { Place: 'depot', Problem: { Kind: 'calls.refused' } },
      ]);
    });
    const { text } = await scene.run(
      scene.hub,
      'config delete -kind=exported-services -name=default',
    );
    expect(text).toContain('Warning: till in shop cannot call stock in hub');
  },
);

test(
  'a site that has moved to the primary keeps its link when its former hub is admitted',
  LONG,
  async () => {
    const scene = await SiteScene.of(1);
    const { hub, simulation, token } = scene;
    const west = await scene.add(scene.host('west-1', 'gateway'), 'name=west');
    await scene.site('shop');
    await scene.eventually(() => scene.json(hub, 'PUT', `${PATH}/promote?name=west`));
    await hub.until(token, `${PATH}/progress?dc=hub`, (text) => text.includes('"done"'));
    await simulation.run(MINUTE_MS);
    hub.crash();
    await scene.eventually(() => scene.json(west, 'PUT', `${PATH}/remove?name=hub&force`));
    await scene.untilOnline('shop', west);
    await simulation.run(15 * SECOND_MS);
    const { Steps } = await scene.json(west, 'PUT', `${PATH}/admit?name=hub`);
    expect(Steps).toContain('The sites that have moved to west stay there: shop.');
    await simulation.run(15 * SECOND_MS);
    await scene.untilOnline('shop', west);
  },
);
