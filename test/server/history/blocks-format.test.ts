/** The bytes of the history's files. Files of earlier runs must stay readable, so the layout is fixed. */

import { crc32 } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import {
  BlockReader,
  BlockWriter,
  blocksIn,
  joinedExtent,
} from '../../../src/server/history/blocks.ts';
import { trailerOf } from '../../../src/state/fsm/trailer.ts';
import {
  blockOf,
  DEPLOY,
  draft,
  numbered,
  position,
  recordsIn,
  type TestRecord,
  textIn,
  version,
  withheld,
} from './builders.ts';

const STAMP = { timeMs: 1, index: 1, isApproximate: false, trailer: trailerOf(DEPLOY) };

function framed(records: Buffer): Buffer {
  const head = Buffer.alloc(8);
  head.writeUInt32LE(records.length, 0);
  head.writeUInt32LE(crc32(records), 4);
  return Buffer.concat([head, records]);
}

function readerAt(block: Buffer): BlockReader {
  const reader = new BlockReader(block);
  reader.next();
  return reader;
}

describe('a record', () => {
  it('is stored in the documented layout', () => {
    const writer = new BlockWriter();
    const stamp = { timeMs: 0x060504030201, index: 0x0c0b0a090807, isApproximate: true };
    const texts = { Name: 'n', Action: 'a', Health: 'h', Text: 't', Node: 'é', Service: '' };
    const values = { Old: withheld('secret', 5), New: version('v', 6, { Flags: 9n }) };
    const change = draft({ Kind: 'config', Key: 'k', ...texts, ...values });
    writer.add({ ...stamp, trailer: Uint8Array.of(0xaa) }, 0x100f0e0d, change);
    const fields = [
      ...['3f000000', '010203040506', '0708090a0b0c', '0d0e0f10', '03', '03'],
      ...['016e', '01aa', '0161', '0168', '0174', '02c3a9', '00', '016b'],
      ...['02', '050000000000', '00', '81', '060000000000', '0900000000000000', '0176'],
    ];
    expect(writer.length).toBe(8 + 0x3f);
    expect(writer.finish().bytes).toEqual(framed(Buffer.from(fields.join(''), 'hex')));
  });

  it.each(['x'.repeat(127), 'x'.repeat(128), 'x'.repeat(20_000), 'a\u0080', '€'.repeat(3_000)])(
    'keeps text number %# in each of its fields',
    (text) => {
      for (const field of ['Name', 'Action', 'Health', 'Text', 'Node', 'Service', 'Key']) {
        const { bytes } = blockOf([{ at: [1, 1], [field]: text, New: version('end') }]);
        expect(recordsIn(bytes)).toMatchObject([{ [field]: text, New: version('end') }]);
      }
    },
  );

  it.each([
    version(null, 2 ** 40),
    version('v'.repeat(128), 3),
    version('v'.repeat(5_000), 3, { Flags: 2n ** 64n - 1n }),
    ...['secret', 'erased', 'skipped'].map((why) => withheld(why, 4)),
  ])('keeps version number %# as the old or the new one', (one) => {
    for (const field of ['Old', 'New']) {
      const records = recordsIn(blockOf([{ at: [1, 1], [field]: one }]).bytes);
      expect(records).toMatchObject([{ Old: null, New: null, [field]: one }]);
    }
  });

  it('fits into a block that had no room, with a long author', () => {
    const [writer, author] = [new BlockWriter(8), { ...DEPLOY, Via: 'v'.repeat(500) }];
    const one = version(null, 1, { Flags: 1n });
    writer.add({ ...STAMP, trailer: trailerOf(author) }, 0, draft({ Old: one, New: one }));
    expect(recordsIn(writer.finish().bytes)).toMatchObject([{ author, Old: one, New: one }]);
  });

  it('of a later release has no kind, and its unknown state of a value counts as skipped', () => {
    const { bytes } = blockOf([{ at: [1, 1], Kind: 'later', New: version('v') }]);
    bytes[bytes.length - 9] = 9;
    expect(recordsIn(bytes)).toMatchObject([{ Kind: '', New: withheld('skipped') }]);
  });

  it('has an approximate time if it was stored so, or is read at another one', () => {
    const { bytes } = blockOf([
      { at: [5, 1] },
      { at: [6, 2], isApproximate: true },
      { at: [7, 3] },
    ]);
    expect(recordsIn(bytes).map((one) => one.isApproximate)).toEqual([false, true, false]);
    const reader = readerAt(bytes);
    reader.redate(7);
    expect(reader.isApproximate).toBe(false);
    reader.redate(9);
    expect([reader.TimeMs, reader.isApproximate]).toEqual([9, true]);
    reader.next();
    reader.next();
    expect([reader.TimeMs, reader.isApproximate]).toEqual([5, false]);
  });
});

describe('a block', () => {
  it('stores an author only where it changes', () => {
    const other = { ...DEPLOY, TokenName: 'Backup' };
    const authors = [DEPLOY, DEPLOY, other, other, DEPLOY];
    const { bytes } = blockOf(authors.map((author) => ({ at: [1, 1], author })));
    expect(recordsIn(bytes).map(({ author }) => author)).toEqual(authors);
    expect(bytes.toString('latin1').match(/Deploy|Backup/g)).toEqual([
      'Deploy',
      'Backup',
      'Deploy',
    ]);
  });

  it('grows with its records', () => {
    const names = numbered(300, (at) => `key/${at}`);
    const { bytes } = blockOf(names.map((Name) => ({ at: [1, 1], Name })));
    expect(recordsIn(bytes).map(({ Name }) => Name)).toEqual(names);
  });

  it.each([
    [100, false],
    [40_000, true],
  ])('with %i bytes keeps its whole buffer in memory: %s', (length, isKept) => {
    const writer = new BlockWriter(65_536);
    writer.add(STAMP, 0, draft({ New: version('v'.repeat(length)) }));
    expect(writer.finish().bytes.buffer.byteLength === 65_536).toBe(isKept);
  });

  const ORDERED: readonly (readonly [TestRecord['at'], TestRecord['at']])[] = [
    [
      [1, 9, 9],
      [2, 3, 3],
    ],
    [
      [5, 3, 9],
      [5, 9, 3],
    ],
    [
      [5, 3, 1],
      [5, 3, 2],
    ],
    [
      [0, 3, 0],
      [1, 3, 0],
    ],
  ];
  it.each(ORDERED)('knows that %j is before %j, in whichever order they come', (early, late) => {
    const extent = { oldest: position(...early), newest: position(...late) };
    const indexes = { indexMin: 3, indexMax: Math.max(early[1] ?? 0, late[1] ?? 0) };
    for (const [a, b] of [
      [early, late],
      [late, early],
    ] as const) {
      expect(blockOf([{ at: a }, { at: b }])).toMatchObject({ ...extent, ...indexes });
      const apart = joinedExtent(blockOf([{ at: a }]), blockOf([{ at: b }]));
      expect(apart).toEqual({ ...extent, ...indexes });
    }
  });

  it('does not count events among its indexes', () => {
    expect(blockOf([{ at: [1] }]).indexMax).toBe(0);
    expect(blockOf([{ at: [1, 4] }, { at: [2] }])).toMatchObject({ indexMin: 4, indexMax: 4 });
  });
});

describe('a file', () => {
  const block = (index: number) => blockOf([{ at: [1, index] }]).bytes;
  it.each([
    ['nothing', () => Buffer.alloc(0), true],
    ['a part of a head', () => block(3).subarray(0, 5), false],
    ['only a head', () => block(3).subarray(0, 8), false],
    ['a part of a block', () => block(3).subarray(0, -1), false],
    ['zeros', () => Buffer.alloc(64), false],
    ['a damaged block', () => Buffer.concat([block(3).fill(7, 12, 13), block(4)]), false],
    ['a block that claims more bytes', () => block(3).fill(1, 1, 2), false],
  ])('has the sound blocks that come before %s', (_, tail, isWhole) => {
    const blocks = [block(1), block(2)];
    expect(blocksIn(Buffer.concat([...blocks, tail()]))).toEqual({ blocks, isWhole });
  });
});

describe('an erasure', () => {
  const values = { Old: version('first', 3, { Flags: 7n }), New: version('second', 5) };
  it.each([
    [2, false, ['first', 'second']],
    [3, true, ['<erased>', 'second']],
    [5, true, ['<erased>', '<erased>']],
  ])('through %i overwrites the versions up to that index', (through, isChanged, left) => {
    for (const count of [1, 2]) {
      const others = numbered(count - 1, (): TestRecord => ({ at: [1, 1] }));
      const { bytes } = blockOf([...others, { at: [1, 5], Key: 'k', ...values }]);
      const reader = readerAt(bytes);
      expect(reader.erase(through)).toBe(isChanged);
      reader.reseal();
      const { Old, New } = recordsIn(bytes).at(-1) ?? {};
      expect([textIn(Old), textIn(New), Old?.Flags, Old?.Index]).toEqual([...left, 7n, 3]);
      expect([bytes.includes('first'), blocksIn(bytes).isWhole]).toEqual([!isChanged, true]);
    }
  });

  it('leaves a version that is absent or has no value stored', () => {
    const { bytes } = blockOf([{ at: [1, 1], New: withheld('secret') }]);
    expect(readerAt(bytes).erase(9)).toBe(false);
  });

  it('also hides that a value was empty', () => {
    const { bytes } = blockOf([{ at: [1, 1], New: version(null) }]);
    expect(readerAt(bytes).erase(9)).toBe(true);
    expect(recordsIn(bytes)).toMatchObject([{ New: withheld('erased') }]);
  });
});
