/** When the history of one server has work, and what one round of writing does. */

import { describe, expect, it } from 'vitest';
import { DAY_MS } from '../../../src/base/time.ts';
import { systemError } from '../../../src/world/errors.ts';
import { KIB, MIB, numbered, span, T0 } from './builders.ts';
import { failing, started, TestServer } from './server.ts';

const FULL = systemError('ENOSPC', 'write');
const KEYS_1 = 'keys-00000001.log';

describe('loading', () => {
  it('happens once, and is silent for a new directory', async () => {
    const server = new TestServer();
    expect(server.history.isLoaded).toBe(false);
    await server.history.load();
    server.put('a');
    await server.history.load();
    expect([server.history.isLoaded, server.log.lines]).toEqual([true, []]);
    expect(server.capture.progress.covered).toMatchObject([{ Through: 1 }]);
  });

  it('warns of an index that was lost', async () => {
    const first = await started();
    first.put('a');
    await first.history.write();
    await first.disk.remove('/history/index.json');
    expect((await first.restarted()).log.lines).toMatchObject([
      {
        level: 'warn',
        text: 'the index of the history was missing or damaged, and is rebuilt from its files',
        fields: { file: '/history/index.json' },
      },
    ]);
  });

  it('goes on from the spans that were stored', async () => {
    const first = await started();
    first.put('a');
    await first.history.write();
    first.put('b');
    const second = await first.restarted();
    expect(second.pending().map(({ Name }) => Name)).toEqual(['b']);
    expect(second.capture.progress.covered).toEqual([span(0, 2, T0 + 1_000, T0 + 2_000)]);
  });
});

describe('earlier events', () => {
  it('are lacking after a start from a snapshot, until all servers have been asked', async () => {
    const server = await started();
    await server.skipTo(5);
    expect(server.history.lacksEarlierEvents).toBe(true);
    server.capture.offer({ log: 0, files: [], spans: [], removed: [], newestMs: 0, isLast: true });
    await server.history.write();
    expect(server.history.lacksEarlierEvents).toBe(false);
  });

  it.each([
    [-1, true],
    [0, false],
  ])('are lacking if a write was %i ms before the directory was made: %s', async (ms, lacks) => {
    const server = await started();
    expect(server.history.lacksEarlierEvents).toBe(false);
    server.history.note({ Kind: 'link', TimeMs: T0 - 9 });
    server.entry = { appendedAtMs: T0 + ms };
    server.put('a');
    await server.history.write();
    expect(server.history.lacksEarlierEvents).toBe(lacks);
  });
});

describe('work', () => {
  it.each([
    ['a write', (server: TestServer) => server.put('b')],
    ['an event', (server: TestServer) => server.history.note({ Kind: 'link' })],
    ['a rule', (server: TestServer) => server.rule('erase', 'a')],
    ['an old file', (server: TestServer) => server.clock.pass(31 * DAY_MS)],
    [
      'a copy',
      ({ capture }: TestServer) =>
        capture.offer({ log: 0, files: [], spans: [], removed: [], newestMs: 0, isLast: false }),
    ],
  ])('comes with %s, and ends when that is stored', async (_, cause) => {
    const server = await started();
    server.put('a');
    await server.history.write();
    server.reap(0);
    expect(server.history.hasWork()).toBe(false);
    await cause(server);
    expect(server.history.hasWork()).toBe(true);
    await server.history.write();
    expect(server.history.hasWork()).toBe(false);
  });

  it('is not caused by a store that has not applied the rules again yet', async () => {
    const first = await started();
    await first.rule('erase', 'a');
    await first.history.write();
    const second = await first.restarted([]);
    await second.history.write();
    for (const entry of first.entries) second.replay(entry);
    expect(second.history.hasWork()).toBe(false);
  });
});

describe('writing', () => {
  it('stores the blocks of each lane in its own files', async () => {
    const server = await started({ bytesMax: MIB });
    for (const key of ['a', 'b', 'c']) {
      server.put(key, 'v'.repeat(10 * KIB));
      server.history.note({ Kind: 'link', Name: key });
      server.capture.finishBlocks();
    }
    await server.history.write();
    const files = ['events-00000002.log', 'index.json', KEYS_1, 'keys-00000003.log'];
    expect([await server.files(), server.capture.blocks]).toEqual([files, []]);
    expect(await server.names({ Kinds: ['key'] })).toEqual(['a', 'b', 'c']);
    expect(await server.names({ Kinds: ['link'] })).toEqual(['a', 'b', 'c']);
  });

  it('erases values from the files', async () => {
    const server = await started();
    server.put('a', 'password');
    await server.history.write();
    await server.rule('erase', 'a');
    await server.history.write();
    expect((await server.contentOf(KEYS_1)).includes('password')).toBe(false);
  });

  it('erases again when the log has filled a gap', async () => {
    const first = await started();
    first.put('a', 'password');
    await first.rule('erase', 'a');
    const second = await started();
    await second.fsm.restore(ReadableStream.from(first.fsm.freeze().chunks), 2);
    await second.history.write();
    const third = await second.restarted(first.entries);
    await third.history.write();
    expect(await third.names()).toEqual(['a']);
    expect((await third.contentOf(KEYS_1)).includes('password')).toBe(false);
  });

  it('describes the rest of a large write, and does not hold all of it in memory', async () => {
    const server = await started();
    server.txn(...numbered(600, (at) => ['set', `a/${at}`, 'v'.repeat(8 * KIB)] as const));
    await server.history.write();
    server.kv('delete-tree', 'a/');
    const [{ open }, waiting] = [server.disk, [] as number[]];
    server.disk.open = (path, mode) => {
      waiting.push(server.capture.blocks.length);
      return open(path, mode);
    };
    await server.history.write();
    expect([waiting[0], Math.max(...waiting), server.capture.large]).toEqual([32, 32, []]);
    expect((await server.read({ Index: 2, Values: false })).Changes).toMatchObject([
      { Count: 600 },
    ]);
  });

  it('gives up its own oldest files on a full disk, and loses nothing new', async () => {
    const server = await started();
    server.put('old', 'v'.repeat(200 * KIB));
    await server.history.write();
    server.put('new');
    const { open } = server.disk;
    server.disk.open = failing(FULL);
    server.disk.space = async (path) => ({
      path,
      totalBytes: MIB,
      freeBytes: 0,
      files: 0,
      filesFree: 0,
    });
    await expect(server.history.write()).rejects.toBe(FULL);
    expect(await server.files()).toEqual(['index.json']);
    server.disk.open = open;
    await server.history.write();
    expect(await server.names()).toEqual(['new']);
  });

  it('reports the failure of the write, not that of making room', async () => {
    const server = await started();
    server.put('a');
    await server.history.write();
    server.put('b');
    server.disk.open = failing(FULL);
    server.disk.space = failing(systemError('EIO', 'statfs'));
    await expect(server.history.write()).rejects.toBe(FULL);
  });
});

describe('a reader', () => {
  async function waiting(server: TestServer) {
    const state = { isOver: false };
    void server.history.settled().then(() => Object.assign(state, { isOver: true }));
    await server.clock.advance(100);
    expect(state.isOver).toBe(false);
    return async (ms: number) => server.clock.advance(ms).then(() => state.isOver);
  }

  it('waits until the files are known', async () => {
    const server = new TestServer();
    const isOverAfter = await waiting(server);
    await server.history.load();
    expect(await isOverAfter(20)).toBe(true);
  });

  it('waits for a large write, but for no more than five seconds', async () => {
    const server = await started();
    server.txn(...numbered(300, (at) => ['set', `a/${at}`] as const));
    server.kv('delete-tree', 'a/');
    const isOverAfter = await waiting(server);
    expect([await isOverAfter(4_899), await isOverAfter(1)]).toEqual([false, true]);
  });
});
