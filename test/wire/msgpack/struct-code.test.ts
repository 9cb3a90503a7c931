// The generated code of a struct gives the same results as the loops that it replaces.

import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import {
  any,
  encode,
  slice,
  str,
  struct,
  tryDecode,
  u16,
} from '../../../src/wire/msgpack/schema.ts';
import { USES_BEFORE_CODE } from '../../../src/wire/msgpack/struct-code.ts';
import { written } from '../../../src/wire/msgpack/writer.ts';

const ODD = 'a "name"\\';

const fresh = () =>
  struct({ Port: u16, Name: str, Tags: slice(str), [ODD]: str }, { omitEmpty: ['Name', 'Tags'] });

const used = fresh();
for (let use = 0; use < USES_BEFORE_CODE; use++) tryDecode(used, encode(used, used.zero()));

const text = fc.constantFrom('', 'a', 'ü');
const tags = fc.option(fc.array(text, { maxLength: 2 }));

it('writes the same bytes', async () => {
  const record = fc.record({ Port: fc.nat(65_535), Name: text, Tags: tags, [ODD]: text });
  const property = fc.property(record, (value) => {
    expect(encode(used, value)).toEqual(encode(fresh(), value));
  });
  await fc.assert(property, { seed: 1 });
});

it('reads the same from keys that are missing, repeated, unknown, unsorted or cut off', async () => {
  const entry = fc.oneof(
    fc.tuple(fc.constant('Port'), fc.nat(70_000)),
    fc.tuple(fc.constantFrom('Name', ODD, 'Other', 'Names'), fc.option(text)),
    fc.tuple(fc.constant('Tags'), tags),
  );
  const property = fc.property(fc.array(entry, { maxLength: 6 }), fc.nat(9), (entries, cut) => {
    const whole = written((writer) => {
      writer.mapHeader(entries.length);
      for (const pair of entries) for (const value of pair) any.encode(writer, value);
      // What follows the map must not be taken for one of its keys.
      writer.string('Tags');
      writer.nil();
    });
    const bytes = whole.subarray(0, whole.length - cut);
    expect(JSON.stringify(tryDecode(used, bytes))).toBe(JSON.stringify(tryDecode(fresh(), bytes)));
  });
  await fc.assert(property, { seed: 1, numRuns: 1_000 });
});
