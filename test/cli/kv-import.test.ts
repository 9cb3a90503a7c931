/** Goal: `kv import` accepts output of `kv export` and the HTTP API; it writes all keys or none. */

import { describe, expect, it } from 'vitest';
import { pairsToImport } from '../../src/cli/commands/kv-import.ts';

const DOOR = { key: 'office/door', value: Buffer.from('open'), flags: '0' };
const imported = (text: string, encoding: BufferEncoding = 'utf8') =>
  pairsToImport(Buffer.from(text, encoding));

it.each([
  [
    'kv export',
    '[\n\t{\n\t\t"key": "office/door",\n\t\t"flags": 0,\n\t\t"value": "b3Blbg=="\n\t}\n]\n',
  ],
  [
    'the HTTP API',
    '[{"LockIndex": 0, "Key": "office/door", "Flags": 0, "Value": "b3Blbg==", "CreateIndex": 9}]',
  ],
  ['an editor of Windows', '\ufeff[{"key": "office/door", "flags": 0, "value": "b3Blbg=="}]\r\n'],
])('accepts the output of %s', (_, text) => {
  expect(imported(text)).toEqual([DOOR]);
  expect(imported(text, 'utf16le')).toEqual([DOOR]);
});

it('keeps flags of 64 bits, and empty values', () => {
  expect(imported('[{"Key": "a", "Value": null, "Flags": 18446744073709551615}]')).toEqual([
    { key: 'a', value: Buffer.alloc(0), flags: '18446744073709551615' },
  ]);
});

describe('rejects before it writes anything', () => {
  it.each([
    [
      '[{"key": "a", "value": ""}, {"key": "office/door", "value": "open!"}]',
      'Error base 64 decoding value for key office/door: illegal base64 data',
    ],
    [
      '{"key": "office/door", "flags": 0, "value": "b3Blbg=="}',
      'Cannot unmarshal data: a list of keys is expected, as `kv export` writes it',
    ],
    ['[{"name": "a"}]', 'Cannot unmarshal data: entry 1 has no "key"'],
    ['[7]', 'Cannot unmarshal data: entry 1 is not an object'],
    [
      '[{"key": "a", "value": 7}]',
      'Cannot unmarshal data: the value of key a is not a text in base64',
    ],
    [
      '[{"key": "a", "flags": -1}]',
      'Cannot unmarshal data: the flags of key a are not a number of 64 bits',
    ],
    [
      '[{"key": "a"},\n]',
      "Cannot unmarshal data: At 2:1: invalid character ']' looking for beginning of value",
    ],
    ['', 'Cannot unmarshal data: At 1:1: unexpected end of JSON input'],
  ])('%s', (text, reason) => {
    expect(() => imported(text)).toThrow(reason);
  });
});
