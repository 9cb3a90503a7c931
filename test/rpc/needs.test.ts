/** Goal: lists lose the rows that a token may not see, and no row is checked more often than needed. */

import { describe, expect, it } from 'vitest';
import type { Authorizer } from '../../src/acl/authorizer.ts';
import { ItemMemo, itemMemoOf, withItemMemo } from '../../src/base/item-memo.ts';
import { MEMOIZED_BYTES, startMemoizing } from '../../src/base/memoize.ts';
import { rowsOf } from '../../src/rpc/needs.ts';
import type { Sequence } from '../../src/wire/msgpack/sequence.ts';
import { atOnce } from '../../src/world/turns.ts';
import { granted } from '../acl/builders.ts';

interface Reply {
  readonly Keys: Sequence<string> | null;
  readonly Index: number;
}

const keys = (count: number) => Array.from({ length: count }, (_, at) => `k${at}`);
const reading = (names: readonly string[]) => granted(...names.map((name) => `key:read ${name}`));

function filter(passAll?: () => boolean | undefined) {
  const checked: string[] = [];
  const passes = (may: Authorizer, key: string) =>
    checked.push(key) > 0 && may.allows('key:read', key);
  const shown = rowsOf<null, Reply, 'Keys'>('Keys', passes, passAll);
  const run = (reply: Reply, may: Authorizer): Reply => {
    const result = shown(reply, may, null);
    return 'next' in result ? atOnce(result) : result;
  };
  const rows = (Keys: Reply['Keys'], may: Authorizer) => run({ Keys, Index: 7 }, may).Keys;
  return { checked, shown, run, rows };
}

it.each([2, 5, 20])('of %i rows, only the readable ones stay', (count) => {
  const reply = { Keys: keys(count), Index: 7 };
  expect(filter().run(reply, reading(['k1']))).toEqual({ Keys: ['k1'], Index: 7 });
  expect(filter().run(reply, reading(reply.Keys))).toBe(reply);
});

it('nil stays nil', () => {
  expect(filter().rows(null, granted())).toBeNull();
});

it('up to four readable rows pass without steps', () => {
  const inSteps = (count: number) =>
    'next' in filter().shown({ Keys: keys(count), Index: 7 }, reading(keys(count)), null);
  expect([4, 5].map(inSteps)).toEqual([false, true]);
});

it.each([
  [true, ['k0']],
  [false, []],
  [undefined, []],
])('if all rows are said to pass: %s, the list is %j', (passAll, left) => {
  expect(filter(() => passAll).rows(['k0'], granted())).toEqual(left);
});

it('rows that are generated are filtered while they are read', () => {
  const { rows, checked } = filter();
  const generated = { [Symbol.iterator]: () => keys(4).values() };
  const left = rows(generated, reading(['k1', 'k3']));
  expect(checked).toEqual(['k0', 'k1']);
  expect([...(left ?? [])]).toEqual(['k1', 'k3']);
  expect(rows(generated, granted())).toEqual([]);
});

it('a cached list is filtered once for the same rights, and the result counts as memory', () => {
  const { rows, checked } = filter();
  const [list, may, bytes] = [keys(5), reading(['k1', 'k2']), [] as number[]];
  startMemoizing(list, (more) => bytes.push(more) > 0);
  expect([rows(list, may), rows(list, may)]).toEqual([list.slice(1, 3), list.slice(1, 3)]);
  expect([checked.length, bytes]).toEqual([5, [MEMOIZED_BYTES + 16]]);
  expect(rows(list, reading(['k4']))).toEqual(['k4']);
});

describe('a list that is kept up to date', () => {
  function followed() {
    const used = { bytes: 0 };
    const memo = new ItemMemo((more) => {
      used.bytes += more;
      return true;
    });
    return { used, memo, version: (list: string[]) => withItemMemo(list, memo), ...filter() };
  }

  it('has only its new rows checked, for the same rights', () => {
    const { rows, checked, version, memo, used } = followed();
    const may = reading(['k1', 'new']);
    expect(rows(version(keys(20)), may)).toEqual(['k1']);
    checked.length = 0;
    const left = rows(version([...keys(18), 'new']), may);
    expect([left, checked, used.bytes]).toEqual([['k1', 'new'], ['new'], 19 * 40]);
    expect(itemMemoOf(left ?? [])).toBe(memo);
    expect(rows(version(keys(20)), reading(['k2']))).toEqual(['k2']);
  });

  it('is passed on as it is once its hidden rows are gone', () => {
    const { rows, version } = followed();
    const [may, list] = [reading(keys(20)), version(keys(20))];
    expect(rows(version(keys(21)), may)).toEqual(keys(20));
    expect(rows(list, may)).toBe(list);
  });

  it.each([
    [16, 32],
    [17, 17],
  ])('with %i rows takes %i checks in two reads', (count, checks) => {
    const { rows, checked, version } = followed();
    const may = granted();
    for (let read = 0; read < 2; read += 1) rows(version(keys(count)), may);
    expect(checked).toHaveLength(checks);
  });
});
