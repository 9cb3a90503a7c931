/** Goal: what is left of permits and of removed datacenters after a rotation or a new invitation. */

import { expect, test } from 'vitest';
import { SECOND_MS } from '../../../src/base/time.ts';
import { Scene } from '../../simulation/rotation/scene.ts';
import { useRepeatableSignatures } from '../../support/repeatable.ts';

useRepeatableSignatures();

const LIMIT = { timeout: 120_000 };

async function described(scene: Scene, what: 'tokens' | 'policies', part: string) {
  const all = await scene.json<{ Description: string }[]>(
    scene.host('east-1'),
    'GET',
    `/v1/acl/${what}`,
  );
  return all.filter(({ Description }) => Description.includes(part));
}

test('the token of a permit that is given after a rotation stays', LIMIT, async () => {
  const scene = await Scene.of(1, ['east-1']);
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
