/** Goal: the running actors of backups say what they wait for, and a hanging store holds up no other. */

import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { createActor } from 'xstate';
import { backupDuty } from '../../../actors/leader/backups.ts';
import { MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import { ordersIn, resultIn, writeOrders } from '../../../src/federation/backups/records.ts';
import { type HostSidecars, recordedSidecars } from '../../../src/server/backups/own-sidecars.ts';
import { newIdentity, recipientOf } from '../../../src/wire/age.ts';
import { silentLog } from '../../../src/world/log/log.ts';
import { createMemoryDisk } from '../../../src/world/memory-disk.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { freshState, leaderOf } from '../../support/federation/backed-up.ts';
import { writeRecord } from '../../support/raw-rows.ts';
import { useSynchronousAge, useSynchronousZlib } from '../../support/world/repeatable.ts';

const STEP_MS = 20;

useSynchronousZlib();
useSynchronousAge();
const recipient = await recipientOf(await newIdentity());

/** A leader whose disk never answers for a path that begins with `hanging`. */
async function leader(given: Record<string, unknown>, hanging = '/share') {
  const simulation = createSimulation({ seed: 1 });
  const hung: unknown[] = [];
  const disk = new Proxy(createMemoryDisk(), {
    get:
      (real, name) =>
      (...args: unknown[]) =>
        String(args[0]).startsWith(hanging)
          ? new Promise(() => hung.push(args[0]))
          : Reflect.get(real, name).apply(real, args),
  });
  const world = { ...simulation.host({ name: 'one', addresses: [] }).world, disk };
  const state = await freshState(world, 'one');
  const host: { sidecars: HostSidecars | null } = { sidecars: null };
  const { logic } = backupDuty({
    maySkip: () => true,
    ...leaderOf(world, state, given),
    ...{ log: silentLog, inviting: undefined, lanMembers: () => [], sidecars: () => host.sidecars },
  });
  const duty = createActor(logic, { clock: world.clock }).start();
  // In short steps, since writing an archive takes passes of the real event loop.
  const pass = async (ms: number): Promise<void> => {
    for (let leftMs = ms; leftMs > 0; leftMs -= STEP_MS) {
      await simulation.run(STEP_MS);
      await setImmediate();
    }
  };
  return { pass, state, host, hung, duty, shown: () => duty.getSnapshot().context };
}

test('a backup says which store it waits for, while the others have ended', async () => {
  const { pass, shown } = await leader({
    'backup.directory': '/share',
    'backup.recipients': [recipient],
  });
  await pass(20 * SECOND_MS);
  expect(shown()).toMatchObject({
    waitsFor: 'the store directory: its list of files',
    stores: { local: { newest: expect.stringMatching(/^dc1-.*\.snap$/), lastFailure: '' } },
  });
  await pass(10 * SECOND_MS);
  const silence = 'open /share: the file system has not answered for 15 s';
  expect(shown().waitsFor).toContain(`the failure of the store directory: ${silence}`);
  expect(shown().stores.directory).toEqual({ newest: '', lastFailure: silence });
});

test('a share that hangs gets one call, and does not delay the next backup of the others', async () => {
  const given = { 'backup.directory': '/share', 'backup.recipients': [recipient] };
  const { pass, state, hung } = await leader(given);
  await pass(30 * SECOND_MS);
  for (const ordered of [1, 2, 3]) {
    await writeOrders(state.raftApply, { ...ordersIn(state.store.view()), ordered });
    await pass(5 * SECOND_MS);
    expect(resultIn(state.store.view())).toMatchObject({
      served: ordered,
      stores: [{ Error: '' }, { Error: expect.stringContaining('has not answered') }],
    });
  }
  expect(hung).toEqual(['/share']);
});

test('a share that hangs after it has taken its copy does not keep the result from raft', async () => {
  const given = { 'backup.directory': '/share', 'backup.recipients': [recipient] };
  const { pass, state } = await leader(given, '/share/mobius-use-this-directory');
  await pass(2 * MINUTE_MS);
  expect(resultIn(state.store.view())?.stores).toMatchObject([{ Error: '' }, { Error: '' }]);
});

test('a change of the sidecars or of the members leads to a backup, without polling', async () => {
  const { pass, state, host, duty } = await leader({});
  // The duty has just read the clock, and next does so a minute later.
  await pass(2 * MINUTE_MS + 15 * SECOND_MS);
  host.sidecars = { node: 'one', sidecars: [] };
  duty.send({ type: 'own-sidecars.changed' });
  await pass(12 * SECOND_MS);
  expect(recordedSidecars(state.store.view())).toEqual(host.sidecars);

  await pass(2 * MINUTE_MS);
  const before = resultIn(state.store.view());
  await writeRecord(state.raftApply, 'members-node-two', { name: 'two' });
  await pass(12 * SECOND_MS);
  expect(resultIn(state.store.view())?.atMs).toBeGreaterThan(before?.atMs ?? Number.NaN);
});

test('a stored result that has another form is an error until the next backup replaces it', async () => {
  const { pass, state } = await leader({});
  await writeRecord(state.raftApply, 'upkeep-backup-result', { stores: 'none' });
  expect(() => resultIn(state.store.view())).toThrow('upkeep-backup-result cannot be read');
  await pass(12 * SECOND_MS);
  expect(resultIn(state.store.view())?.stores).toMatchObject([{ Store: 'local', Error: '' }]);
});
