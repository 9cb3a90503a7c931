/** Goal: an untrusted site gets the keys that are shared with it, and its calls outlive an outage. */

import { expect, test } from 'vitest';
import { SECOND_MS } from '../../../src/base/time.ts';
import type { AgentApi } from '../../../src/cli/agent-api.ts';
import { collectFromAgent } from '../../../src/cli/debug/from-agent.ts';
import { Past } from '../../../src/cli/debug/past.ts';
import type { KeySharing } from '../../../src/model/kv/key-share.ts';
import { createMemoryDisk } from '../../../src/world/memory-disk.ts';
import { useRepeatableSignatures } from '../../support/world/repeatable.ts';
import { PATH, SiteScene } from '../sites/scene.ts';
import { SHARES } from './scene.ts';

useRepeatableSignatures();

test('a site keeps its keys and its connections while its line is down', {
  timeout: 600_000,
}, async () => {
  const scene = await SiteScene.of(1);
  const { hub, simulation } = scene;
  const shop = await scene.site('shop-a');
  for (const key of ['prices/milk', 'wages/anna'])
    await scene.json(hub, 'PUT', `/v1/kv/${key}`, '1');
  await scene.json(hub, 'PUT', `${SHARES}?prefix=prices/&to=shop-*`);
  await scene.json(hub, 'PUT', `${SHARES}?prefix=wages/&to=plant-*`);
  const price = () => scene.own(shop, 'GET', '/v1/kv/prices/milk?raw');
  await scene.eventually(async () => expect(await price()).toBe(1));
  expect(await scene.own(shop, 'GET', '/v1/kv/?keys')).toEqual(['prices/milk']);
  const token = await scene.tokenOf(shop);
  expect((await shop.ask(token, 'PUT', '/v1/kv/prices/milk')).text).toContain('datacenter hub');
  expect((await shop.ask(token, 'PUT', `${SHARES}?prefix=a&to=*`)).text).toContain(
    'shares no keys',
  );
  const asked = await scene.json<KeySharing>(hub, 'GET', `${SHARES}?dc=shop-a`);
  expect(asked.Received).toMatchObject([{ Prefix: 'prices/', Source: 'hub' }]);

  await scene.serve(hub, 5432);
  await scene.connectBothWays(shop, 'shop-a', 1631);
  const calls = [await scene.connect(shop, 15_432), await scene.connect(hub, 1631)];
  simulation.network.partition(shop.name, hub.name);
  await scene.json(hub, 'PUT', '/v1/kv/prices/milk', '2');
  await simulation.run(28 * SECOND_MS);
  expect(await price()).toBe(1);
  const { Shared } = await scene.json<KeySharing>(hub, 'GET', SHARES);
  const { Received } = await scene.own<KeySharing>(shop, 'GET', SHARES);
  for (const one of [Shared[0]?.Replicas[0], Received[0]]) {
    expect(one?.Problem).toContain('is down');
    expect(one?.LagMs).toBeGreaterThan(20 * SECOND_MS);
  }
  simulation.network.reset(shop.name, hub.name);
  simulation.network.heal();
  await simulation.run(25 * SECOND_MS);
  expect([await price(), ...calls.map(({ isOpen }) => isOpen)]).toEqual([2, true, true]);

  await scene.json(hub, 'PUT', `${SHARES}?prefix=prices/&to=shop-a`);
  const past = new Past(createMemoryDisk(), '/past');
  const operator = await scene.tokenOf(hub);
  const ask: AgentApi['ask'] = ({ path, query = {} }) => {
    const given = Object.entries(query).filter(([, value]) => value !== undefined);
    return hub.answer(
      operator,
      'GET',
      `${path}?${new URLSearchParams(given as [string, string][])}`,
    );
  };
  const own = { node: hub.name, datacenter: 'hub', clock: hub.host.world.clock, progress() {} };
  const wanted = { scope: 'federation', spanMs: SECOND_MS } as const;
  await simulation.settle(collectFromAgent({ api: { ask }, past, ...own, ...wanted }));
  expect(past.missing).toContainEqual(expect.stringMatching(/shop-a: it is an untrusted site/));
  const failing: AgentApi['ask'] = (request) =>
    request.path.endsWith('/sites') ? Promise.reject(new Error('no leader')) : ask(request);
  await simulation.settle(collectFromAgent({ api: { ask: failing }, past, ...own, ...wanted }));
  expect(past.missing).toContain('The list of untrusted sites: no leader');

  await scene.json(hub, 'PUT', `${PATH}/remove?name=shop-a&replace`);
  const [prices] = (await scene.json<KeySharing>(hub, 'GET', SHARES)).Shared;
  expect(prices?.Replicas).toMatchObject([
    { State: 'unknown', Problem: expect.stringContaining('mobius kv unshare prices/ shop-a') },
  ]);
  await scene.json(hub, 'PUT', '/v1/kv/prices/milk', '3');
  await simulation.run(2 * SECOND_MS);
  expect(calls.map(({ isOpen }) => isOpen)).toEqual([false, false]);
  shop.crash();
  await shop.start();
  await simulation.run(10 * SECOND_MS);
  expect(await price()).toBe(2);
  expect((await scene.own<KeySharing>(shop, 'GET', SHARES)).Received).toMatchObject([
    { State: 'failing', Problem: expect.stringContaining('hub') },
  ]);
});
