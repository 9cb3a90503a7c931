/** Goal: what is left of permits and of removed datacenters after a rotation or a new invitation. */

import { expect, test } from 'vitest';
import { SECOND_MS } from '../../../src/base/time.ts';
import { PATH, RotationScene } from '../../simulation/rotation/scene.ts';
import { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { useRepeatableSignatures } from '../../support/world/repeatable.ts';

useRepeatableSignatures();

const LIMIT = { timeout: 600_000 };

async function described(scene: RotationScene, what: 'tokens' | 'policies', part: string) {
  const all = await scene.json<{ Description: string; SecretID?: string }[]>(
    scene.host('east-1'),
    'GET',
    `/v1/acl/${what}`,
  );
  return all.filter(({ Description }) => Description.includes(part));
}

test('the token of a permit that is given after a rotation stays', LIMIT, async () => {
  const scene = await RotationScene.of(1, ['east-1']);
  const east = scene.host('east-1');
  await scene.rotate(east, 'parts=tokens');
  await scene.json(east, 'PUT', '/v1/operator/permits?node=app&service=api');
  const made = await described(scene, 'tokens', 'api on app');
  expect(made).toHaveLength(1);
  await scene.simulation.run(30 * SECOND_MS);
  expect(await described(scene, 'tokens', 'api on app')).toEqual(made);
  await scene.rotate(east, 'parts=tokens');
  expect(await described(scene, 'tokens', 'api on app')).toEqual([]);
});

test(
  'a permit or an identity writes no config entry, which applies everywhere',
  LIMIT,
  async () => {
    const scene = await RotationScene.of(1, ['east-1']);
    const east = scene.host('east-1');
    await scene.json(east, 'PUT', '/v1/operator/permits?node=app&service=api');
    const [{ SecretID = '' } = {}] = await described(scene, 'tokens', 'api on app');
    const write = (token: string, Kind: string) =>
      east.ask(token, 'PUT', '/v1/config', JSON.stringify({ Kind, Name: 'api' }));
    const refused = {
      status: 403,
      text: expect.stringContaining('a permit is for one datacenter'),
    };
    const ServiceIdentities = [{ ServiceName: 'api' }];
    const make = (what: string, body: object) =>
      scene.json<{ SecretID: string }>(east, 'PUT', `/v1/acl/${what}`, JSON.stringify(body));
    await make('policy', { Name: 'api', Rules: 'service "api" { policy = "write" }' });
    await make('role', { Name: 'api', ServiceIdentities });
    const other = await make('token', { ServiceIdentities, Policies: [{ Name: 'api' }] });
    for (const links of [{ ServiceIdentities }, { Roles: [{ Name: 'api' }] }]) {
      const { SecretID: ofInstance } = await make('token', links);
      expect((await write(ofInstance, 'service-resolver')).text).toContain('an identity is for');
    }
    for (const kind of ['service-resolver', 'service-defaults']) {
      expect(await write(SecretID, kind)).toMatchObject(refused);
      expect(await write(other.SecretID, kind)).toMatchObject({ status: 200 });
      expect(await east.ask(SecretID, 'DELETE', `/v1/config/${kind}/api`)).toMatchObject(refused);
    }
  },
);

async function withRemovedWest(): Promise<RotationScene> {
  const scene = await RotationScene.of(1, ['east-1', 'west-1']);
  const east = scene.host('east-1');
  for (const dc of ['east', 'west'])
    await scene.json(east, 'PUT', `/v1/operator/permits?node=app&service=api&dc=${dc}`);
  scene.host('west-1').crash();
  await scene.json(east, 'PUT', `${PATH}/remove?name=west`);
  await east.until(scene.token, `${PATH}/progress`, (text) => JSON.parse(text).Phase === 'done');
  return scene;
}

test('a datacenter inherits no permits from a former one of its name', LIMIT, async () => {
  const scene = await withRemovedWest();
  const other = new InvitedHost(scene.simulation, 'west-9', '10.9.0.1', 'gateway');
  const invitation = await scene.host('east-1').invite(scene.token, 'name=west');
  await scene.simulation.settle(other.redeem(invitation));
  expect(await described(scene, 'policies', 'api on app')).toMatchObject([
    { Description: 'Datacenter east: service api on app' },
  ]);
});

test('a rotation ends the tokens of a removed datacenter', LIMIT, async () => {
  const scene = await withRemovedWest();
  expect(await described(scene, 'tokens', 'Datacenter west: replication')).toHaveLength(1);
  await scene.rotate(scene.host('east-1'), 'parts=tokens');
  expect(await described(scene, 'tokens', 'Datacenter west')).toEqual([]);
});
