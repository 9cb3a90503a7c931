/** Goal: a field with a value survives decoding and encoding; an empty one is dropped. */

import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { MsgpackAny } from '../../../src/wire/msgpack/reader.ts';
import {
  any,
  decode,
  decodeKeeping,
  encode,
  str,
  struct,
} from '../../../src/wire/msgpack/schema.ts';

const Inner = struct({ M: str }, { name: 'Inner' });
const Outer = struct({ Inner, M: str });

function again(value: MsgpackAny) {
  const names = new Set<string>();
  const kept = decodeKeeping(Outer, encode(any, value), names);
  return { names: [...names].sort(), value: decode(any, encode(Outer, { ...kept })) };
}

function isEmpty(value: unknown): boolean {
  if (Array.isArray(value)) return value.length === 0;
  return typeof value === 'object' && value !== null ? Object.values(value).every(isEmpty) : !value;
}

const { tree } = fc.letrec<{ tree: MsgpackAny }>((tie) => ({
  tree: fc.oneof(
    { maxDepth: 3 },
    fc.constantFrom(null, false, 0, '', true, 7, 'text', 1.5),
    fc.array(tie('tree'), { maxLength: 2 }),
    fc.dictionary(fc.constantFrom('a', 'b'), tie('tree'), { noNullPrototype: true }),
  ),
}));

it('keeps exactly the fields that have a value, also once the code of the struct is generated', async () => {
  const property = fc.property(tree, tree, (A, Z) => {
    const { names, value } = again({ A, Inner: { M: 'm', Z }, M: 'm' });
    expect(value).toEqual({
      ...(!isEmpty(A) && { A }),
      Inner: { M: 'm', ...(!isEmpty(Z) && { Z }) },
      M: 'm',
    });
    expect(names).toEqual([...(isEmpty(A) ? [] : ['A']), ...(isEmpty(Z) ? [] : ['Inner.Z'])]);
  });
  await fc.assert(property, { seed: 25, numRuns: 300 });
});

it('takes the default partition and the zero time as empty, and no other', () => {
  const Time = Buffer.from('01000000000000000000000000ffff', 'hex');
  expect(again({ SourcePartition: 'default', Meta: { Namespace: 'default' }, Time }).names).toEqual(
    [],
  );
  expect(again({ Mode: 'default', Partition: 'other' }).names).toEqual(['Mode', 'Partition']);
});

it('writes no field twice if a value was built from another struct', () => {
  const kept = decodeKeeping(Inner, encode(any, { Inner: { M: 'unknown there' } }));
  const bytes = encode(Outer, { ...kept, Inner: { M: 'own' } });
  expect(bytes).toEqual(encode(Outer, { M: '', Inner: { M: 'own' } }));
});
