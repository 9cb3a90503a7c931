/** Goal: the commands for callers in a site do what they say, also at a hub that is not the primary. */

import { expect, test } from 'vitest';
import { SECOND_MS } from '../../../src/base/time.ts';
import type { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { PATH, SiteScene } from './scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

const LONG = { timeout: 600_000 };
const EXPORTS = '/v1/config/exported-services/default';

async function tokenWith(scene: SiteScene, Name: string, Rules: string): Promise<string> {
  await scene.json(scene.hub, 'PUT', '/v1/acl/policy', { Name, Rules });
  const made = await scene.json(scene.hub, 'PUT', '/v1/acl/token', { Policies: [{ Name }] });
  return made.SecretID;
}

async function withWest(): Promise<{ scene: SiteScene; west: InvitedHost }> {
  const scene = await SiteScene.of(1);
  const west = await scene.add(scene.host('west-1', 'gateway'), 'name=west');
  await scene.hub.until(scene.token, '/v1/federation/status', (text) => {
    const { Healthy, Datacenters } = JSON.parse(text);
    return Healthy && Datacenters.length === 2;
  });
  return { scene, west };
}

test('a secondary hub exports its own services, and takes a permission away', LONG, async () => {
  const { scene, west } = await withWest();
  const { hub, simulation } = scene;
  const shop = await scene.site('shop');
  const rules = 'operator = "write" agent_prefix "" { policy = "write" }';
  const owner = await tokenWith(
    scene,
    'owner',
    `${rules} service_prefix "" { policy = "write" intentions = "write" } node_prefix "" { policy = "read" }`,
  );
  await scene.eventually(() => scene.json(hub, 'PUT', `${PATH}/promote?name=west`));
  await hub.until(scene.token, `${PATH}/progress?dc=hub`, (text) => text.includes('"done"'));
  await simulation.run(15 * SECOND_MS);
  await scene.untilOnline('shop');

  await scene.serve(hub, 5432);
  await scene.connectBothWays(shop, 'shop', 1631);
  await scene.json(west, 'PUT', '/v1/operator/permits?dc=hub&node=a&service=mail&allow=till@shop');
  expect((await hub.ask(scene.token, 'GET', EXPORTS)).text).toMatch(/"stock".*"mail"/s);
  // The primary may have a peer of the same name, which must get nothing.
  expect((await west.ask(scene.token, 'GET', EXPORTS)).status).toBe(404);

  // Without the right to make a permit, the agent changes the entry itself.
  const more = { Port: 5432, Allow: ['scale@shop'] };
  await scene.json(hub, 'PUT', '/v1/agent/expose/stock', more, owner);
  await hub.until(scene.token, '/v1/config/service-intentions/stock', (text) =>
    text.includes('scale'),
  );
  for (const caller of ['till@shop', 'scale@shop'])
    expect(await scene.run(hub, `intention delete ${caller} stock`)).toMatchObject({ exit: 0 });
  await scene.eventually(async () => expect(await scene.call(shop, 15_432)).toBe(''));

  const { Warnings } = await scene.json(hub, 'PUT', `${PATH}/remove?plan&name=shop`);
  expect(Warnings).toHaveLength(2);
  expect(Warnings).toContainEqual(
    expect.stringMatching(/^shop keeps the keys that it has got\. If one/),
  );
  expect(Warnings).toContainEqual(expect.stringContaining('A new invitation would give shop'));
});

test('an undo finds an intention by each name, and guesses nothing', LONG, async () => {
  const scene = await SiteScene.of(1);
  const { hub, simulation } = scene;
  const blind = await tokenWith(scene, 'blind', 'key_prefix "" { policy = "write" }');
  await simulation.run(60 * SECOND_MS);
  const Sources = [{ Peer: 'shop' }, {}].map((one) => ({ Name: 'till', Action: 'allow', ...one }));
  await scene.json(hub, 'PUT', '/v1/config', { Kind: 'service-intentions', Name: 'db', Sources });
  await scene.json(hub, 'PUT', '/v1/config', { Kind: 'service-defaults', Name: 'db' });
  const undo = (object: string, token?: string) =>
    scene.run(hub, `history undo -plan -force -at=30s ${object}`, token);
  const sources = ['till@shop', 'peer:shop/till', 'till', 'default/till'];
  const objects = [...sources.map((one) => `-intention=${one},db`), '-entry=Service-Defaults/db'];
  for (const object of objects) {
    expect((await undo(object)).text, object).toContain('Plan: 1 to delete.');
    expect((await undo(object, blind)).text, object).toContain('Permission denied');
  }
  expect((await undo('-entry=service-default/db')).text).toContain('is no kind of config entry');
});

test('set-address waits until a move is noticed, and reports only an answer', LONG, async () => {
  const { scene, west } = await withWest();
  const tell = () => scene.run(west, 'federation set-address hub 10.1.0.99:8443');
  expect((await tell()).text).toContain('west reaches hub already');
  scene.hub.crash();
  expect(await tell()).toEqual({
    exit: 1,
    text: expect.stringContaining('The address is stored, but hub has not answered'),
  });
});
