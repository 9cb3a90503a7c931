/** Which records get onto a page, and how those that would crowd out the rest are folded. */

import { describe, expect, it } from 'vitest';
import { HISTORY_KINDS, HistoryQuery, StoredChange } from '../../../src/model/history/change.ts';
import type { Rule } from '../../../src/server/history/rules.ts';
import { kindsOf, Selection, withoutFlaps } from '../../../src/server/history/selection.ts';
import { NO_AUTHOR } from '../../../src/state/fsm/trailer.ts';
import {
  ANYBODY,
  blockOf,
  DEPLOY,
  MIB,
  numbered,
  position,
  readerWith,
  rule,
  type TestRecord,
  textIn,
  version,
} from './builders.ts';

type Asked = Partial<HistoryQuery>;

function selectionOf(asked: Asked, reader = ANYBODY, rules: readonly Rule[] = []) {
  return new Selection(
    HistoryQuery.of({ Limit: 100, Values: true, ...asked }),
    reader,
    rules,
    'one',
  );
}

function pageOf(records: readonly TestRecord[], asked: Asked = {}, reader = ANYBODY) {
  const selection = selectionOf(asked, reader);
  selection.search(blockOf(records).bytes, false);
  return selection.page();
}

const namesOf = (...given: Parameters<typeof pageOf>) =>
  pageOf(...given)
    .Changes.map(({ Name }) => Name)
    .reverse();

it.each([
  [{}, HISTORY_KINDS.filter((kind) => !['lock', 'session', 'login'].includes(kind))],
  [{ All: true }, HISTORY_KINDS],
  [{ Name: 'a' }, HISTORY_KINDS],
  [{ Kinds: ['key', 'login'] }, ['key', 'login']],
  [{ Kinds: ['key'], Prefix: 'a/' }, ['key', 'lock']],
  [{ Kinds: ['key'], All: true }, ['key', 'lock']],
  [{ Kinds: ['key'], Name: 'a' }, ['key', 'lock']],
  [{ Kinds: ['acl'], All: true }, ['acl']],
])('the query %j asks for its kinds', (asked, kinds) => {
  expect([...kindsOf(HistoryQuery.of(asked))]).toEqual(kinds);
});

it.each([
  [{}, true],
  [{ SinceMs: 19 }, true],
  [{ SinceMs: 20 }, false],
  [{ Index: 4 }, false],
  [{ Index: 5 }, true],
  [{ Index: 7 }, true],
  [{ Index: 8 }, false],
  [{ Before: position(10, 5) }, false],
  [{ Before: position(10, 5, 1) }, true],
])('a file from 10 to 20 ms with the writes 5 to 7 concerns %j: %s', (asked, concerns) => {
  expect(selectionOf(asked).concerns(blockOf([{ at: [10, 5] }, { at: [20, 7] }]))).toBe(concerns);
});

describe('a search', () => {
  const WRITES: readonly TestRecord[] = [
    { at: [10, 1], Name: 'a' },
    { at: [20, 2, 1], Name: 'b' },
    { at: [20, 2, 2], Name: 'c' },
    { at: [30, 3], Name: 'd', Kind: 'acl' },
  ];
  it.each([
    [{ SinceMs: 19 }, 'bcd'],
    [{ SinceMs: 20 }, 'd'],
    [{ Before: position(20, 2, 2) }, 'ab'],
    [{ Index: 2 }, 'bc'],
    [{ Index: 2, Part: 1 }, 'b'],
    [{ Kinds: ['acl'] }, 'd'],
  ])('for %j finds %s', (asked, names) => expect(namesOf(WRITES, asked)).toEqual([...names]));

  const NAMED = [
    { Name: 'web' },
    { Name: 'Web/a', Kind: 'lock' },
    { Name: 'Service-defaults/WEB', Kind: 'config' },
    { Name: 'n1/web', Kind: 'service', Node: 'N1', Service: 'api' },
    { Name: 'web -> db', Kind: 'intention', Node: 'web', Service: 'db' },
    { Name: 'policy/web', Kind: 'acl' },
  ].map((one, at): TestRecord => ({ at: [1, at + 1], ...one }));
  it.each([
    [{ Name: 'web' }, ['web', 'Service-defaults/WEB', 'web -> db']],
    [{ Name: 'WEB' }, ['Service-defaults/WEB', 'web -> db']],
    [{ Name: 'Web/a' }, ['Web/a']],
    [{ Name: 'web/a' }, []],
    [{ Name: 'n1' }, ['n1/web']],
    [{ Name: 'api' }, ['n1/web']],
    [{ Name: 'service-defaults/web' }, ['Service-defaults/WEB']],
    [{ Name: 'service-intentions/db' }, ['web -> db']],
    [{ Name: 'service-intentions/api' }, []],
    [{ Prefix: 'We', All: true }, ['Web/a', 'web -> db']],
    [{ Prefix: 'service-' }, ['Service-defaults/WEB']],
    [{ Prefix: 'service-', Name: 'web' }, ['Service-defaults/WEB']],
  ])('for %j finds %j: only keys have a case', (asked, names) => {
    expect(namesOf(NAMED, asked)).toEqual(names);
  });

  it.each([
    ['dEPLOY', 'ac'],
    ['Depl', ''],
    ['aBCD', 'ac'],
    ['abc', ''],
    ['1234', ''],
    ['ci', 'b'],
  ])('by %s finds %j', (By, names) => {
    const other = { ...DEPLOY, Token: 'ffff', TokenName: 'ci' };
    const records = [DEPLOY, other, DEPLOY].map(
      (author, at): TestRecord => ({ at: [1, at + 1], Name: 'abc'[at] ?? '', author }),
    );
    expect(namesOf(records, { By })).toEqual([...names]);
  });

  it('finds only what the reader may see, and not by an author that is hidden from it', () => {
    const reader = readerWith('key "b" { policy = "read" }');
    expect(pageOf(WRITES, {}, reader).Changes).toMatchObject([
      { Name: 'b', Author: { By: 'caller', Token: '' } },
    ]);
    expect(namesOf(WRITES, { By: 'deploy' }, reader)).toEqual([]);
  });
});

describe('a change', () => {
  const values = { Old: version('old', 3), New: version('new', 5, { Flags: 2n }) };

  it('has all that its record has', () => {
    expect(pageOf([{ at: [9, 5, 1], isApproximate: true, ...values }]).Changes).toEqual([
      StoredChange.of({
        ...{ ...position(9, 5, 1), Kind: 'key', Name: 'a', Action: 'changed' },
        ...{ Author: DEPLOY, TimeIsApproximate: true, ...values },
      }),
    ]);
  });

  it('has its values only if they are asked for, and then as copies', () => {
    expect(pageOf([{ at: [9, 5], ...values }], { Values: false }).Changes).toMatchObject([
      { Old: version(null, 3), New: version(null, 5, { Flags: 2n }) },
    ]);
    const [selection, { bytes }] = [selectionOf({}), blockOf([{ at: [9, 5], ...values }])];
    selection.search(bytes, false);
    bytes.fill(0);
    expect(selection.page().Changes).toMatchObject([values]);
  });

  it('that was observed names the server that saw it, and no author', () => {
    const copied = { ...NO_AUTHOR, From: 'two' };
    expect(
      pageOf([
        { at: [1], Kind: 'link' },
        { at: [2], Kind: 'link', author: copied },
      ]).Changes,
    ).toMatchObject([
      { SeenBy: 'two', Author: NO_AUTHOR },
      { SeenBy: 'one', Author: NO_AUTHOR },
    ]);
  });

  it.each([
    [[rule('a', 3)], false, ['<erased>', 'new']],
    [[rule('a', 5)], false, ['<erased>', '<erased>']],
    [[rule('a', 0)], true, ['<erased>', '<erased>']],
    [[rule('b', 9)], true, ['old', 'new']],
  ])(
    'under %j, of a former log: %s, shows %j before the files are erased',
    (rules, isFormer, shown) => {
      const selection = selectionOf({}, ANYBODY, rules);
      selection.search(blockOf([{ at: [9, 5], ...values }]).bytes, isFormer);
      const [change] = selection.page().Changes;
      expect([textIn(change?.Old), textIn(change?.New), change?.IsOfFormerLog]).toEqual([
        ...shown,
        isFormer,
      ]);
    },
  );

  it('of a former log has no ID by which it is found', () => {
    const selection = selectionOf({ Index: 5 });
    selection.search(blockOf([{ at: [9, 5] }]).bytes, true);
    expect(selection.page().Changes).toEqual([]);
  });
});

describe('a write of many changes', () => {
  const parts = (count: number, more: (at: number) => Partial<TestRecord> = () => ({})) =>
    numbered(
      count,
      (at): TestRecord => ({
        at: [9, 5, at + 1],
        Name: `app/db/key${at}`,
        Action: 'deleted',
        ...more(at),
      }),
    );

  it('is one line from eleven on, without what belongs to only one of them', () => {
    expect(pageOf(parts(10)).Changes.map(({ Count }) => Count)).toEqual(Array(10).fill(0));
    const own = { Text: 't', Node: 'n', Service: 's', Old: version('v'), New: version('v') };
    expect(pageOf(parts(11, () => own)).Changes).toEqual([
      StoredChange.of({
        ...position(9, 5),
        Kind: 'key',
        Name: 'app/db/',
        Action: 'deleted',
        Author: DEPLOY,
        Count: 11,
      }),
    ]);
  });

  it.each([
    [{ Name: 'app/dc/key0' }, { Name: 'app/', Action: 'deleted' }],
    [{ Name: 'app/db' }, { Name: 'app/' }],
    [{ Name: 'other' }, { Name: '' }],
    [{ Action: 'created' }, { Name: 'app/db/', Action: 'changed' }],
  ])('with one change of %j is summed up as %j', (odd, summary) => {
    expect(pageOf(parts(30, (at) => (at === 0 ? odd : {}))).Changes).toMatchObject([
      { ...summary, Count: 30 },
    ]);
  });

  it('is folded for each kind by itself, and in its place among the others', () => {
    const records: TestRecord[] = [
      { at: [8, 4] },
      ...parts(12, (at) => (at === 11 ? { Kind: 'acl' } : {})),
      { at: [9, 6] },
    ];
    expect(pageOf(records).Changes.map(({ Index, Count }) => [Index, Count])).toEqual([
      [6, 0],
      [5, 0],
      [5, 11],
      [4, 0],
    ]);
  });

  it('is not folded with -all, and neither are events of one moment', () => {
    expect(pageOf(parts(11), { All: true }).Changes).toHaveLength(11);
    expect(pageOf(parts(11, (at) => ({ at: [9, 0, at + 1] }))).Changes).toHaveLength(11);
  });

  it.each([
    [{}, 5, 5, position(9, 5, 0)],
    [{ All: true }, 5, 2, position(9, 5, 4)],
    [{}, 0, 2, position(9, 0, 4)],
  ])('under %j with the index %i has %i changes on a page of two', (asked, index, count, Next) => {
    const page = pageOf(
      parts(5, (at) => ({ at: [9, index, at + 1] })),
      { Limit: 2, ...asked },
    );
    expect([page.Changes.length, page.Next]).toEqual([count, Next]);
  });
});

describe('a full page', () => {
  const writes = (from: number, count: number) =>
    numbered(count, (at): TestRecord => ({ at: [from + at, from + at] }));

  it('has the newest changes, and says where the next one begins', () => {
    expect(pageOf(writes(1, 2), { Limit: 2 }).Next).toBeNull();
    expect(pageOf(writes(1, 3), { Limit: 2 })).toMatchObject({
      Changes: [{ Index: 3 }, { Index: 2 }],
      Next: position(2, 2),
    });
  });

  it('passes by older files, once twice its limit is found', () => {
    const selection = selectionOf({ Limit: 2 });
    const concerns = (at: number) => selection.concerns(blockOf(writes(at, 1)));
    selection.search(blockOf(writes(11, 4)).bytes, false);
    expect(concerns(1)).toBe(true);
    selection.search(blockOf(writes(10, 1)).bytes, false);
    expect([concerns(12), concerns(13)]).toEqual([false, true]);
    selection.search(blockOf([...writes(1, 2), { at: [13, 13], Kind: 'acl' }]).bytes, false);
    expect(selection.page().Changes.map(({ Index }) => Index)).toEqual([14, 13, 13]);
  });

  it('ends at 4 MiB of values, and holds no more than twice that while it searches', () => {
    const selection = selectionOf({});
    const New = version(null, 1, { Bytes: Buffer.alloc(3 * MIB) });
    const open = [9, 8, 7].map((at) => {
      selection.search(blockOf([{ at: [at, at], New }]).bytes, false);
      return selection.concerns(blockOf(writes(1, 1)));
    });
    expect([open, selection.page().Next]).toEqual([[true, true, false], position(8, 8)]);
  });
});

describe('a check that flaps', () => {
  const flaps = (Kind: string) =>
    numbered(
      8,
      (at): TestRecord => ({ at: [at + 1, at + 1], Kind, Name: at === 0 ? 'calm' : 'c' }),
    );
  it.each([
    ['health', {}, 6],
    ['health', { All: true }, 8],
    ['health', { Name: 'c' }, 7],
    ['check', {}, 8],
  ])('of the kind %s has under %j only %i changes read', (kind, asked, count) => {
    expect(pageOf(flaps(kind), asked).Changes).toHaveLength(count);
  });

  it.each([
    ['health', 'aaaa', 'a a a a'],
    ['health', 'abaaaba', 'a b a a a! b'],
    ['key', 'aaaaa', 'a a a a a'],
  ])('of the kind %s with the changes %s shows %s', (Kind, names, shown) => {
    const changes = [...names].map((Name) => StoredChange.of({ Kind, Name }));
    const kept = withoutFlaps(changes, HistoryQuery.zero());
    expect(kept.map(({ Name, IsFlapping }) => (IsFlapping ? `${Name}!` : Name)).join(' ')).toBe(
      shown,
    );
  });
});
