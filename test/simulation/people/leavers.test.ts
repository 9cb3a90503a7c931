/** Goal: a removed person can use no earlier invitation or login, even after an old image starts or the primary moves. */

import { dirname } from 'node:path';
import { expect, test } from 'vitest';
import { MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { findLine } from '../laptops/laptop.ts';
import { describeAuthMethod } from './bearer-tokens.ts';
import { LONG, PEOPLE, PeopleScene } from './scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

const WITHDRAWN_MS = 5 * SECOND_MS;
const SELF = '/v1/acl/token/self';

test('an unused line ends with the token that has made it, or with its right', LONG, async () => {
  const people = await PeopleScene.start(1);
  const { fleet, scene } = people;
  const addOperator = async (Name: string) => {
    const Rules = 'acl = "write"\nservice_prefix "" { policy = "read" }';
    const policy = await people.ask('PUT', '/v1/acl/policy', { Name, Rules });
    const token = await people.ask('PUT', '/v1/acl/token', { Policies: [{ ID: policy.ID }] });
    const invite = async (guest: string) => {
      const words = `people invite -for=48h -group=it ${guest}`;
      return findLine((await scene.run(scene.hub, words, token.SecretID)).text);
    };
    return { policy, token, invite };
  };
  const [eve, max] = [await addOperator('eve'), await addOperator('max')];
  const lines = [await eve.invite('spare'), await max.invite('other')];
  await people.newLaptop().succeed(`login ${await eve.invite('bob')}`);

  await people.ask('DELETE', `/v1/acl/token/${eve.token.AccessorID}`);
  await people.ask('DELETE', `/v1/acl/policy/${max.policy.ID}`);
  for (const line of lines) {
    expect(await people.newLaptop().run(`login ${line}`)).toEqual({
      exit: 1,
      text: expect.stringContaining('the token that made it'),
    });
  }
  const listed = await fleet.succeed('people');
  expect(listed).toMatch(/bob +guest/);
  expect(listed).not.toContain('spare');
});

test('an old image of the hub revives no line that was used or withdrawn', LONG, async () => {
  const people = await PeopleScene.start(1);
  const { fleet, scene } = people;
  const { hub, simulation } = scene;
  await scene.add(scene.host('west-1', 'gateway'), 'name=west');
  await hub.until(scene.token, '/v1/catalog/nodes?dc=west');
  const invite = async (name: string) =>
    findLine(await fleet.succeed(`people invite -for=2h -group=it ${name}`));
  const [used, withdrawn, open] = [await invite('bob'), await invite('eve'), await invite('ann')];
  const { disk } = hub.host.world;
  const read = async (path: string) => [path, await disk.readFile(path)] as const;
  const image = await simulation.settle(Promise.all(hub.host.disk.files.map(read)));

  await people.newLaptop().succeed(`login ${used}`);
  for (const name of ['bob', 'eve']) await fleet.succeed(`people remove ${name}`);
  await people.pass(MINUTE_MS);
  hub.kill();
  hub.host.disk.wipe();
  for (const [path, content] of image) {
    await simulation.settle(hub.host.world.disk.makeDirectory(dirname(path)));
    await simulation.settle(hub.host.world.disk.writeFileAtomic(path, content));
  }
  await hub.start();
  await people.pass(MINUTE_MS);

  for (const line of [used, withdrawn])
    expect((await people.newLaptop().run(`login ${line}`)).text).toContain('used or withdrawn');
  expect(await fleet.succeed('people')).not.toMatch(/bob|eve/);
  await people.newLaptop().succeed(`login ${open}`);
});

test('a global session ends when its hub is no longer the primary', LONG, async () => {
  const people = await PeopleScene.start(1);
  const { fleet, scene } = people;
  const west = await scene.add(scene.host('west-1', 'gateway'), 'name=west');
  await scene.hub.until(scene.token, '/v1/catalog/nodes?dc=west');
  await fleet.apply(`hub = "hub"\n${PEOPLE}`);
  const local = await people.logIn('joe@example.com', ['it']);
  const method = { ...describeAuthMethod('sso'), TokenLocality: 'global' };
  await people.ask('PUT', '/v1/acl/auth-method/sso', method);
  const global = await people.logIn('ann@example.com', ['it']);
  await west.until(global, SELF);

  await scene.eventually(() => fleet.succeed('federation promote -yes west'));
  await people.pass(WITHDRAWN_MS);
  for (const at of [scene.hub, west]) expect((await at.ask(global, 'GET', SELF)).status).toBe(403);
  expect((await scene.hub.ask(local, 'GET', SELF)).status).toBe(200);
});

test('a removal also ends the logins of that name that are in no group', LONG, async () => {
  const people = await PeopleScene.start(1);
  const { fleet, scene } = people;
  const rule = { AuthMethod: 'sso', BindType: 'policy', BindName: 'global-management' };
  await people.ask('PUT', '/v1/acl/binding-rule', rule);
  const tokens = [await people.logIn('Ann@example.com', []), await people.logIn('joe', [])];
  expect((await scene.run(scene.hub, 'people remove guest:joe')).exit).toBe(1);

  expect(await fleet.succeed('people remove ann@example.com')).toContain('Ended 1 session');
  const statuses = [];
  for (const token of tokens) statuses.push((await scene.hub.ask(token, 'GET', SELF)).status);
  expect(statuses).toEqual([403, 200]);
});

test('no guest gets a name that a removal would take for that of another', LONG, async () => {
  const people = await PeopleScene.start(1);
  const { fleet, scene } = people;
  await people.guest('-for=2h -group=it bob');
  await fleet.succeed('people invite -for=2h -group=it eve');
  for (const name of ['Bob', 'Eve']) {
    expect(await scene.run(scene.hub, `people invite -for=2h -group=it ${name}`)).toEqual({
      exit: 1,
      text: expect.stringContaining(`guest:${name.toLowerCase()} is`),
    });
  }
});
