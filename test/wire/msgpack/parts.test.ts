/** Large values are passed on as they are, and the bytes are those of a writer that copies them. */

import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { MsgpackWriter, written, writtenParts } from '../../../src/wire/msgpack/writer.ts';

const LARGE = 16 * 1024;
const lengths = fc.array(fc.constantFrom(0, 1, 30, 5_000, LARGE - 1, LARGE, 70_000), {
  maxLength: 8,
});

it('writes the same bytes whole and in parts, and later messages leave them unchanged', async () => {
  await fc.assert(
    fc.property(lengths, fc.boolean(), (sizes, isRaw) => {
      const values = sizes.map((size, at) => Buffer.alloc(size, at + 1));
      const write = (writer: MsgpackWriter): void => {
        for (const value of values) isRaw ? writer.raw(value) : writer.bytes(value);
      };
      const copying = new MsgpackWriter();
      write(copying);
      const [parts, whole] = [writtenParts(write), written(write)];
      written((writer) => writer.raw(Buffer.alloc(3_000, 0xee)));
      expect(Buffer.concat(parts).equals(copying.finish())).toBe(true);
      expect(whole.equals(copying.finish())).toBe(true);
      for (const value of values) expect(parts.includes(value)).toBe(value.length >= LARGE);
    }),
  );
});
