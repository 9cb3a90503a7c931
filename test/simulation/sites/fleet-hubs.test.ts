/** Goal: with two hubs, each plan and each denial names exactly those who lose a call. */

import { expect, test } from 'vitest';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { FleetScene, shopsFile } from './fleet-scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

const LONG = { timeout: 600_000 };
const FILE = shopsFile(['shop-1']).replace('"till@shop-*"', '$&, "reports"');
const WEST = `hub = "west"
group "kiosks" { sites = ["kiosk"] }
service "db" { allow = ["till@kiosk", "audit"] }`;

test('the files of two hubs both have a service db', LONG, async () => {
  const fleet = await FleetScene.start(1);
  const { scene, hub } = fleet;
  const shop = await fleet.openShop('shop-1');
  await fleet.apply(FILE);
  const west = scene.host('west-1', 'gateway');
  await scene.add(west, 'kind=datacenter&name=west');
  await scene.eventually(() => fleet.succeed('federation promote -yes west'));
  const listCallers = async () => {
    const path = '/v1/config/service-intentions/db?dc=west';
    const { Sources } = await scene.json<{ Sources: { Name: string; Peer?: string }[] }>(
      hub,
      'GET',
      path,
    );
    return Sources.map(({ Name, Peer }) => Peer ?? Name).sort();
  };

  expect(await fleet.apply(WEST)).not.toMatch(/loses|by hand/);
  expect(await listCallers()).toEqual(['audit', 'kiosk', 'reports', 'shop-1']);
  await fleet.apply(FILE, '-plan');
  await fleet.apply(WEST, '-plan');
  await fleet.apply('hub = "west"', '-yes -overwrite');
  expect(await listCallers()).toEqual(['reports', 'shop-1']);
  await scene.reaches(shop, 15_432, hub);

  const deny = (caller: string) => `intention create -datacenter=west -replace -deny ${caller} db`;
  const ofAnybody = await scene.run(hub, deny('*'));
  expect(ofAnybody.exit).toBe(2);
  expect(ofAnybody.text).toContain('calls still pass from till in shop-1 to db');
  expect(ofAnybody.text).not.toContain('no such call');
  expect(await fleet.succeed(deny('till@shop-1'))).toContain('till in shop-1 loses db.');
  await scene.eventually(async () => expect(await scene.call(shop, 15_432)).toBe(''));
});

test('the plan of expel names who loses the last instance of a service', LONG, async () => {
  const fleet = await FleetScene.start(1, ['mail']);
  const { scene } = fleet;
  await fleet.openShop('shop-1');
  await fleet.apply(FILE);
  const second = scene.host('hub-2', 'gateway');
  await scene.add(second, 'kind=server&name=hub-2');
  for (const [service, port] of [
    ['db', 5432],
    ['mail', 25],
  ] as const) {
    await scene.serve(second, port);
    await scene.eventually(async () => {
      const { exit, text } = await scene.run(second, `expose ${service} ${port}`);
      expect(exit, text).toBe(0);
    });
  }
  await scene.simulation.run(20_000);
  const { text } = await scene.run(fleet.hub, 'federation expel -plan hub-2');
  expect(text).toContain('hub is left without a healthy instance of db, which hub-2 runs.');
  expect(text.match(/\w[\w -]+ loses \w+/g)?.sort()).toEqual([
    'reports loses db',
    'till in shop-1 loses db',
  ]);
});
