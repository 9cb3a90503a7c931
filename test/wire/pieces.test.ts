import { expect, it } from 'vitest';
import { pushJoined } from '../../src/wire/pieces.ts';

it('keeps bytes that arrive singly in few pieces, and large pieces as they are', () => {
  const bytes = Buffer.from(Array.from({ length: 10_000 }, (_, at) => at % 251));
  const pieces: Buffer[] = [];
  for (const byte of bytes) pushJoined(pieces, Buffer.of(byte));
  expect(pieces).toHaveLength(3);
  expect(Buffer.concat(pieces).equals(bytes)).toBe(true);
  pushJoined(pieces, bytes);
  expect(pieces.at(-1)).toBe(bytes);
});
