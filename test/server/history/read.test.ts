/** How the answers of the servers of a datacenter become one page. */

import { describe, expect, it } from 'vitest';
import { HistoryPage, HistoryQuery, StoredChange } from '../../../src/model/history/change.ts';
import { unknownMethodText } from '../../../src/rpc/errors.ts';
import { HISTORY_READ } from '../../../src/rpc/methods/history.ts';
import { DEPLOY, numbered, position, span, T0, textIn, version, withheld } from './builders.ts';
import { accessOf, historyCaller, type Others, POLICIES_AS_SECRETS } from './datacenter.ts';
import { failing, started, TestServer } from './server.ts';

type Asked = Partial<HistoryQuery>;

const silent = () => new Promise(() => {});
const change = (at: number, more: Partial<StoredChange> = {}) =>
  StoredChange.of({ ...position(T0 + at, at), Kind: 'key', Name: 'a', ...more });
const having =
  (...Changes: StoredChange[]) =>
  () =>
    HistoryPage.of({ Changes });

/** A query with a `Token`, which is the text of its policy, is asked under ACLs. */
function reading(server: TestServer, others: Others, asked: Asked = {}, keyListPolicy = false) {
  const { access: history, calls } = accessOf(server, others);
  const acls =
    asked.Token === undefined ? null : { ...POLICIES_AS_SECRETS, settings: { keyListPolicy } };
  const query = HistoryQuery.of({ Limit: 100, Values: true, ...asked });
  return { page: historyCaller(server, { history, acls })(HISTORY_READ, query), calls };
}

async function read(answers: Others['answers'] & object, asked: Asked = {}) {
  return reading(await started(), { answers }, asked).page;
}

describe('who answers', () => {
  const OF_LEADER = HistoryPage.of({ Changes: [change(1)] });
  const scopes = (calls: readonly { request: unknown }[]) =>
    calls.map(({ request }) => (request as HistoryQuery).Scope);

  it('is the leader, which a follower asks for all servers', async () => {
    const { page, calls } = reading(
      await started(),
      { leader: 'two', answers: { two: () => OF_LEADER } },
      { Name: 'a' },
    );
    expect(await page).toBe(OF_LEADER);
    expect(calls).toMatchObject([
      { request: { Scope: 'all', Name: 'a' }, options: { hops: 1, signal: { aborted: true } } },
    ]);
  });

  it.each([
    ['one', '', ['own']],
    [null, '', ['own']],
    ['two', 'all', ['own']],
    ['two', 'own', []],
  ])('is the server itself with the leader %s and the scope %j', async (leader, Scope, asked) => {
    const server = await started();
    server.put('mine');
    const { page, calls } = reading(server, { leader, answers: { two: having() } }, { Scope });
    expect([(await page).Changes.length, scopes(calls)]).toEqual([1, asked]);
  });

  it('is the follower if the leader fails, unless that has refused the token', async () => {
    const of = async (text: string) =>
      reading(await started(), { leader: 'two', answers: { two: failing(new Error(text)) } }).page;
    expect((await of('EOF')).Unanswered).toEqual(['two: EOF']);
    await expect(of('ACL not found')).rejects.toThrow('ACL not found');
  });

  it('is the follower after four seconds, and it waits two more for the others', async () => {
    const server = await started();
    const { page, calls } = reading(server, { leader: 'two', answers: { two: silent } });
    await server.clock.advance(3_999);
    expect(scopes(calls)).toEqual(['all']);
    await server.clock.advance(2_000);
    expect(calls.map(({ options }) => options.signal?.aborted)).toEqual([true, false]);
    await server.clock.advance(1);
    expect((await page).Unanswered).toEqual(['two: no answer in time']);
    expect(calls[1]?.options.signal?.aborted).toBe(true);
  });

  it.each([
    [0, 51],
    [7, 57],
    [99_999, 10_050],
  ])('asks the others, for a limit of %i, for %i changes', async (Limit, ofEach) => {
    const { page, calls } = reading(
      await started(),
      { answers: { two: having() }, lacking: ['old'] },
      { Limit },
    );
    await page;
    expect(calls).toMatchObject([
      { node: 'two', method: 'History.Read', request: { Limit: ofEach } },
    ]);
  });
});

describe('servers that give no answer', () => {
  const OTHERS = {
    answers: {
      two: () => HistoryPage.of({ Unanswered: ['two: its history cannot be read'] }),
      three: failing(new Error(unknownMethodText('History.Read'))),
    },
    unavailable: ['four'],
  };
  const NAMED = [
    'two: its history cannot be read',
    'three: it keeps no history',
    'four: it is not alive',
  ];
  it.each([
    [{}, NAMED],
    [{ Token: 'operator = "read"' }, NAMED],
    [{ Token: 'acl = "read"' }, ['a server', 'a server', 'a server']],
  ])('are named to the reader %j as %j', async (asked, named) => {
    expect((await reading(await started(), OTHERS, asked).page).Unanswered).toEqual(named);
  });

  it('are not named by a single server either', async () => {
    const server = new TestServer();
    const { page } = reading(server, {}, { Scope: 'own', Token: '' });
    await server.clock.advance(5_000);
    expect((await page).Unanswered).toEqual(['a server']);
  });
});

describe('the page of another server', () => {
  it('is checked against the rights and the erasures that this one knows', async () => {
    const server = await started();
    server.reap(0);
    await server.rule('erase', 'open/a');
    const values = { Old: version('old', 1), New: version('new', 2), Author: DEPLOY };
    const two = having(
      change(6, { Name: 'open/a', ...values }),
      change(5, { Name: 'open/a', New: version('first', 1) }),
      change(4, { Name: 'closed/a' }),
      change(3, { Name: 'closed/', Count: 11 }),
      change(2, { Name: '', Count: 11 }),
      change(1, { Name: 'closed/', Kind: 'service', Count: 11 }),
    );
    const pageWith = (policy: string) =>
      reading(
        server,
        { answers: { two } },
        { Token: `key_prefix "open/" { policy = "${policy}" }` },
      ).page;
    // This server does not store the token, so it cannot tell since when that may read.
    expect(textIn((await pageWith('read')).Changes[0]?.New)).toBe('<earlier>');
    const { Changes } = await pageWith('write');
    expect(Changes.map(({ Index }) => Index)).toEqual([6, 5, 2, 1]);
    const [last, first] = Changes;
    expect([last?.Old, last?.New, first?.New].map(textIn)).toEqual(['<erased>', 'new', '<erased>']);
    expect(last?.Author).toMatchObject({ By: 'caller', Token: '' });
  });

  it.each([
    [true, '', 0],
    [true, 'a', 1],
    [false, '', 1],
  ])(
    'with the list policy %s and the name %j shows %i of a readable key',
    async (policy, Name, count) => {
      const asked = { Token: 'key "a" { policy = "read" }', Name };
      const { page } = reading(
        await started(),
        { answers: { two: having(change(1)) } },
        asked,
        policy,
      );
      expect((await page).Changes).toHaveLength(count);
    },
  );

  it('has its summaries of keys for every caller without ACLs', async () => {
    expect((await read({ two: having(change(1, { Count: 11 })) })).Changes).toHaveLength(1);
  });

  it('shows a reader its own token', async () => {
    const Author = { ...DEPLOY, Token: 'reader' };
    const { Changes } = await read(
      { two: having(change(1, { Author })) },
      { Token: 'key "a" { policy = "read" }' },
    );
    expect(Changes).toMatchObject([{ Author }]);
  });
});

describe('merging', () => {
  it('lists the newest changes of all servers, each once', async () => {
    const page = await read(
      { two: having(change(3), change(1)), three: having(change(4), change(3), change(2)) },
      { Limit: 3 },
    );
    expect([page.Changes.map(({ Index }) => Index), page.Next]).toEqual([
      [4, 3, 2],
      position(T0 + 2, 2),
    ]);
  });

  const [APPROXIMATE, FORMER] = [{ TimeIsApproximate: true }, { IsOfFormerLog: true }];
  it.each([
    [{}, { Part: 1 }, 2],
    [{}, { Kind: 'acl' }, 2],
    [{}, { Index: 2 }, 2],
    [{}, { TimeMs: 5 }, 2],
    [APPROXIMATE, { TimeMs: 5, ...APPROXIMATE }, 1],
    [APPROXIMATE, { TimeMs: 5, ...FORMER }, 2],
    [{ ...APPROXIMATE, ...FORMER }, { TimeMs: 5, ...APPROXIMATE, ...FORMER }, 1],
  ])('takes changes that differ as %j and %j for %i', async (a, b, count) => {
    expect(
      (await read({ two: having(change(1, a)), three: having(change(1, b)) })).Changes,
    ).toHaveLength(count);
  });

  it.each([
    [{ Old: version('v') }, { Old: withheld('skipped') }],
    [{ New: version('v') }, { New: withheld('skipped') }],
    [
      { Old: withheld('erased'), New: withheld('skipped') },
      { Old: version('v'), New: version('v') },
    ],
    [{ Count: 12 }, { Count: 11 }],
    [APPROXIMATE, { TimeMs: 5 }],
  ])('prefers the better of two reports, number %#', async (better, worse) => {
    const [a, b] = [having(change(1, better)), having(change(1, worse))];
    for (const answers of [
      { two: a, three: b },
      { two: b, three: a },
    ])
      expect((await read(answers)).Changes).toEqual([change(1, better)]);
  });

  it('keeps the first report of each state that servers have observed in a row', async () => {
    const seen = (at: number, Action: string, more = {}) =>
      change(at, { Kind: 'link', Index: 0, SeenBy: 'x', Action, ...more });
    const two = having(
      ...[seen(1, 'up'), seen(2, 'up'), seen(3, 'up', { Name: 'b' }), seen(4, 'up', { Node: 'n' })],
      ...[seen(5, 'down'), seen(6, 'up'), seen(7, 'up', { Kind: 'leader' })],
      ...[seen(8, 'up', { Kind: 'leader', Node: 'n' }), change(9), change(10)],
    );
    expect((await read({ two })).Changes.map(({ TimeMs }) => TimeMs - T0)).toEqual([
      10, 9, 7, 6, 5, 4, 3, 1,
    ]);
  });

  it('folds a check that flaps on the merged page', async () => {
    const two = having(...numbered(5, (at) => change(at + 1, { Kind: 'health' })));
    expect((await read({ two })).Changes.map(({ IsFlapping }) => IsFlapping)).toEqual([
      false,
      false,
      false,
      true,
    ]);
  });
});

describe('a gap', () => {
  const covering =
    (...Covered: ReturnType<typeof span>[]) =>
    () =>
      HistoryPage.of({ Covered });
  const two = covering(span(0, 5, T0, T0 + 10), span(8, 9, T0 + 20, T0 + 30));

  it('is what no server covers', async () => {
    expect(await read({ two, three: covering(span(4, 8, T0 + 9, T0 + 20)) })).toMatchObject({
      Changes: [],
      Covered: [span(0, 9, T0, T0 + 30)],
    });
    const Text =
      'Changes between 2030-01-01T00:00:00.010Z and 2030-01-01T00:00:00.020Z may be missing: a snapshot was restored, or no server that answers could record them.';
    expect((await read({ two }, { Kinds: ['acl'] })).Changes).toEqual([
      StoredChange.of({ ...position(T0 + 20, 8, 2 ** 32), Kind: 'gap', Health: 'warning', Text }),
    ]);
  });

  it.each([
    [{ Index: 5 }, []],
    [{ Index: 6 }, [20]],
    [{ Index: 8 }, [20]],
    [{ Index: 9 }, []],
    [{ SinceMs: T0 + 19 }, [20]],
    [{ SinceMs: T0 + 20 }, []],
    [{ Before: position(T0 + 21) }, [20]],
    [{ Before: position(T0 + 11) }, [10]],
    [{ Before: position(T0 + 10) }, []],
    [{ Before: position(T0 + 15, 3) }, []],
    [{ Before: position(T0 + 15, 0, 3) }, []],
    [{ Before: position(T0 + 20, 8, 2 ** 32) }, []],
  ])('from 10 to 20 ms, of the writes 6 to 8, is listed for %j at %j', async (asked, times) => {
    expect((await read({ two }, asked)).Changes.map(({ TimeMs }) => TimeMs - T0)).toEqual(times);
  });

  it('reaches to the present if no server has recorded the last writes', async () => {
    const server = new TestServer();
    for (const key of 'abc') server.put(key);
    const { page } = reading(server, { answers: { two: covering(span(0, 2, T0, T0 + 10)) } });
    await server.clock.advance(5_000);
    expect((await page).Covered).toEqual([
      span(0, 2, T0, T0 + 10),
      span(3, 3, T0 + 8_000, T0 + 8_000),
    ]);
  });

  it('is all of the past if no server can read its history', async () => {
    const server = new TestServer();
    server.put('a');
    const { page } = reading(server, { answers: { two: having() } });
    await server.clock.advance(5_000);
    const Text =
      'Changes before 2030-01-01T00:00:06.000Z may be missing: no server that answers can read its history.';
    expect((await page).Changes).toMatchObject([{ Kind: 'gap', Text }]);
  });

  it('is not the lack of any write', async () => {
    expect(await read({ two: having() })).toEqual(HistoryPage.zero());
  });
});
