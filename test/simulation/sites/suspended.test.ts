/** Goal: a site that was suspended, as a laptop is, works again when it wakes up. */

import { test } from 'vitest';
import { HOUR_MS } from '../../../src/base/time.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { SiteScene } from './scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

test('the hub can write in a site at once after it has slept', { timeout: 600_000 }, async () => {
  const scene = await SiteScene.of(1);
  const { hub } = scene;
  const shop = await scene.site('shop');
  // Timers stand still during a suspension, and the wall clock does not.
  for (const { host } of [hub, shop]) host.clockSkewMs = 3 * HOUR_MS;
  await scene.json(hub, 'PUT', '/v1/kv/greeting?dc=shop', 'hello');
});
