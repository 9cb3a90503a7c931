/** A value is checked against the limits of its description, and the refusal names field and limit. */

import { expect, it } from 'vitest';
import { DirEntry, KVSRequest } from '../../../src/model/kv/kv.ts';
import { TxnOp, TxnRequest } from '../../../src/model/kv/txn.ts';
import {
  freeMap,
  listOf,
  mapOf,
  orNull,
  shortText,
  storedRecord,
} from '../../../src/model/limits/limits.ts';
import { limitViolation } from '../../../src/model/limits/violation.ts';
import { field, optional, record } from '../../../src/model/record.ts';
import type { MsgpackAny } from '../../../src/wire/msgpack/reader.ts';
import { any, bytes, i64, map, pointer, slice, str } from '../../../src/wire/msgpack/schema.ts';

const Part = storedRecord('Part', { Name: optional(shortText), Port: i64 });
const Whole = storedRecord('Whole', {
  Parts: listOf(Part, 2),
  ByKey: field(mapOf(orNull(Part), 2), { since: '1.10' }),
  Config: freeMap,
});

const text = (length: number) => 'a'.repeat(length);
const nested = (depth: number): MsgpackAny => (depth === 0 ? 1 : [nested(depth - 1)]);
const LONG = 'is too long: it has 1025 characters, and may have at most 1024';

it.each([
  [{}],
  [{ Parts: [{ Name: text(1024) }, {}], ByKey: { [text(1024)]: null, b: {} } }],
  [{ Config: { a: nested(31), b: text(1_048_576), c: null, d: true } }],
  [{ Config: { a: Array(8_191).fill(0) } }],
])('accepts what is within the limits (%#)', (value) => {
  expect(limitViolation(Whole, value)).toBeNull();
});

it.each([
  [`Parts[1].Name ${LONG}`, { Parts: [{}, { Name: text(1025) }] }],
  ['Parts is too long: it has 3 items, and may have at most 2', { Parts: [{}, {}, {}] }],
  ['ByKey is too long: it has 3 keys, and may have at most 2', { ByKey: { a: {}, b: {}, c: {} } }],
  [`ByKey has a key that ${LONG}`, { ByKey: { [text(1025)]: null } }],
  [`ByKey["${text(64)}…"].Name ${LONG}`, { ByKey: { [text(65)]: { Name: text(1025) } } }],
  ['Config is nested too deeply: it may have at most 32 levels', { Config: { a: nested(32) } }],
  ['Config is too large: it may have at most 8192 values', { Config: { a: Array(8_192).fill(0) } }],
  [`Config["a"][0] has a key that ${LONG}`, { Config: { a: [{ [text(1025)]: 1 }] } }],
  [
    'Config["a"] is too long: it has 1048577 characters, and may have at most 1048576',
    { Config: { a: text(1_048_577) } },
  ],
])('says: %s', (words, value) => {
  expect(limitViolation(Whole, value)).toBe(words);
});

it('checks the records within a request, unless it only reads or deletes', () => {
  const DirEnt = DirEntry.of({ Key: text(65_537) });
  const words = 'Key is too long: it has 65537 characters, and may have at most 65536';
  const ofKey = (Op: string) => limitViolation(KVSRequest, KVSRequest.of({ Op, DirEnt }));
  expect(['set', 'cas', 'lock', 'unlock', 'delete'].map(ofKey)).toEqual([
    ...[words, words, words],
    ...[null, null],
  ]);
  const Ops = ['get', 'delete', 'set'].map((Verb) => TxnOp.of({ KV: { Verb, DirEnt } }));
  expect(limitViolation(TxnRequest, TxnRequest.of({ Ops }))).toBe(`Ops[2].${words}`);
});

/** Only the check of types reads this: a field that can grow does not compile without a limit. */
void (() => [
  // @ts-expect-error: a text
  storedRecord('R', { A: optional(str) }),
  // @ts-expect-error: bytes
  storedRecord('R', { A: bytes }),
  // @ts-expect-error: a list
  storedRecord('R', { A: slice(shortText) }),
  // @ts-expect-error: the items of a list
  storedRecord('R', { A: listOf(str, 1) }),
  // @ts-expect-error: a map
  storedRecord('R', { A: map(i64) }),
  // @ts-expect-error: a free-form value
  storedRecord('R', { A: any }),
  // @ts-expect-error: a record without limits
  storedRecord('R', { A: pointer(record('S', { B: str })) }),
]);
