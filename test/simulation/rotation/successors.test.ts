/** Goal: a datacenter that has taken the name of a removed one loses no call when its CA is replaced. */

import { expect, test } from 'vitest';
import { SECOND_MS } from '../../../src/base/time.ts';
import { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { PATH, RotationScene } from './scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

test('its connections outlast a rotation', { timeout: 600_000 }, async () => {
  const scene = await RotationScene.of(1, ['east-1', 'west-1', 'north-1']);
  const [east, { simulation, token }] = [scene.host('east-1'), scene];
  await scene.json(east, 'PUT', `${PATH}/remove?name=west`);
  scene.host('west-1').kill();
  const west = new InvitedHost(simulation, 'west-2', '10.1.0.99', 'gateway');
  await east.until(token, '/v1/catalog/datacenters', (text) => !text.includes('west'));
  await west.join(await east.invite(token, 'name=west'));
  await east.until(token, '/v1/catalog/nodes?dc=west', (text) => text.includes('west-2'));
  await west.until(token, '/v1/catalog/nodes?dc=east');
  await west.until(token, '/v1/catalog/nodes?dc=north');
  // The third datacenter then replicates the new CA before the successor has announced it there.
  simulation.network.link('west-2', 'north-1', { latencyMs: [200, 400] });

  let isOver = false;
  const failures: string[] = [];
  const write = async (dc: string): Promise<void> => {
    while (!isOver) {
      const { status, text } = await west.request(token, 'PUT', `/v1/kv/count?dc=${dc}`, '1');
      if (status !== 200) failures.push(text);
      await new Promise<void>((resolve) => west.host.world.clock.setTimeout(() => resolve(), 100));
    }
  };
  const waiting = ['east', 'north'].map((dc) =>
    west.request(token, 'GET', `/v1/kv/?keys&dc=${dc}&index=999999&wait=100s`),
  );
  const writing = Promise.all(['east', 'north', 'north', 'north'].map(write));
  await scene.rotate(east, 'parts=agent-ca');
  await simulation.run(10 * SECOND_MS);
  isOver = true;
  await simulation.settle(writing);
  expect(failures).toEqual([]);
  const answers = await simulation.settle(Promise.all(waiting), 200 * SECOND_MS);
  expect(answers.map(({ status }) => status)).toEqual([200, 200]);
});
