/** Goal: a session that is valid only at its hub gets nothing in the other datacenters of the federation. */

import { expect, test } from 'vitest';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { findLine, SimulatedLaptop } from '../laptops/laptop.ts';
import { SiteScene } from '../sites/scene.ts';
import { describeAuthMethod, signBearerToken } from './bearer-tokens.ts';
import { PeopleScene } from './scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

const LONG = { timeout: 600_000 };

test('a guest does not get the rights of the anonymous token', LONG, async () => {
  const scene = await SiteScene.of(1);
  const { hub } = scene;
  await scene.add(scene.host('west-1', 'gateway'), 'kind=datacenter&name=west');
  const Rules = 'key_prefix "" { policy = "write" } service_prefix "" { policy = "read" }';
  await scene.json(hub, 'PUT', '/v1/acl/policy', { Name: 'open', Rules });
  await scene.json(hub, 'PUT', '/v1/acl/token/00000000-0000-0000-0000-000000000002', {
    Policies: [{ Name: 'open' }],
  });
  await scene.eventually(() => scene.json(hub, 'PUT', '/v1/kv/mode?dc=west', 'night', ''));
  const laptop = new SimulatedLaptop(scene, 1);
  const { text } = await scene.run(hub, 'people invite -for=2h -group=it bob');
  await laptop.succeed(`login ${findLine(text)}`);
  for (const line of [
    'kv get -datacenter=west mode',
    'kv put -datacenter=west mode day',
    'catalog services -datacenter=west',
  ]) {
    expect(await laptop.run(line), line).toEqual({
      exit: 1,
      text: expect.stringContaining('403 (Permission denied: this session is valid only in hub)'),
    });
  }
  expect((await laptop.run('catalog services -datacenter=all')).text).not.toContain('mesh-gateway');
});

test('an operator with such a session removes those who are nowhere else', LONG, async () => {
  const people = await PeopleScene.start(1);
  const { scene, fleet } = people;
  const west = await scene.add(scene.host('west-1', 'gateway'), 'kind=datacenter&name=west');
  await scene.hub.until(scene.token, '/v1/catalog/nodes?dc=west');
  const rule = { AuthMethod: 'sso', BindType: 'policy', BindName: 'global-management' };
  await people.ask('PUT', '/v1/acl/binding-rule', rule);
  await people.ask('PUT', '/v1/acl/binding-rule', { ...rule, BindType: 'people', BindName: 'it' });
  const operator = await people.laptopOf('eve', []);
  await fleet.succeed('people invite -for=1h -allow=db bob');
  expect(await operator.succeed('people remove bob')).toContain('Deleted 1 intention');
  expect((await operator.run('people remove bob')).text).toContain('Nobody named bob');

  await scene.json(west, 'PUT', '/v1/acl/auth-method', describeAuthMethod('sso'));
  await scene.json(west, 'PUT', '/v1/acl/binding-rule', rule);
  const BearerToken = signBearerToken('bob', [], west.host.world.clock.now());
  await scene.json(west, 'POST', '/v1/acl/login', { AuthMethod: 'sso', BearerToken }, '');
  await fleet.succeed('people invite -for=1h -allow=db carl');
  expect(await operator.succeed('people remove carl')).toContain('Deleted 1 intention');
  await fleet.succeed('people invite -for=1h -allow=db bob');
  expect(await operator.run('people remove bob')).toEqual({
    exit: 1,
    text: expect.stringMatching(/Deleted 1 intention.*with a token that is valid there/s),
  });
  expect(await fleet.succeed('people remove bob')).toContain('in west');
});
