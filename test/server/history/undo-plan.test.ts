/** What an undo reads from the history, and what it decides for each object. */

import { describe, expect, it } from 'vitest';
import {
  HistoryPage,
  type HistoryQuery,
  type Span,
  StoredChange,
} from '../../../src/model/history/change.ts';
import { UndoRequest } from '../../../src/model/history/undo.ts';
import { type Past, pastOf, rightsFor, stepFor } from '../../../src/server/history/undo-plan.ts';
import { NO_LIMIT } from '../../../src/server/quota/limit.ts';
import { ROWS } from '../../../src/state/rows/table.ts';
import { writeRecord } from '../../support/raw-rows.ts';
import { sessionId } from '../../support/store/store-harness.ts';
import { entryRow, MIB, numbered, position, span, T0, version, withheld } from './builders.ts';
import { TestServer } from './server.ts';

type Asked = Partial<UndoRequest>;

const change = (Index: number, more: Partial<StoredChange> = {}) =>
  StoredChange.of({ Index, Kind: 'key', Name: 'a', ...more });
const [BY_ID, BY_TIME] = [{ Index: 5 }, { AtMs: T0, Kind: 'key' }];

/** Each list of changes is one page. */
async function past(
  asked: Asked,
  pages: readonly (readonly StoredChange[])[],
  more: { Covered?: Span[]; quota?: object } = {},
) {
  const { Covered = [span(0, 9, T0, T0)], quota } = more;
  const queries: HistoryQuery[] = [];
  const found = await pastOf(UndoRequest.of(asked), { ...NO_LIMIT, ...quota }, async (query) => {
    const count = queries.push(query);
    return HistoryPage.of({
      Changes: pages[count - 1] ?? [],
      Covered,
      Next: count < pages.length ? position(count) : null,
    });
  });
  const shown =
    typeof found === 'string'
      ? found
      : found.map(({ kind, name, first }) => `${kind} ${name} #${first.Index}`);
  return { found, shown, queries };
}

describe('reading the past', () => {
  it.each([
    [{ Index: 5, Part: 2 }, ['key', 'config', 'intention']],
    [{ Index: 5, Prefix: 'a/' }, ['key']],
    [{ AtMs: T0, Kind: 'key', Name: 'service-intentions/db' }, ['key']],
    [{ AtMs: T0, Kind: 'config', Name: 'mesh/mesh' }, ['config']],
    [{ AtMs: T0, Kind: 'config', Name: 'service-intentions/db' }, ['config', 'intention']],
  ])('for %j asks for all values of the kinds %j, page by page', async (asked: Asked, Kinds) => {
    const { AtMs: SinceMs = 0, Kind: _, ...same } = asked;
    const query = {
      ...same,
      SinceMs,
      Kinds,
      Token: 't',
      All: true,
      Values: true,
      AllowStale: true,
      Limit: 10_000,
    };
    expect((await past({ ...asked, Token: 't' }, [[], []])).queries.slice(0, 2)).toMatchObject([
      { ...query, Before: null },
      { ...query, Before: position(1) },
    ]);
  });

  it('finds the first change of each object, in the order of names', async () => {
    const pages = [
      [
        change(9, { Name: 'b' }),
        change(8, { Kind: 'lock' }),
        change(7, { Name: 'A' }),
        change(6, { Name: 'c' }),
      ],
      [change(3), change(4), change(2, { Kind: 'gap' }), change(1, { IsOfFormerLog: true })],
    ];
    const { shown, found } = await past(BY_TIME, pages);
    expect(shown).toEqual(['key A #7', 'key a #3', 'key b #9', 'key c #6']);
    expect(found).toMatchObject([
      { changes: 1 },
      { changes: 3, isLock: true },
      { changes: 1 },
      { changes: 1 },
    ]);
  });

  it('has the keys that were only written with locks', async () => {
    const lock = (index: number) => change(index, { Kind: 'lock' });
    expect((await past(BY_TIME, [[lock(4), lock(3), change(2, { Name: 'b' })]])).shown).toEqual([
      'key a #3',
      'key b #2',
    ]);
    expect((await past(BY_ID, [[lock(5)]])).shown).toEqual(['key a #5']);
    expect((await past(BY_TIME, [[]])).shown).toEqual([]);
  });

  const entry = (index: number, Name = 'service-intentions/Db') =>
    change(index, { Kind: 'config', Name });
  const intention = (index: number, Name: string, Service = 'Db') =>
    change(index, { Kind: 'intention', Name, Service });

  it('takes an entry in any case for one object, and nothing else that its name finds', async () => {
    const page = [entry(4, 'mesh/Mesh'), entry(3, 'mesh/mesh'), entry(2, 'x/mesh/mesh')];
    expect((await past({ AtMs: T0, Kind: 'config', Name: 'MESH/mesh' }, [page])).shown).toEqual([
      'config mesh/mesh #3',
    ]);
    const sources = [intention(3, 'a -> Db'), intention(2, 'b -> Db')];
    expect((await past({ AtMs: T0, Kind: 'intention', Name: 'a -> db' }, [sources])).shown).toEqual(
      ['intention a -> Db #3'],
    );
  });

  it('takes a destination in any case for one, but not a source or a key', async () => {
    const page = [intention(4, 'A -> db', 'db'), intention(3, 'a -> db', 'db')];
    const all = [...page, intention(2, 'a -> Db')];
    expect((await past({ AtMs: T0, Kind: 'intention' }, [all])).shown).toEqual([
      'intention A -> db #4',
      'intention a -> Db #2',
    ]);
    const keys = [change(3, { Name: 'A' }), change(2)];
    expect((await past(BY_TIME, [keys])).shown).toEqual(['key A #3', 'key a #2']);
  });

  it('lets an entry of intentions bring along those that were not changed before it', async () => {
    const page = [
      intention(4, 'c -> Db'),
      intention(3, 'b -> Db'),
      entry(3),
      intention(2, 'a -> Db'),
      intention(1, 'x -> y', 'y'),
    ];
    const { shown, found } = await past(
      { AtMs: T0, Kind: 'config', Name: 'service-intentions/db' },
      [page],
    );
    expect(shown).toEqual(['intention a -> Db #2', 'config service-intentions/Db #3']);
    expect(found[0]).toMatchObject({ service: 'Db' });
  });

  const BEGINS =
    'The history no longer reaches back that far: it begins at 2030-01-01T00:00:00.010Z. A backup may have the earlier state.';
  const gap = (where: string) =>
    `The history has a gap ${where}, so it does not know all that was changed. It is complete from 2030-01-01T00:00:00.050Z on.`;
  it.each([
    [{ Index: 2 }, BEGINS],
    [{ Index: 3 }, undefined],
    [{ Index: 5 }, gap('there')],
    [{ Index: 10 }, gap('there')],
    [{ Index: 12 }, undefined],
    [{ Index: 13 }, undefined],
    [{ AtMs: T0 + 9 }, BEGINS],
    [{ AtMs: T0 + 10 }, gap('after that time')],
    [{ AtMs: T0 + 49 }, gap('after that time')],
    [{ AtMs: T0 + 50 }, undefined],
  ])('for %j needs the spans to cover it', async (asked, refusal) => {
    const Covered = [
      span(2, 4, T0 + 10, T0 + 20),
      span(6, 8, T0 + 30, T0 + 40),
      span(10, 12, T0 + 50, T0 + 60),
    ];
    expect((await past(asked, [[change(3)]], { Covered })).shown).toEqual(refusal ?? ['key a #3']);
  });

  it('refuses while the history is empty', async () => {
    expect((await past(BY_ID, [], { Covered: [] })).shown).toBe('The history is still empty.');
  });

  const tooMuch = (objects: number, mebibytes: number) =>
    `One undo puts back at most ${objects} objects and ${mebibytes} MiB. Name a longer prefix, and repeat it for the others.`;
  const sized = (length: number) => version(null, 1, { Bytes: { length } as Uint8Array });

  it('takes an object for each 2 KiB of the heap', async () => {
    const of = async (count: number) =>
      (
        await past(BY_TIME, [numbered(count, (at) => change(1, { Name: `${at}` }))], {
          quota: { heapBytes: 7_000 },
        })
      ).shown;
    expect(await of(3)).toHaveLength(3);
    expect(await of(4)).toBe(tooMuch(3, 128));
  });

  it.each([
    [MIB, 8],
    [42 * MIB, 10],
    [Infinity, 128],
  ])(
    'of a quota of %d bytes takes %i MiB, and counts only first changes',
    async (totalBytes, mebibytes) => {
      const of = async (more: number) => {
        const first = change(1, { Old: sized(mebibytes * MIB - 5), New: sized(5 + more) });
        return (
          await past(BY_TIME, [[change(2, { Old: sized(MIB) })], [first]], {
            quota: { totalBytes },
          })
        ).shown;
      };
      expect([await of(0), await of(1)]).toEqual([['key a #1'], tooMuch(100_000, mebibytes)]);
    },
  );
});

function pastWith(first: Partial<StoredChange>, kind = 'key', name = 'a', service = ''): Past {
  return { kind, name, service, first: change(5, first), changes: 1, isLock: false };
}

describe('the step for a key', () => {
  const [ONE, TWO] = [version('1', 1), version('2', 5)];
  const [CHANGED, CREATED, DELETED] = [{ Old: ONE, New: TWO }, { New: TWO }, { Old: ONE }];
  const kept = (reason: string, isForcible = false) => ({ action: 'keep', reason, isForcible });
  const does = (action: string) => ({ action, reason: '', isForcible: false });

  /** The key has the value `now` since the write 7. */
  function stepAt(now: string | null, first: Partial<StoredChange>, asked: Asked) {
    const server = new TestServer();
    server.index = 6;
    if (now !== null) server.kv('set', 'a', now === '' ? {} : { text: now });
    return stepFor(pastWith(first), UndoRequest.of(asked), server.view, 'primary');
  }

  it.each([
    ['2', CHANGED, BY_ID, { ...does('restore'), index: 7, name: 'a' }],
    ['2', CREATED, BY_ID, does('delete')],
    [null, DELETED, BY_ID, { ...does('restore'), index: 0 }],
    ['1', CHANGED, BY_ID, does('none')],
    ['', { Old: version(null), New: TWO }, BY_ID, does('none')],
    [null, CREATED, BY_ID, does('none')],
    ['1', { Old: { ...ONE, Flags: 4n }, New: ONE }, BY_ID, does('restore')],
    ['3', CHANGED, BY_ID, kept('it was written since, by the change 7', true)],
    ['3', DELETED, BY_ID, kept('it was written since, by the change 7', true)],
    [null, CHANGED, BY_ID, kept('it was deleted since', true)],
    ['3', CHANGED, { ...BY_ID, Force: true }, does('restore')],
    ['2', CHANGED, { ...BY_ID, Planned: 7 }, does('restore')],
    [
      '2',
      CHANGED,
      { ...BY_ID, Planned: 6, Force: true },
      kept('it was written after the plan was made'),
    ],
    ['2', CHANGED, BY_TIME, does('restore')],
    [null, CHANGED, BY_TIME, does('restore')],
    ['3', CHANGED, BY_TIME, kept('it was written since, by the change 7', true)],
    ['2', CREATED, BY_TIME, kept('it was created since', true)],
    ['2', CREATED, { ...BY_TIME, Force: true }, does('delete')],
    ['x', { Old: ONE, New: withheld('secret', 7) }, BY_ID, does('restore')],
    [
      '',
      { Old: ONE, New: withheld('secret', 5) },
      BY_ID,
      kept('it was written since, by the change 7', true),
    ],
    [
      '2',
      { Old: withheld('secret'), New: TWO },
      BY_ID,
      kept('its earlier value is a secret, which the history does not store'),
    ],
    ['2', { Old: withheld('erased'), New: TWO }, BY_ID, kept('its earlier value was erased')],
    [
      '2',
      { Old: withheld('skipped'), New: TWO },
      BY_ID,
      kept('its earlier value was too large to be stored then'),
    ],
  ])('that is now %j is decided by case %#', (now, first, asked, step) => {
    expect(stepAt(now, first, asked)).toMatchObject(step);
  });

  it('whose lock is held needs force', () => {
    const server = new TestServer();
    server.node('n');
    server.session('create', { ID: sessionId(1), Node: 'n' });
    server.kv('lock', 'a', { text: '2', Session: sessionId(1) });
    const step = (Force: boolean) =>
      stepFor(pastWith(CHANGED), UndoRequest.of({ ...BY_ID, Force }), server.view, undefined);
    expect([step(false), step(true)]).toMatchObject([
      kept('a session holds its lock', true),
      does('restore'),
    ]);
  });

  it.each([
    ['key', 'shared/a', 'east', 'west'],
    ['key', 'own/shared/', 'east', undefined],
    ['config', 'service-defaults/web', 'east', 'east'],
    ['config', 'service-defaults/web', undefined, undefined],
    ['config', 'exported-services/default', 'east', undefined],
    ['intention', 'exported-services/a -> db', 'east', 'east'],
  ])(
    'or other %s, %s, under the primary %s is a copy of %s',
    async (kind, name, primary, origin) => {
      const server = new TestServer();
      await writeRecord(server.raftApply, ROWS.replicas.at('west').name, {
        source: 'west',
        claims: [{ prefix: 'shared/', isSettled: true }],
      });
      expect(
        stepFor(pastWith(DELETED, kind, name), UndoRequest.of(BY_ID), server.view, primary),
      ).toMatchObject(
        origin === undefined ? does('restore') : kept(`it is a copy: undo the change in ${origin}`),
      );
    },
  );
});

it('needs the rights that a write of the earlier version needs', () => {
  expect(rightsFor(pastWith({}))).toEqual([['key:write', 'a']]);
  expect(rightsFor(pastWith({}, 'intention', 'web -> db', 'db'))).toEqual([
    ['intention:write', 'db'],
  ]);
  expect(rightsFor(pastWith({}, 'config', 'service-defaults/web'))).toEqual([
    ['service:write', 'web'],
  ]);
  const { body: Bytes } = entryRow('service-resolver', 'web', { Redirect: { Service: 'db' } });
  expect(
    rightsFor(pastWith({ Old: version(null, 1, { Bytes }) }, 'config', 'service-resolver/web')),
  ).toEqual([
    ['service:write', 'web'],
    ['service:read', 'db'],
  ]);
});
