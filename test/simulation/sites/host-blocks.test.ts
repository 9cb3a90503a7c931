/** Goal: the blocks of a host can say ordinary things, and the status agrees with what the calls do. */

import { expect, test } from 'vitest';
import type { Overview } from '../../../src/model/federation/overview.ts';
import type { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { declarePorts, FleetScene } from './fleet-scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

const LONG = { timeout: 600_000 };

test('a block that names a caller in its own site serves all its callers', LONG, async () => {
  const fleet = await FleetScene.start(1);
  const { scene, hub } = fleet;
  const shop = await fleet.openShop(
    'shop-1',
    `expose "printer" { to = 631, allow = ["office@hub", "till@shop-1"] }
     reach "printer" { as = "till", port = 15631 }`,
  );
  await scene.serve(shop, 631);
  await fleet.succeed('reach -as=office printer.shop-1 15001');
  await scene.reaches(hub, 15_001, shop);
  await scene.reaches(shop, 15_631, shop);
});

test('a call to a name with capitals works, and the status says nothing else', LONG, async () => {
  const fleet = await FleetScene.start(1);
  const { scene, hub } = fleet;
  const shop = await fleet.openShop('shop-1', 'reach "DB.hub" { as = "till", port = 15432 }');
  await fleet.apply(
    'hub = "hub" group "shops" { sites = "shop-1" } service "db" { allow = ["till@shop-1", "office"] }',
  );
  await fleet.succeed('reach -as=office DB 15432');
  for (const caller of [shop, hub]) await scene.reaches(caller, 15_432, hub);
  await scene.simulation.run(60_000);
  for (const at of [shop, hub]) {
    const { Problems } = await scene.own<Overview>(at, 'GET', '/v1/overview');
    expect(
      Problems.filter(({ Kind }) => Kind.startsWith('calls.')),
      at.name,
    ).toEqual([]);
  }
});

test('two commands open one port number on two addresses, each to its service', LONG, async () => {
  const fleet = await FleetScene.start(1, ['db']);
  const { scene, hub } = fleet;
  // Each service answers with the name of its host.
  const app = await scene.add(scene.host('app', 'none'), 'kind=client&name=app');
  await scene.serve(app, 9091);
  await scene.json(app, 'PUT', '/v1/agent/expose/wiki', { Port: 9091, Allow: ['till'] });
  await fleet.succeed('intention create till db');
  const expectAnswer = (address: string, { name }: InvitedHost) =>
    scene.eventually(async () => expect(await scene.call(hub, 4430, address)).toBe(name));
  await fleet.succeed('reach -as=till db 127.0.0.2:4430');
  await expectAnswer('127.0.0.2', hub);
  await fleet.succeed('reach -as=till wiki 127.0.0.3:4430');
  await expectAnswer('127.0.0.3', app);
  await expectAnswer('127.0.0.2', hub);
});

test('one port number is open on several addresses, and each closes alone', LONG, async () => {
  const fleet = await FleetScene.start(1, ['db', 'wiki']);
  const { scene, hub } = fleet;
  const block = (service: string, address: string) =>
    `reach "${service}" { as = "till", port = 4430, address = "${address}" }`;
  const expectPorts = (...ports: readonly string[]) =>
    scene.eventually(async () => {
      const all = await scene.own<Record<string, string>[]>(hub, 'GET', '/v1/agent/sidecars');
      const open = all.filter(({ Kind, State }) => Kind === 'reach' && State === 'listening');
      expect(open.map(({ Host, Service }) => `${Host} ${Service}`).sort()).toEqual(ports);
    });
  const reload = (text: string) => scene.own(declarePorts(hub, text), 'PUT', '/v1/agent/reload');
  await hub.stop();
  await declarePorts(hub, `${block('db', '127.0.0.2')} ${block('wiki', '127.0.0.3')}`).start();
  await expectPorts('127.0.0.2 db', '127.0.0.3 wiki');
  await fleet.succeed('reach -as=till db 4430');
  await expectPorts(' db', '127.0.0.2 db', '127.0.0.3 wiki');
  expect((await scene.run(hub, 'reach -as=till db 0.0.0.0:4430')).exit).toBe(1);
  await fleet.succeed('reach -remove 4430');
  await reload(block('wiki', '127.0.0.3'));
  await expectPorts('127.0.0.3 wiki');
  await reload(block('wiki', '0.0.0.0'));
  await expectPorts('0.0.0.0 wiki');
});
