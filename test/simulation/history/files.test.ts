/** The history of one server, on a simulated disk that fills, hangs, loses power and is damaged. */

import { expect, it } from 'vitest';
import { DAY_MS } from '../../../src/base/time.ts';
import { HistoryQuery, type StoredChange } from '../../../src/model/history/change.ts';
import type { CopyRequest } from '../../../src/model/history/copy.ts';
import { DirEntry, KVSRequest } from '../../../src/model/kv/kv.ts';
import { TxnOp, TxnRequest } from '../../../src/model/kv/txn.ts';
import { copyFrom, serveCopy } from '../../../src/server/history/copy.ts';
import { historyDisks, ServerHistory } from '../../../src/server/history/history.ts';
import { ownPage } from '../../../src/server/history/own-page.ts';
import { gapsIn } from '../../../src/server/history/spans.ts';
import { COMMAND_TYPES } from '../../../src/state/fsm/command-types.ts';
import { Fsm, type LogCommand } from '../../../src/state/fsm/fsm.ts';
import { encodeCommand } from '../../../src/state/fsm/raft-apply.ts';
import { Store } from '../../../src/state/store/store.ts';
import { silentLog } from '../../../src/world/log/log.ts';
import { DEFAULT_DISK } from '../../../src/world/simulated/disk.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';

const MEBIBYTE = 1024 * 1024;

function setUp(bytesMax = 256 * MEBIBYTE, simulation = createSimulation({ seed: 1 }), number = 1) {
  const node = `server${number}`;
  const host = simulation.host({ name: node, addresses: [`10.0.0.${number}`] });
  const log: LogCommand[] = [];
  const start = async (isLoaded = true) => {
    const [{ world }, store] = [host, new Store()];
    const disks = historyDisks(world);
    const history = new ServerHistory({
      ...{ node, directory: '/history', disks, clock: world.clock, log: silentLog },
      ...{ bytesMax, ageMaxMs: 30 * DAY_MS, stored: () => store.view() },
    });
    const fsm = new Fsm({ log: silentLog, store, observer: history.capture });
    // As at a real start, the log is applied before the files are read.
    for (const entry of log) fsm.apply([entry], entry.index);
    const load = () => simulation.settle(history.load());
    if (isLoaded) await load();
    return {
      load,
      history,
      capture: history.capture,
      /** Goes on after `index`, as from a snapshot. */
      skipTo(index: number): void {
        history.capture.replaced(index, store.view());
      },
      async copyFrom(source: ServerHistory): Promise<void> {
        const ask = (request: CopyRequest) => serveCopy(source, request);
        const { signal } = new AbortController();
        const copy = await simulation.settle(copyFrom(history, { node: 'other', ask }, signal));
        if (copy !== undefined) history.capture.offer(copy);
      },
      putAll(keys: readonly string[]): void {
        const Ops = keys.map((Key) =>
          TxnOp.of({ KV: { Verb: 'set', DirEnt: DirEntry.of({ Key, Value: Buffer.from(Key) }) } }),
        );
        const data = encodeCommand(COMMAND_TYPES.Txn, TxnRequest, TxnRequest.of({ Ops }));
        const [index, appendedAtMs] = [log.length + 1, world.clock.now()];
        const entry = { index, term: 1, data, extensions: null, appendedAtMs };
        log.push(entry);
        fsm.apply([entry], index);
      },
      put(Key: string, value: string, more: Partial<LogCommand> = {}): void {
        const DirEnt = DirEntry.of({ Key, Value: Buffer.from(value) });
        const data = encodeCommand(
          COMMAND_TYPES.KVS,
          KVSRequest,
          KVSRequest.of({ Op: 'set', DirEnt }),
        );
        const entry = {
          index: log.length + 1,
          term: 1,
          data,
          extensions: null,
          appendedAtMs: world.clock.now(),
          ...more,
        };
        log.push(entry);
        fsm.apply([entry], entry.index);
      },
      write: () => simulation.settle(history.write()),
      read(asked: Partial<HistoryQuery> = {}) {
        const query = HistoryQuery.of({ Limit: 10_000, Values: true, ...asked });
        const reader = { may: null, accessor: '', mustList: false };
        return simulation.settle(ownPage(history, query, reader, new AbortController().signal));
      },
    };
  };
  return { simulation, host, log, start };
}

it('lists each write once after a power failure, whether it was on the disk or not', async () => {
  const { host, start } = setUp();
  const first = await start();
  first.put('a', '1');
  await first.write();
  first.put('a', '2');
  host.crash();
  const second = await start();
  await second.write();
  const { Changes, Covered } = await second.read();
  expect(Changes.map(({ Old, New }) => `${Old?.Bytes} ${New?.Bytes}`)).toEqual([
    '1 2',
    'undefined 1',
  ]);
  expect(Covered).toMatchObject([{ After: 0, Through: 2 }]);
});

it('shows author and time as unknown if the leader has recorded neither', async () => {
  const server = await setUp().start();
  server.put('a', '1', { appendedAtMs: undefined });
  expect((await server.read()).Changes).toMatchObject([
    { Author: { By: 'unknown' }, TimeIsApproximate: true },
  ]);
});

it('stays within its limit, says from when on it is complete, and lets locks push out only locks', async () => {
  const { simulation, host, start } = setUp(MEBIBYTE);
  const server = await start();
  server.put('kept', 'old');
  for (let round = 0; round < 30; round++) {
    for (let at = 0; at < 100; at++) server.put('_rexec/job', `${at}`.repeat(200));
    await server.write();
    expect(host.disk.usedBytes).toBeLessThan(MEBIBYTE);
  }
  expect(await server.read({ Kinds: ['key'] })).toMatchObject({
    Changes: [{ Name: 'kept' }],
    Covered: [{ After: 0 }],
  });
  const locks = await server.read({ Kinds: ['lock'] });
  expect(locks.Changes.at(-1)?.Index).toBe((locks.Covered[0]?.After ?? 0) + 1);
  await simulation.run(31 * DAY_MS);
  await server.write();
  expect((await server.read()).Changes).toEqual([]);
  await simulation.run(1);
  expect(host.disk.files).toEqual(['/history/index.json']);
});

it('leaves three quarters of a small disk to Raft', async () => {
  const { host, start } = setUp();
  host.disk.settings = { ...DEFAULT_DISK, capacityBytes: 2 * MEBIBYTE };
  const server = await start();
  for (let at = 0; at < 300; at++) {
    server.put('a', `${at}`.repeat(2_000));
    if (at % 10 === 9) await server.write();
  }
  expect(host.disk.usedBytes).toBeLessThan(MEBIBYTE / 2);
});

it.each(['is full', 'hangs'])(
  'goes on applying while the disk %s, and marks what it loses',
  async (fault) => {
    const { simulation, host, start } = setUp();
    const server = await start();
    server.put('before', '1');
    await server.write();
    if (fault === 'is full') host.disk.fault = () => 'ENOSPC';
    else host.disk.settings = { ...DEFAULT_DISK, latencyMs: [100_000, 100_000] };
    for (let at = 0; at < 2_500; at++) server.put('flood', `${at}`.padEnd(8_000));
    await expect(server.write()).rejects.toThrow();
    [host.disk.fault, host.disk.settings] = [undefined, DEFAULT_DISK];
    await simulation.run(100_000);
    await server.write();
    server.put('after', '1');
    const { Changes, Covered } = await server.read({ Values: false });
    const [gap, ...others] = gapsIn(Covered);
    expect([gap?.Through, others]).toEqual([2_501, []]);
    expect(Changes).toHaveLength((gap?.After ?? 0) + 1);
  },
);

/** A server with one write in its files, and one in its memory. */
async function withStoredWrite() {
  const scene = setUp();
  const server = await scene.start();
  server.put('stored', '1');
  await server.write();
  server.put('pending', '1');
  return { ...scene, server };
}

const WHOLE = {
  Changes: [{ Name: 'pending' }, { Name: 'stored' }],
  Covered: [{ After: 0, Through: 2 }],
  Unanswered: [],
};

it('is read whole, and at once, while a slow disk syncs its newest records', async () => {
  const { simulation, host, server } = await withStoredWrite();
  host.disk.settings = { ...DEFAULT_DISK, syncMs: [20_000, 20_000] };
  const written = server.history.write();
  await simulation.run(100);
  const askedMs = host.world.clock.monotonic();
  expect(await server.read()).toMatchObject(WHOLE);
  expect(host.world.clock.monotonic() - askedMs).toBeLessThan(100);
  await simulation.settle(written);
});

it.each([6_000, 120_000])('is read and written whole across a stall of %i ms', async (stallMs) => {
  const { simulation, host, server } = await withStoredWrite();
  // The disk answers after the timers that the stall has made late.
  host.disk.settings = { ...DEFAULT_DISK, latencyMs: [300, 300] };
  const written = server.history.write();
  host.world.clock.setTimeout(() => host.freeze(stallMs), 10);
  expect(await server.read()).toMatchObject(WHOLE);
  await simulation.settle(written);
});

it('is read whole if the process stalls while it finds its files', async () => {
  const { host, server, start } = await withStoredWrite();
  await server.write();
  host.disk.settings = { ...DEFAULT_DISK, latencyMs: [300, 300] };
  const restarted = await start(false);
  void restarted.history.load();
  host.world.clock.setTimeout(() => host.freeze(6_000), 10);
  expect(await restarted.read()).toMatchObject(WHOLE);
});

it('says why it leaves out a file that it cannot read for now', async () => {
  const { simulation, host, server } = await withStoredWrite();
  host.disk.settings = { ...DEFAULT_DISK, latencyMs: [100_000, 100_000] };
  expect(await server.read()).toMatchObject({
    Changes: [{ Name: 'pending' }],
    Unanswered: [
      expect.stringMatching(/^server1: its history cannot be read: .*not answered for 5 s/),
    ],
  });
  host.disk.settings = DEFAULT_DISK;
  await simulation.run(100_000);
  expect(await server.read()).toMatchObject(WHOLE);
});

it('keeps its memory within the limit if writes trickle in while the disk is full', async () => {
  const { capture, put } = await setUp().start();
  for (let at = 0; at < 3_000; at++) {
    put('trickle', `${at}`.padEnd(8_000));
    // As each attempt to write does, so that no block ever reaches its full size.
    capture.finishBlocks();
  }
  const bytes = capture.blocks.reduce((sum, block) => sum + block.bytes.length, 0);
  expect(bytes).toBeLessThan(33 * MEBIBYTE);
  expect(capture.progress.covered).toMatchObject([{ After: 0, Through: capture.blocks.length }]);
});

it('holds only so many bytes of commands while its directory cannot be read', async () => {
  const server = await setUp().start(false);
  for (let at = 0; at < 100; at++) server.put('large', `${at}`.padEnd(MEBIBYTE / 2));
  await server.load();
  await server.write();
  server.put('after', '1');
  expect(gapsIn((await server.read({ Values: false })).Covered)).toMatchObject([
    { After: 64, Through: 100 },
  ]);
});

it('marks a damaged file as a gap, and keeps its records if only the index is damaged', async () => {
  const { simulation, host, start } = setUp();
  const first = await start();
  first.put('a', '1');
  await first.write();
  host.disk.flipBit('/history/keys-00000001.log', 200);
  host.kill();
  const second = await start();
  await simulation.run(10);
  second.put('b', '1');
  await second.write();
  const { Changes, Covered } = await second.read();
  expect(Changes).toMatchObject([{ Name: 'b' }]);
  expect(gapsIn(Covered)).toMatchObject([{ After: 0, Through: 1 }]);
  host.disk.flipBit('/history/index.json', 500);
  host.kill();
  expect(new Set((await (await start()).read()).Changes.map(({ Name }) => Name))).toEqual(
    new Set(['a', 'b']),
  );
});

it('takes a leader whose clock is behind for no new log', async () => {
  const { host, log, start } = setUp();
  const first = await start();
  first.put('a', '1');
  first.put('a', '2', { appendedAtMs: host.world.clock.now() - 5_000 });
  await first.write();
  host.kill();
  const { Changes } = await (await start()).read();
  expect(Changes.filter((change) => !change.IsOfFormerLog)).toHaveLength(log.length);
  expect(Changes).toHaveLength(log.length);
});

it('records a new log that uses the indexes of the former one again', async () => {
  const { simulation, host, log, start } = setUp();
  const first = await start();
  for (const key of ['a', 'b']) first.put(key, '1');
  await first.write();
  host.kill();
  log.length = 0;
  await simulation.run(1_000);
  const second = await start();
  second.put('c', '1');
  await second.write();
  const listed = (await second.read()).Changes.map(({ Name, IsOfFormerLog }) => [
    Name,
    IsOfFormerLog,
  ]);
  expect(listed).toEqual([
    ['c', false],
    ['b', true],
    ['a', true],
  ]);
  expect((await second.read({ Index: 1 })).Changes).toMatchObject([{ Name: 'c' }]);
});

it('describes a large transaction after it is applied, and loses none of many', async () => {
  const server = await setUp().start();
  const keys = (round: number) => Array.from({ length: 3_000 }, (_, at) => `${round}/${at}`);
  server.putAll(keys(0));
  server.capture.finishBlocks();
  expect(server.capture.blocks.map(({ newest }) => newest.Part)).toEqual([256]);
  for (let round = 1; round < 6; round++) server.putAll(keys(round));
  await server.write();
  const { Changes, Covered } = await server.read();
  expect(Changes.map(({ Count }) => Count)).toEqual(Array(6).fill(3_000));
  expect(Covered).toMatchObject([{ After: 0, Through: 6 }]);
  for (const Index of [1, 6]) {
    expect((await server.read({ Index, Part: 3_000, All: true })).Changes).toMatchObject([
      { Name: `${Index - 1}/2999` },
    ]);
  }
});

/** A server with 60 writes and an event, and a new one that begins with a snapshot of them. */
async function withNewServer(limits: { old?: number; new?: number } = {}) {
  const first = setUp(limits.old);
  const old = await first.start();
  old.history.note({ Kind: 'link', Name: 'shop', Action: 'down', Text: 'The link is down.' });
  for (let at = 0; at < 60; at++) {
    old.put(`key/${at}`, 'x'.repeat(10_000));
    await old.write();
  }
  const second = setUp(limits.new, first.simulation, 2);
  const begin = async () => {
    const server = await second.start();
    server.skipTo(60);
    return server;
  };
  return { first, old, second, begin };
}

it('copies each write and event once, although a first copy was lost with the power', async () => {
  const { old, second, begin } = await withNewServer();
  await (await begin()).copyFrom(old.history);
  second.host.crash();
  const server = await begin();
  for (let round = 0; round < 2; round++) {
    await server.copyFrom(old.history);
    await server.write();
  }
  second.host.crash();
  const [copy, original] = [await (await begin()).read(), await old.read()];
  expect(copy.Covered).toMatchObject([{ After: 0, Through: 60 }]);
  const plain = ({ New, ...change }: StoredChange) => ({ ...change, New: `${New?.Bytes}` });
  expect(copy.Changes.map(plain)).toEqual(
    original.Changes.map((one) => plain({ ...one, SeenBy: one.SeenBy && 'other' })),
  );
  expect(second.host.disk.files.filter((path) => path.includes('copied'))).toEqual([]);
});

it.each(['old', 'new'])(
  'does not claim the writes for which the %s server has had no room',
  async (which) => {
    const { old, second, begin } = await withNewServer({ old: MEBIBYTE, [which]: MEBIBYTE / 4 });
    const server = await begin();
    await server.copyFrom(old.history);
    await server.write();
    const { Changes, Covered } = await server.read({ Kinds: ['key'] });
    expect(Changes.length).toBeGreaterThan(10);
    expect(Covered).toMatchObject([{ After: 60 - Changes.length, Through: 60 }]);
    expect(second.host.disk.usedBytes).toBeLessThan(MEBIBYTE / 4);
  },
);

it('copies nothing from a server with a damaged file', async () => {
  const { first, old, second, begin } = await withNewServer({ old: MEBIBYTE });
  first.host.disk.flipBit(first.host.disk.files.find((path) => path.includes('keys-')) ?? '', 200);
  const server = await begin();
  await expect(server.copyFrom(old.history)).rejects.toThrow('is damaged');
  expect(second.host.disk.files).toEqual([]);
});
