/** The operator's exclusions and erasures: what they are about, and how they are stored. */

import { describe, expect, it } from 'vitest';
import * as rules from '../../../src/server/history/rules.ts';
import { systemMetadataTable } from '../../../src/state/store/tables.ts';
import { writeRecord } from '../../support/raw-rows.ts';
import { rule, T0, version, withheld } from './builders.ts';
import { TestServer } from './server.ts';

const storedAt = ({ view }: TestServer) =>
  rules.rulesIn(view).toSorted((a, b) => a.through - b.through);
const config = (name: string) => rule(name, 5, { kind: 'config' });

it.each([
  [rule('a', 5), 'key', 'a', true],
  [rule('a', 5), 'lock', 'a', true],
  [rule('a', 5), 'key', 'A', false],
  [rule('a', 5), 'key', 'ab', false],
  [rule('a', 5), 'node', 'a', false],
  [rule('a', 5), 'config', 'a', false],
  [rule('a', 5, { isPrefix: true }), 'key', 'ab', true],
  [rule('a', 5, { isPrefix: true }), 'key', 'ba', false],
  [config('mesh/Mesh'), 'config', 'Mesh/mesh', true],
  [config('mesh/mesh'), 'config', 'mesh/other', false],
  [config('mesh/mesh'), 'key', 'mesh/mesh', false],
  [config('Service-Intentions/Db'), 'intention', 'web -> dB', true],
  [config('service-intentions/db'), 'intention', 'db -> mydb', false],
  [config('service-defaults/db'), 'intention', 'web -> db', false],
  [config('x/service-intentions/db'), 'intention', 'web -> db', false],
  [rule('service-intentions/db', 5), 'intention', 'web -> db', false],
])('the rule %j erases the %s %s: %s', (one, kind, name, erases) => {
  expect(rules.erasedThrough([one], kind, name)).toBe(erases ? 5 : -1);
});

it('erases up to the latest of several rules', () => {
  expect(rules.erasedThrough([rule('a', 3), rule('a', 7), rule('a', 5)], 'key', 'a')).toBe(7);
});

it.each([
  [version('v', 5, { Flags: 2n }), version(null, 5, { Flags: 2n, Withheld: 'erased' })],
  [version('v', 6), version('v', 6)],
  [withheld('secret', 5), withheld('secret', 5)],
  [null, null],
])('shows version number %# without its value if that is erased', (given, shown) => {
  expect(rules.unlessErased(given, 5)).toEqual(shown);
});

it('excludes the keys below a prefix only while the exclusion lasts', () => {
  const all = [
    rule('was/', 1, { excluded: 9 }),
    rule('erased/', 1),
    rule('is/', 1, { excluded: 'now' }),
  ];
  const keys = ['was/a', 'erased/a', 'is/a', 'this/is/'];
  expect(keys.filter((key) => rules.isExcluded(all, key))).toEqual(['is/a']);
});

it('has a digest that differs with the rules, and none without', () => {
  expect(rules.digestOf([])).toBe('');
  expect(rules.digestOf([rule('a', 1)])).toMatch(/^[0-9a-f]{32}$/);
  expect(rules.digestOf([rule('a', 1)])).not.toBe(rules.digestOf([rule('a', 2)]));
});

describe('storing', () => {
  it('keeps one row for each object, and apart from it one for an exclusion', async () => {
    const server = new TestServer();
    await writeRecord(server.raftApply, 'other-row', {});
    await server.rule('erase', 'a');
    await server.rule('erase', 'a');
    await server.rule('erase', 'a', { Kind: 'config' });
    await server.rule('exclude', 'a');
    await server.rule('erase', 'a', { IsPrefix: true });
    const [excluded, erased] = [
      rule('a', 4, { isPrefix: true, excluded: 'now' }),
      rule('a', 5, { isPrefix: true }),
    ];
    const others = [rule('a', 2), rule('a', 3, { kind: 'config' })];
    expect(storedAt(server)).toEqual([...others, excluded, erased]);
    await server.rule('include', 'a');
    expect(storedAt(server)).toEqual([
      ...others,
      erased,
      rule('a', 6, { isPrefix: true, excluded: T0 }),
    ]);
    expect(server.view.scan(systemMetadataTable, 'history-rule-')).toHaveLength(
      rules.rulesIn(server.view).length,
    );
  });

  it('takes a row that cannot be read for a rule that excludes and erases all keys', async () => {
    const server = new TestServer();
    await writeRecord(server.raftApply, 'history-rule-x', { kind: 'key' });
    expect(rules.isExcluded(storedAt(server), 'any')).toBe(true);
    expect(rules.erasedThrough(storedAt(server), 'key', 'any')).toBe(Number.MAX_SAFE_INTEGER);
  });

  it.each([
    ['erase', 'acl', false],
    ['erase', 'config', true],
    ['exclude', 'key', false],
    ['exclude', 'config', true],
    ['exclude', 'config', false],
    ['include', 'key', false],
    ['excluded', 'key', true],
    ['unexclude', 'key', true],
    ['', 'key', true],
  ])('refuses to %j a %s with IsPrefix %s', async (op, Kind, IsPrefix) => {
    await expect(new TestServer().rule(op, 'a', { Kind, IsPrefix })).rejects.toThrow(
      'invalid rule for the history: unknown operation or kind',
    );
  });

  it('refuses a name of more than 2,048 characters', async () => {
    const server = new TestServer();
    await server.rule('erase', 'x'.repeat(2_048));
    await expect(server.rule('erase', 'x'.repeat(2_049))).rejects.toThrow(
      'invalid rule for the history: a name may have 2048 characters',
    );
  });

  it('refuses to end an exclusion that there is not', async () => {
    const server = new TestServer();
    await server.rule('exclude', 'other');
    await server.rule('erase', 'a', { IsPrefix: true });
    await expect(server.rule('include', 'a')).rejects.toThrow(
      'invalid rule for the history: this prefix is not excluded',
    );
  });

  it('refuses a 65th exclusion, and nothing else then', async () => {
    const server = new TestServer();
    for (let at = 0; at < 64; at++) await server.rule('exclude', `${at}/`);
    await expect(server.rule('exclude', 'more/')).rejects.toThrow(
      'invalid rule for the history: at most 64 prefixes can be excluded: use shorter ones',
    );
    await server.rule('exclude', '0/');
    await server.rule('erase', 'more/');
    expect(storedAt(server)).toHaveLength(65);
  });

  it('forgets the oldest erasure beyond 256 rules, but no exclusion', async () => {
    const server = new TestServer();
    await server.rule('exclude', 'kept/');
    for (let at = 1; at < 255; at++)
      await writeRecord(server.raftApply, `history-rule-${at}`, rule('filler', 1_000));
    const names = () =>
      storedAt(server)
        .map(({ name }) => name)
        .filter((name) => name !== 'filler');
    await server.rule('erase', 'first');
    expect(names()).toEqual(['kept/', 'first']);
    await server.rule('erase', 'first');
    expect(names()).toEqual(['kept/', 'first']);
    await server.rule('erase', 'second');
    expect(names()).toEqual(['kept/', 'second']);
  });
});
