/**
 * Goal: the restore of a removed site can be repeated on its host wherever it has ended, although its
 * invitation is used by then. That invitation opens the backups to no other host. Method: one new host
 * for each change of the disk, at which the disk becomes full or the host loses power.
 */

import { expect, test } from 'vitest';
import { HOUR_MS } from '../../../src/base/time.ts';
import {
  useRepeatableSignatures,
  useSynchronousAge,
  useSynchronousZlib,
} from '../../support/world/repeatable.ts';
import type { HostInSimulator } from '../everything/simulated/host.ts';
import { createShopScene, DATA } from './shop-scene.ts';

useRepeatableSignatures();
useSynchronousZlib();
useSynchronousAge();

const KEY = '/home/shop.key';
const NO_BACKUPS = 'hub keeps no backups for this recovery key';
const LONG = { timeout: 600_000 };

/** A hub with the backup of its site `shop`, whose host is gone. */
async function loseShop() {
  const scene = createShopScene(1);
  const { settle, start, succeed } = scene;
  const [hub, shop] = [scene.host('hub-1'), scene.host('shop-1')];
  await start(hub, `-datacenter=hub -address=${hub.address} -wan-address=${hub.address}:8443`);
  const first = await succeed(hub, 'federation invite -untrusted shop');
  await start(shop, `-join=${first} -address=${shop.address}`);
  await succeed(shop, 'kv put sales 42');
  await scene.until('the link', async () =>
    (await succeed(hub, 'federation sites')).includes('online'),
  );
  await succeed(hub, `backup to -datacenter=shop -recovery-key=${KEY} hub`);
  shop.cutPower();
  const key = await scene.read(hub, KEY);
  const spare = async () => {
    const host = scene.host(`spare-${scene.stage.hosts.length}`);
    await settle(host.files.write(KEY, key));
    return host;
  };
  /** Resolves with the flags of the restore. */
  const inviteAgain = async (flags: string) => {
    await succeed(hub, 'federation remove -yes -replace shop');
    const invitation = await succeed(hub, `federation invite ${flags}shop`);
    return `-join=${invitation} -restore=hub@${hub.address}:8443 -recovery-key=${KEY} -node=shop-1`;
  };
  return { ...scene, hub, spare, inviteAgain };
}

/** Fails the change with this number among those that follow the storing of the host's key. */
function failAt(host: HostInSimulator, number: number, how: 'full disk' | 'power') {
  let count: number | undefined;
  let isRestored = false;
  const heal = host.failDisk(({ kind, path }) => {
    if (['open', 'read', 'list'].includes(kind) || isRestored) return undefined;
    if (count !== undefined) count += 1;
    else if (path.endsWith('/ca.pem')) count = 0;
    if (count === number && how === 'power') host.cutPower();
    if (count !== undefined && count >= number) return 'ENOSPC';
    isRestored = kind === 'rename' && path.startsWith(`${DATA}/restor`);
    return undefined;
  });
  return heal;
}

test('a site is restored by the same command after a failure at any step', LONG, async () => {
  const { spare, inviteAgain, tryStart, start, succeed } = await loseShop();
  for (let number = 1; ; number += 1) {
    const host = await spare();
    const flags = `${await inviteAgain('-untrusted ')} -address=${host.address}`;
    const heal = failAt(host, number, number % 2 === 0 ? 'power' : 'full disk');
    if ((await tryStart(host, flags)) === undefined) return expect(number).toBeGreaterThan(10);
    heal();
    await start(host, flags);
    expect(await succeed(host, 'kv get sales')).toBe('42');
    host.cutPower();
  }
});

test.each([
  ['a site', '-untrusted '],
  ['a trusted datacenter', '-trusted '],
])('as %s, only the host that has used the invitation goes on', LONG, async (_, kind) => {
  const { hub, spare, inviteAgain, tryStart, start, succeed } = await loseShop();
  const [host, other] = [await spare(), await spare()];
  const flags = await inviteAgain(kind);
  const heal = host.failDisk(({ path }) => (path.includes('/raft/') ? 'ENOSPC' : undefined));
  expect(await tryStart(host, `${flags} -address=${host.address}`)).toContain('same command again');
  heal();
  expect(await tryStart(other, `${flags} -address=${other.address}`)).toContain(NO_BACKUPS);
  // The disk is mended on the next day, when the invitation has expired.
  for (const one of [hub, host]) one.shiftClock(24 * HOUR_MS);
  await start(host, `${flags} -address=${host.address}`);
  expect(await succeed(host, 'kv get sales')).toBe('42');
});
