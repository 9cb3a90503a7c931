/**
 * Goal: a restore makes no second copy of a site, and changes nobody's identity. The return of a stolen
 * site is the operation `theft` of the test of everything.
 */

import { expect, test } from 'vitest';
import type { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { plainBackup, restoreInto } from '../../support/federation/restored.ts';
import { once } from '../../support/store/store-harness.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { PATH, SiteScene } from './scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

const LONG = { timeout: 600_000 };

async function save(scene: SiteScene, at: InvitedHost): Promise<Uint8Array> {
  const saving = at
    .client(await scene.tokenOf(at), { readsChunks: true })
    .expectOk({ method: 'GET', path: '/v1/snapshot' });
  return (await scene.simulation.settle(saving)).body;
}

async function goBack(scene: SiteScene, at: InvitedHost, bytes: Uint8Array, route = '') {
  return at.ask(await scene.tokenOf(at), 'PUT', `/v1/snapshot${route}`, Buffer.from(bytes));
}

test('start -restore asks the hub whether the site still runs', LONG, async () => {
  const scene = await SiteScene.of(1);
  const { hub, simulation } = scene;
  const shop = await scene.site('shop');
  const bytes = await save(scene, shop);
  let hosts = 1;
  const restore = async (silence: 'refuse' | 'force') => {
    const { host, address, name: node } = scene.host(`shop-${++hosts}`, 'dials out');
    // The new host is not in the shop's own network.
    simulation.network.partition(node, shop.name);
    const place = { datacenter: 'shop', node, address, wanAddress: '', dialsOut: true };
    const federation = { place, invitation: undefined, listenAt: async () => [], silence };
    let risk = '';
    const agreeTo = async ({ text }: { readonly text: string }) => {
      risk = text;
    };
    const found = plainBackup(once(Buffer.from(bytes)));
    await simulation.settle(
      restoreInto(host.world, found, { source: 'file', address, federation, agreeTo }),
    );
    return risk;
  };
  for (const silence of ['refuse', 'force'] as const) {
    await expect(restore(silence)).rejects.toThrow('shop is not lost: it is online at its hub hub');
  }
  shop.crash();
  expect(await restore('refuse')).not.toContain('The hub');
  await scene.json(hub, 'PUT', `${PATH}/remove?name=shop`);
  await expect(restore('refuse')).rejects.toThrow(
    /no longer accepts the key.* add -join=INVITATION/,
  );
  expect(await restore('force')).toContain('shop will get no link');
  hub.crash();
  expect(await restore('refuse')).toContain('The hub hub cannot say whether shop still runs');
});

test('snapshot restore keeps the identity of a site and of its hub, or refuses', LONG, async () => {
  const scene = await SiteScene.of(1);
  const { hub } = scene;
  const former = await save(scene, await scene.site('shop'));
  await scene.json(hub, 'PUT', `${PATH}/remove?name=shop`);
  const shop = await scene.site('shop', scene.host('shop-2', 'dials out'));
  await scene.serve(hub, 5432);
  await scene.connectBothWays(shop, 'shop', 1631);
  const [ofHub, own] = [await save(scene, hub), await save(scene, shop)];
  const refused = (text: string) => ({ status: 500, text: expect.stringContaining(text) });
  expect(await goBack(scene, shop, former)).toMatchObject(refused('before it was invited again'));
  expect(await goBack(scene, shop, former, '/plan')).toMatchObject(
    refused('before it was invited again'),
  );
  expect(await goBack(scene, shop, ofHub)).toMatchObject(refused('is of another datacenter'));
  expect(await goBack(scene, hub, own)).toMatchObject(refused('end all calls with the site shop'));
  expect(await goBack(scene, hub, own, '?dc=shop')).toMatchObject(
    refused('run this on a host of shop'),
  );
  const plan = await goBack(scene, shop, own, '/plan');
  expect(plan.status).toBe(200);
  expect(plan.text).not.toContain('Secondary datacenters');
  expect(await goBack(scene, shop, own)).toMatchObject({ status: 200 });
  expect(await goBack(scene, hub, ofHub)).toMatchObject({ status: 200 });
  await scene.reaches(shop, 15_432, hub);
  await scene.reaches(hub, 1631, shop);
});
