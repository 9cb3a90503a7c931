/** An item whose JSON is too long to be composed at once is written in parts, with the same text. */

import { expect, it } from 'vitest';
import {
  type JsonOutput,
  list,
  longMap,
  map,
  nullable,
  object,
  omit,
  partsOf,
  sequence,
  shortTextOf,
  str,
  via,
} from '../../../src/model/json/output.ts';

interface Item {
  readonly Name: string;
  readonly Lists: readonly (readonly string[] | null)[] | null;
  readonly Meta: Readonly<Record<string, string>> | null;
  readonly None: string;
}

const itemJson = via(
  (item: Item | null) => item,
  nullable(
    object<Item>({ Name: str, Lists: list(list(str, 'null')), Meta: map(str), None: omit(str) }),
  ),
);

/** Each takes 60,000 characters in JSON. */
const TEXTS = Array.from({ length: 40 }, (_, at) => `${at}`.padEnd(10_000, '<'));
const SMALL: Item = { Name: 'small', Lists: [['a']], Meta: null, None: '' };
const LARGE: Item = {
  Name: 'large',
  Lists: [[], TEXTS, null, ['a']],
  Meta: Object.fromEntries(TEXTS.map((text, at) => [`key-${at}`, text])),
  None: '',
};

function expectParts<T>(output: JsonOutput<T>, value: T, whole: string): void {
  const parts = [...partsOf(output, value)];
  expect(parts.join('') === whole).toBe(true);
  expect(Math.max(...parts.map(({ length }) => length))).toBeLessThan(70_000);
}

it('a long item is written in parts, alone and among others', () => {
  expect(shortTextOf(itemJson, SMALL)).toBe(itemJson.text(SMALL));
  expect(shortTextOf(itemJson, LARGE)).toBeUndefined();
  expectParts(itemJson, LARGE, itemJson.text(LARGE));
  const items = [LARGE, SMALL, null, LARGE];
  expectParts(sequence(itemJson), items, list(itemJson).text(items));
  const named = { b: LARGE, a: SMALL, c: null };
  expectParts(longMap(itemJson), named, map(itemJson).text(named));
});

it('an error in an item is passed on, and does not limit later texts', () => {
  const failing = via((): string => {
    throw new Error('unreadable');
  }, str);
  expect(() => shortTextOf(failing, null)).toThrow('unreadable');
  expect(JSON.parse(itemJson.text(LARGE)).Lists[1]).toHaveLength(TEXTS.length);
});
