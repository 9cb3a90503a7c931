/** Lists of any length are encoded like slices, whatever produces their items. */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { CodecSteps } from '../../../src/wire/msgpack/codec.ts';
import { MsgpackReader } from '../../../src/wire/msgpack/reader.ts';
import { decode, encode, slice, str, struct, u64 } from '../../../src/wire/msgpack/schema.ts';
import { sequence } from '../../../src/wire/msgpack/sequence.ts';
import { MsgpackWriter } from '../../../src/wire/msgpack/writer.ts';

const Item = struct({ Name: str, Size: u64 });
const around = { After: str, Before: u64, Zero: str };
const Eager = struct({ List: slice(Item), ...around }, { omitEmpty: ['Zero'] });
const Long = struct({ List: sequence(Item), ...around }, { omitEmpty: ['Zero'] });

const items = fc.array(fc.record({ Name: fc.string(), Size: fc.maxSafeNat() }), { maxLength: 40 });
const values = fc.record({
  List: fc.option(items),
  After: fc.string(),
  Before: fc.maxSafeNat(),
  Zero: fc.constantFrom('', 'x'),
});

function stepsOf<T>({ steps }: { readonly steps?: CodecSteps<T> }): CodecSteps<T> {
  if (steps === undefined) throw new Error('encoded in one go');
  return steps;
}

function inSteps<T>(steps: Generator<undefined, T>): T {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

describe('a sequence', () => {
  it('has the bytes of a slice, in one go and in steps, with or without a known length', async () => {
    await fc.assert(
      fc.property(values, (value) => {
        const expected = encode(Eager, value);
        const { List } = value;
        const uncounted = { [Symbol.iterator]: () => (List ?? [])[Symbol.iterator]() };
        for (const list of [List, List && uncounted]) {
          const long = { ...value, List: list };
          expect(encode(Long, long).equals(expected)).toBe(true);
          const writer = new MsgpackWriter();
          inSteps(stepsOf(Long).encode(writer, long));
          expect(writer.finish().equals(expected)).toBe(true);
        }
      }),
    );
  });

  it('is decoded like a slice, in one go and in steps, repeatedly', async () => {
    await fc.assert(
      fc.property(values, (value) => {
        const bytes = encode(Eager, value);
        expect(decode(Long, bytes)).toEqual(value);
        const reader = new MsgpackReader(bytes);
        const { List, ...others } = inSteps(stepsOf(Long).decode(reader));
        expect(reader.atEnd).toBe(true);
        expect({ List: List && [...List], ...others }).toEqual(value);
        expect(List && [...List]).toEqual(value.List);
        expect(List?.length).toBe(value.List?.length);
      }),
    );
  });

  it('reports an invalid item during the iteration', () => {
    const bytes = encode(struct({ List: slice(str) }), { List: ['no item'] });
    const { List } = inSteps(stepsOf(Long).decode(new MsgpackReader(bytes)));
    expect(() => [...(List ?? [])]).toThrow(/expected/);
  });
});
