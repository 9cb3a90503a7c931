/** Goal: the settings of an auth method are read as leniently as by Consul, and never ignored. */

import { expect, it } from 'vitest';
import { readConfig, seconds, text, textMap, texts } from '../../../src/acl/login/config.ts';
import type { MsgpackAny } from '../../../src/wire/msgpack/reader.ts';
import { loginRefusal } from './provider.ts';

type Name = 'Text' | 'Texts' | 'Map' | 'Time';

const read = (config: Record<string, MsgpackAny> | null) =>
  readConfig(config, { Text: text, Texts: texts, Map: textMap, Time: seconds });

it.each([null, { Text: null, Texts: null, Map: null, Time: null }])('%j sets nothing', (config) => {
  expect(read(config)).toEqual({ Text: '', Texts: [], Map: new Map(), Time: 0 });
});

it.each<[Name, MsgpackAny, unknown]>([
  ['Text', 'a', 'a'],
  ['Text', Buffer.from('ä'), 'ä'],
  ['Text', 12, '12'],
  ['Text', 12n, '12'],
  ['Texts', 'a', ['a']],
  ['Texts', ['a', 2], ['a', '2']],
  ['Map', { a: 'b', c: 1 }, new Map(Object.entries({ a: 'b', c: '1' }))],
  ['Time', 2e9, 2],
  ['Time', '-1000000000', -1],
  ['Time', '1m30s', 90],
])('%s may be given as %o, in any letter case', (name, given, value) => {
  expect(read({ [name.toUpperCase()]: given })[name]).toEqual(value);
});

it.each<[Name, MsgpackAny]>([
  ['Text', true],
  ['Text', ['a']],
  ['Texts', ['a', {}]],
  ['Map', 'a'],
  ['Map', ['a']],
  ['Map', Buffer.from('a')],
  ['Map', { a: 'b', c: true }],
  ['Time', 'x1'],
  ['Time', '1x'],
  ['Time', true],
])('%s is refused as %o', async (name, given) => {
  expect(await loginRefusal(() => read({ [name]: given }))).toBe(
    `error decoding config: 1 error(s) decoding:\n\n* '${name}' has a value of another type`,
  );
});

it('names all faults at once, and the unknown keys in order', async () => {
  expect(await loginRefusal(() => read({ z: 1, text: true, a: null }))).toBe(
    'error decoding config: 2 error(s) decoding:\n\n' +
      "* 'Text' has a value of another type\n* '' has invalid keys: a, z",
  );
});
