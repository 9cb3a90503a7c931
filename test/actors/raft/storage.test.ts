/** Log and snapshots of one raft node together, mostly on the real disk. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, expect, it } from 'vitest';
import { DamageError } from '../../../actors/raft/damage.ts';
import { LogEndFile } from '../../../actors/raft/log-end.ts';
import { LogStore, resetRecord } from '../../../actors/raft/log-store.ts';
import { SnapshotStore } from '../../../actors/raft/snapshot-store.ts';
import { type OpenedStorage, RaftStorage } from '../../../actors/raft/storage.ts';
import { ENTRY_TYPE, type LogEntry } from '../../../src/wire/raft/log-entry.ts';
import { silentLog } from '../../../src/world/log/log.ts';
import { createNodeWorld } from '../../../src/world/node/node-world.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import type { World } from '../../../src/world/world.ts';
import { once } from '../../support/store/store-harness.ts';

const world = createNodeWorld();
const parts = { ...world, log: silentLog };
const folders: string[] = [];

afterEach(() => {
  for (const path of folders.splice(0)) rmSync(path, { recursive: true, force: true });
});

function entry(index: number, term: number): LogEntry {
  return {
    Index: index,
    Term: term,
    Type: ENTRY_TYPE.command,
    Data: Buffer.from('command'),
    Extensions: null,
    AppendedAt: undefined,
  };
}

function open(directory: string, on: World = world): Promise<OpenedStorage> {
  const listener = { persisted: () => {}, failed: () => {}, recovered: () => {} };
  return RaftStorage.open(
    { world: on, log: silentLog, directory, listener },
    async () => {},
    async ({ stored }) => stored,
  );
}

it('continues after a snapshot that is newer than its empty log', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'raft-'));
  folders.push(directory);
  // One snapshot was installed, then another before any entry arrived. Then the power failed.
  const { store } = await LogStore.open({ ...parts, directory: join(directory, 'wal') });
  await store.append([resetRecord({ index: 39, term: 2 })]);
  await store.close();
  const snapshots = await SnapshotStore.open({ ...parts, directory: join(directory, 'snapshots') });
  const configuration = { index: 1, configuration: { servers: [] } };
  await snapshots.write({ index: 221, term: 3 }, configuration, once(Buffer.from('state')));

  const first = await open(directory);
  expect(first.stored.log).toMatchObject({ firstIndex: 222, lastIndex: 221 });
  const hardState = { term: 3, votedFor: '' };
  first.storage.persist({ type: 'persist', sequence: 1, hardState, entries: [entry(222, 3)] });
  await first.storage.close();
  const second = await open(directory);
  await second.storage.close();
  expect(second.stored.log).toMatchObject({ firstIndex: 222, lastIndex: 222 });
});

it('accepts writes again on a full disk once a snapshot releases old segments', async () => {
  const simulation = createSimulation({ seed: 1 });
  const { world, disk } = simulation.host({ name: 'a', addresses: [] });
  const heard: string[] = [];
  const listener = {
    persisted: (sequence: number) => void heard.push(`persisted ${sequence}`),
    failed: (error: Error) => void heard.push(error.message),
    recovered: () => void heard.push('recovered'),
  };
  const options = { world, log: silentLog, directory: '/raft', listener, segmentBytesMax: 512 };
  const opening = RaftStorage.open(
    options,
    async () => {},
    async ({ stored }) => stored,
  );
  const { storage } = await simulation.settle(opening);
  const persist = async (index: number): Promise<void> => {
    storage.persist({ type: 'persist', sequence: index, entries: [entry(index, 1)] });
    await simulation.run(50);
  };
  for (let index = 1; index <= 40; index++) await persist(index);
  const placed = { index: 1, configuration: { servers: [] } };
  const written = storage.snapshots.write({ index: 40, term: 1 }, placed, once(Buffer.from('s')));
  await simulation.settle(written);
  disk.settings = { ...disk.settings, capacityBytes: disk.usedBytes };
  heard.length = 0;
  await persist(41);
  expect(heard).toEqual([expect.stringContaining('no space left')]);
  storage.compact(40);
  await simulation.run(10_000);
  expect(heard.slice(1)).toEqual(['recovered', 'persisted 41']);
});

it.each([1, 2, 3, 4, 5, 6])(
  'notices a log that a power failure cut short, seed %i',
  async (seed) => {
    const simulation = createSimulation({ seed });
    const host = simulation.host({ name: 'a', addresses: [] });
    const { storage } = await simulation.settle(open('/raft', host.world));
    const hardState = { term: 1, votedFor: '' };
    for (let index = 1; index <= 10; index++) {
      storage.persist({ type: 'persist', sequence: index, hardState, entries: [entry(index, 1)] });
      await simulation.run(300);
    }
    await simulation.run(2000);
    host.disk.losePower();

    const { disk } = host.world;
    const path = '/raft/wal/0000000000000001.wal';
    const bytes = await simulation.settle(disk.readFile(path));
    await simulation.settle(disk.writeFileAtomic(path, bytes.subarray(0, bytes.length - 1), 0o600));
    await expect(simulation.settle(open('/raft', host.world))).rejects.toThrow(DamageError);
  },
);

it('records only the newest end of the log on a disk that syncs slowly', async () => {
  const simulation = createSimulation({ seed: 1 });
  const { world, disk } = simulation.host({ name: 'a', addresses: [] });
  disk.settings = { ...disk.settings, syncMs: [2000, 2000] };
  const file = new LogEndFile(world, silentLog, '/log-end');
  for (let bytes = 1; bytes <= 120; bytes++) {
    file.saveSoon({ end: { sequence: 1, bytes } });
    await simulation.run(1000);
  }
  const stoppedAt = world.clock.now();
  await simulation.settle(file.save({ sequence: 1, bytes: 121 }));
  expect(world.clock.now() - stoppedAt).toBeLessThan(5000);
  expect(await simulation.settle(file.load())).toEqual({ sequence: 1, bytes: 121 });
});
