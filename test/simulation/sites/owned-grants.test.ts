/** Goal: a grant ends with its owner, and with nobody else. */

import { expect, test } from 'vitest';
import { SECOND_MS } from '../../../src/base/time.ts';
import type { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { declarePorts, FleetScene, shopsFile } from './fleet-scene.ts';
import type { SiteScene } from './scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

const LONG = { timeout: 600_000 };

async function listAllowed(scene: SiteScene, service: string): Promise<readonly string[]> {
  const all = await scene.json<Record<string, string>[]>(
    scene.hub,
    'GET',
    '/v1/connect/intentions',
  );
  return all
    .filter(({ DestinationName, Action }) => DestinationName === service && Action === 'allow')
    .map(({ SourceName, SourcePeer }) => [SourceName, SourcePeer].filter(Boolean).join('@'))
    .sort();
}

test(
  'a caller that leaves a block loses its access, unless it has another owner',
  LONG,
  async () => {
    const fleet = await FleetScene.start(1, []);
    const { scene, hub } = fleet;
    const east = await scene.add(scene.host('east-1', 'gateway'), 'kind=datacenter&name=east');
    await scene.site('shop-1');
    const declare = async (host: InvitedHost, allow: readonly string[] | undefined) => {
      const block = allow ? `expose "db" { to = 5432, allow = ${JSON.stringify(allow)} }` : '';
      await host.stop();
      await declarePorts(host, block).start();
      await scene.simulation.run(40 * SECOND_MS);
    };
    await declare(hub, ['alone', 'both', 'command', 'permit', 'operator', 'till@shop-1']);
    await declare(east, ['both']);
    await fleet.succeed('expose -allow=command db 5432');
    await fleet.succeed('permit -allow=permit hub-1 db');
    await fleet.succeed('intention create -replace operator db');
    expect(await listAllowed(scene, 'db')).toHaveLength(6);

    declarePorts(hub, 'expose "db" { to = 5432 }');
    await scene.own(hub, 'PUT', '/v1/agent/reload');
    await scene.simulation.run(5 * SECOND_MS);
    expect(await listAllowed(scene, 'db')).toEqual(['both', 'command', 'operator', 'permit']);
    await declare(east, undefined);
    expect(await listAllowed(scene, 'db')).toEqual(['command', 'operator', 'permit']);
  },
);

test('what the block of an expelled host has allowed ends with it', LONG, async () => {
  const fleet = await FleetScene.start(1, []);
  const { scene } = fleet;
  const second = await scene.add(scene.host('hub-2', 'none'), 'kind=server&name=hub-2');
  await second.stop();
  await declarePorts(second, 'expose "db" { to = 5432, allow = ["alone", "command"] }').start();
  await scene.eventually(async () => expect(await listAllowed(scene, 'db')).toHaveLength(2));
  await fleet.succeed('expose -allow=command db 5432');
  expect(await fleet.succeed('federation expel -yes hub-2')).toContain(
    'The intentions of its expose blocks are deleted: alone => db.',
  );
  expect(await listAllowed(scene, 'db')).toEqual(['command']);
});

test('the intentions of -allow end with the last instance', LONG, async () => {
  const fleet = await FleetScene.start(1, []);
  const { scene } = fleet;
  const east = await scene.add(scene.host('east-1', 'gateway'), 'kind=datacenter&name=east');
  await fleet.succeed('expose -allow=web db 5432');
  await fleet.succeed('intention create office db');
  await scene.eventually(() => scene.json(east, 'PUT', '/v1/agent/expose/db', { Port: 5432 }));
  await scene.simulation.run(30 * SECOND_MS);
  expect(await fleet.succeed('expose -remove db')).toContain(
    'Callers stay allowed, since east-1 has another instance: web.',
  );
  expect(await listAllowed(scene, 'db')).toEqual(['office', 'web']);
  await scene.simulation.run(5 * SECOND_MS);
  expect((await scene.run(east, 'expose -remove db')).text).toContain('callers lose it: web.');
  expect(await listAllowed(scene, 'db')).toEqual(['office']);

  await fleet.succeed('expose -allow=web db 5432');
  await east.stop();
  expect(await scene.run(fleet.hub, 'expose -remove db')).toEqual({
    exit: 1,
    text: expect.stringContaining('east does not say whether'),
  });
  expect(await listAllowed(scene, 'db')).toEqual(['office', 'web']);
});

test("what the fleet's file allows too does not end with expose", LONG, async () => {
  const fleet = await FleetScene.start(1, []);
  await fleet.openShop('shop-1');
  await fleet.succeed('expose -allow=till@shop-1 db 5432');
  await fleet.apply(shopsFile(['shop-1']));
  await fleet.succeed('expose -remove db');
  expect(await listAllowed(fleet.scene, 'db')).toEqual(['till@shop-1']);
});

test('a suspended site calls no other site, and can still be called', LONG, async () => {
  const fleet = await FleetScene.start(1);
  const { scene } = fleet;
  const ports = (other: string) => `follow "shops" { ports = "15000-15999" }
    expose "printer" { to = 631, allow = ["till@${other}"] }
    reach "printer.${other}" { as = "till", port = 9631 }`;
  const one = await fleet.openShop('shop-1', ports('shop-2'));
  const two = await fleet.openShop('shop-2', ports('shop-1'));
  for (const shop of [one, two]) await scene.serve(shop, 631);
  const sites = ['shop-1', 'shop-2'];
  await fleet.apply(shopsFile(sites));
  await scene.reaches(one, 9631, two);
  await scene.reaches(two, 9631, one);
  const [from, to] = [await scene.connect(one, 9631), await scene.connect(two, 9631)];

  await fleet.apply(shopsFile(sites, 'suspended = ["shop-1"]'));
  await scene.simulation.run(5 * SECOND_MS);
  expect([from.isOpen, to.isOpen]).toEqual([false, true]);
  expect(await scene.call(one, 9631)).toBe('');
  expect(await scene.call(two, 9631)).toBe(one.name);
  await scene.simulation.run(180 * SECOND_MS);
  expect(await scene.call(one, 9631)).toBe('');
  expect((await scene.run(fleet.hub, 'status')).text).not.toContain('printer');

  await fleet.apply(shopsFile(sites));
  await scene.reaches(one, 9631, two);
});
