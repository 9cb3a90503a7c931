/**
 * Goal: the restore that `backup to` prints, which has no `-node`, brings the ports of a lost host back
 * on a host of another name. The hosts run the command `start` itself, since that chooses the name.
 */

import { expect, test } from 'vitest';
import {
  useRepeatableSignatures,
  useSynchronousAge,
  useSynchronousZlib,
} from '../../support/world/repeatable.ts';
import type { Host } from '../everything/stage.ts';
import { CONFIG, createShopScene } from './shop-scene.ts';

useRepeatableSignatures();
useSynchronousZlib();
useSynchronousAge();

const KEY = '/home/shop.key';
const [DB, TILL] = [5432, 15_432];

test('the printed restore keeps the ports of a lost host on a spare of another name', async () => {
  const { stage, settle, read, start, succeed, until } = createShopScene(1);
  const [hub, shop, spare] = [stage.host('hub-1'), stage.host('first-box'), stage.host('spare')];
  const untilTillCalls = (host: Host) =>
    until(`a call from ${host.name}`, async () => (await settle(host.call(TILL))) === hub.name);

  await start(hub, `-datacenter=hub -address=${hub.address} -wan-address=${hub.address}:8443`);
  const invitation = await succeed(hub, 'federation invite -untrusted shop');
  await start(shop, `-join=${invitation} -address=${shop.address}`);
  hub.serve(DB);
  await succeed(hub, `expose -allow=till@shop db ${DB}`);
  await succeed(shop, `reach -as=till db.hub ${TILL}`);
  await untilTillCalls(shop);
  const printed = await succeed(hub, `backup to -datacenter=shop -recovery-key=${KEY} hub`);
  const flags = /mobius start (-restore=.*)/.exec(printed)?.[1] ?? expect.fail(printed);
  expect(flags).not.toContain('-node');
  expect(flags).toContain(' -config-file=FILE');
  expect(printed).toContain('No backup contains the -config-file of shop');

  shop.cutPower();
  await until('the loss of the link', async () =>
    (await succeed(hub, 'federation sites')).includes('offline'),
  );
  await settle(spare.files.write(KEY, await read(hub, KEY)));
  await start(spare, flags.replace('=IP', `=${spare.address}`).replace('=FILE', `=${CONFIG}`));
  await untilTillCalls(spare);
});
