/** Goal: a fault that stays does not make an idle site fill its line, and the hub goes on naming that fault. */

import { expect, test } from 'vitest';
import { MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { openIdlePlace } from './scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

const LONG = { timeout: 600_000 };

test('a site whose disk is full gets a new link', LONG, async () => {
  const { scene, shop, meter } = await openIdlePlace({ kind: 'site' });
  const { hub, simulation } = scene;
  const { disk } = shop.host;

  disk.fault = ({ kind }) => (kind === 'write' ? 'ENOSPC' : undefined);
  await scene.json(hub, 'PUT', '/v1/kv/prices/milk', '2');
  await simulation.run(MINUTE_MS);
  const modem = { address: '100.64.0.1', segment: 'mobile' };
  shop.host.readdress([{ address: shop.address, segment: 'all' }, modem]);
  await simulation.run(MINUTE_MS);
  meter.reset();
  const states: string[] = [];
  for (let look = 0; look < 20; look += 1) {
    await simulation.run(7.3 * SECOND_MS);
    const { text } = await hub.ask(scene.token, 'GET', '/v1/overview');
    states.push(/shop reports: .*(ENOSPC|its disk refuses writes)/.test(text) ? 'full' : text);
  }
  // The rest is for shared keys and the lineage, whose writes are tried again every few seconds.
  for (const cause of ['peering', 'Site.Report']) {
    const bytes = meter.dailyBytesByCause.get(`mobius/site > ${cause}`) ?? 0;
    expect.soft(bytes, meter.describe()).toBeLessThan(10e6);
  }
  expect.soft(meter.dailyBytes, meter.describe()).toBeLessThan(100e6);
  expect.soft(states.find((state) => state !== 'full')).toBeUndefined();
  await scene.reaches(shop, 15_432, hub);

  disk.fault = undefined;
  const token = await scene.tokenOf(shop);
  await scene.serve(hub, 6379);
  await scene.json(hub, 'PUT', '/v1/agent/expose/cache', { Port: 6379, Allow: ['till@shop'] });
  const port = { As: 'till', Service: 'cache', Datacenter: 'hub' };
  await scene.eventually(() => scene.json(shop, 'PUT', '/v1/agent/reach/16379', port, token));
  await scene.reaches(shop, 16_379, hub);
});

test('the partner of a site is off', LONG, async () => {
  const { scene, shop, meter } = await openIdlePlace({ kind: 'site' });
  const { simulation } = scene;
  // Of two sites, that with the lower name opens their peering.
  const store = scene.host('store-1', 'dials out');
  await scene.site('store', store);
  await scene.serve(store, 631);
  const printer = { Port: 631, Allow: ['till@shop'] };
  await scene.json(store, 'PUT', '/v1/agent/expose/printer', printer, await scene.tokenOf(store));
  const [port, token] = [
    { As: 'till', Service: 'printer', Datacenter: 'store' },
    await scene.tokenOf(shop),
  ];
  await scene.eventually(() => scene.json(shop, 'PUT', '/v1/agent/reach/10631', port, token));
  await scene.reaches(shop, 10_631, store);
  store.crash();
  await simulation.run(6 * MINUTE_MS);
  meter.reset();
  await simulation.run(6 * MINUTE_MS);
  expect.soft(meter.dailyBytes, meter.describe()).toBeLessThan(3e6);

  await store.start();
  const startedAtMs = simulation.nowMs;
  await scene.eventually(async () => {
    const { text } = await shop.ask(token, 'GET', '/v1/peering/store');
    expect(JSON.parse(text).State).toBe('ACTIVE');
  });
  expect(simulation.nowMs - startedAtMs).toBeLessThan(15 * SECOND_MS);
});
