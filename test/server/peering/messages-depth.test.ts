/** Goal: the limit of fields holds at every depth of a peer's message, whichever file describes that part. */

import { expect, it } from 'vitest';
import { textOf } from '../../../src/base/errors/text.ts';
import { readStreamMessage } from '../../../src/server/peering/messages.ts';
import { encodeMessage } from '../../../src/wire/protobuf.ts';
import { LENGTH } from '../../../src/wire/protobuf-writer.ts';

/** 5,000 empty fields, and the beginning of another. Only a decoder without a limit gets that far. */
const TOO_MANY = Buffer.alloc(10_001, Buffer.of(0x7a, 0));
const FIELD_NUMBERS = Array.from({ length: 15 }, (_, at) => at + 1);

/** Returns the error at this path of field numbers, and at each path below it that is decoded. */
function findRefusals(path: readonly number[]): readonly string[] {
  const bytes = path.reduceRight<Uint8Array>(
    (value, number) => encodeMessage([{ number, wire: LENGTH, value }]),
    TOO_MANY,
  );
  try {
    readStreamMessage(bytes);
    return [];
  } catch (error) {
    if (textOf(error).includes('where a number is expected')) return [];
    const below = FIELD_NUMBERS.flatMap((number) => findRefusals([...path, number]));
    return [`${path.join('.')}: ${textOf(error)}`, ...below];
  }
}

it('refuses too many fields in each nested message', () => {
  const refusals = findRefusals([]);
  expect(refusals.length).toBeGreaterThanOrEqual(10);
  expect(refusals.filter((text) => !text.endsWith(' fields'))).toEqual([]);
});
