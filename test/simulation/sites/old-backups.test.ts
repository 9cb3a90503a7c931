/** Goal: a hub without other datacenters that is restored from an old backup admits no removed site. */

import { expect, test } from 'vitest';
import { SECOND_MS } from '../../../src/base/time.ts';
import { BackupDirectory } from '../../../src/federation/backups/directory.ts';
import { newestFirst } from '../../../src/federation/backups/names.ts';
import type { FoundBackup } from '../../../src/server/restoring/finding/found.ts';
import { findBackup } from '../../../src/server/restoring/finding/sources.ts';
import { restoreInto } from '../../support/federation/restored.ts';
import { once } from '../../support/store/store-harness.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { PATH, SiteScene } from './scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

const BACKUPS = '/v1/operator/backups';

test('a later backup beside the restored one keeps its removals', {
  timeout: 600_000,
}, async () => {
  const scene = await SiteScene.of(1, { 'backup.enabled': true });
  const { hub, simulation } = scene;
  const backUp = async () => {
    await simulation.run(2 * SECOND_MS);
    const { Ordered } = await scene.json(hub, 'PUT', BACKUPS);
    await hub.until(scene.token, `${BACKUPS}/status`, (text) => JSON.parse(text).Served >= Ordered);
    const { disk } = hub.host.world;
    const all = await simulation.settle(new BackupDirectory(disk, '/data/backups').list());
    const name = newestFirst(all)[0]?.Name ?? '';
    return { name, bytes: await simulation.settle(disk.readFile(`/data/backups/${name}`)) };
  };
  const first = await backUp();
  const [, plant] = [
    await scene.site('shop'),
    await scene.site('plant'),
    await scene.site('kiosk'),
  ];
  const old = await backUp();
  for (const name of ['plant', 'kiosk'])
    await scene.json(hub, 'PUT', `${PATH}/remove?name=${name}`);
  await scene.site('kiosk', scene.host('kiosk-2', 'dials out'));
  const later = await backUp();
  const damaged = { name: (await backUp()).name, bytes: later.bytes.subarray(0, 100) };
  const renamed = { name: (await backUp()).name, bytes: first.bytes };
  hub.crash();

  const restored = async (
    node: string,
    files: readonly (typeof old)[],
    origin: Partial<FoundBackup> = {},
  ) => {
    const next = scene.host(node, 'gateway');
    const { address, host } = next;
    const store = new BackupDirectory(host.world.disk, '/copies');
    for (const { name, bytes } of files)
      await simulation.settle(store.put(name, { chunks: once(Buffer.from(bytes)) }));
    const source = `/copies/${old.name}`;
    const none = () => Promise.reject(new Error('these backups are plain files'));
    const options = { datacenter: undefined, expectsEncrypted: false, keys: none, s3: none };
    const found = await simulation.settle(findBackup(host.world, source, options));
    const place = { datacenter: 'hub', node, address, wanAddress: `${address}:8443` };
    const listenAt = async () => [{ host: address, port: 8443 }];
    const federation = { place, invitation: undefined, listenAt, silence: 'refuse' } as const;
    const notes = await simulation.settle(
      restoreInto(host.world, { ...found, ...origin }, { source, address, federation }),
    );
    return { next, notes };
  };
  expect((await restored('hub-8', [old])).notes).toEqual([
    expect.stringContaining(`that: kiosk, plant, shop. If one was removed after ${old.name}`),
  ]);
  // Anybody may have put a plain file beside an encrypted backup.
  expect((await restored('hub-7', [old, later], { isEncrypted: true })).notes).toEqual([
    expect.stringContaining(`that: kiosk, plant, shop. If one was removed after ${old.name}`),
  ]);
  const { next, notes } = await restored('hub-9', [old, later, damaged, renamed]);
  expect(notes).toEqual([
    `These untrusted sites stay removed, as they are in ${later.name}: kiosk, plant`,
    expect.stringContaining(`that: shop. If one was removed after ${later.name}`),
  ]);
  await next.start();
  scene.token = await scene.tokenOf(next);
  await scene.own(plant, 'PUT', `${PATH}/address?name=hub&address=${next.address}:8443`);
  await simulation.run(30 * SECOND_MS);
  expect(await scene.own(plant, 'GET', `${PATH}/sites`)).toMatchObject([
    { Cause: 'hub has removed this site.' },
  ]);
  expect(await scene.json(next, 'GET', `${PATH}/sites`)).toMatchObject([{ Name: 'shop' }]);
});
