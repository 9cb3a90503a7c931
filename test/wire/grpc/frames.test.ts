import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { framed, MessageReader } from '../../../src/wire/grpc/frames.ts';

const BYTES_MAX = 100;

it('reads the same messages however their bytes are divided', async () => {
  const message = fc.uint8Array({ maxLength: BYTES_MAX });
  await fc.assert(
    fc.property(fc.array(message), fc.array(fc.nat(), { maxLength: 20 }), (messages, cuts) => {
      const bytes = Buffer.concat(messages.map((one) => framed(one)));
      const ends = [...cuts.map((cut) => cut % (bytes.length + 1)), bytes.length];
      const reader = new MessageReader(BYTES_MAX);
      let start = 0;
      const read = ends
        .sort((a, b) => a - b)
        .flatMap((end) => {
          const chunk = bytes.subarray(start, end);
          start = end;
          return reader.feed(chunk);
        });
      expect(read.map((one) => [...one])).toEqual(messages.map((one) => [...one]));
    }),
  );
});

it('refuses a message that is too long before it has arrived, and a compressed one', () => {
  const long = framed(new Uint8Array(BYTES_MAX + 1)).subarray(0, 5);
  expect(() => new MessageReader(BYTES_MAX).feed(long)).toThrow('larger than max (101 vs. 100)');
  const compressed = Buffer.from([1, 0, 0, 0, 0]);
  expect(() => new MessageReader(BYTES_MAX).feed(compressed)).toThrow('Decompressor');
});
