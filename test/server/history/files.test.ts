/** The directory of the history: how files are filled, found again, trimmed and erased. */

import { describe, expect, it } from 'vitest';
import { checkedJson } from '../../../src/agent/data/checked-json.ts';
import { DAY_MS, HOUR_MS } from '../../../src/base/time.ts';
import { blocksIn } from '../../../src/server/history/blocks.ts';
import type { Copy, PendingBlock } from '../../../src/server/history/capture.ts';
import type { Lane } from '../../../src/server/history/lanes.ts';
import { systemError } from '../../../src/world/errors.ts';
import {
  blockOf,
  KIB,
  MIB,
  position,
  recordsIn,
  rule,
  T0,
  type TestRecord,
  textIn,
  version,
} from './builders.ts';
import { failing, flipLastByte, type ServerSetup, started } from './server.ts';

const KEYS_1 = 'keys-00000001.log';
const BROKEN = systemError('EIO', 'read');

/** A block of exactly this size, with one write. It has no value that a full history could remove. */
function sized(bytes: number, index: number, lane: Lane = 'keys', timeMs = T0 + index) {
  const of = (length: number) => blockOf([{ at: [timeMs, index], Text: 'v'.repeat(length) }]);
  return { lane, ...of(2 * bytes - of(bytes).bytes.length) };
}

async function setUp(setup: ServerSetup = {}) {
  const server = await started(setup);
  const { files } = server.history;
  const append = (block: PendingBlock, log = 0) => files.append([block], log, () => {});
  return {
    ...{ server, files, append },
    add: (lane: Lane, records: readonly TestRecord[], log = 0) =>
      append({ lane, ...blockOf(records) }, log),
    trim: () => files.trim(server.capture.progress),
    commit: () => files.commit(server.capture.progress),
    numbers: () => files.index.segments.map(({ number }) => number),
  };
}

describe('appending', () => {
  it('adds to the last file of the lane, and lists what that file holds', async () => {
    const { server, files, append } = await setUp();
    const blocks = [sized(300, 4), sized(400, 5, 'locks'), sized(500, 6)];
    for (const block of blocks) await append(block);
    expect(await server.files()).toEqual([KEYS_1, 'locks-00000002.log']);
    expect(blocksIn(await server.contentOf(KEYS_1)).blocks).toEqual([
      blocks[0]?.bytes,
      blocks[2]?.bytes,
    ]);
    expect(files.index.segments).toMatchObject([
      { lane: 'locks', number: 2, bytes: 400 },
      {
        ...{ lane: 'keys', number: 1, bytes: 800, log: 0, indexMin: 4, indexMax: 6 },
        ...{ oldest: position(T0 + 4, 4), newest: position(T0 + 6, 6) },
      },
    ]);
    expect(files.bytes).toBe(1_200);
    await append(sized(300, 7, 'health'));
    expect(await server.files()).toContain('health-00000003.log');
  });

  it.each([
    [MIB, 16 * KIB],
    [4 * MIB, 32 * KIB],
    [4_096 * MIB, 8 * MIB],
  ])('begins another file in a history of %i bytes when one has %i', async (bytesMax, full) => {
    const filled = async (bytes: number) => {
      const { append, numbers } = await setUp({ bytesMax });
      await append({ ...sized(300, 1), bytes: Buffer.alloc(bytes) });
      await append(sized(300, 2));
      return numbers();
    };
    expect([await filled(full - 1), await filled(full)]).toEqual([[1], [1, 2]]);
  });

  it('takes as many blocks as fit, and reports them when they are listed', async () => {
    const { files } = await setUp({ bytesMax: MIB });
    const blocks = [sized(8 * KIB, 1), sized(8 * KIB, 2), sized(300, 3)] as const;
    const seen: unknown[] = [];
    await files.append(blocks, 0, (stored) => seen.push(stored.length, files.bytes));
    expect(seen).toEqual([2, 16 * KIB]);
  });

  it.each([
    [HOUR_MS - 1, 0, [1]],
    [HOUR_MS, 0, [1, 2]],
    [-HOUR_MS, 0, [1, 2]],
    [1, 1, [1, 2]],
  ])('keeps a block %i ms later, of the log %i, in the files %j', async (laterMs, log, all) => {
    const { append, numbers } = await setUp({ ageMaxMs: 16 * HOUR_MS });
    await append(sized(300, 1, 'keys', T0));
    await append(sized(300, 2, 'keys', T0 + laterMs), log);
    expect(numbers()).toEqual(all);
  });

  it.each([
    ['sound', (bytes: Buffer) => bytes, [1]],
    ['longer than listed', (bytes: Buffer) => Buffer.concat([bytes, bytes]), [1]],
    ['damaged', flipLastByte, [1, 2]],
    ['empty', () => Buffer.alloc(0), [1, 2]],
    ['missing', undefined, [1, 2]],
  ])('goes on after a restart with a last file that is %s', async (_, edit, all) => {
    const { server, append, commit } = await setUp();
    await append(sized(300, 1));
    await commit();
    await (edit ? server.change(KEYS_1, edit) : server.disk.remove(`/history/${KEYS_1}`));
    const { files } = (await server.restarted()).history;
    await files.append([sized(300, 2)], 0, () => {});
    expect(files.index.segments.map(({ number }) => number)).toEqual(all);
  });

  it('syncs and closes the file, and does not read what it has written itself', async () => {
    const { server, append, numbers } = await setUp();
    const [{ open }, steps] = [server.disk, [] as string[]];
    const step = (name: string) => async () => void steps.push(name);
    server.disk.readFile = failing(BROKEN);
    server.disk.open = async (path, mode) => ({
      ...(await open(path, mode)),
      ...{ sync: step('sync'), close: step('close') },
    });
    for (const index of [1, 2]) await append(sized(300, index));
    expect([steps, numbers()]).toEqual([['sync', 'close', 'sync', 'close'], [1]]);
  });
});

describe('loading', () => {
  it('takes a missing or empty directory for a new history', async () => {
    const { server, files } = await setUp();
    expect(files.index).toMatchObject({ covered: [], segments: [], erased: '', createdMs: T0 });
    await server.disk.makeDirectory('/history');
    await server.disk.writeFileAtomic('/history/notes.txt', Buffer.from('mine'));
    expect(await files.load()).toBe('read');
  });

  it('fails if the directory cannot be listed', async () => {
    const { server, files } = await setUp();
    server.disk.list = failing(BROKEN);
    await expect(files.load()).rejects.toBe(BROKEN);
  });

  it('removes its own files that are not listed, and no others', async () => {
    const { server, files, append, commit, numbers } = await setUp();
    await append(sized(300, 1));
    await commit();
    const committed = files.index;
    const foreign = ['myindex.json.old', 'notes.logs', 'xindex.json'];
    for (const name of ['keys-00000007.log', 'copied-0.log.tmp', 'index.json.tmp', ...foreign])
      await server.disk.writeFileAtomic(`/history/${name}`, Buffer.from('x'));
    expect(await files.load()).toBe('read');
    expect(files.index).toEqual(committed);
    expect(await server.files()).toEqual(['index.json', KEYS_1, ...foreign]);
    await append(sized(300, 2, 'locks'));
    expect(numbers()).toEqual([1, 8]);
  });

  it('does not use the number of a listed file that is missing again', async () => {
    const { server, files, append, commit, numbers } = await setUp();
    await append(sized(300, 1));
    await commit();
    await server.disk.remove(`/history/${KEYS_1}`);
    await files.load();
    await append(sized(300, 2, 'locks'));
    expect(numbers()).toEqual([1, 2]);
  });

  it.each([
    ['damaged', (bytes: Buffer) => Buffer.from(`${bytes}`.replace('"log":0', '"log":1'))],
    [
      'without its checksum',
      (bytes: Buffer) => Buffer.from(JSON.stringify(JSON.parse(`${bytes}`))),
    ],
    ['of another shape', () => Buffer.from(checkedJson({ covered: 1 }))],
  ])('rebuilds an index that is %s', async (_, edit) => {
    const { server, files, commit } = await setUp();
    await commit();
    await server.change('index.json', edit);
    expect(await files.load()).toBe('rebuilt');
  });

  it('rebuilds a missing index from the sound part of each file', async () => {
    const { server, files, add, append, numbers } = await setUp();
    await add('settings', [{ at: [9, 7, 1] }, { at: [3] }, { at: [5, 4] }], 2);
    await append(sized(300, 8));
    await append(sized(400, 9));
    await append(sized(300, 10, 'locks'));
    const [settings] = files.index.segments;
    await server.change('keys-00000002.log', flipLastByte);
    await server.change('locks-00000003.log', flipLastByte);
    expect(await files.load()).toBe('rebuilt');
    expect(files.index.segments).toMatchObject([
      { ...settings, log: 0, oldest: position(3), newest: position(9, 7, 1), indexMin: 4 },
      { lane: 'keys', bytes: 300, indexMin: 8, indexMax: 8 },
    ]);
    expect(await server.files()).toEqual(['keys-00000002.log', 'settings-00000001.log']);
    await append(sized(300, 11, 'health'));
    expect(numbers()).toEqual([1, 2, 4]);
  });

  it('writes the index only if it has changed', async () => {
    const { server, commit, append } = await setUp();
    await commit();
    server.disk.writeFileAtomic = failing(BROKEN);
    await commit();
    await append(sized(300, 1));
    await expect(commit()).rejects.toBe(BROKEN);
  });
});

describe('trimming', () => {
  it('removes a file when the server has run for the age limit since it was written', async () => {
    const { server, files, append, trim, numbers } = await setUp({ ageMaxMs: 10_000 });
    server.clock.pass(500);
    await append(sized(300, 4));
    server.clock.pass(10_000);
    await append(sized(300, 5, 'locks'));
    await trim();
    expect([files.hasAged(), numbers()]).toEqual([false, [1, 2]]);
    server.clock.pass(1);
    expect(files.hasAged()).toBe(true);
    await trim();
    expect(await server.files()).toEqual(['locks-00000002.log']);
    expect(files.index.removed).toEqual({ keys: { log: 0, index: 4, timeMs: T0 + 4 } });
  });

  it('stores the age of idle files each hour, and does not count an outage', async () => {
    const { server, files, append, commit } = await setUp();
    server.clock.pass(HOUR_MS);
    expect(files.hasAged()).toBe(false);
    await append(sized(300, 1));
    await commit();
    server.clock.pass(HOUR_MS - 1);
    expect(files.hasAged()).toBe(false);
    server.clock.pass(1);
    expect(files.hasAged()).toBe(true);
    await commit();
    server.clock.pass(90 * DAY_MS);
    const next = (await server.restarted()).history.files;
    server.clock.pass(5);
    expect(next.index.segments.map((one) => next.ageOf(one))).toEqual([HOUR_MS + 5]);
  });

  it.each([
    [128_000, 112_000, [1, 2]],
    [128_000, 112_001, [2]],
    [12_800_000, 12_400_000, [1, 2]],
    [12_800_000, 12_400_001, [2]],
  ])('leaves room in %i bytes: of %i, the files %j stay', async (bytesMax, bytes, left) => {
    const { append, trim, numbers } = await setUp({ bytesMax });
    await append(sized(bytesMax / 2, 1));
    await append(sized(bytes - bytesMax / 2, 2));
    await trim();
    expect(numbers()).toEqual(left);
  });

  it('takes the oldest file of the lane that is furthest above its share', async () => {
    const { append, trim, numbers } = await setUp({ bytesMax: 128_000 });
    await append(sized(90_000, 1));
    await append(sized(20_000, 3, 'locks'));
    await append(sized(20_000, 2, 'locks'));
    await trim();
    expect(numbers()).toEqual([1, 2]);
  });

  it('takes the files of a former log first, and compares indexes only within a log', async () => {
    const { server, files, append, trim, numbers } = await setUp({ bytesMax: 128_000 });
    server.clock.pass(1_000);
    await append(sized(70_000, 3), 1);
    await append(sized(70_000, 90), 0);
    await trim();
    expect([numbers(), files.index.removed['keys']?.index]).toEqual([[1], 90]);
    await append(sized(70_000, 4), 1);
    await trim();
    expect(files.index.removed).toEqual({ keys: { log: 1, index: 3, timeMs: T0 + 90 } });
  });

  it.each([
    [{ totalBytes: 0, freeBytes: 0 }, 256 * MIB],
    [{ totalBytes: 9_999 * MIB, freeBytes: 9_999 * MIB }, 256 * MIB],
    [{ totalBytes: 99 * MIB, freeBytes: 4 * MIB - 400 }, MIB],
    [{ totalBytes: 99 * MIB, freeBytes: 0 }, 6 * 16 * KIB],
  ])('on a disk with %j has room for %i bytes', async (space, bytesMax) => {
    const { server, files, append } = await setUp();
    await append(sized(400, 1));
    server.disk.space = async (path) => ({ path, files: 0, filesFree: 0, ...space });
    await append(sized(300, 2, 'locks'));
    expect(files.bytesMax).toBe(bytesMax);
  });
});

describe('erasing', () => {
  const LANES_AND_KINDS = [
    ['keys', 'key'],
    ['locks', 'lock'],
    ['settings', 'config'],
    ['catalog', 'key'],
  ] as const;
  const values = { Old: version('old', 3), New: version('new', 5) };

  async function withValues() {
    const all = await setUp();
    for (const [lane, Kind] of LANES_AND_KINDS)
      await all.add(lane, [
        { at: [1, 5], Kind, ...values },
        { at: [1, 6], Kind, Name: 'b', ...values },
      ]);
    const left = async () => {
      const contents = await Promise.all(
        all.files.index.segments.map((one) => all.files.read(one)),
      );
      const blocks = contents.flatMap((bytes) => blocksIn(bytes).blocks);
      return blocks.map((block) =>
        recordsIn(block)
          .flatMap(({ Old, New }) => [Old, New].map(textIn))
          .join(' '),
      );
    };
    return { ...all, left };
  }

  const [KEPT, OLD, BOTH] = [
    'old new old new',
    '<erased> new old new',
    '<erased> <erased> old new',
  ];
  it.each([
    [rule('a', 3), 0, [OLD, OLD, KEPT, KEPT]],
    [rule('a', 3, { kind: 'config' }), 0, [KEPT, KEPT, OLD, KEPT]],
    [rule('a', 2), 0, [KEPT, KEPT, KEPT, KEPT]],
    [rule('a', 0), 1, [BOTH, BOTH, KEPT, KEPT]],
  ])('by %j in the log %i overwrites only what the rule names', async (one, log, expected) => {
    const { files, left } = await withValues();
    await files.erase([one], 'digest', log);
    expect([await left(), files.index.erased]).toEqual([expected, 'digest']);
  });

  it('reads only the lanes that a rule is about, and writes only the files that change', async () => {
    const { server, files } = await withValues();
    const [{ readFile }, read] = [server.disk, [] as string[]];
    server.disk.readFile = (path) => readFile(read[read.push(path) - 1] as string);
    server.disk.writeFileAtomic = failing(BROKEN);
    await files.erase([rule('a', 2)], 'digest', 0);
    expect(read).toEqual([`/history/${KEYS_1}`, '/history/locks-00000002.log']);
  });

  it('drops what is damaged, which may hold a value, and adds no more to that file', async () => {
    const { server, files, append, numbers } = await withValues();
    await server.change(KEYS_1, flipLastByte);
    await files.erase([rule('other', 9)], 'digest', 0);
    expect(await server.contentOf(KEYS_1)).toHaveLength(0);
    await append(sized(300, 7, 'keys', 2));
    expect(numbers()).toEqual([1, 2, 3, 4, 5]);
  });

  it('passes over a missing file, but is not done while one cannot be read', async () => {
    const { server, files } = await withValues();
    await server.disk.remove(`/history/${KEYS_1}`);
    await files.erase([rule('a', 9)], 'first', 0);
    server.disk.readFile = failing(BROKEN);
    await expect(files.erase([rule('a', 9)], 'second', 0)).rejects.toBe(BROKEN);
    expect(files.index.erased).toBe('first');
  });
});

describe('a copy', () => {
  const copyWith = (more: Partial<Copy>): Copy => ({
    ...{ log: 2, files: [], spans: [], newestMs: 0, removed: [], isLast: false, ...more },
  });
  const fileOf = (path: string, isFormer: boolean) => {
    const { bytes, ...extent } = sized(300, 1);
    return { ...extent, path: `/history/${path}`, bytes: bytes.length, isFormer, ageMs: 700 };
  };

  it('gets its names once, and comes before the files that are there', async () => {
    const { server, files, append, numbers } = await setUp();
    await append(sized(300, 9));
    await files.erase([], 'digest', 0);
    await server.disk.writeFileAtomic('/history/a.tmp', Buffer.from('a'));
    const copy = copyWith({ files: [fileOf('a.tmp', false), fileOf('gone.tmp', true)] });
    await files.named(copy);
    const segments = await files.named(copy);
    expect(segments.map((one) => [one.log, files.ageOf(one)])).toEqual([
      [2, 700],
      [-1, 700],
    ]);
    expect(await server.files()).toEqual([KEYS_1, 'keys-00000002.log']);
    files.include(copy, segments);
    expect([numbers(), files.index.erased, files.index.createdMs]).toEqual([[2, 3, 1], '', T0]);
  });

  it('without files asks for no erasure, and the last one ends the search for events', async () => {
    const { files } = await setUp();
    await files.erase([], 'digest', 0);
    files.include(copyWith({ isLast: true }), []);
    expect([files.index.erased, files.index.createdMs]).toEqual(['digest', undefined]);
  });

  it('moves the point up to which a lane was removed only forward', async () => {
    const { files } = await setUp();
    const point = (lane: string, index: number, timeMs: number) => ({ lane, index, timeMs });
    files.include(copyWith({ removed: [point('keys', 9, 10), point('locks', 1, 1)] }), []);
    files.include(copyWith({ removed: [point('keys', 5, 50)] }), []);
    files.include(copyWith({ log: 1, removed: [point('locks', 7, 0)] }), []);
    expect(files.index.removed).toEqual({
      keys: { log: 2, index: 9, timeMs: 50 },
      locks: { log: 2, index: 1, timeMs: 1 },
    });
  });
});
