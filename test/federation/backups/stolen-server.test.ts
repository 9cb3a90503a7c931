/** Goal: whatever a stolen server sends, its keeper still has the earlier copies until the delay is over. */

import { expect, test } from 'vitest';
import { DAY_MS, HOUR_MS } from '../../../src/base/time.ts';
import { COPIES_MAX, displaced } from '../../../src/federation/backups/holding.ts';
import { KeeperDirectory } from '../../../src/federation/backups/keeper-directory.ts';
import { backupName } from '../../../src/federation/backups/names.ts';
import { ticketFor, ticketHash } from '../../../src/federation/backups/tickets.ts';
import { KeeperRequest, KeptCopy } from '../../../src/model/federation/backup.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { seeds } from '../../support/seeds.ts';

const KIB = 1024;
const DELAY_MS = 7 * DAY_MS;
const TICKET = ticketFor('east', 'age1west');

function keeper() {
  const simulation = createSimulation({ seed: 1 });
  const { disk, clock } = simulation.host({ name: 'east-1', addresses: ['127.0.0.1'] }).world;
  const limits = { mebibytesMax: 1, delayMs: DELAY_MS };
  const kept = new KeeperDirectory({ disk, clock, path: '/kept', node: 'east-1', ...limits });
  const serve = (request: Partial<KeeperRequest>) =>
    simulation.settle(kept.serve(KeeperRequest.of({ Owner: 'west', ...request })));
  let index = 0;
  const nameAt = (aheadMs: number): string => {
    index += 1;
    return `${backupName({ datacenter: 'west', atMs: clock.now() + aheadMs, index })}.age`;
  };
  return {
    ...{ simulation, disk, serve, nameAt },
    async put(Data: Uint8Array, Name = nameAt(0), Tickets = [ticketHash(TICKET)]) {
      await serve({ Op: 'write', Name, Bytes: Data.length, Data, Tickets });
      return Name;
    },
    restorable: async () =>
      (await simulation.settle(kept.list((owner) => kept.admits(owner, TICKET)))).map(
        ({ Name }) => Name,
      ),
    read: async (Name: string) => Buffer.from((await serve({ Op: 'read', Name })).Data ?? []),
  };
}

test('a removed copy is hidden from its owner, and found by a restore until the delay is over', async () => {
  const { simulation, put, serve, restorable } = keeper();
  const Name = await put(Buffer.from('good'));
  await serve({ Op: 'remove', Name });
  expect((await serve({ Op: 'list' })).Backups).toEqual([]);
  await simulation.run(DELAY_MS - HOUR_MS);
  const second = await put(Buffer.from('second'));
  expect(await restorable()).toEqual([Name, second]);
  await serve({ Op: 'remove', Name });
  await simulation.run(HOUR_MS);
  const third = await put(Buffer.from('third'));
  expect(await restorable()).toEqual([second, third]);
});

test('a copy is not replaced, also after its removal', async () => {
  const { put, serve, read } = keeper();
  const Name = await put(Buffer.from('good'));
  await put(Buffer.from('good'), Name);
  await expect(put(Buffer.from('junk'), Name)).rejects.toThrow('replaces no copy');
  await serve({ Op: 'remove', Name });
  await expect(put(Buffer.from('junk'), Name)).rejects.toThrow('replaces no copy');
  expect(String(await read(Name))).toBe('good');
});

test('a name in the future is refused', async () => {
  const { put, nameAt } = keeper();
  await expect(put(Buffer.from('junk'), nameAt(DAY_MS))).rejects.toThrow('set the clocks');
});

test('large junk and new tickets push out nothing, also not what an earlier release has stored', async () => {
  const { simulation, disk, put, nameAt, restorable } = keeper();
  const earlier = nameAt(-HOUR_MS);
  await simulation.settle(disk.makeDirectory('/kept/west'));
  await simulation.settle(disk.writeFileAtomic(`/kept/west/${earlier}`, Buffer.from('good')));
  await simulation.settle(
    disk.writeFileAtomic('/kept/west/tickets', Buffer.from(ticketHash(TICKET))),
  );
  for (let round = 0; round < 6; round += 1) {
    const tickets = Array.from({ length: 64 }, (_, at) => ticketHash(`${round} ${at}`));
    await put(new Uint8Array(340 * KIB), nameAt(0), tickets);
  }
  await expect(put(new Uint8Array(1020 * KIB))).rejects.toThrow('raise its backup.keeper_max_mb');
  expect(await restorable()).toContain(earlier);
});

const ROOM_BYTES = 1_000_000;

/** The decisions alone, which allows thousands of uploads. */
function model() {
  const state = { copies: [] as KeptCopy[], nowMs: 1000 * DAY_MS };
  const put = (Bytes: number, afterMs: number): void => {
    state.nowMs += afterMs;
    const holding = { nowMs: state.nowMs, delayMs: DELAY_MS, roomBytes: ROOM_BYTES };
    const gone = displaced(state.copies, Bytes, holding);
    if (gone === undefined) throw new Error(`${Bytes} bytes were refused`);
    const added = KeptCopy.of({ Name: String(state.nowMs), Bytes, ReceivedMs: state.nowMs });
    state.copies = [...state.copies.filter((copy) => !gone.includes(copy)), added];
  };
  return { state, put };
}

test.each(seeds([1, 2, 3]))('junk of any size and pace displaces only junk, seed %i', (seed) => {
  const { random } = createSimulation({ seed });
  const upTo = (most: number): number => 1 + Math.floor(random.float() * most);
  const { state, put } = model();
  for (let count = 20 + upTo(60); count > 0; count -= 1) put(upTo(2000), upTo(12 * HOUR_MS));
  const good = state.copies.map(({ Name }) => Name);
  state.copies = state.copies.map((copy) => ({ ...copy, RemovedMs: state.nowMs }));
  const uploads = COPIES_MAX + 100;
  for (const bytesMax of [10, ROOM_BYTES / 50, ROOM_BYTES / 3 - 1]) {
    for (let count = 0; count < uploads; count += 1)
      put(upTo(bytesMax), upTo(DELAY_MS / uploads / 3));
  }
  expect(state.copies.map(({ Name }) => Name)).toEqual(expect.arrayContaining(good));
});

test('an owner whose copies do not all fit keeps its latest five, and one of each day', () => {
  const { state, put } = model();
  for (let hour = 0; hour < 30 * 24; hour += 1) put(ROOM_BYTES / 20, HOUR_MS);
  const hoursAgo = state.copies.map(({ ReceivedMs }) => (state.nowMs - ReceivedMs) / HOUR_MS);
  expect(hoursAgo).toEqual(expect.arrayContaining([0, 1, 2, 3, 4, 24, 48, 72, 96, 120, 144, 168]));
});
