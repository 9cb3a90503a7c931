/** Goal: what a host's blocks have allowed can be taken away while that host is off, and after it is lost. */

import { expect, test } from 'vitest';
import { SECOND_MS } from '../../../src/base/time.ts';
import { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { plainBackup, restoreInto } from '../../support/federation/restored.ts';
import { once } from '../../support/store/store-harness.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { declarePorts, FleetScene } from './fleet-scene.ts';
import type { SiteScene } from './scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

const LONG = { timeout: 600_000 };
const FOLLOW = 'follow "clinics" { offers = ["10.1.0.0/24"] }';
const file = (...callers: readonly string[]) => `hub = "hub"
group "clinics" {
  sites = ["clinic"]
  expose "xray" { to = "10.1.0.200:443", allow = ${JSON.stringify(callers)} }
}`;
const block = (...callers: readonly string[]) =>
  `expose "db" { to = 5432, allow = ${JSON.stringify(callers)} }`;

async function listCallers(scene: SiteScene, at: InvitedHost): Promise<readonly string[]> {
  const all = await scene.own<{ SourceName: string }[]>(at, 'GET', '/v1/connect/intentions');
  return all.map(({ SourceName }) => SourceName).sort();
}

function awaitCallers(scene: SiteScene, at: InvitedHost, names: readonly string[]) {
  return scene.eventually(async () => expect(await listCallers(scene, at)).toEqual(names));
}

/** Backs `lost` up, switches it off, and prepares `spare` under its own name. */
async function replace(
  scene: SiteScene,
  datacenter: string,
  lost: InvitedHost,
  spare: InvitedHost,
  afterBackup = async () => {},
) {
  const client = lost.client(await scene.tokenOf(lost), { readsChunks: true });
  const saving = client.expectOk({ method: 'GET', path: '/v1/snapshot' });
  const found = plainBackup(once((await scene.simulation.settle(saving)).body));
  await afterBackup();
  lost.crash();
  const { host, address, name: node } = spare;
  const dialsOut = datacenter === 'clinic';
  const wanAddress = dialsOut ? '' : `${address}:8443`;
  const federation = {
    place: { datacenter, node, address, wanAddress, dialsOut },
    invitation: undefined,
    listenAt: async () => [],
    silence: 'force' as const,
  };
  await scene.simulation.settle(
    restoreInto(host.world, found, { source: 'file', address, federation }),
  );
}

test('a site that is restored under another node name follows a withdrawal', LONG, async () => {
  const fleet = await FleetScene.start(1, []);
  const { scene } = fleet;
  const clinic = await fleet.openShop('clinic', FOLLOW);
  await fleet.apply(file('admin@hub', 'nurse@hub'));
  await awaitCallers(scene, clinic, ['admin', 'nurse']);
  const spare = declarePorts(scene.host('spare', 'dials out'), FOLLOW);
  await replace(scene, 'clinic', clinic, spare);
  await spare.start();
  await scene.untilOnline('clinic');
  await fleet.apply(file('nurse@hub'));
  await awaitCallers(scene, spare, ['nurse']);
});

test('a device loses a caller although a host that follows its group is off', LONG, async () => {
  const fleet = await FleetScene.start(2, []);
  const { scene } = fleet;
  const clinic = await fleet.openShop('clinic', FOLLOW);
  const [second, third] = ['second', 'third'].map((name) => scene.host(name, 'dials out'));
  if (second === undefined || third === undefined) throw new Error('no hosts');
  for (const host of [declarePorts(second, FOLLOW), third])
    await host.join(
      await clinic.invite(await scene.tokenOf(clinic), `kind=server&name=${host.name}`),
    );
  await fleet.apply(file('admin@hub', 'nurse@hub'));
  await scene.simulation.run(30 * SECOND_MS);
  const [rule] = await scene.own<{ Description: string }[]>(
    clinic,
    'GET',
    '/v1/connect/intentions',
  );
  expect(rule?.Description).toContain('clinic/second');
  second.crash();
  await fleet.apply(file('nurse@hub'));
  await awaitCallers(scene, clinic, ['nurse']);
});

test('a host with an outdated list changes no caller of a device', LONG, async () => {
  const fleet = await FleetScene.start(2, []);
  const { scene } = fleet;
  const clinic = await fleet.openShop('clinic', FOLLOW);
  const second = declarePorts(scene.host('second', 'dials out'), '');
  const token = await scene.tokenOf(clinic);
  for (const host of [second, scene.host('third', 'dials out')])
    await host.join(await clinic.invite(token, `kind=server&name=${host.name}`));
  await fleet.apply(file('admin@hub', 'nurse@hub'));
  await scene.simulation.run(20 * SECOND_MS);
  const { disk } = second.host;
  disk.settings = { ...disk.settings, capacityBytes: 1 };
  await fleet.apply(file('doctor@hub', 'nurse@hub'));
  await awaitCallers(scene, clinic, ['doctor', 'nurse']);
  await scene.run(declarePorts(second, FOLLOW), 'reload', token);
  await scene.simulation.run(5 * SECOND_MS);
  expect(await listCallers(scene, clinic)).toEqual(['doctor', 'nurse']);
});

test('a host that takes the name of a lost one at once keeps its callers', LONG, async () => {
  const { scene, hub } = await FleetScene.start(3, []);
  const west = await scene.add(scene.host('west-1', 'gateway'), 'name=west');
  await scene.simulation.settle(west.files.write('managementToken', scene.token));
  west.crash();
  await declarePorts(west, block('till')).start();
  await awaitCallers(scene, hub, ['till']);
  await scene.simulation.run(10 * SECOND_MS);
  const spare = scene.host('spare', 'gateway');
  await replace(scene, 'west', west, spare);
  await spare.start();
  const heir = new InvitedHost(scene.simulation, 'west-1', '10.1.0.99', 'gateway', 'heir');
  await scene.eventually(async () =>
    declarePorts(heir, block('till')).join(
      await spare.invite(scene.token, 'kind=server&name=west-1'),
    ),
  );
  await scene.simulation.run(40 * SECOND_MS);
  expect(await listCallers(scene, hub)).toEqual(['till']);
});

test.each(['hub', 'west'])(
  'the blocks of a lost server of %s end with it',
  LONG,
  async (datacenter) => {
    const { scene, hub } = await FleetScene.start(3, []);
    const west = await scene.add(scene.host('west-1', 'gateway'), 'name=west');
    const lost = datacenter === 'hub' ? hub : west;
    await scene.simulation.settle(west.files.write('managementToken', scene.token));
    lost.crash();
    await declarePorts(lost, block('leaver', 'till')).start();
    await awaitCallers(scene, lost, ['leaver', 'till']);
    await scene.simulation.run(10 * SECOND_MS);
    const spare = declarePorts(scene.host('spare', 'gateway'), block('till'));
    await replace(scene, datacenter, lost, spare);
    await spare.start();
    await awaitCallers(scene, datacenter === 'hub' ? spare : hub, ['till']);
  },
);

test('a block that a lost secondary has got after its backup ends with it', LONG, async () => {
  const { scene, hub } = await FleetScene.start(3, []);
  const west = await scene.add(scene.host('west-1', 'gateway'), 'name=west');
  await scene.simulation.settle(west.files.write('managementToken', scene.token));
  await scene.simulation.run(10 * SECOND_MS);
  const spare = declarePorts(scene.host('spare', 'gateway'), block('till'));
  await replace(scene, 'west', west, spare, async () => {
    west.crash();
    await declarePorts(west, block('leaver', 'till')).start();
    await awaitCallers(scene, hub, ['leaver', 'till']);
    // Otherwise the restore takes the present permits from the primary.
    scene.simulation.network.partition(hub.host.name, spare.host.name);
  });
  scene.simulation.network.heal();
  await spare.start();
  await awaitCallers(scene, hub, ['till']);
  expect((await scene.run(hub, 'permit -datacenter=west')).text).not.toContain('west-1');
});

test('a withdrawal does not call a right unused while its records are off', LONG, async () => {
  const { scene, hub } = await FleetScene.start(4, []);
  const west = declarePorts(scene.host('west-1', 'gateway'), block('till'));
  await scene.add(west, 'name=west');
  await awaitCallers(scene, hub, ['till']);
  west.crash();
  const { text } = await scene.run(hub, 'intention delete till db');
  expect(text).toContain('no records came from west');
  expect(text).not.toContain('None of them');
});
