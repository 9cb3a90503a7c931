/** What the files keep over a restart, in which order they go, and how much a write asks of the disk. */

import { describe, expect, it } from 'vitest';
import { DAY_MS, MINUTE_MS } from '../../../src/base/time.ts';
import { serveCopy } from '../../../src/server/history/copy.ts';
import { without } from '../../../src/server/history/spans.ts';
import { systemError } from '../../../src/world/errors.ts';
import { blockOf, KIB, numbered, position, recordsIn, span, T0 } from './builders.ts';
import { failing, started, type TestServer } from './server.ts';

describe('a block', () => {
  it('keeps the first character beyond ASCII', () => {
    const { bytes } = blockOf([{ at: [1, 1], Name: 'a\u0080' }]);
    expect(recordsIn(bytes)).toMatchObject([{ Name: 'a\u0080' }]);
  });

  it('with a write at the time 0 ends there', () => {
    expect(blockOf([{ at: [0, 7] }]).newest).toEqual(position(0, 7));
  });
});

it.each([3, 5])('a span through %i stays as it is when the writes above 5 are lost', (Through) => {
  const spans = [span(0, Through, 10, 20)];
  expect(without(spans, span(5, 9, 50, 90))).toEqual(spans);
});

describe('removed files', () => {
  it('are not claimed after a restart', async () => {
    const earlier = await started({ bytesMax: 40 * KIB });
    for (const key of 'abc') {
      earlier.put(key, 'v'.repeat(16 * KIB - 1));
      await earlier.history.write();
    }
    const { Covered } = await (await earlier.restarted()).read();
    expect(Covered).toEqual([span(1, 3, T0 + 1_000, T0 + 3_000)]);
  });

  it('are first the old ones, which may leave enough room', async () => {
    const server = await started({ bytesMax: 50 * KIB });
    server.put('old', 'v'.repeat(30 * KIB));
    await server.history.write();
    server.clock.pass(31 * DAY_MS);
    server.put('_rexec/new', 'v'.repeat(30 * KIB));
    await server.history.write();
    expect(await server.names({ All: true })).toEqual(['_rexec/new']);
  });

  it('end at the time of their last write if that is the present', async () => {
    const server = await started({ ageMaxMs: 5_000 });
    server.reap(0);
    server.entry = { appendedAtMs: T0 + 10_000 };
    server.kv('set', 'a');
    await server.history.write();
    server.clock.pass(10_000);
    await server.history.write();
    expect((await server.read()).Covered).toMatchObject([{ After: 2, FromMs: T0 + 10_000 }]);
  });
});

describe('one round of writing', () => {
  /** The size of the history each time that a file is opened. */
  function sizesAt({ disk, history }: TestServer): readonly number[] {
    const [{ open }, sizes] = [disk, [] as number[]];
    disk.open = (path, mode) => {
      sizes.push(history.files.bytes);
      return open(path, mode);
    };
    return sizes;
  }

  function putBlocks(server: TestServer, keys: string, bytes: number): void {
    for (const key of keys) {
      server.put(key, 'v'.repeat(bytes));
      server.capture.finishBlocks();
    }
  }

  it('opens a file once for all its blocks, and removes nothing', async () => {
    const server = await started();
    putBlocks(server, 'abc', 1);
    const sizes = sizesAt(server);
    server.disk.remove = failing(systemError('EIO', 'unlink'));
    await server.history.write();
    expect(sizes).toEqual([0]);
  });

  it('stays within the limit between its files', async () => {
    const server = await started({ bytesMax: 50 * KIB });
    putBlocks(server, 'abcdef', 20 * KIB);
    const sizes = sizesAt(server);
    await server.history.write();
    expect(sizes.map((bytes) => bytes < 50 * KIB)).toEqual(numbered(6, () => true));
  });

  it('lets other work run while it describes a large write', async () => {
    const server = await started();
    function* drafts() {
      server.clock.pass(2);
      yield* numbered(200, () => null);
    }
    const stamp = { timeMs: T0, index: 1, isApproximate: false, trailer: new Uint8Array(0) };
    server.capture.large.push({ stamp, part: 1, drafts: drafts() });
    const writing = server.history.write();
    await new Promise(setImmediate);
    expect(server.capture.large).toHaveLength(1);
    await server.clock.advance(0);
    await writing;
    expect(server.capture.large).toEqual([]);
  });
});

describe('a wrong clock', () => {
  const msOf = (minute: number): number => T0 + minute * MINUTE_MS;

  it.each([
    ['ahead, and a long pause later', [0, 1, 9_000, 10, 9_010], [0, 1, 10, 10, 9_010]],
    ['behind, to before a long pause', [0, 9_000, -900, 9_010], [0, 9_000, 9_010, 9_010]],
    ['behind, into a short pause', [0, 100, 190, 280, 50, 290], [0, 100, 190, 280, 290, 290]],
    ['ahead, in two equal steps', [0, 100, 200, 50, 210], [0, 50, 50, 50, 210]],
  ])('that was %s is told over restarts', async (_, recorded, listed) => {
    let server = await started();
    for (const minute of recorded) {
      server.entry = { appendedAtMs: msOf(minute) };
      server.put(`key/${server.index}`);
      await server.history.write();
      server = await server.restarted();
    }
    const { Changes } = await server.read();
    expect(Changes.map(({ TimeMs }) => TimeMs).reverse()).toEqual(listed.map(msOf));
  });

  it('of the present log does not move the files of a former one', async () => {
    const earlier = await started();
    earlier.put('old');
    await earlier.history.write();
    const server = await earlier.restarted([]);
    for (const skewMs of [-T0, 0]) {
      server.clock.skewMs = skewMs;
      server.put('new');
    }
    await server.history.write();
    expect((await serveCopy(server.history, { Number: 0 })).Files).toMatchObject([
      { IsOfFormerLog: true, NewestMs: T0 + 1_000 },
      { IsOfFormerLog: false, NewestMs: T0 + 3_000 },
    ]);
  });
});
