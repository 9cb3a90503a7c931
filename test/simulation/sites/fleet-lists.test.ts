/** Goal: only `mobius apply` decides which ports a host opens, and a token for keys alone never does. */

import { expect, test } from 'vitest';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { declarePorts, FleetScene, FOLLOW, shopsFile } from './fleet-scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

const LONG = { timeout: 600_000 };
const FILE = shopsFile(['shop-1'], 'keys = ["prices/"]');
const LIST = '/v1/kv/fleet/groups/shops/ports';

async function startFleet() {
  const fleet = await FleetScene.start(1);
  const shop = await fleet.openShop('shop-1');
  await fleet.apply(FILE);
  await fleet.scene.reaches(shop, 15_432, fleet.hub);
  return { fleet, scene: fleet.scene, hub: fleet.hub, shop };
}

async function createKeysToken({ scene, hub }: FleetScene): Promise<string> {
  const Rules = 'key_prefix "" { policy = "write" }';
  await scene.json(hub, 'PUT', '/v1/acl/policy', { Name: 'keys', Rules });
  return (await scene.json(hub, 'PUT', '/v1/acl/token', { Policies: [{ Name: 'keys' }] })).SecretID;
}

const PLANTED = { Ports: [{ Port: 15_666, As: 'till', Service: 'db', Place: 'hub' }] };

test('a list that was stored before the first apply opens no port', LONG, async () => {
  const fleet = await FleetScene.start(1);
  const { scene, hub } = fleet;
  const follow = 'follow "office" { ports = "15000-15999" }';
  const shop = await fleet.openShop('shop-1', `${FOLLOW} ${follow}`);
  hub.kill();
  await declarePorts(hub, `expose "db" { to = 5432 } ${follow}`).start();
  await scene.untilOnline('shop-1');
  const listOwnPorts = async () =>
    (await fleet.listPorts(hub)).filter((port) => port >= 15_000 && port < 16_000);
  const token = await createKeysToken(fleet);
  await scene.json(hub, 'PUT', '/v1/kv/fleet/groups/office/ports', PLANTED, token);
  for (const prefix of ['fleet/', 'fleet/groups/office/']) {
    const { text } = await scene.run(hub, `kv share ${prefix} shop-1`);
    expect(text).toContain('"mobius apply" has not written it');
  }

  expect(await fleet.apply(FILE)).toContain('the file has no group office');
  await fleet.awaitProblem('node.ports', '"mobius apply" has not written the list');
  await fleet.awaitPorts(shop, [15_432]);
  expect(await listOwnPorts()).toEqual([]);

  const office = 'group "office" { reach "printer.shop-1" { as = "office", port = 15001 } }';
  expect((await fleet.attempt(FILE + office, '-yes')).text).toContain('made the ports of office');
  await fleet.apply(FILE + office, '-yes -overwrite');
  await scene.eventually(async () => expect(await listOwnPorts()).toEqual([15_001]));
  await fleet.apply(FILE);
  await scene.eventually(async () => expect(await listOwnPorts()).toEqual([]));
});

test.each(['fleet/', 'fleet/groups/'])('a site also follows within %s', LONG, async (prefix) => {
  const { fleet, shop } = await startFleet();
  await fleet.succeed(`kv share -yes ${prefix} shop-1`);
  await fleet.scene.simulation.run(20_000);
  await fleet.apply(FILE.replace('15432', '15433'));
  await fleet.awaitPorts(shop, [15_433]);
});

test('without its record, only the lists that sites follow stay guarded', LONG, async () => {
  const { fleet, scene, hub, shop } = await startFleet();
  const token = await createKeysToken(fleet);
  const tryWrite = async (verb: 'PUT' | 'DELETE', path: string, body: unknown = PLANTED) =>
    (await hub.ask(token, verb, path, JSON.stringify(body))).status;
  await fleet.succeed('kv delete fleet/applied');
  const deletion = [{ KV: { Verb: 'delete-tree', Key: 'fleet/groups/sh' } }];
  expect([
    await tryWrite('PUT', LIST),
    await tryWrite('PUT', LIST, 'no list'),
    await tryWrite('DELETE', LIST),
    await tryWrite('DELETE', '/v1/kv/?recurse'),
    await tryWrite('PUT', '/v1/txn', deletion),
  ]).toEqual([403, 403, 403, 403, 403]);
  await scene.json(hub, 'DELETE', LIST);
  expect(await tryWrite('PUT', LIST)).toBe(403);
  expect(await fleet.listPorts(shop)).toEqual([15_432]);

  await fleet.succeed('kv share fleet/groups/trucks/ shop-1');
  expect([
    await tryWrite('PUT', '/v1/kv/fleet/groups/trucks/ports', ['Hamburg']),
    await tryWrite('PUT', '/v1/kv/fleet/groups/ships/ports'),
    await tryWrite('DELETE', '/v1/kv/fleet/?recurse'),
  ]).toEqual([200, 200, 200]);
});

test('only a list that the hub guards and shares can open or close a port', LONG, async () => {
  const { fleet, scene, hub, shop } = await startFleet();
  const SecretID = await createKeysToken(fleet);
  const deletion = JSON.stringify([{ KV: { Verb: 'delete-tree', Key: 'fleet/' } }]);
  for (const [verb, path] of [
    ['PUT', LIST],
    ['DELETE', '/v1/kv/fleet/applied'],
    ['DELETE', '/v1/kv/?recurse'],
    ['PUT', '/v1/txn'],
  ] as const) {
    expect(await hub.ask(SecretID, verb, path, deletion)).toMatchObject({
      status: 403,
      text: expect.stringContaining('operator:write'),
    });
  }
  await scene.json(hub, 'PUT', '/v1/kv/fleet/trucks', '7', SecretID);

  const port = { Port: 15_001, As: 'till', Service: 'db', Place: 'hub' };
  await scene.json(hub, 'PUT', LIST, { Ports: [{ ...port, Host: '0.0.0.0' }] });
  await fleet.awaitProblem('node.ports', 'is not a list of ports');
  await scene.json(hub, 'DELETE', LIST);
  await fleet.succeed('kv share -allow-empty fleet/groups/shops/ shop-1');
  await fleet.awaitProblem('node.ports', 'no applied file');
  await fleet.succeed('kv unshare fleet/groups/shops/');
  await scene.eventually(() => scene.own(shop, 'PUT', LIST, { Ports: [port] }));
  await fleet.awaitProblem('node.ports', 'no hub shares the key');
  expect(await fleet.listPorts(shop)).toEqual([15_432]);

  const empty = 'hub = "hub", group "shops" { sites = ["shop-1"] }';
  await fleet.apply(empty, '-yes -overwrite');
  await fleet.awaitPorts(shop, []);
  await fleet.apply(FILE);
  const [{ ID }] = JSON.parse(await fleet.succeed('history -json -key=fleet/groups/shops/ports'));
  await fleet.succeed(`history undo -yes ${ID}`);
  expect((await fleet.attempt(FILE, '-yes')).text).toContain('changed the ports of shops by hand');
});
