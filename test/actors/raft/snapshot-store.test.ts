/** What remains of a snapshot whose write or removal was interrupted. */

import { expect, it } from 'vitest';
import { SnapshotStore } from '../../../actors/raft/snapshot-store.ts';
import { EMPTY_CONFIGURATION } from '../../../src/wire/raft/servers.ts';
import { createMemoryLog } from '../../../src/world/log/log.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import type { Disk } from '../../../src/world/world.ts';

const DIRECTORY = '/raft/snapshots';
const PLACED = { index: 1, configuration: EMPTY_CONFIGURATION };

async function* state(): AsyncIterable<Uint8Array> {
  yield Buffer.from('state');
}

/** Removes the first file of a folder, then fails. */
function dyingInRemoval(disk: Disk): Disk {
  const remove = async (path: string): Promise<void> => {
    const [file] = await disk.list(path);
    await disk.remove(`${path}/${file}`);
    throw new Error('killed');
  };
  return new Proxy(disk, {
    get: (target, name) => {
      if (name === 'remove') return remove;
      const member: unknown = Reflect.get(target, name);
      return typeof member === 'function' ? member.bind(target) : member;
    },
  });
}

it('a partly removed snapshot is gone after the next start', async () => {
  const simulation = createSimulation({ seed: 1 });
  const { disk, clock } = simulation.host({ name: 'a', addresses: [] }).world;
  const log = createMemoryLog();
  const open = (on: Disk) => SnapshotStore.open({ disk: on, clock, log, directory: DIRECTORY });
  const work = async (): Promise<void> => {
    await disk.makeDirectory('/raft');
    const store = await open(dyingInRemoval(disk));
    await store.write({ index: 5, term: 2 }, PLACED, state());
    const newest = await store.write({ index: 9, term: 2 }, PLACED, state());
    await expect(store.remove(newest)).rejects.toThrow('killed');
    const next = await open(disk);
    expect(await next.newestPoint()).toEqual({ index: 5, term: 2 });
    expect((await next.list()).map(({ index }) => index)).toEqual([5]);
  };
  await simulation.settle(work());
  expect(log.lines).toEqual([]);
});

it('a snapshot that could not be made durable is gone, though it had its final name', async () => {
  const simulation = createSimulation({ seed: 1 });
  const host = simulation.host({ name: 'a', addresses: [] });
  const { disk, clock } = host.world;
  const work = async (): Promise<void> => {
    await disk.makeDirectory('/raft');
    const store = await SnapshotStore.open({
      disk,
      clock,
      log: createMemoryLog(),
      directory: DIRECTORY,
    });
    await store.write({ index: 5, term: 2 }, PLACED, state());
    let renamed = false;
    host.disk.fault = ({ kind, path }) => {
      renamed ||= kind === 'rename';
      return renamed && kind === 'sync' && path === DIRECTORY ? 'EMFILE' : undefined;
    };
    const written = store.write({ index: 9, term: 2 }, PLACED, state());
    await expect(written).rejects.toThrow('too many open files');
    expect((await store.list()).map(({ index }) => index)).toEqual([5]);
  };
  await simulation.settle(work());
});

it('a snapshot is written even if old ones are removed at the same time', async () => {
  for (let seed = 1; seed <= 50; seed++) {
    const simulation = createSimulation({ seed });
    const { disk, clock } = simulation.host({ name: 'a', addresses: [] }).world;
    const work = async (): Promise<void> => {
      await disk.makeDirectory('/raft');
      const log = createMemoryLog();
      const store = await SnapshotStore.open({ disk, clock, log, directory: DIRECTORY });
      const write = (index: number) => store.write({ index, term: 2 }, PLACED, state());
      await write(5);
      await write(6);
      await Promise.all([write(9), write(10)]);
      expect((await store.list()).slice(0, 2).map(({ index }) => index)).toEqual([10, 9]);
    };
    await simulation.settle(work());
  }
});

it('the newest of the abandoned snapshots is kept where no start finds it', async () => {
  const simulation = createSimulation({ seed: 1 });
  const host = simulation.host({ name: 'a', addresses: [] });
  const { disk, clock } = host.world;
  const work = async (): Promise<void> => {
    await disk.makeDirectory('/raft');
    const options = { disk, clock, log: createMemoryLog(), directory: DIRECTORY };
    const store = await SnapshotStore.open(options);
    for (const term of [1, 2]) {
      await store.write({ index: 5, term }, PLACED, state());
      await store.write({ index: 9, term }, PLACED, state());
      await store.giveUp();
      expect(await store.list()).toEqual([]);
    }
    expect(await (await SnapshotStore.open(options)).list()).toEqual([]);
    const kept = await disk.readFile(`${DIRECTORY}/given-up/meta.json`);
    expect(Buffer.from(kept).toString()).toContain('"Index":9,"Term":2');
  };
  await simulation.settle(work());
});
