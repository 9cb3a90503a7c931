/** Goal: the status of a hub is not green while one of its sites is broken within. */

import { expect, test } from 'vitest';
import { SECOND_MS } from '../../../src/base/time.ts';
import type { Overview } from '../../../src/model/federation/overview.ts';
import { seeds } from '../../support/seeds.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { SiteScene } from './scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

const LONG = { timeout: 600_000 };

test.each(seeds([1]))('a hub shows the dead service of a site (seed %i)', LONG, async (seed) => {
  const scene = await SiteScene.of(seed);
  const { hub, simulation } = scene;
  const shop = await scene.site('shop');
  const shown = async () => {
    const { Problems, Sites }: Overview = await scene.json(hub, 'GET', '/v1/overview');
    const problems = Problems.filter(({ Kind }) => Kind.startsWith('site.'));
    return { problems, row: Sites.find(({ Name }) => Name === 'shop')?.Health };
  };
  // The site has one server and no backup elsewhere, which are only warnings there.
  await simulation.run(70 * SECOND_MS);
  expect(await shown()).toEqual({ problems: [], row: 'passing' });

  await scene.own(shop, 'PUT', '/v1/agent/expose/printer', { Port: 631, Allow: ['till'] });
  await simulation.run(70 * SECOND_MS);
  const Cause = expect.stringContaining('The service printer fails on shop-1');
  expect(await shown()).toMatchObject({
    problems: [{ Key: 'site.unhealthy:hub:shop', Cause, Acceptable: false }],
    row: 'warning',
  });
  expect(await scene.statusOf('shop')).toMatchObject({ Healthy: false });

  await scene.serve(shop, 631);
  await scene.eventually(async () =>
    expect(await shown()).toEqual({ problems: [], row: 'passing' }),
  );
});

test("a site's caller is not taken for a service of the hub", LONG, async () => {
  const scene = await SiteScene.of(1);
  const shop = await scene.site('shop');
  await scene.serve(scene.hub, 5432);
  await scene.json(scene.hub, 'PUT', '/v1/agent/expose/stock', {
    Port: 5432,
    Allow: ['till@shop'],
  });
  const reach = { As: 'guest', Service: 'stock', Datacenter: 'hub' };
  await scene.own(shop, 'PUT', '/v1/agent/reach/15432', reach);
  await scene.eventually(async () => {
    await scene.call(shop, 15_432);
    const { Problems }: Overview = await scene.json(scene.hub, 'GET', '/v1/overview');
    expect(Problems.filter(({ Kind }) => Kind.startsWith('calls.'))).toMatchObject([
      {
        Key: 'calls.failing:guest@shop:stock',
        Cause: expect.stringContaining('Calls from guest@shop to stock'),
        Remedy: expect.stringContaining('mobius intention create -replace guest@shop '),
      },
    ]);
  });
});
