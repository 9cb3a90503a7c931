/** Goal: a list of keys shows a folder exactly if the token may read a key in it. */

import { expect, it } from 'vitest';
import { isCut, shownItems, showsItem } from '../../../src/rpc/permits/key-lists.ts';
import { kvKeys } from '../../../src/state/store/read/kv.ts';
import { atOnce } from '../../../src/world/turns.ts';
import { AclStore, granted, withRules } from '../../acl/builders.ts';

function list() {
  const store = new AclStore();
  for (const key of ['a/1', 'a/2', 'b/1', 'c']) store.kv('set', key);
  return kvKeys(store.view, '', '/').result;
}

const ALL = 'key_prefix "" { policy = "read" }';

it.each([
  ['', []],
  ['key "c" { policy = "read" }', ['c']],
  ['key "a/2" { policy = "read" }', ['a/']],
  ['key "a/" { policy = "read" }', []],
  ['key_prefix "b/" { policy = "read" }', ['b/']],
  [`${ALL} key "c" { policy = "deny" }`, ['a/', 'b/']],
  [`${ALL} key "b/1" { policy = "deny" }`, ['a/', 'c']],
])('with [%s], the list is %j', (rules, items) => {
  expect([...atOnce(shownItems(withRules(rules), list()))]).toEqual(items);
});

it('asks for each key if the rights know nothing about prefixes', () => {
  expect([...atOnce(shownItems(granted('key:read b/1'), list()))]).toEqual(['b/']);
});

it.each([ALL, `${ALL} key "a/1" { policy = "deny" }`])(
  'keeps the list itself with [%s]',
  (rules) => {
    const keys = list();
    expect(atOnce(shownItems(withRules(rules), keys))).toBe(keys);
  },
);

it('searches no folder about which a prefix rule decides', () => {
  expect([ALL, ''].map((rules) => showsItem(withRules(rules), list(), 'a/'))).toEqual([
    true,
    false,
  ]);
});

it('tells a list with folders from a plain one', () => {
  expect([list(), ['a'], null].map(isCut)).toEqual([true, false, false]);
});
