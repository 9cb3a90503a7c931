/** Reads across gaps, blocks and files, and on a server that knows little of its datacenter. */

import { describe, expect, it } from 'vitest';
import { HistoryPage, HistoryQuery, StoredChange } from '../../../src/model/history/change.ts';
import { HISTORY_READ } from '../../../src/rpc/methods/history.ts';
import type { HistoryAccess } from '../../../src/server/history/read.ts';
import { Selection } from '../../../src/server/history/selection.ts';
import { ANYBODY, blockOf, KIB, MIB, numbered, position, T0, version } from './builders.ts';
import { accessOf, historyCaller, POLICIES_AS_SECRETS } from './datacenter.ts';
import { failing, started, type TestServer } from './server.ts';

type Asked = Partial<HistoryQuery>;

const queryOf = (asked: Asked = {}) => HistoryQuery.of({ Limit: 100, ...asked });

function read(server: TestServer, asked: Asked = {}, history = accessOf(server).access) {
  return historyCaller(server, { history })(HISTORY_READ, queryOf(asked));
}

describe('a gap', () => {
  async function withGap() {
    const server = await started();
    server.put('a');
    await server.skipTo(5);
    for (const key of 'bc') server.put(key);
    return server;
  }

  it('is on a later page, at its own time', async () => {
    const server = await withGap();
    const { Next } = await read(server, { Limit: 1 });
    expect((await read(server, { Before: Next })).Changes).toMatchObject([
      { Name: 'b' },
      { Kind: 'gap', TimeMs: T0 + 1_000 },
      { Name: 'a' },
    ]);
  });

  it('leaves no trace on a page of later changes', async () => {
    const { Changes } = await read(await withGap(), { SinceMs: T0 + 2_000 });
    expect(Changes).toMatchObject([{ Name: 'c' }]);
  });
});

describe('a file that cannot be read for now', () => {
  it('is a gap that gives this cause, and not a snapshot', async () => {
    const server = await started();
    server.put('a');
    await server.history.write();
    server.disk.readFile = failing(new Error('too many open files'));
    expect(await read(server)).toMatchObject({
      Changes: [{ Kind: 'gap', Text: expect.stringMatching(/could read .*, so ask again\.$/) }],
      Unanswered: ['one: its history cannot be read: too many open files'],
    });
  });
});

describe('a server', () => {
  it('answers alone, and calls no other, before the router knows a datacenter', async () => {
    const server = await started();
    server.put('a');
    const { access } = accessOf(server, { leader: null });
    const called: unknown[] = [];
    const history: HistoryAccess = {
      ...access,
      router: () => ({ ...access.router(), datacenters: [] }),
      pool: { lacks: () => false, call: (to) => Promise.reject(new Error(`${called.push(to)}`)) },
    };
    const page = await read(server, {}, history);
    expect([page, called]).toMatchObject([{ Changes: [{ Name: 'a' }], Unanswered: [] }, []]);
  });

  it('lists a write without a time at the earliest time that a server gives it', async () => {
    const seenAt = (TimeMs: number) => () => {
      const change = StoredChange.of({ TimeMs, Index: 1, Kind: 'key', TimeIsApproximate: true });
      return HistoryPage.of({ Changes: [change] });
    };
    const server = await started();
    const { access } = accessOf(server, { answers: { two: seenAt(T0 + 9), three: seenAt(T0) } });
    expect((await read(server, {}, access)).Changes).toMatchObject([{ TimeMs: T0 }]);
  });

  it('shows keys and folded writes under rights that can only be asked key by key', async () => {
    const server = await started();
    server.put('a');
    const folded = StoredChange.of({ ...position(T0, 9), Kind: 'key', Name: 'b/', Count: 11 });
    const answers = { two: () => HistoryPage.of({ Changes: [folded] }) };
    const resolve = () => ({ allows: () => true, allowsByDefault: true });
    const call = historyCaller(server, {
      history: accessOf(server, { answers }).access,
      acls: { ...POLICIES_AS_SECRETS, resolve },
    });
    const { Changes } = await call(HISTORY_READ, queryOf());
    expect(Changes.map(({ Name }) => Name)).toEqual(['a', 'b/']);
  });
});

describe('a search', () => {
  it('reads only the newest files of the lanes that it asks for', async () => {
    const server = await started({ bytesMax: MIB });
    for (const prefix of ['old/', 'new/', '_rexec/']) {
      for (const key of 'abc') server.put(prefix + key, 'v'.repeat(6 * KIB));
      await server.history.write();
    }
    const [{ readFile }, paths] = [server.disk, [] as string[]];
    server.disk.readFile = (path) => {
      paths.push(path);
      return readFile(path);
    };
    expect(await server.names({ Kinds: ['key'], Limit: 1 })).toEqual(['new/c']);
    expect(paths).toEqual(['/history/keys-00000002.log']);
  });

  it('has the newest changes of a check that flaps through many blocks', async () => {
    const server = await started();
    for (let at = 1; at <= 8; at++) {
      const block = blockOf([{ at: [T0 + at, at], Kind: 'health' }]);
      await server.history.files.append([{ lane: 'health', ...block }], 0, () => {});
    }
    expect((await server.read()).Changes.map(({ Index }) => Index)).toEqual([8, 7, 6, 5, 4]);
  });

  it.each(['', '_rexec/'])('finds %jΟΔΟΣΑ by a prefix whose lower case differs', async (start) => {
    const server = await started();
    server.put(`${start}ΟΔΟΣΑ`);
    expect(await server.names({ Prefix: `${start}ΟΔΟΣ`, All: true })).toEqual([`${start}ΟΔΟΣΑ`]);
  });

  it('passes over older files each time that it holds two pages of values', () => {
    const selection = new Selection(queryOf({ Values: true }), ANYBODY, [], 'one');
    const New = version(null, 1, { Bytes: Buffer.alloc(MIB) });
    const concernsAfter = (from: number, count: number, timeMs: number): boolean => {
      const records = numbered(count, (at) => ({ at: [from + at, from + at] as const, New }));
      selection.search(blockOf(records).bytes, false);
      return selection.concerns(blockOf([{ at: [timeMs, timeMs] }]));
    };
    expect([concernsAfter(10, 8, 9), concernsAfter(20, 4, 19)]).toEqual([false, false]);
  });
});
