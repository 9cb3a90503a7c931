import { crc32 } from 'node:zlib';
import * as fc from 'fast-check';
import { it } from 'vitest';
import { joinCrc32 } from '../../src/wire/crc32-join.ts';

it('gives the checksum of the joined bytes', async () => {
  const bytes = fc.uint8Array({ minLength: 1 });
  const property = fc.property(bytes, bytes, fc.nat(300_000), (first, filling, length) => {
    const second = Buffer.alloc(length, filling);
    return joinCrc32(crc32(first), crc32(second), length) === crc32(Buffer.concat([first, second]));
  });
  await fc.assert(property, { seed: 1, numRuns: 50 });
});
