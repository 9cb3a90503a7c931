/**
 * Goal: one line of a fleet's file gives all its shops backups at the hub, under a key that stays on the
 * operator's desk. A lost shop returns by the command that the hub prints, and so does a stolen one.
 */

import { expect, test } from 'vitest';
import { MINUTE_MS } from '../../../src/base/time.ts';
import {
  useRepeatableSignatures,
  useSynchronousAge,
  useSynchronousZlib,
} from '../../support/world/repeatable.ts';
import type { HostInSimulator } from '../everything/simulated/host.ts';
import type { Host } from '../everything/stage.ts';
import { CONFIG, createShopScene, DATA } from './shop-scene.ts';

useRepeatableSignatures();
useSynchronousZlib();
useSynchronousAge();

const KEY = '/home/shops.key';
const FILE = '/home/fleet.hcl';

test('each shop of a group is restored with a key of its own', { timeout: 600_000 }, async () => {
  const { stage, settle, read, host, start, run, succeed, put, until } = createShopScene(1);
  const [hub, desk, one, two] = [host('hub-1'), host('desk'), host('box-1'), host('box-2')];
  const writeFile = (field: string) =>
    settle(
      hub.files.write(
        FILE,
        `hub = "hub"\ngroup "shops" {\nsites = ["shop-1", "shop-2"]\n${field}\n}`,
      ),
    );
  const listKept = async (site: string) =>
    (await hub.files.below(`${DATA}/backups/kept/${site}`)).filter((path) => path.endsWith('.age'));
  const untilNewCopy = async (site: string) => {
    const before = (await listKept(site)).length;
    await until(`a backup of ${site}`, async () => (await listKept(site)).length > before);
  };
  const refuse = async (at: Host, line: string, text: string) => {
    const { exit, stdout, stderr } = await run(at, line);
    expect([exit === 0, stdout + stderr]).toEqual([false, expect.stringContaining(text)]);
  };

  await start(hub, `-datacenter=hub -address=${hub.address} -wan-address=${hub.address}:8443`);
  for (const [at, name] of [
    [one, 'shop-1'],
    [two, 'shop-2'],
  ] as const) {
    await start(
      at,
      `-join=${await succeed(hub, `federation invite -untrusted ${name}`)} -address=${at.address}`,
    );
    await succeed(at, `kv put sales of-${name}`);
  }
  await settle(desk.files.write('/home/note', ''));
  const field =
    (await succeed(desk, `backup new-key -recovery-key=${KEY}`)).split('\n').at(-1) ?? '';
  expect(await succeed(desk, `backup new-key -recovery-key=${KEY}`)).toContain(field);
  const key = await read(desk, KEY);
  const [secret = '', recipient = ''] = [/AGE-SECRET-KEY-\w+/, /age1\w+/].map(
    (form) => form.exec(`${key}`)?.[0],
  );

  await writeFile(`backup_recipient = "${secret}"`);
  await refuse(hub, `apply -plan ${FILE}`, 'this is a secret key');
  await writeFile(field.replace(/age1./, (begun) => (begun === 'age1q' ? 'age1p' : 'age1q')));
  await refuse(hub, `apply -yes ${FILE}`, 'mistyped');
  await refuse(hub, 'backup how-to-restore shop-1', 'No backup of shop-1');

  // Neither an application in a shop, nor an operator who may not read tokens, chooses the key.
  const order = JSON.stringify({ Recipient: recipient });
  await succeed(one, `kv put fleet/groups/own/backups ${order}`);
  expect(await succeed(one, 'backup now')).not.toContain('datacenter:hub');
  const Rules = 'operator = "write"\nkey_prefix "" { policy = "write" }';
  await put(hub, '/v1/acl/policy', { Name: 'clerk', Rules });
  const clerk = (await put(hub, '/v1/acl/token', { Policies: [{ Name: 'clerk' }] })).SecretID;
  const denied = await settle(hub.run(['kv', 'put', 'fleet/groups/shops/backups', order], clerk));
  expect(denied.stderr).toContain('needs operator:write and acl:write');

  await writeFile(field);
  expect(await succeed(hub, `apply -yes ${FILE}`)).toContain(
    'The group shops keeps its backups at the hub',
  );
  await until(
    'the backups',
    async () => !(await succeed(hub, `apply ${FILE}`)).includes('no backup of'),
  );
  for (const at of [hub, one, two]) {
    for (const path of await at.files.below('/home'))
      expect(`${await read(at, path)}`.includes(secret), path).toBe(false);
  }
  await refuse(one, 'backup to -stop hub', "the fleet's file of hub asks");
  await refuse(hub, `backup key -recipient=${recipient}`, 'recovery key of a group');
  // The public half, which every shop knows, does not make the ticket.
  await refuse(
    desk,
    `backup verify -recovery-key=${KEY} hub@${hub.address}:8443`,
    'keeps no backups',
  );

  const restore = async (deriving: string, printed: string, spare: Host, invitation = '') => {
    const name = deriving.split(' ').at(-1) ?? '';
    const inHome = (line: string) => line.replace(name, `/home/${name}`);
    await succeed(
      desk,
      inHome(deriving).replace('  mobius ', '').replace('@INVITATION', invitation),
    );
    const siteKey = await read(desk, `/home/${name}`);
    expect(`${siteKey}`).not.toContain(secret);
    await settle(spare.files.write(`/home/${name}`, siteKey));
    const flags = inHome(printed)
      .replace(/^ *mobius start /, '')
      .replace('=IP', `=${spare.address}`);
    await start(spare, flags.replace('=FILE', `=${CONFIG}`).replace('@INVITATION', invitation));
    return succeed(spare, 'kv get sales');
  };
  const askHowTo = async (site: string) =>
    (await succeed(hub, `backup how-to-restore -recovery-key=${KEY} ${site}`))
      .split('\n')
      .filter((line) => line.startsWith('  '));

  const isOneOffline = async () => (await succeed(hub, 'federation sites')).includes('offline');
  const switchOff = (at: HostInSimulator) => {
    at.cutPower();
    return until('the loss of the link', isOneOffline);
  };
  // A spare is restored in the office, and then plugged into the network of its shop.
  const carryToShop = async (spare: HostInSimulator, address: string) => {
    await switchOff(spare);
    spare.lease(address);
    await start(spare, '-dial-out');
    await until('the return of the link', async () => !(await isOneOffline()));
  };

  await switchOff(one);
  const [keyAfterFailure = '', afterFailure = ''] = await askHowTo('shop-1');
  const firstSpare = host('spare-1');
  expect(await restore(keyAfterFailure, afterFailure, firstSpare)).toBe('of-shop-1');
  await untilNewCopy('shop-1');
  await carryToShop(firstSpare, '10.9.0.7');

  const [, , remove = '', invite = '', keyAfterTheft = '', afterTheft = ''] =
    await askHowTo('shop-2');
  // A thief of the first spare who also learns the signer of another shop cannot read its backups.
  await refuse(
    firstSpare,
    `backup verify -recovery-key=/home/shop-1.key ${/-signer=\w+/.exec(afterTheft)?.[0]} hub@${hub.address}:8443`,
    'encrypted to another recovery key',
  );
  await refuse(
    desk,
    keyAfterFailure.replace('  mobius ', '').replace(/\S+$/, KEY),
    'is not the key of a site',
  );
  await refuse(
    hub,
    `backup new-key -recovery-key=${DATA}/backups/new.key`,
    'in the data directory',
  );
  await succeed(hub, remove.replace('  mobius federation remove', 'federation remove -yes'));
  expect(await askHowTo('shop-2')).toEqual([invite, keyAfterTheft, afterTheft]);
  const invitation = await succeed(hub, invite.replace('  mobius ', ''));
  const spare = host('spare-2');
  expect(await restore(keyAfterTheft, afterTheft, spare, invitation)).toBe('of-shop-2');
  await untilNewCopy('shop-2');
  const verify = (line: string) =>
    `backup verify -recovery-key=${KEY} ${/-signer=\w+/.exec(line)?.[0]} hub@${hub.address}:8443`;
  await refuse(desk, verify(afterTheft), 'keeps no backups');
  await succeed(desk, verify((await askHowTo('shop-2'))[0] ?? ''));
  await carryToShop(spare, '10.8.0.7');

  await writeFile('');
  expect(await succeed(hub, `apply -yes ${FILE}`)).toContain('sends no more backups');
  await stage.simulation.run(MINUTE_MS / 4);
  expect(await succeed(spare, 'backup now')).not.toContain('datacenter:hub');
});
