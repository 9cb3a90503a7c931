/**
 * Goal: what the operator has decided in a fleet is shown as a state, and no remedy undoes it. A day on which
 * no till works is critical.
 */

import { expect, test } from 'vitest';
import { MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import type { Overview } from '../../../src/model/federation/overview.ts';
import type { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { declarePorts, FleetScene, FOLLOW, shopsFile } from './fleet-scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

const LONG = { timeout: 600_000 };
const SHOPS = ['shop-1', 'shop-2'];
const BY_HAND = /expose -allow|intention create|reach -remove/;

async function startFleet(configuration = FOLLOW) {
  const fleet = await FleetScene.start(1);
  const { scene, hub } = fleet;
  const first = await fleet.openShop('shop-1', configuration);
  const second = await fleet.openShop('shop-2');
  await fleet.apply(shopsFile(SHOPS));
  for (const shop of [first, second]) await scene.reaches(shop, 15_432, hub);
  const read = async (host: InvitedHost) => {
    const overview = await scene.own<Overview>(host, 'GET', '/v1/overview');
    const Problems = overview.Problems.filter(({ Kind }) => !/^(backup|spare)\./.test(Kind));
    const critical = Problems.flatMap(({ Health, Key }) => (Health === 'critical' ? Key : []));
    return { ...overview, Problems, critical };
  };
  const wait = (ms: number) => scene.simulation.run(ms);
  return { fleet, scene, hub, first, second, read, wait };
}

test('a suspended shop is a state, at its hub and in the shop', LONG, async () => {
  const { fleet, scene, hub, first, read, wait } = await startFleet(
    `${FOLLOW} reach "db.hub" { as = "till", port = 16000 }`,
  );
  await fleet.apply(shopsFile(SHOPS, 'suspended = ["shop-1"]'));
  // The shop hears of the suspension only with its next report, and must not mislead before that either.
  for (let seconds = 0; seconds < 70; seconds += 5) {
    await scene.call(first, 15_432);
    expect((await read(hub)).Problems).toEqual([]);
    expect(JSON.stringify((await read(first)).Problems)).not.toMatch(BY_HAND);
    await wait(5 * SECOND_MS);
  }
  expect(await read(first)).toMatchObject({
    Problems: [],
    Summary: expect.stringContaining('hub has suspended this site.'),
  });
  const { text } = await scene.run(hub, 'status');
  expect(text).toMatch(/Suspended: shop-1\.[\s\S]*shop-1 \(site of hub\) +suspended/);
  const ports = await scene.run(first, 'reach', await scene.tokenOf(first));
  expect(ports.text).toContain("the fleet's file suspends shop-1");
  expect(ports.text).not.toMatch(BY_HAND);
  expect(await scene.own(first, 'GET', '/v1/overview/calls')).toMatchObject([
    { Problem: { Kind: 'calls.suspended' } },
  ]);

  const walked = await scene.run(
    first,
    'troubleshoot call -as=till db.hub',
    await scene.tokenOf(first),
  );
  expect.soft(walked.text).toContain('Remedy: Nothing needs to be mended.');

  const check = async (caller: string) =>
    (await scene.run(hub, `intention check ${caller} db`, await scene.tokenOf(hub))).text;
  expect.soft(await check('till@shop-1')).toMatch(/^Denied\nThe fleet's file suspends shop-1/);
  const created = (await scene.run(hub, 'intention create till@shop-1 web')).text;
  expect.soft(created).toContain("The fleet's file suspends shop-1");
  expect.soft(created).not.toContain('To export it');
  await fleet.succeed('intention delete till@shop-1 web');

  // A shop of 1.0.0 still advises its operator to allow the call by hand.
  const Consumers = SHOPS.map((Peer) => ({ Peer }));
  const exported = { Kind: 'exported-services', Name: 'default' };
  await scene.own(hub, 'PUT', '/v1/config', { ...exported, Services: [{ Name: 'db', Consumers }] });
  await fleet.succeed('intention create -replace till@shop-1 db');
  await wait(5 * SECOND_MS);
  expect(await scene.call(first, 15_432)).toBe('');
  expect.soft(await check('till@shop-1')).toContain("The fleet's file suspends shop-1");
  expect(await check('till@shop-2')).toBe('Allowed\n');
  const withoutKeys = await scene.own(hub, 'PUT', '/v1/acl/token', {
    ServiceIdentities: [{ ServiceName: 'db' }],
  });
  const unsure = await scene.run(hub, 'intention check till@shop-1 db', withoutKeys.SecretID);
  expect.soft(unsure.text).toContain('whether shop-1 is suspended');
  expect(await read(hub)).toMatchObject({
    Problems: [],
    Summary: expect.stringContaining('Suspended'),
  });
  await fleet.apply(shopsFile(SHOPS, 'suspended = ["shop-1"]'), '-yes -overwrite');
  expect((await read(hub)).Problems).toEqual([]);

  await fleet.apply(shopsFile(SHOPS, 'suspended = ["shop-*"]'));
  await wait(MINUTE_MS);
  expect((await read(hub)).Problems).toEqual([]);

  await fleet.apply(shopsFile(SHOPS));
  await scene.reaches(first, 15_432, hub);
  await wait(MINUTE_MS);
  for (const host of [hub, first]) {
    const { Problems, Sites } = await read(host);
    expect([Problems, new Set(Sites.map(({ State }) => State))]).toEqual([[], new Set(['online'])]);
  }
});

test('a suspension also ends the calls that rules outside the file allow', LONG, async () => {
  const { fleet, scene, hub, first, second, read, wait } = await startFleet(
    `${FOLLOW} reach "mail.hub" { as = "till", port = 16000 }`,
  );
  await fleet.succeed('expose -allow=till@shop-1 mail 5432');
  await scene.reaches(first, 16_000, hub);
  const calls = [await scene.connect(first, 16_000), await scene.connect(second, 15_432)];
  expect(calls.map(({ isOpen }) => isOpen)).toEqual([true, true]);
  const text = await fleet.apply(shopsFile(SHOPS, 'suspended = ["shop-1"]'));
  expect(text).toMatch(/till in shop-1 loses.* mail/);
  expect(text).not.toContain('can still call');
  await wait(2 * SECOND_MS);
  expect(calls.map(({ isOpen }) => isOpen)).toEqual([false, true]);
  expect(await scene.call(first, 16_000)).toBe('');
  await wait(70 * SECOND_MS);
  for (const host of [hub, first]) expect((await read(host)).Problems).toEqual([]);

  expect(await fleet.apply(shopsFile(SHOPS))).toMatch(/till in shop-1 gains.* mail/);
  await scene.reaches(first, 16_000, hub);
});

test('where a file owns a rule or a port, the remedy is an edit of that file', LONG, async () => {
  const { fleet, hub, first, read, wait } = await startFleet(
    `${FOLLOW} reach "mail.hub" { as = "till", port = 16000 }`,
  );
  await fleet.succeed('intention create -replace -deny till@shop-1 db');
  await wait(MINUTE_MS);
  const findRemedy = async (host: InvitedHost, key: string) =>
    (await read(host)).Problems.find(({ Key }) => Key === key)?.Remedy;
  expect(await findRemedy(hub, 'calls.failing:till@shop-1:db')).toMatch(
    /add till@shop-1 to the allow list of db in the fleet's file.*perhaps on purpose/,
  );
  expect(await findRemedy(first, 'calls.no-instance:till:mail@hub')).toMatch(
    /allow list of mail in the fleet's file.*delete its reach block from the configuration/,
  );
  await fleet.succeed('config delete -kind=exported-services -name=default');
  await wait(5 * SECOND_MS);
  expect(await findRemedy(first, 'calls.no-instance:till:db@hub')).toContain(
    "delete its reach block from the fleet's file",
  );
  for (const host of [hub, first]) expect(JSON.stringify(await read(host))).not.toMatch(BY_HAND);
});

test('a service is critical when the last of its callers loses it', LONG, async () => {
  const { fleet, scene, hub, first, second, read, wait } = await startFleet();
  const DOWN = ['service.unreachable:hub:db'];
  const after = async (line: string) => {
    await fleet.succeed(line);
    await wait(MINUTE_MS);
    return (await read(hub)).critical;
  };
  expect(await after('intention delete till@shop-1 db')).toEqual([]);
  expect((await read(first)).critical).toEqual(['service.unreachable:shop-1:db@hub']);
  expect(await after('intention delete till@shop-2 db')).toEqual(DOWN);
  expect((await scene.run(hub, 'status')).exit).toBe(2);
  // A caller without a port of `reach` may still get through.
  expect(await after('intention create reports db')).toEqual([]);
  await fleet.apply(shopsFile(SHOPS), '-yes -overwrite');

  first.kill();
  await wait(100 * SECOND_MS);
  expect((await read(hub)).critical).toEqual([]);
  second.kill();
  await wait(100 * SECOND_MS);
  expect((await read(hub)).Problems[0]).toMatchObject({
    Kind: 'service.unreachable',
    Cause: 'None of the callers that hub knows can reach db: all sites that call it are offline.',
  });
  expect(await after('status accept site.offline:hub:shop-1 site.offline:hub:shop-2')).toEqual([]);
  for (const shop of [first, second]) await shop.start();
  await scene.reaches(first, 15_432, hub);

  await hub.stop();
  await wait(100 * SECOND_MS);
  expect((await read(first)).critical).toContain('service.unreachable:shop-1:db@hub');
  await declarePorts(hub, '').start();
  await wait(100 * SECOND_MS);
  expect((await read(hub)).Problems[0]).toMatchObject({
    Key: DOWN[0],
    Cause: expect.stringContaining('no healthy instance'),
  });
});

test('a new shop is not said to lack a list that is on its way', LONG, async () => {
  const fleet = await FleetScene.start(1);
  const { scene, hub } = fleet;
  const shop = await fleet.openShop('shop-1');
  // It has complained of the missing list by now.
  await fleet.awaitProblem('node.ports', 'cannot follow shops');
  scene.simulation.network.partition(hub.host.name, shop.host.name);
  await scene.simulation.run(MINUTE_MS);
  await fleet.apply(shopsFile(['shop-1']));
  scene.simulation.network.heal();
  await scene.reaches(shop, 15_432, hub);
  for (let seconds = 0; seconds < 60; seconds += 4) {
    expect((await scene.run(hub, 'status')).text).not.toMatch(/cannot follow|follow block/);
    await scene.simulation.run(4 * SECOND_MS);
  }
});
