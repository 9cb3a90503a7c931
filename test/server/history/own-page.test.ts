/** What one server answers from its files and its memory, and which writes it claims to cover. */

import { expect, it } from 'vitest';
import { HistoryQuery } from '../../../src/model/history/change.ts';
import { ownPage } from '../../../src/server/history/own-page.ts';
import { ANYBODY, KIB, MIB, numbered, readerWith, span, T0 } from './builders.ts';
import { flipLastByte, started, TestServer } from './server.ts';

const at = (second: number): number => T0 + second * 1_000;

/** Each key has a file of its own, with the number of its index. */
async function withFiles(keys: string) {
  const server = await started({ bytesMax: MIB });
  for (const key of keys) {
    server.put(key, 'v'.repeat(16 * KIB));
    await server.history.write();
  }
  return server;
}

function filesRead({ disk }: TestServer): readonly string[] {
  const [{ readFile }, read] = [disk, [] as string[]];
  disk.readFile = (path) => {
    read.push(path.replace(/^\/history\/|0{7}|\.log$/g, ''));
    return readFile(path);
  };
  return read;
}

it('lists what is stored and what is in memory, each once', async () => {
  const server = await withFiles('a');
  server.put('b');
  expect(await server.read()).toMatchObject({
    ...{
      Changes: [
        { Name: 'b', IsOfFormerLog: false },
        { Name: 'a', IsOfFormerLog: false },
      ],
    },
    ...{ Covered: [span(0, 2, at(1), at(2))], Unanswered: [], Next: null },
  });
});

it.each([
  [{ Kinds: ['link'] }, ANYBODY, ['events-6']],
  [{ Index: 2 }, ANYBODY, ['keys-2']],
  [{ Kinds: ['key'], Limit: 1 }, ANYBODY, ['keys-5', 'keys-4', 'keys-3']],
  [{ SinceMs: at(4) }, readerWith('key "e" { policy = "read" }'), ['keys-5', 'events-6']],
  [{}, readerWith('operator = "read"'), ['events-6']],
])(
  'reads only the files that query number %# needs, the newest first',
  async (asked, reader, files) => {
    const server = await withFiles('abcde');
    server.history.note({ Kind: 'link' });
    await server.history.write();
    const read = filesRead(server);
    await server.read(asked, reader);
    expect(read).toEqual(files);
  },
);

it('folds a flapping check from its newest change on', async () => {
  const server = await started();
  server.node('n');
  for (let flap = 0; flap < 8; flap++) {
    server.check('n', { CheckID: 'c', Status: flap % 2 === 0 ? 'passing' : 'critical' });
    await server.history.write();
  }
  expect((await server.read({ Kinds: ['health'] })).Changes.map(({ Index }) => Index)).toEqual([
    9, 8, 7, 6, 5,
  ]);
});

it.each([
  ['damaged', flipLastByte],
  ['empty', () => Buffer.alloc(0)],
  ['missing', undefined],
])('does not cover the writes of a file that is %s', async (_, edit) => {
  const server = await withFiles('abc');
  await (edit
    ? server.change('keys-00000002.log', edit)
    : server.disk.remove('/history/keys-00000002.log'));
  expect(await server.read()).toMatchObject({
    Changes: [{ Name: 'c' }, { Name: 'a' }],
    Covered: [span(0, 1, at(1), at(2) - 1), span(2, 3, at(2), at(3))],
  });
});

it('searches again if the writer replaces a file before it is read', async () => {
  const server = await started({ bytesMax: MIB });
  const fill = async (from: number, to: number): Promise<void> => {
    for (let key = from; key < to; key++)
      server.kv('set', `k${key}`, { text: 'v'.repeat(20 * KIB) });
    await server.history.write();
  };
  await fill(0, 30);
  const { readFile } = server.disk;
  server.disk.readFile = async (path) => {
    server.disk.readFile = readFile;
    // The history is full then, and writes its oldest files again without their values.
    await fill(30, 60);
    return readFile(path);
  };
  const { Changes, Covered, Unanswered } = await server.read({ Values: false });
  expect([Changes.length, Covered.length, Unanswered]).toEqual([60, 1, []]);
});

it('loses no span with a damaged file of events, or of a former log', async () => {
  const server = await (await withFiles('ab')).restarted([]);
  server.put('new');
  server.history.note({ Kind: 'link' });
  await server.history.write();
  for (const file of ['keys-00000001.log', 'events-00000004.log'])
    await server.change(file, flipLastByte);
  expect(await server.read()).toMatchObject({
    Changes: [
      { Name: 'new', IsOfFormerLog: false },
      { Name: 'b', IsOfFormerLog: true },
    ],
    Covered: [span(0, 1, at(3), at(3))],
  });
});

it('does not cover a large write that is not described in time', async () => {
  const server = await started();
  server.txn(...numbered(300, (key) => ['set', `a/${key}`] as const));
  server.clock.pass(1_000);
  server.kv('delete-tree', 'a/');
  const page = server.read();
  await server.clock.advance(5_000);
  expect((await page).Covered).toEqual([span(0, 1, T0, at(1) - 1), span(2, 2, at(1), at(1))]);
});

it('says that it has no answer while its directory cannot be read', async () => {
  const server = new TestServer();
  const page = server.read();
  await server.clock.advance(5_000);
  expect(await page).toMatchObject({
    Covered: [],
    Unanswered: ['one: its history cannot be read'],
  });
});

it.each([
  [[], 2],
  [['key', 'lock'], 1],
  [['acl', 'lock'], 2],
  [['lock', 'node'], 3],
  [['node'], 0],
])('for the kinds %j reaches back to the write %i', async (Kinds, index) => {
  const server = await withFiles('abcd');
  const removed = ['keys', 'settings', 'locks'].map((lane, place) => ({
    lane,
    index: place + 1,
    timeMs: at(place + 1),
  }));
  server.history.files.include(
    { log: 0, files: [], spans: [], newestMs: 0, isLast: false, removed },
    [],
  );
  expect((await server.read({ Kinds })).Covered).toEqual([span(index, 4, at(index || 1), at(4))]);
});

it('does not take an index that was removed from a former log for one of its own', async () => {
  const server = await withFiles('ab');
  const removed = [{ lane: 'keys', index: 2, timeMs: 0 }];
  server.history.files.include(
    { log: -1, files: [], spans: [], newestMs: 0, isLast: false, removed },
    [],
  );
  expect((await server.read()).Covered).toMatchObject([{ After: 0 }]);
});

it('stops when the caller has left', async () => {
  const { history } = await withFiles('a');
  const left = AbortSignal.abort(new Error('left'));
  await expect(ownPage(history, HistoryQuery.of({ Limit: 1 }), ANYBODY, left)).rejects.toThrow(
    'left',
  );
});

it('lets other work run when a file has taken long', async () => {
  const server = await withFiles('a');
  const { readFile } = server.disk;
  server.disk.readFile = (path) => readFile(path).finally(() => server.clock.pass(2));
  const names = server.names();
  await new Promise(setImmediate);
  expect(server.clock.armed).toBe(1);
  await server.clock.advance(0);
  expect(await names).toEqual(['a']);
});
