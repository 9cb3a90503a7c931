/** Frames that are written in parts, compared with the format written as plainly as possible. */

import { crc32 } from 'node:zlib';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { encodeFrame, type FramePlace } from '../../../actors/raft/log-frame.ts';
import { encode } from '../../../src/wire/msgpack/schema.ts';
import { LogEntry } from '../../../src/wire/raft/log-entry.ts';

function numbers(...values: readonly number[]): Buffer {
  const bytes = Buffer.alloc(4 * values.length);
  for (const [at, value] of values.entries()) bytes.writeUInt32BE(value, 4 * at);
  return bytes;
}

function plainFrame(entries: readonly LogEntry[], { offset, number, salt }: FramePlace): Buffer {
  const records = entries
    .map((entry) => encode(LogEntry, entry))
    .flatMap((body) => [numbers(body.length, crc32(body)), Buffer.of(0), body]);
  const payload = Buffer.concat([...records, Buffer.of(0xff)]);
  let empty = 0;
  for (let at = (512 - ((offset + 24) % 512)) % 512; at < payload.length; at += 512) {
    const [first = 0, second] = payload.subarray(at, at + 512).filter((byte) => byte !== 0);
    if (second === undefined && (first & (first - 1)) === 0) empty += 1;
  }
  const header = numbers(0xf06d6246, payload.length, number, empty, crc32(payload));
  return Buffer.concat([header, numbers(crc32(header, salt)), payload]);
}

/** Zeros with a few set bits, so that sectors are empty, nearly empty, or neither. */
const data = fc
  .tuple(fc.constantFrom(0, 700, 16_384, 20_001), fc.array(fc.nat(), { maxLength: 30 }))
  .map(([length, places]) => {
    const bytes = Buffer.alloc(length);
    for (const place of length === 0 ? [] : places) bytes[place % length] = 1;
    return bytes;
  });

it('has the bytes of the format at every offset, and does not copy large entries', async () => {
  await fc.assert(
    fc.property(fc.array(data, { minLength: 1, maxLength: 4 }), fc.nat(2_000), (all, offset) => {
      const entries = all.map((Data, at) => LogEntry.of({ Index: at + 1, Term: 1, Data }));
      const place = { offset, number: 3, salt: 77 };
      const records = entries.map((entry) => ({ kind: 'entry', entry }) as const);
      const parts = encodeFrame(records, place);
      expect(Buffer.concat(parts).equals(plainFrame(entries, place))).toBe(true);
      for (const bytes of all) expect(parts.includes(bytes)).toBe(bytes.length >= 16_384);
    }),
  );
});
