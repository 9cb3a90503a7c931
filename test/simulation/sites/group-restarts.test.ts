/** Goal: `operator restart` takes sites from the hub, and a bad release closes one shop at most. */

import { expect, test } from 'vitest';
import { SECOND_MS } from '../../../src/base/time.ts';
import type { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { declarePorts, FleetScene, FOLLOW, shopsFile } from './fleet-scene.ts';

/** The simulator has only one release. */
const ALL = 'operator restart -group=shops -outdated=false -yes';

async function openFleet(seed: number, count: number) {
  const fleet = await FleetScene.start(seed);
  const { scene } = fleet;
  const names = Array.from({ length: count }, (_, at) => `shop-${at + 1}`);
  const shops: InvitedHost[] = [];
  for (const name of names) {
    const host = declarePorts(scene.host(`${name}-box`, 'dials out'), FOLLOW);
    host.installed = 'sound';
    shops.push(await scene.site(name, host));
  }
  await fleet.attempt(shopsFile([...names, 'shop-99']), '-yes');
  for (const shop of shops) await scene.reaches(shop, 15_432, fleet.hub);
  const before = shops.map(({ agent }) => agent);
  const restarted = () => names.filter((_, at) => shops[at]?.agent !== before[at]);
  return { scene, hub: fleet.hub, shops, restarted };
}

test('one site restarts first, the others follow, and the plan names those that are away', async () => {
  const { scene, hub, shops, restarted } = await openFleet(1, 4);
  const [, , , off] = shops;
  await off?.stop();
  await scene.eventually(async () =>
    expect((await scene.statusOf('shop-4'))?.State).toBe('offline'),
  );
  const { exit, text } = await scene.run(hub, ALL);
  expect(text).toMatch(/^shop-4 +unknown +left: offline$/m);
  expect(text).toMatch(/^shop-99 +unknown +left: it has not joined/m);
  const steps = text.match(/Restarting|is healthy/g)?.join();
  expect(steps).toBe('Restarting,is healthy,Restarting,Restarting,is healthy,is healthy');
  expect(text).toContain('Left for another run, or to you: shop-4, shop-99.');
  expect([exit, restarted()]).toEqual([2, ['shop-1', 'shop-2', 'shop-3', 'shop-4']]);
  for (const shop of shops.slice(0, 3)) expect(await scene.call(shop, 15_432)).toBe(hub.name);
  const history = (await scene.run(hub, 'history')).text;
  expect(history.match(/shop-1: operator restart shop-1-box/g), history).toHaveLength(1);
  const again = await scene.run(hub, 'operator restart -group=shops -yes');
  expect(again.text).toMatch(/^shop-1 .* up to date$/m);
  expect(again.text).toContain('No site was restarted.');
});

test('a shop with a broken program goes on running, and no other is touched', async () => {
  const { scene, hub, shops, restarted } = await openFleet(2, 3);
  Object.assign(shops[0] ?? {}, { installed: 'broken' });
  const { exit, text } = await scene.run(hub, ALL);
  expect(text).toContain(
    'Stopped: shop-1-box in shop-1 was not restarted: its next start would fail: the installed program exits with 1: SyntaxError',
  );
  expect(text).toContain('Sites that were not touched: shop-2, shop-3.');
  await scene.simulation.run(60 * SECOND_MS);
  expect([exit, restarted()]).toEqual([1, []]);
});

test('a shop that returns without its port stops the run', async () => {
  const { scene, hub, shops, restarted } = await openFleet(3, 2);
  for (const shop of shops) declarePorts(shop, 'follow "shops" { ports = "16000-16999" }');
  const { exit, text } = await scene.run(hub, `${ALL} -timeout=40s`);
  expect(text).toMatch(/shop-1-box in shop-1 has not come back healthy: .*port 127.0.0.1:15432/);
  expect([exit, restarted()]).toEqual([1, ['shop-1']]);
  const plan = await scene.run(hub, 'operator restart -group=shops -plan');
  expect(plan.text).toMatch(/^shop-1 .* left: its ports are not as the file says$/m);
});

test('a site of three servers and a client agent restarts node by node, with its leader last', async () => {
  const { scene, hub, shops } = await openFleet(4, 1);
  for (const [name, kind] of [
    ['two', 'server'],
    ['three', 'server'],
    ['till', 'client'],
  ] as const) {
    const host = scene.host(name, kind === 'server' ? 'dials out' : 'none');
    host.installed = 'sound';
    shops.push(await scene.add(host, `kind=${kind}&name=${name}&dc=shop-1`));
  }
  await scene.eventually(async () =>
    expect((await scene.run(hub, 'operator restart -datacenter=shop-1 -plan')).exit).toBe(0),
  );
  const before = shops.map(({ agent }) => agent);
  const { exit, text } = await scene.run(hub, 'operator restart -datacenter=shop-1 -yes');
  expect(exit, text).toBe(0);
  expect(text.match(/(?<=Restarting )\S+/g)).toEqual(['three', 'two', 'till', 'shop-1-box']);
  expect(shops.filter(({ agent }) => before.includes(agent))).toEqual([]);
});

test('a wrong group, or a token without the rights for sites, restarts nothing', async () => {
  const { scene, hub, restarted } = await openFleet(5, 1);
  const Rules = 'operator = "write"\nkey_prefix "" { policy = "read" }';
  await scene.json(hub, 'PUT', '/v1/acl/policy', { Name: 'ops', Rules });
  const made = await scene.json(hub, 'PUT', '/v1/acl/token', { Policies: [{ Name: 'ops' }] });
  for (const [line, token, said] of [
    [ALL, made.SecretID, 'Permission denied'],
    ['operator restart -datacenter=shop-1 -yes', made.SecretID, 'Permission denied'],
    ['operator restart -group=shop -yes', scene.token, 'no group "shop". Its groups: shops.'],
    ['operator restart -group= -yes', scene.token, '-group is empty'],
    ['operator restart -datacenter= -yes', scene.token, '-datacenter is empty'],
    [`${ALL} -node=a`, scene.token, 'neither -datacenter nor -node'],
  ]) {
    expect(await scene.run(hub, line, token)).toEqual({
      exit: 1,
      text: expect.stringContaining(said),
    });
  }
  expect(restarted()).toEqual([]);
});
