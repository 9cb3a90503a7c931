/** Goal: the deletion of an auth method ends all of its logins and no others, also after a promotion. */

import { expect, test } from 'vitest';
import { SECOND_MS } from '../../../src/base/time.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { describeAuthMethod, signBearerToken } from './bearer-tokens.ts';
import { LONG, PeopleScene } from './scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

const SELF = '/v1/acl/token/self';
const METHOD = '/v1/acl/auth-method/sso';
const GLOBAL = { ...describeAuthMethod('sso'), TokenLocality: 'global' };
const RULE = { AuthMethod: 'sso', BindType: 'policy', BindName: 'global-management' };

/** The method `sso` of the hub has made one local token and then two global ones. */
async function start() {
  const people = await PeopleScene.start(1);
  const { fleet, scene } = people;
  const west = await scene.add(scene.host('west-1', 'gateway'), 'name=west');
  await scene.hub.until(scene.token, '/v1/catalog/nodes?dc=west');
  await people.ask('PUT', '/v1/acl/binding-rule', RULE);
  const local = await people.logIn('joe', []);
  await people.ask('PUT', METHOD, GLOBAL);
  const [ann, max] = [await people.logIn('ann', []), await people.logIn('max', [])];
  await west.until(max, SELF);
  const promote = (name: string) =>
    scene.eventually(() => fleet.succeed(`federation promote -yes ${name}`));
  const listAccepting = async (token: string) => {
    await people.pass(5 * SECOND_MS);
    const names = [];
    for (const at of [scene.hub, west])
      if ((await at.ask(token, 'GET', SELF)).status === 200) names.push(at.name);
    return names;
  };
  return { people, scene, west, local, ann, max, promote, listAccepting };
}

test('a former primary has the global tokens of its method deleted everywhere', LONG, async () => {
  const { people, local, ann, max, promote, listAccepting } = await start();
  await promote('west');
  await expect(people.ask('DELETE', METHOD, undefined, local)).rejects.toThrow();
  expect(await listAccepting(ann)).toHaveLength(2);

  await people.ask('DELETE', METHOD, undefined, ann);
  for (const token of [local, ann, max]) expect(await listAccepting(token)).toEqual([]);
  await promote('hub');
});

test('it leaves them to the method of that name in the new primary', LONG, async () => {
  const { people, scene, west, local, ann, promote, listAccepting } = await start();
  await promote('west');
  await scene.json(west, 'PUT', '/v1/acl/auth-method', GLOBAL);
  await scene.json(west, 'PUT', '/v1/acl/binding-rule', RULE);
  const BearerToken = signBearerToken('eve', [], west.host.world.clock.now());
  const eve = await scene.json(
    west,
    'POST',
    '/v1/acl/login',
    { AuthMethod: 'sso', BearerToken },
    '',
  );
  await scene.hub.until(eve.SecretID, SELF);

  await people.ask('DELETE', METHOD);
  expect(await listAccepting(local)).toEqual([]);
  for (const token of [ann, eve.SecretID]) expect(await listAccepting(token)).toHaveLength(2);
  await scene.json(west, 'DELETE', METHOD);
  for (const token of [ann, eve.SecretID]) expect(await listAccepting(token)).toEqual([]);
  await promote('hub');
});

test('a primary also deletes the tokens of the former locality', LONG, async () => {
  const { people, local, ann, listAccepting } = await start();
  await people.ask('PUT', METHOD, describeAuthMethod('sso'));
  await people.ask('DELETE', METHOD);
  for (const token of [local, ann]) expect(await listAccepting(token)).toEqual([]);
});

test('a former primary keeps its method global while no other owns its tokens', LONG, async () => {
  const { people, scene, west, promote } = await start();
  await promote('west');
  const makeLocal = () => people.ask('PUT', METHOD, describeAuthMethod('sso'));
  await expect(makeLocal()).rejects.toThrow('its global tokens would have no method');
  await scene.json(west, 'PUT', '/v1/acl/auth-method', GLOBAL);
  await makeLocal();
});
