/** Goal: a site learns of a new gateway of its hub at once, since the old one may be lost soon after. */

import { expect, test } from 'vitest';
import { SECOND_MS } from '../../../src/base/time.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { SiteScene } from './scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

test('a site that has been off finds the gateways that were new', {
  timeout: 600_000,
}, async () => {
  const scene = await SiteScene.of(1);
  const { hub, simulation } = scene;
  const shop = await scene.site('shop');
  const linkedMs = simulation.nowMs;
  const [second, third] = [scene.host('hub-2', 'gateway'), scene.host('hub-3', 'gateway')];
  for (const one of [second, third]) await scene.add(one, `kind=server&name=${one.name}`);
  await simulation.run(5 * SECOND_MS);
  await shop.stop();
  // The site's next report was not due yet.
  expect(simulation.nowMs - linkedMs).toBeLessThan(25 * SECOND_MS);

  await scene.eventually(async () => {
    const { Servers } = await scene.json(hub, 'GET', '/v1/operator/raft/configuration');
    expect(Servers).toMatchObject(Array(3).fill({ Voter: true }));
  });
  hub.crash();
  await shop.start();
  await scene.untilOnline('shop', second);
});
