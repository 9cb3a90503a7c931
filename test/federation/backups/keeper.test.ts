/** Goal: servers ask each other for backups without detours, and offer the addresses that work. */

import { expect, test } from 'vitest';
import { keeperStore } from '../../../src/federation/backups/keeper.ts';
import { writeOrders } from '../../../src/federation/backups/records.ts';
import { DCSpecificRequest } from '../../../src/model/blocks.ts';
import { BackupQuery } from '../../../src/model/federation/backup.ts';
import * as method from '../../../src/rpc/methods/backup.ts';
import { east, westName } from '../../server/backups/keeper-servers.ts';
import { gateway, setGateways } from '../../server/restoring/drafts.ts';
import { plainName, routerOf } from './builders.ts';

test('a keeper that can be dialed is offered even at an address that this datacenter has too', async () => {
  const scene = east(['a']);
  await writeOrders(scene.raftApply, { recipients: [], keepers: ['west', 'north'], ordered: 1 });
  for (const name of ['east', 'west']) await setGateways(scene, name, gateway(1));
  await setGateways(scene, 'north', gateway(1, 'dials out'));
  const status = await scene.on('a').call(method.BACKUP_STATUS, DCSpecificRequest.zero());
  expect(status.RestoreFrom).toEqual(['west@127.0.0.1:1']);
});

test('a read that is passed to another server may not be passed on again', async () => {
  const passed: unknown[] = [];
  const call = async (_server: unknown, _method: unknown, request: unknown) =>
    void passed.push(request) as never;
  const scene = east(['a', 'b'], { deps: { pool: { call } } });
  const Backup = { Name: plainName(), Bytes: 1, Node: 'b' };
  await scene.on('a').call(method.BACKUP_READ, BackupQuery.of({ Store: 'local', Backup }));
  expect(passed).toMatchObject([{ Backup, Here: true }]);
});

test('the error for a keeper of an earlier release has its answer as the cause', async () => {
  const cause = new Error("rpc: can't find service Backup.Keep");
  const router = () => routerOf({ east: ['a'], west: ['w'] });
  const pool = { call: () => Promise.reject(cause) };
  const store = keeperStore({ datacenter: 'east', router, pool }, 'west', []);
  await expect(store.piece({ Name: westName(1), Bytes: 1, Node: 'w' }, 0)).rejects.toMatchObject({
    message: 'w is Consul, and keeps none',
    cause,
  });
});
