/** Goal: comparing histories stores nothing while a site is idle, and each revert is a warning of its own. */

import { dirname } from 'node:path';
import { expect, test } from 'vitest';
import { MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import type { Overview } from '../../../src/model/federation/overview.ts';
import { LINEAGE_COMPARE } from '../../../src/rpc/methods/lineage.ts';
import type { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { cure } from './remedies.ts';
import { SiteScene } from './scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

/** An idle hub or site of release 0.2.0 writes about three entries a minute. This is for five minutes. */
const IDLE_WRITES_MAX = 16;

async function readLastIndex(scene: SiteScene, server: InvitedHost): Promise<number> {
  const { Stats } = await scene.own(server, 'GET', '/v1/agent/self');
  return Number(Stats.raft.last_log_index);
}

/** Resolves with the key of the warning at the hub. */
async function revertAfterWrite(scene: SiteScene, site: InvitedHost): Promise<string> {
  const { simulation } = scene;
  const { host } = site;
  const read = async (path: string) => [path, await host.world.disk.readFile(path)] as const;
  const image = await simulation.settle(Promise.all(host.disk.files.map(read)));
  await scene.own(site, 'PUT', `/v1/kv/sales/${simulation.nowMs}`, '1');
  await simulation.run(18 * SECOND_MS);
  site.kill();
  host.disk.wipe();
  for (const [path, content] of image) {
    await simulation.settle(host.world.disk.makeDirectory(dirname(path)));
    await simulation.settle(host.world.disk.writeFileAtomic(path, content));
  }
  await site.start();
  await scene.untilOnline('shop');
  await simulation.run(3 * SECOND_MS);
  const { Problems } = await scene.json<Overview>(scene.hub, 'GET', '/v1/overview');
  const found = Problems.filter(({ Kind }) => Kind === 'lineage.went-back');
  expect(found).toMatchObject([{ Health: 'warning', Cause: expect.stringMatching(/^shop /) }]);
  return found[0]?.Key ?? '';
}

test('a site is idle, and is then reverted twice', { timeout: 600_000 }, async () => {
  const scene = await SiteScene.of(1);
  const { simulation, hub } = scene;
  const shop = await scene.site('shop');
  const readSeen = async ({ agent }: InvitedHost, From: string) => {
    const question = { Datacenter: '', From, Epochs: [], HasNews: false };
    return (await agent?.context.rpc.call(LINEAGE_COMPARE, question))?.Seen;
  };
  const readBoth = () =>
    simulation.settle(Promise.all([readSeen(hub, 'shop'), readSeen(shop, 'hub')]));
  await simulation.run(MINUTE_MS);
  const before = await readBoth();
  expect(before).not.toContain('');
  const hubIndex = await readLastIndex(scene, hub);
  const shopIndex = await readLastIndex(scene, shop);
  await simulation.run(5 * MINUTE_MS);
  expect((await readLastIndex(scene, hub)) - hubIndex).toBeLessThanOrEqual(IDLE_WRITES_MAX);
  expect((await readLastIndex(scene, shop)) - shopIndex).toBeLessThanOrEqual(IDLE_WRITES_MAX);
  expect(await readBoth()).toEqual(before);

  const first = await revertAfterWrite(scene, shop);
  expect((await scene.run(hub, 'federation accept-revert shop')).text).toContain('Add -yes');
  expect((await scene.run(shop, 'federation accept-revert hub')).text).toContain(
    'on a host of hub',
  );
  // The first two commands of the remedy belong to a restore, and the third is the consent.
  await cure(scene, first, { commands: [2], confirms: true });
  expect((await scene.run(hub, 'federation accept-revert shop')).text).toContain(
    'No neighbour has',
  );
  const second = await revertAfterWrite(scene, shop);
  expect(second).not.toBe(first);
  expect(await scene.run(hub, `status accept ${second}`)).toMatchObject({ exit: 0 });
});
