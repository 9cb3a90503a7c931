/** Goal: the line of a guest gives nothing to somebody who has left. */

import { expect, test } from 'vitest';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { findLine } from '../laptops/laptop.ts';
import { LONG, PeopleScene } from './scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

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
