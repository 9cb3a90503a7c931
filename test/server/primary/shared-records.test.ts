/** Goal: neither a restore nor a damaged row makes a server lose what a shared record says. */

import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { createActor } from 'xstate';
import { createBus } from '../../../actors/bus.ts';
import { followStore } from '../../../actors/federation/store-watch.ts';
import {
  changeRequester,
  ownersSuspender,
  recordOwnerSpec,
} from '../../../actors/server/record-owner.ts';
import { ordersIn } from '../../../src/federation/backups/records.ts';
import { charterIn, writeCharter } from '../../../src/federation/charter/charter.ts';
import type { MemberChanges } from '../../../src/server/members/changes.ts';
import type { CharterChanges } from '../../../src/server/primary/changes.ts';
import { ROWS } from '../../../src/state/rows/table.ts';
import { silentLog } from '../../../src/world/log/log.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { writeRecord } from '../../support/raw-rows.ts';
import { committingTo } from '../../support/store/simulated-server.ts';
import { StoreHarness } from '../../support/store/store-harness.ts';

test('a change of the charter waits for the end of a restore, which would undo it', async () => {
  const { clock } = createSimulation({ seed: 1 }).host({ name: 'east', addresses: [] }).world;
  const bus = createBus({ clock, log: silentLog });
  const done: string[] = [];
  const changes: Partial<CharterChanges> = { remove: async () => void done.push('removal') };
  const specs = [
    recordOwnerSpec('member-record', {} as MemberChanges),
    recordOwnerSpec('charter-record', changes as CharterChanges),
  ];
  const owners = new Map(specs.map(({ id, logic }) => [id, createActor(logic).start()]));
  bus.attach(owners);
  let removed: Promise<void> | undefined;
  await ownersSuspender(bus.postFor('rpc-endpoints'))(async () => {
    removed = changeRequester(bus, 'rpc-endpoints', 'charter-record')('remove', { name: 'west' });
    await setImmediate();
    done.push('restore');
  });
  await removed;
  expect(done).toEqual(['restore', 'removal']);
});

test('a watcher reports a damaged row, and goes on when the row is replaced', async () => {
  const state = new StoreHarness();
  const raftApply = committingTo(state);
  const seen: unknown[] = [];
  const stop = followStore(
    state.store,
    charterIn,
    ({ Revision }) => seen.push(Revision),
    ({ message }) => seen.push(message),
  );
  await writeRecord(raftApply, ROWS.charter.name, { charter: 'none' });
  await setImmediate();
  await writeCharter(raftApply, { charter: { Revision: 2, Moves: [], Removed: [] } });
  await setImmediate();
  stop();
  expect(seen).toEqual([0, expect.stringContaining(`${ROWS.charter.name} cannot be read`), 2]);
});

test('the orders for backups keep later fields, and damaged ones are not taken for none', async () => {
  const state = new StoreHarness();
  const row = 'upkeep-secret-backup-orders';
  const orders = { recipients: [], keepers: ['west'], ordered: 1, added: true };
  await writeRecord(committingTo(state), row, orders);
  expect(ordersIn(state.view)).toEqual(orders);
  await writeRecord(committingTo(state), row, { ...orders, recipients: 'none' });
  expect(() => ordersIn(state.view)).toThrow(`${row} cannot be read`);
});
