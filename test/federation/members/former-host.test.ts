/** Goal: a node whose name a snapshot has under a former node ID soon has its services again. */

import { expect, test } from 'vitest';
import { SECOND_MS } from '../../../src/base/time.ts';
import type { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { MemberScene } from '../../support/federation/member-scene.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';

useRepeatableSignatures();
useSynchronousZlib();

/** Less than the pause after a comparison that has failed, and far less than the regular one. */
const SOON_MS = 8 * SECOND_MS;

async function restartWithNewId({ simulation }: MemberScene, node: InvitedHost): Promise<void> {
  node.crash();
  await simulation.settle(node.host.world.disk.remove('/data/node-id'));
  await node.start();
}

test.each([1, 2, 3])('the services of a client agent return, in order %i', async (order) => {
  const scene = new MemberScene(order);
  const server = await scene.found('east-1', 'east');
  const app = await scene.add(server, 'client', 'app-1');
  await app.ask(scene.token, 'PUT', '/v1/agent/service/register', '{"Name":"web"}');
  const path = '/v1/catalog/service/web';
  await scene.untilListed(server, path, 'Node', ['app-1']);
  const snapshot = await scene.save(server);
  const idOfWeb = async () => (await scene.json<{ ID: string }[]>(server, 'GET', path))[0]?.ID;
  const former = await idOfWeb();

  app.crash();
  await server.until(scene.token, '/v1/health/state/critical', (text) => text.includes('app-1'));
  await restartWithNewId(scene, app);
  await server.until(scene.token, path, (text) => text !== '[]' && !text.includes(`${former}`));
  const present = await idOfWeb();

  await scene.restore(server, snapshot);
  await scene.simulation.run(SOON_MS);
  expect([present === former, await idOfWeb()]).toEqual([false, present]);
});
