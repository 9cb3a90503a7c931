/** The capture runs within the state machine, so it limits its memory and its time for each command. */

import { describe, expect, it } from 'vitest';
import { NO_PROGRESS } from '../../../src/server/history/capture.ts';
import { trailerOf } from '../../../src/state/fsm/trailer.ts';
import { DEPLOY, draft, KIB, MIB, numbered, T0, version } from './builders.ts';
import { started, TestServer } from './server.ts';

const STAMP = { timeMs: T0, index: 1, isApproximate: false, trailer: trailerOf(DEPLOY) };

function fill({ capture }: TestServer, bytes: number): void {
  capture.add(STAMP, 0, draft({ New: version(null, 1, { Bytes: Buffer.allocUnsafe(bytes) }) }));
}

const sets = (count: number, prefix = 'a/') =>
  numbered(count, (at) => ['set', `${prefix}${at}`, 'v'] as const);

function wakesOf({ capture }: TestServer) {
  const wakes = { count: 0 };
  capture.watch(() => wakes.count++);
  return wakes;
}

describe('memory', () => {
  it('is handed over in blocks of 60 KiB, without delay from 2 MiB on', async () => {
    const server = await started();
    const wakes = wakesOf(server);
    fill(server, 59 * KIB);
    expect([server.capture.hasPending, server.capture.blocks.length]).toEqual([true, 0]);
    fill(server, KIB);
    fill(server, 1_900 * KIB);
    expect([server.capture.blocks.length, wakes.count]).toEqual([2, 0]);
    fill(server, 100 * KIB);
    expect(wakes.count).toBe(1);
    server.capture.release(server.capture.blocks.slice(0, 2));
    expect([server.capture.hasPending, server.capture.blocks.length]).toEqual([true, 1]);
    server.capture.release([...server.capture.blocks]);
    expect(server.capture.hasPending).toBe(false);
  });

  it('takes nothing more from 32 MiB on, until less than half of that waits', async () => {
    const server = await started();
    const { capture } = server;
    const isRecorded = (): boolean => {
      const before = capture.blocks.length;
      server.put(`key${server.index}`);
      server.history.note({ Kind: 'link' });
      capture.finishBlocks();
      const added = capture.blocks.length - before;
      expect([0, 2]).toContain(added);
      return added > 0;
    };
    for (const mebibytes of [15, 1, 15]) fill(server, mebibytes * MIB);
    const answers = [isRecorded()];
    fill(server, MIB);
    answers.push(isRecorded());
    capture.release(capture.blocks.slice(0, 1));
    answers.push(isRecorded());
    capture.release(capture.blocks.slice(-1));
    answers.push(isRecorded());
    capture.release(capture.blocks.slice(0, 1));
    expect([...answers, isRecorded()]).toEqual([true, false, false, false, true]);
    expect(capture.progress.covered).toMatchObject([{ Through: 1 }, { After: 4, Through: 5 }]);
  });

  it.each([
    [50_001, 0, 50_000],
    [34, MIB, 32],
  ])(
    'holds of %i batches with %i bytes only %i until the spans are known',
    (count, bytes, held) => {
      const { capture } = new TestServer();
      const entry = { index: 0, term: 1, extensions: null, data: new Uint8Array(bytes) };
      for (let at = 0; at < count; at++) capture.advanced(at, at + 1, bytes > 0 ? [entry] : []);
      capture.begin(NO_PROGRESS);
      expect(capture.progress.covered).toMatchObject([{ After: 0, Through: held }]);
    },
  );
});

describe('a deletion', () => {
  it.each([
    [255, 255, 0],
    [300, 256, 1],
  ])('of %i keys records %i at once', async (count, atOnce, waiting) => {
    const server = await started();
    server.txn(...sets(count));
    await server.history.write();
    const wakes = wakesOf(server);
    server.kv('delete-tree', 'a/');
    expect([server.pending().length, server.capture.large.length, wakes.count]).toEqual([
      atOnce,
      waiting,
      waiting,
    ]);
    server.capture.release([...server.capture.blocks]);
    expect(server.capture.hasPending).toBe(waiting > 0);
  });

  it('records at once no more than a block of values, and keeps all of them', async () => {
    const server = await started();
    for (const key of 'abcde') server.put(key, 'v'.repeat(40 * KIB));
    await server.history.write();
    server.kv('delete-tree', '');
    expect(server.pending().map(({ Part, Old }) => [Part, Old?.Bytes?.length])).toEqual([
      [1, 40 * KIB],
      [2, 40 * KIB],
    ]);
  });

  it('is a gap if 64 others wait', async () => {
    const server = await started();
    server.txn(...sets(257, 'a/'), ...sets(257, 'b/'));
    server.capture.large.push(
      ...numbered(63, () => ({ stamp: STAMP, part: 1, drafts: [].values() })),
    );
    for (const prefix of ['a/', 'b/']) server.kv('delete-tree', prefix);
    expect(server.capture.large).toHaveLength(64);
    expect(server.capture.progress.covered).toMatchObject([{ After: 0, Through: 2 }]);
  });
});

describe('a transaction', () => {
  it.each([
    [2_048, 0, 0],
    [2_049, 3, 1],
    [2_049, 4, 0],
  ])('of %i rows, behind %i waiting writes, adds %i to them', async (rows, waiting, added) => {
    const server = await started();
    server.capture.large.push(
      ...numbered(waiting, () => ({ stamp: STAMP, part: 1, drafts: [].values() })),
    );
    server.txn(...sets(rows));
    expect(server.capture.large).toHaveLength(waiting + added);
    expect(server.pending()).toHaveLength(added > 0 ? 256 : rows);
  });

  it('that is described later obeys the rules, and has its deletions last', async () => {
    const server = await started();
    server.put('gone/a');
    await server.rule('exclude', 'x/');
    server.txn(['delete-tree', 'gone/'], ...sets(2_050, 'x/'), ['set', 'kept']);
    await server.history.write();
    expect((await server.read({ Index: 3 })).Changes).toMatchObject([
      { Name: 'gone/a', Action: 'deleted', Part: 2_052 },
      { Name: 'kept', Kind: 'key', Part: 2_051 },
    ]);
  });
});

describe('large values', () => {
  /** Whether the old and the new value of the write are kept. */
  function write(server: TestServer, key: string, bytes: number): readonly boolean[] {
    server.capture.finishBlocks();
    server.capture.release([...server.capture.blocks]);
    server.kv('set', key, { Value: Buffer.alloc(bytes, server.index) });
    const [{ Old, New } = { Old: null, New: null }] = server.pending();
    return [Old, New].flatMap((one) =>
      one ? [one.Withheld !== 'skipped' && one.Bytes !== null] : [],
    );
  }

  it('are kept up to 24 MiB at once and 2 MiB a second, the old one first', async () => {
    const server = await started();
    for (const key of 'abc') expect(write(server, key, 8 * MIB)).toEqual([true]);
    expect(write(server, 'd', 16 * KIB - 1)).toEqual([true]);
    expect(write(server, 'd', 1)).toEqual([false, false]);
    expect(write(server, 'e', 16 * KIB)).toEqual([false]);
    // Locks have a lane, and so a rate, of their own.
    expect(write(server, '_rexec/e', 16 * KIB)).toEqual([true]);
    server.clock.pass(500);
    expect(write(server, 'f', MIB + 1)).toEqual([false]);
    expect(write(server, 'g', MIB)).toEqual([true]);
    server.clock.pass(500);
    expect(write(server, 'g', MIB)).toEqual([true, false]);
    server.node('n', { NodeMeta: { large: 'v'.repeat(20 * KIB) } });
    expect(server.pending().at(-1)).toMatchObject({ Kind: 'node', New: { Withheld: '' } });
  });

  it('lose none of their allowance to a clock that goes back', async () => {
    const server = await started();
    write(server, 'a', 16 * KIB);
    server.clock.skewMs = -60_000;
    expect(write(server, 'b', 16 * KIB)).toEqual([true]);
  });
});
