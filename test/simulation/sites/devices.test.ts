/** Goal: the fleet's file exposes the devices of its sites, and only where each site has offered that. */

import { expect, test } from 'vitest';
import { SECOND_MS } from '../../../src/base/time.ts';
import type { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { declarePorts, FleetScene } from './fleet-scene.ts';
import { callByName } from './named-calls.ts';

useRepeatableSignatures();
useSynchronousZlib();

const LONG = { timeout: 600_000 };
const follow = (...offers: readonly string[]) =>
  `follow "clinics" { offers = ${JSON.stringify(offers)} }`;
const file = (blocks: string, sites = ['clinic-1', 'clinic-2']) =>
  `hub = "hub"\ngroup "clinics" {\nsites = ${JSON.stringify(sites)}\n${blocks}\n}`;

/** A host without mobius, which greets with its name at port 443. */
async function addDevice({ scene }: FleetScene, name: string, address: string): Promise<void> {
  const { network } = scene.simulation.host({
    name,
    addresses: [{ address, segment: 'all' }],
  }).world;
  const listening = network.listenTcp({ address, port: 443 }, (stream) => {
    stream.listen({ data: () => {}, end: () => stream.end() });
    stream.write(Buffer.from(`${name}\n`));
  });
  await scene.simulation.settle(listening);
}

function awaitAnswer({ scene, hub }: FleetScene, name: string, answer: string) {
  return scene.eventually(async () => expect(await callByName(scene, hub, name)).toContain(answer));
}

async function listExposed({ scene }: FleetScene, host: InvitedHost) {
  const all = await scene.own<{ Service: string }[]>(host, 'GET', '/v1/agent/sidecars');
  return all.map(({ Service }) => Service).sort();
}

test('one line grants a device in all clinics, and another run takes it back', LONG, async () => {
  const fleet = await FleetScene.start(1, []);
  const { scene, hub } = fleet;
  await addDevice(fleet, 'usual-box', '10.1.0.200');
  await addDevice(fleet, 'other-box', '10.1.0.201');
  await fleet.openShop('clinic-1', follow('10.1.0.0/24'));
  const second = await fleet.openShop('clinic-2', follow('10.1.0.0/24'));
  await fleet.succeed('reach -as=admin -all 1080');
  await fleet.succeed('reach -as=admin xray.clinic-1 15443');
  const xray = (caller: string) =>
    `expose "xray" { to = "10.1.0.200:443", allow = ["${caller}@hub"]\nsite "clinic-2" { to = "10.1.0.201:443" } }`;
  const applied = await fleet.apply(file(xray('admin')));
  expect(applied).toContain('admin@hub gains xray in clinic-1 and clinic-2.');
  expect(applied).toContain('The ports are as the file says in clinic-1 and clinic-2.');
  await awaitAnswer(fleet, 'xray.clinic-1', 'usual-box');
  await awaitAnswer(fleet, 'xray.clinic-2', 'other-box');
  expect(await fleet.apply(file(xray('admin')), '-plan')).toContain('The hub is as the file says.');

  const open = await scene.connect(hub, 15_443);
  expect(open.answer).toBe('usual-box');
  await scene.simulation.run(5 * SECOND_MS);
  const { text: plan } = await fleet.attempt(file(xray('nurse')), '-plan');
  expect(plan).toContain('admin@hub has made 2 calls to xray.clinic-1 in 30 days, and 1 is open.');
  expect(plan).toContain('admin@hub has made 1 call to xray.clinic-2 in 30 days');
  expect(plan).toContain('the records of clinic-1 and clinic-2 do not cover all 30 days.');
  const listed = JSON.parse(await fleet.succeed('calls -json -open -service=xray.clinic-1'));
  expect(listed).toMatchObject([{ Caller: 'admin@hub', Service: 'xray' }]);
  expect(await fleet.apply(file(xray('nurse')))).toContain(
    'admin@hub loses xray in clinic-1 and clinic-2.',
  );
  await scene.simulation.run(2 * SECOND_MS);
  expect(open.isOpen).toBe(false);
  await awaitAnswer(fleet, 'xray.clinic-1', 'HTTP/1.1 40');

  const alone = file('expose "xray" { to = "10.1.0.200:443", allow = ["nurse@hub"] }', [
    'clinic-1',
  ]);
  expect(await fleet.apply(alone)).toContain('nurse@hub loses xray in clinic-2.');
  await scene.eventually(async () => expect(await listExposed(fleet, second)).toEqual([]));
});

test('neither a restore nor a later site of the same name gets a former grant', LONG, async () => {
  const fleet = await FleetScene.start(5, []);
  const { scene, hub } = fleet;
  await addDevice(fleet, 'usual-box', '10.1.0.200');
  await fleet.openShop('clinic-1', follow('10.1.0.0/24'));
  await fleet.openShop('clinic-2', follow('10.1.0.0/24'));
  await fleet.succeed('reach -as=admin -all 1080');
  const xray = (...callers: readonly string[]) =>
    file(`expose "xray" { to = "10.1.0.200:443", allow = ${JSON.stringify(callers)} }`);
  await fleet.apply(xray('admin@hub', 'nurse@clinic-2'));
  await awaitAnswer(fleet, 'xray.clinic-1', 'usual-box');
  await fleet.succeed('snapshot save /before.snap');
  await fleet.apply(xray('nurse@clinic-2'));
  expect(await fleet.succeed('snapshot restore /before.snap')).toContain(
    'the device xray of the group clinics for admin@hub',
  );
  for (let second = 0; second < 20; second += 1) {
    expect(await callByName(scene, hub, 'xray.clinic-1')).not.toContain('-box');
    await scene.simulation.run(SECOND_MS);
  }
  await fleet.succeed('federation remove -yes clinic-2');
  expect(await fleet.succeed('kv get fleet/groups/clinics/ports')).toContain('"Allow":[]');
});

test('a restore revives only the caller of a device that is named', LONG, async () => {
  const fleet = await FleetScene.start(5, []);
  await fleet.openShop('clinic-1', follow('10.1.0.0/24'));
  await fleet.openShop('clinic-2', follow('10.1.0.0/24'));
  const xray = (...callers: readonly string[]) =>
    file(`expose "xray" { to = "10.1.0.200:443", allow = ${JSON.stringify(callers)} }`);
  await fleet.apply(xray('admin@hub', 'nurse@hub', 'leaver@hub'));
  await fleet.succeed('snapshot save /before.snap');
  await fleet.apply(xray('admin@hub'));
  const plan = await fleet.succeed('snapshot restore -plan /before.snap');
  const [, flag] = /for nurse@hub \((-revive=\S+)\)/.exec(plan) ?? [];
  await fleet.succeed(`snapshot restore ${flag} /before.snap`);
  const list = await fleet.succeed('kv get fleet/groups/clinics/ports');
  expect(list).toContain('nurse@hub');
  expect(list).not.toContain('leaver@hub');
});

test(
  'after a restore, the newest file applies, unless it undoes a change by hand',
  LONG,
  async () => {
    const fleet = await FleetScene.start(5, []);
    await fleet.openShop('clinic-1', follow('10.1.0.0/24'));
    const allowing = (...names: readonly string[]) => {
      const [ofHub, ofSite] = ['hub', 'clinic-1'].map((place) =>
        JSON.stringify(names.map((name) => `${name}@${place}`)),
      );
      const devices = file(`expose "xray" { to = "10.1.0.200:443", allow = ${ofHub} }`, [
        'clinic-1',
      ]);
      return `${devices}\nservice "db" { allow = ${ofSite} }`;
    };
    await fleet.apply(allowing('admin', 'nurse'));
    await fleet.succeed('snapshot save /before.snap');
    await fleet.apply(allowing('admin', 'nurse', 'visitor'));
    await fleet.apply(allowing('nurse', 'doctor'));
    await fleet.succeed('snapshot restore /before.snap');
    await fleet.apply(allowing('nurse', 'doctor'));

    await fleet.succeed('snapshot save /later.snap');
    await fleet.succeed('intention delete nurse@clinic-1 db');
    await fleet.succeed('snapshot restore /later.snap');
    expect((await fleet.attempt(allowing('nurse', 'doctor'), '-yes')).text).toContain(
      'Somebody has changed the intentions of db by hand. The file would add nurse@clinic-1.',
    );
  },
);

test('an address outside the offers opens nothing, and the plan says so', LONG, async () => {
  const fleet = await FleetScene.start(2, []);
  const { scene } = fleet;
  await addDevice(fleet, 'inside-box', '10.1.0.200');
  await addDevice(fleet, 'outside-box', '10.2.0.200');
  const clinic = await fleet.openShop('clinic-1', follow('10.1.0.0/24'));
  const closed = await fleet.openShop('clinic-2', 'follow "clinics" { ports = "15000-15999" }');
  await scene.serve(clinic, 443);
  await fleet.succeed('reach -as=admin -all 1080');
  const [own] = clinic.host.world.network.interfaces().filter(({ internal }) => !internal);
  const places = {
    outside: '10.2.0.200:443',
    loop: '443',
    own: `${own?.address}:443`,
    named: 'device.test:443',
  };
  const blocks = Object.entries(places).map(
    ([name, to]) => `expose "${name}" { to = "${to}", allow = ["admin@hub"] }`,
  );
  scene.simulation.network.name('device.test', ['10.1.0.200']);
  const { text } = await fleet.attempt(file(blocks.join('\n')), '-plan');
  expect(text).toContain(
    'outside is not opened in clinic-1: 10.2.0.200:443 is outside its offers 10.1.0.0/24.',
  );
  expect(text).toContain('own is not opened in clinic-1: ');
  expect(text).toContain(
    'named is not opened in clinic-2: no follow block for clinics has "offers".',
  );
  expect(text.match(/.* gains .* in .*/g)).toEqual(['  admin@hub gains named in clinic-1.']);
  await fleet.apply(file(blocks.join('\n')));
  await awaitAnswer(fleet, 'named.clinic-1', 'inside-box');
  expect([await listExposed(fleet, clinic), await listExposed(fleet, closed)]).toEqual([
    ['named'],
    [],
  ]);
  await fleet.awaitProblem('node.ports', 'outside its offers');

  for (const address of ['10.2.0.200', '127.0.0.1']) {
    scene.simulation.network.name('device.test', [address]);
    expect(await callByName(scene, fleet.hub, 'named.clinic-1')).not.toContain('-box');
  }
  await scene.own(declarePorts(clinic, follow('127.0.0.1:443')), 'PUT', '/v1/agent/reload');
  await awaitAnswer(fleet, 'loop.clinic-1', clinic.name);
});

test("a device never opens another host's service of the same name", LONG, async () => {
  const fleet = await FleetScene.start(6, []);
  const { scene } = fleet;
  await addDevice(fleet, 'usual-box', '10.1.0.200');
  const clinic = await fleet.openShop('clinic-1', follow('10.1.0.0/24'));
  await fleet.succeed('reach -as=admin -all 1080');
  const register = (DestinationServiceName: string) =>
    scene.own(clinic, 'PUT', '/v1/catalog/register', {
      Node: 'back-office',
      Address: '10.1.0.9',
      Service: {
        Kind: 'connect-proxy',
        Service: `${DestinationServiceName}-sidecar`,
        Port: 21_000,
        Proxy: { DestinationServiceName },
      },
    });
  const awaitGranted = (names: readonly string[]) =>
    scene.eventually(async () => {
      const path = '/v1/connect/intentions';
      const intentions = await scene.own<{ DestinationName: string }[]>(clinic, 'GET', path);
      expect(intentions.map((one) => one.DestinationName).sort()).toEqual(names);
      expect(await listExposed(fleet, clinic)).toEqual(names);
    });
  await register('Records');
  const device = (name: string) =>
    `expose "${name}" { to = "10.1.0.200:443", allow = ["admin@hub"] }`;
  await fleet.attempt(file(['records', 'xray'].map(device).join('\n'), ['clinic-1']), '-yes');
  await awaitAnswer(fleet, 'xray.clinic-1', 'usual-box');
  await awaitGranted(['xray']);
  await fleet.awaitProblem('node.ports', 'back-office has a service of that name');
  await register('xray');
  await awaitGranted([]);
  await scene.own(clinic, 'PUT', '/v1/catalog/deregister', { Node: 'back-office' });
  await awaitGranted(['records', 'xray']);
});

test(
  'a caller that a site has allowed by hand is reported when it leaves the file',
  LONG,
  async () => {
    const fleet = await FleetScene.start(7, []);
    await addDevice(fleet, 'usual-box', '10.1.0.200');
    await fleet.openShop('clinic-1', follow('10.1.0.0/24'));
    await fleet.succeed('reach -as=admin -all 1080');
    const xray = (caller: string) =>
      file(`expose "xray" { to = "10.1.0.200:443", allow = ["${caller}@hub"] }`, ['clinic-1']);
    await fleet.apply(xray('admin'));
    for (const flags of ['-deny -replace', '-replace'])
      await fleet.succeed(`intention create -datacenter=clinic-1 ${flags} admin@hub xray`);
    expect(await fleet.apply(xray('admin'))).toContain('The ports are as the file says');
    const { text } = await fleet.attempt(xray('nurse'), '-yes');
    expect(text).toContain('The ports are not as the file says in clinic-1.');
    const remedy = 'intention delete -datacenter=clinic-1 admin@hub xray';
    await fleet.awaitProblem('node.ports', remedy);
    await fleet.succeed(remedy);
    await awaitAnswer(fleet, 'xray.clinic-1', 'HTTP/1.1 40');
    expect(await fleet.apply(xray('nurse'))).toContain('The ports are as the file says');
  },
);

test(
  'expose takes a service that has registered itself, and leaves it as it was',
  LONG,
  async () => {
    const fleet = await FleetScene.start(3, []);
    const { scene, hub } = fleet;
    const registration = {
      ID: 'web-1',
      Name: 'web',
      Port: 8080,
      Tags: ['v2'],
      Check: { TTL: '1h', Status: 'passing' },
    };
    const register = () => scene.json(hub, 'PUT', '/v1/agent/service/register', registration);
    const read = () => scene.json(hub, 'GET', '/v1/agent/service/web-1');
    await scene.serve(hub, 8080);
    expect((await scene.run(hub, 'expose web')).text).toContain('no program has registered as web');
    await register();
    const before = await read();
    expect(await fleet.succeed('expose -allow=till web')).toContain('as it has registered itself');
    await fleet.succeed('reach -as=till web 15080');
    await scene.reaches(hub, 15_080, hub);
    await scene.json(hub, 'PUT', '/v1/agent/check/fail/service:web-1');
    await scene.eventually(async () => expect(await scene.call(hub, 15_080)).toBe(''));
    await scene.json(hub, 'PUT', '/v1/agent/service/deregister/web-1');
    await register();
    await hub.stop();
    await hub.start();
    await scene.serve(hub, 8080);
    await scene.reaches(hub, 15_080, hub);
    await fleet.succeed('expose -remove web');
    expect(await read()).toEqual(before);
  },
);

test("the DNS of a hub has no answer with a site's private address", LONG, async () => {
  const fleet = await FleetScene.start(4, []);
  const { scene, hub } = fleet;
  const clinic = await fleet.openShop(
    'clinic-1',
    'expose "printer" { to = 631, allow = ["office@hub"] }',
  );
  await scene.serve(clinic, 631);
  const path = '/v1/health/service/printer?peer=clinic-1&passing';
  await scene.eventually(async () => expect(await scene.json(hub, 'GET', path)).toHaveLength(1));
  await scene.json(hub, 'PUT', '/v1/agent/token/dns', { Token: scene.token });
  const countAnswers = async (name: string) => {
    const labels = name.split('.').flatMap((one) => [one.length, ...Buffer.from(one)]);
    const question = Uint8Array.of(0, 1, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, ...labels, 0, 0, 1, 0, 1);
    let answer: Uint8Array | undefined;
    const received = (bytes: Uint8Array): void => {
      answer = bytes;
    };
    const socket = await scene.simulation.settle(
      hub.host.world.network.bindUdp({ address: '127.0.0.1', port: 0 }, { received }),
    );
    socket.send(question, { address: '127.0.0.1', port: 8600 });
    await scene.simulation.runUntil(() => answer !== undefined, 5 * SECOND_MS);
    return answer?.[7];
  };
  expect(await countAnswers('consul.service.consul')).toBe(1);
  expect(await countAnswers('printer.service.clinic-1.peer.consul')).toBe(0);
  expect(await countAnswers(`${clinic.name}.node.clinic-1.peer.consul`)).toBe(0);
});

test('a plan knows the calls to a device after its site has got new tokens', LONG, async () => {
  const fleet = await FleetScene.start(7, []);
  const { scene } = fleet;
  await addDevice(fleet, 'usual-box', '10.1.0.200');
  const clinic = await fleet.openShop('clinic-1', follow('10.1.0.0/24'));
  await fleet.succeed('reach -as=admin -all 1080');
  const xray = (caller: string) =>
    file(`expose "xray" { to = "10.1.0.200:443", allow = ["${caller}@hub"] }`, ['clinic-1']);
  await fleet.apply(xray('admin'));
  await awaitAnswer(fleet, 'xray.clinic-1', 'usual-box');
  const token = await scene.tokenOf(clinic);
  expect(await scene.run(clinic, 'federation rotate -yes -tokens clinic-1', token)).toMatchObject({
    exit: 0,
  });
  const { text } = await fleet.attempt(xray('nurse'), '-plan');
  expect(text).toContain('admin@hub has made 1 call to xray.clinic-1');
});
