import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { HISTORY_KINDS } from '../../../src/model/history/change.ts';
import { momentOf } from '../../../src/model/history/times.ts';
import { pathThrough } from '../../../src/rpc/caller-path.ts';
import { BlockReader, BlockWriter, blocksIn } from '../../../src/server/history/blocks.ts';
import { authorIn, NO_AUTHOR, noteIn, trailerOf } from '../../../src/state/fsm/trailer.ts';

const text = fc.oneof(
  fc.string({ unit: 'grapheme' }),
  fc.string({ minLength: 120, maxLength: 140 }),
);
const version = fc.option(
  fc.record({
    Bytes: fc.uint8Array({ minLength: 1, maxLength: 300 }).map((bytes) => Buffer.from(bytes)),
    Flags: fc.bigInt(0n, 2n ** 64n - 1n),
    Index: fc.nat(),
    Withheld: fc.constant(''),
  }),
);
const change = fc.record({
  token: fc.constantFrom('a', 'b'),
  draft: fc.record({
    ...{ Kind: fc.constantFrom(...HISTORY_KINDS), Name: text, Action: text, Health: text },
    ...{ Text: text, Node: text, Service: text, Key: text, Old: version, New: version },
  }),
});

it('reads back the records of a block, and notices any flipped bit', async () => {
  const property = fc.property(fc.array(change, { minLength: 1 }), fc.nat(), (changes, bit) => {
    const writer = new BlockWriter();
    for (const [at, { token, draft }] of changes.entries()) {
      const trailer = trailerOf({ ...NO_AUTHOR, Token: token });
      writer.add({ timeMs: 2 ** 41, index: 7, isApproximate: false, trailer }, at, draft);
    }
    const { bytes } = writer.finish();
    const read = [];
    for (const record = new BlockReader(bytes); record.next();) {
      read.unshift({ token: record.author().Token, draft: record.draft() });
    }
    expect(read).toEqual(changes);
    expect(blocksIn(bytes).isWhole).toBe(true);
    const place = (bit >>> 3) % bytes.length;
    bytes.writeUInt8(bytes.readUInt8(place) ^ (1 << (bit % 8)), place);
    expect(blocksIn(bytes)).toEqual({ blocks: [], isWhole: false });
  });
  await fc.assert(property, { numRuns: 20 });
});

it('takes any bytes behind a command for an unknown author, never for an error', async () => {
  await fc.assert(
    fc.property(fc.constantFrom(1, 2), fc.uint8Array({ maxLength: 4 }), (kind, rest) => {
      const trailer = Uint8Array.of(0x4d, kind, ...rest);
      expect(authorIn(trailer).By).toBe('unknown');
      noteIn(trailer);
    }),
  );
});

it('keeps of a reported path only addresses, and always adds the peer', () => {
  expect(pathThrough('10.0.0.1 ::1', '10.0.0.2')).toBe('10.0.0.1 ::1 10.0.0.2');
  for (const reported of ['', 'admin', '10.0.0.1\n', '10.0.0.1 '.repeat(9).trim()]) {
    expect(pathThrough(reported, '::ffff:10.0.0.2')).toBe('? 10.0.0.2');
  }
});

it.each([
  ['90m', '2026-03-04T10:30:00.000Z'],
  ['3d12h', '2026-03-01T00:00:00.000Z'],
  ['2026-03-01T02:00:00 01:00', '2026-03-01T01:00:00.000Z'],
  ['2026-03-01t02:00z', '2026-03-01T02:00:00.000Z'],
  ...['', '-1h', '12', 'd', '2026-02-30T00:00:00Z', '2026-03-01T02:00:00'].map((one) => [
    one,
    undefined,
  ]),
])('reads the moment %j', (given = '', time) => {
  const ms = momentOf(given, Date.parse('2026-03-04T12:00:00Z'));
  expect(ms === undefined ? ms : new Date(ms).toISOString()).toBe(time);
});
