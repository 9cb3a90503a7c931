/**
 * Goal: the restore that `backup to` prints, which has no `-node`, brings the ports of a lost host back
 * on a host of another name. The hosts run the command `start` itself, since that chooses the name.
 */

import { expect, test } from 'vitest';
import { MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import {
  useRepeatableSignatures,
  useSynchronousAge,
  useSynchronousZlib,
} from '../../support/world/repeatable.ts';
import { SimulatedStage } from '../everything/simulated/stage.ts';
import type { Host } from '../everything/stage.ts';

useRepeatableSignatures();
useSynchronousZlib();
useSynchronousAge();

const PATIENCE_MS = 2 * MINUTE_MS;
const DATA = '/home/data';
const KEY = '/home/shop.key';
const [DB, TILL] = [5432, 15_432];

test('the printed restore keeps the ports of a lost host on a spare of another name', async () => {
  const stage = new SimulatedStage(1);
  const settle = <T>(work: Promise<T>) => stage.simulation.settle(work, PATIENCE_MS);
  const read = async (host: Host, path: string) =>
    (await settle(host.files.read(path))) ?? expect.fail(`${host.name} has no ${path}`);
  const start = async (host: Host, flags: string) => {
    await settle(host.files.write('/home/quiet.json', JSON.stringify(stage.settings)));
    const words = `${flags} -data-dir=${DATA} -config-file=/home/quiet.json`.split(' ');
    const { ready, ended } = host.start(words);
    if (!(await settle(ready))) expect.fail((await ended).stderr);
  };
  const succeed = async (host: Host, line: string) => {
    const token = (await read(host, `${DATA}/management.token`)).toString().trim();
    const { exit, stdout, stderr } = await settle(host.run(line.split(' '), token));
    expect(exit, stdout + stderr).toBe(0);
    return stdout.trim();
  };
  const until = async (what: string, holds: () => Promise<boolean>) => {
    const endMs = stage.nowMs() + PATIENCE_MS;
    while (!(await holds())) {
      if (stage.nowMs() > endMs) expect.fail(`${what} did not happen`);
      await stage.simulation.run(SECOND_MS);
    }
  };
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
  await start(
    spare,
    flags.replace('=IP', `=${spare.address}`).replace('=FILE', '=/home/quiet.json'),
  );
  await untilTillCalls(spare);
});
