/** An undo from its request to its writes, which go through the usual methods. */

import { describe, expect, it } from 'vitest';
import { configEntryFields } from '../../../src/model/config-entry/config-entry.ts';
import { UndoPlan } from '../../../src/model/history/undo.ts';
import type { TxnRequest } from '../../../src/model/kv/txn.ts';
import type { ReplicationAccess } from '../../../src/server/endpoints/deps.ts';
import { configEntry } from '../../../src/state/store/index.ts';
import { kvsTable } from '../../../src/state/store/tables.ts';
import { sessionId } from '../../support/store/store-harness.ts';
import { KIB, numbered, T0 } from './builders.ts';
import { setUp } from './leader.ts';

const sets = (keys: Iterable<string>, text: string) =>
  [...keys].map((key) => ['set', key, text] as const);
const OVERTAKEN = 'it was written while the undo ran';

describe('a request', () => {
  it.each([
    [{}, 'give either an ID or a time'],
    [{ Index: 1, AtMs: 1 }, 'give either an ID or a time'],
    [{ AtMs: 1, Kind: 'acl' }, 'only keys, config entries and intentions can be put back'],
  ])('%j is invalid', async (asked, text) =>
    expect((await setUp()).undo(asked)).rejects.toThrow(text),
  );

  it('may name the present, but not the future', async () => {
    const { undo } = await setUp();
    expect(await undo({ AtMs: T0 + 1, Kind: 'key' })).toEqual(
      UndoPlan.of({ Index: 1, Applied: true }),
    );
    expect(await undo({ AtMs: T0 + 2, Kind: 'key' })).toEqual(
      UndoPlan.of({ Index: 1, Refusal: 'That time is in the future.' }),
    );
  });

  it('needs the right to write each object, before any is written', async () => {
    const { server, undoLast, calls } = await setUp();
    server.txn(...sets('ab', '1'));
    const Token = 'key "a" { policy = "write" } key "b" { policy = "read" }';
    await expect(undoLast({ Token })).rejects.toThrow(
      `Permission denied: token with AccessorID 'reader' lacks permission 'key:write' on "b"`,
    );
    await undoLast({ Token, Part: 1 });
    expect(calls).toMatchObject([{ name: 'KVS.Apply', request: { Token, Datacenter: 'dc1' } }]);
  });

  it('is limited by the quota of the server', async () => {
    const { server, undoLast } = await setUp({
      storeLimit: () => ({ heapBytes: 2_048, totalBytes: 0 }),
    });
    server.txn(...sets('ab', '1'));
    expect((await undoLast()).Refusal).toContain('at most 1 objects and 8 MiB');
  });

  it('leaves the entries of a secondary to its primary', async () => {
    const { server, undoLast } = await setUp({
      replication: () => ({ primary: 'east' }) as ReplicationAccess,
    });
    server.config('upsert', 'service-defaults', 'web');
    expect((await undoLast()).Refusal).toBe(
      'Nothing is put back: it is a copy: undo the change in east.',
    );
  });
});

describe('a plan', () => {
  it('counts and lists its steps, and is carried out unless it is a dry run', async () => {
    const { server, undo, keys } = await setUp();
    server.txn(...sets('acde', '1'));
    server.txn(...sets('abcde', '2'));
    server.txn(['set', 'c', '3'], ['set', 'd', '1']);
    server.put('e', '3');
    const step = (Name: string, Action: string, Reason = '') => ({
      Kind: 'key',
      Name,
      Action,
      Reason,
    });
    const plan = UndoPlan.of({
      ...{ Index: 5, Restored: 1, Deleted: 1, Kept: 2, Forcible: 1, Unchanged: 1 },
      Steps: [
        ...[
          step('a', 'restore'),
          step('b', 'delete'),
          step('c', 'keep', 'it was written since, by the change 4'),
        ],
        step('e', 'keep', 'it was written after the plan was made'),
      ],
    });
    expect(await undo({ Index: 3, Planned: 4, DryRun: true })).toEqual(plan);
    expect(keys()).toBe('a=2 b=2 c=3 d=1 e=3');
    expect(await undo({ Index: 3, Planned: 4 })).toEqual({ ...plan, Applied: true });
    expect(keys()).toBe('a=1 c=3 d=1 e=3');
  });

  it.each([
    ['a', 'a', 'Nothing is put back: it was written since, by the change 3.'],
    ['ab', 'ab', 'Nothing is put back.'],
    ['ab', 'a', ''],
  ])(
    'for %s, of which %s were written since, has the refusal %j',
    async (created, later, Refusal) => {
      const { server, undo } = await setUp();
      server.txn(...sets(created, '1'));
      server.txn(...sets(later, '2'));
      expect(await undo({ Index: 2 })).toMatchObject({ Refusal, Applied: Refusal === '' });
    },
  );

  it('lists a hundred steps of each action', async () => {
    const { server, undoLast } = await setUp();
    server.txn(...sets(numbered(101, String), '1'));
    const { Deleted, Steps } = await undoLast({ DryRun: true });
    expect([Deleted, Steps.length]).toEqual([101, 100]);
  });

  const EXCLUDED = 'Keys that were excluded from the history are not put back.';
  const UNKNOWN = 'These keys were excluded from the history, so it does not know what they were.';
  it.each([
    [{ Prefix: 'app/' }, '', [EXCLUDED]],
    [{ Prefix: 'app/vault/' }, UNKNOWN, []],
    [{ Name: 'app/vault/a' }, UNKNOWN, []],
    [{ Name: 'app/' }, '', []],
    [{ Prefix: 'other/' }, '', []],
    [{ Prefix: 'erased/' }, '', []],
    [{ Prefix: 'was/', AtMs: T0 }, '', [EXCLUDED]],
    [{ Name: 'was/a', AtMs: T0 }, '', [EXCLUDED]],
    [{ Prefix: 'was/b', AtMs: T0 }, UNKNOWN, []],
    [{ Prefix: 'was/b', AtMs: T0 + 1 }, '', []],
    [{ Kind: 'config', Name: 'app/vault/a' }, '', []],
    [{ Kind: '', AtMs: 0, Index: 6 }, '', []],
  ])('for %j says what was excluded from the history', async (asked, Refusal, Warnings) => {
    const { server, undo } = await setUp();
    for (const prefix of ['app/vault/', 'was/']) await server.rule('exclude', prefix);
    await server.rule('include', 'was/');
    await server.rule('erase', 'erased/', { IsPrefix: true });
    server.put('was/a');
    expect(await undo({ AtMs: T0, Kind: 'key', Force: true, ...asked })).toMatchObject({
      Index: 6,
      Refusal,
      Warnings,
    });
  });

  it('by ID warns of excluded keys only if that write may have had some', async () => {
    const { server, undoLast } = await setUp();
    await server.rule('exclude', 'vault/');
    server.txn(...sets(['app/a', 'app/b', 'vault/a'], '1'));
    expect((await undoLast({ DryRun: true })).Warnings).toEqual([EXCLUDED]);
    server.kv('delete-tree', 'app/');
    expect(await undoLast({ DryRun: true })).toMatchObject({ Restored: 2, Warnings: [] });
  });

  it('names all that it keeps', async () => {
    const { server, undo } = await setUp();
    server.txn(...sets(numbered(500, String), '1'));
    const { Kept, Steps } = await undo({ AtMs: T0, Kind: 'key', DryRun: true });
    expect([Kept, Steps.length]).toEqual([500, 500]);
  });

  it('says why an ID has nothing to put back', async () => {
    const { server, undoLast } = await setUp();
    server.node('n');
    expect((await undoLast()).Refusal).toContain('a change of the kind node, and only keys');
    server.put('a');
    expect((await undoLast({ Prefix: 'b' })).Refusal).toContain(
      'no change of a key with that prefix',
    );
    expect((await undoLast({ Part: 7 })).Refusal).toContain('no change with this ID');
  });

  it('accounts for each key, whether it was written with a lock, with its flags, or plainly', async () => {
    const { server, undo, keys } = await setUp();
    const [Session, ended] = [sessionId(1), sessionId(2)];
    server.node('n');
    server.session('create', { ID: Session, Node: 'n' });
    server.session('create', { ID: ended, Node: 'n', Behavior: 'delete' });
    for (const key of ['flags', 'held', 'plain', 'released']) server.put(key, 'good');
    server.kv('lock', 'ended', { Session: ended, text: 'good' });
    const AtMs = server.clock.now();
    server.clock.pass(1);
    server.put('plain', 'bad');
    server.kv('set', 'flags', { Flags: 0x2ddccbc058a50c18n, text: 'bad' });
    for (const key of ['held', 'released']) server.kv('lock', key, { Session, text: 'bad' });
    server.kv('unlock', 'released', { Session, text: 'bad' });
    server.kv('lock', 'mutex', { Session, text: '' });
    server.session('destroy', { ID: ended });
    const { Steps } = await undo({ AtMs, Kind: 'key' });
    expect(Steps.map(({ Name, Action, Reason }) => `${Name}: ${Reason || Action}`)).toEqual([
      ...['flags: restore', 'plain: restore', 'released: restore'],
      'ended: it was deleted when its lock ended',
      'held: a session holds its lock',
      'mutex: a session holds its lock, which a deletion would break',
    ]);
    await undo({ AtMs, Kind: 'key', Force: true });
    expect(keys()).toBe('ended=good flags=good held=good mutex= plain=good released=good');
  });

  it.each([
    [{ Prefix: 'app/' }, true],
    [{ Prefix: 'app/open/' }, false],
    [{ Name: 'app/open/a' }, false],
    [{ Kind: 'intention', Name: '' }, false],
    [{ Kind: '', AtMs: 0, Index: 2 }, false],
  ])('for %j warns of keys that the token may not read: %s', async (asked, warns) => {
    const { server, undo } = await setUp();
    server.put('app/open/a');
    const Token = 'key_prefix "app/open/" { policy = "write" }';
    expect((await undo({ AtMs: T0, Kind: 'key', Token, DryRun: true, ...asked })).Warnings).toEqual(
      warns ? ['Keys that the token may not read are not put back.'] : [],
    );
  });

  it('goes by the order of the log where the clock was not set', async () => {
    const { server, undo, keys } = await setUp();
    server.put('a', 'good');
    const AtMs = server.clock.now();
    server.clock.skewMs = -T0;
    server.put('a', 'bad');
    server.clock.skewMs = 0;
    server.put('b');
    await undo({ AtMs, Kind: 'key', Name: 'a' });
    expect(keys()).toBe('a=good b=value');
  });
});

describe('keys', () => {
  it('get their flags back, also with an empty value', async () => {
    const { server, undoLast } = await setUp();
    server.kv('set', 'a', { Flags: 7n });
    server.put('a');
    await undoLast();
    expect(server.view.first(kvsTable, 'a')).toMatchObject({ Flags: 7n, Value: null });
  });

  it.each([
    [1_002, 0, [1_000, 2]],
    [5, 128 * KIB - 4, [2, 2, 1]],
    [2, 128 * KIB - 3, [1, 1]],
  ])('are written, %i of %i bytes, in batches of %j', async (count, bytes, batches) => {
    const { server, undoLast, calls } = await setUp();
    server.txn(
      ...sets(
        numbered(count, (at) => `${1_000 + at}`),
        'v'.repeat(bytes),
      ),
    );
    server.kv('delete-tree', '');
    await server.history.write();
    expect((await undoLast()).Restored).toBe(count);
    expect(calls.map(({ request }) => (request as Partial<TxnRequest>).Ops?.length ?? 1)).toEqual(
      batches,
    );
  });

  it.each([
    ['a', 'a', 'a=new'],
    ['ab', 'ab', 'a=new b=new'],
    ['abcd', 'b', 'a=1 b=new c=1 d=1'],
  ])('of %s are kept if %s is written while the undo runs', async (all, written, left) => {
    const { server, undoLast, before, keys } = await setUp();
    for (const text of '12') server.txn(...sets(all, text));
    before[1] = () => void server.txn(...sets(written, 'new'));
    const { Steps, Restored, Applied } = await undoLast();
    expect([keys(), Restored, Applied]).toEqual([
      left,
      all.length - written.length,
      all !== written,
    ]);
    expect(Steps.filter(({ Action }) => Action === 'keep')).toMatchObject(
      [...written].map((Name) => ({ Name, Reason: OVERTAKEN })),
    );
  });

  it('that a transaction refuses for another reason end the undo', async () => {
    const { server, undoLast, before } = await setUp();
    server.txn(...sets('ab', '1'));
    before[1] = () => ({
      Errors: [
        { OpIndex: 0, What: 'index is stale' },
        { OpIndex: 1, What: 'no room' },
      ],
    });
    await expect(undoLast()).rejects.toThrow(/^no room$/);
  });

  it('that fail after others were written say how far the undo has come', async () => {
    const { server, undoLast, before } = await setUp();
    server.txn(...sets('abc', 'v'.repeat(100 * KIB)));
    server.txn(...sets('abc', '2'));
    const cause = new Error('No cluster leader');
    before[2] = () => Promise.reject(cause);
    await expect(undoLast()).rejects.toMatchObject({
      message:
        'the undo stopped after 2 of 3 objects, and continues if it is repeated: No cluster leader',
      cause,
    });
  });
});

describe('a config entry', () => {
  it('is written by itself, beside the others of its kind', async () => {
    const { server, undo } = await setUp();
    for (const name of ['web', 'db']) server.config('upsert', 'service-defaults', name);
    await undo({ AtMs: T0, Kind: 'config', Force: true });
    const left = (name: string) => configEntry(server.view, 'service-defaults', name).result;
    expect([left('web'), left('db')]).toEqual([null, null]);
  });

  async function withEntry(...protocols: readonly string[]) {
    const all = await setUp();
    const set = (Protocol: string) =>
      all.server.config('upsert', 'service-defaults', 'web', { Protocol });
    protocols.forEach(set);
    const protocol = () => {
      const row = configEntry(all.server.view, 'service-defaults', 'web').result;
      return row && configEntryFields(row)['Protocol']?.toString();
    };
    return { ...all, set, protocol };
  }

  it.each([
    [['http', 'grpc'], 'http'],
    [['http'], null],
  ])('that was written as %j becomes %j', async (written, left) => {
    const { undoLast, protocol } = await withEntry(...written);
    expect([(await undoLast()).Applied, protocol()]).toEqual([true, left]);
  });

  it.each([[['http', 'grpc']], [['http']]])(
    'of %j is kept if it is written meanwhile',
    async (written) => {
      const { undoLast, protocol, before, set } = await withEntry(...written);
      before[1] = () => set('tcp');
      expect([(await undoLast()).Refusal, protocol()]).toEqual([
        `Nothing is put back: ${OVERTAKEN}.`,
        'tcp',
      ]);
    },
  );
});

describe('a route of an API gateway', () => {
  const Status = { Conditions: [{ Type: 'Accepted', Status: 'False' }] };

  /** A route is written with each parent in turn, and then `next` is written over the last. */
  async function undone(parents: readonly string[], next: object) {
    const { server, undo } = await setUp();
    const set = (Name: string, more: object = {}) =>
      server.config('upsert', 'tcp-route', 'db', { Parents: [{ Name }], ...more });
    const stored = () => configEntry(server.view, 'tcp-route', 'db').result;
    for (const parent of parents) set(parent);
    const Index = stored()?.ModifyIndex ?? 0;
    set(parents.at(-1) ?? '', next);
    const { Refusal } = await undo({ Index });
    const row = stored();
    return { Refusal, fields: row && configEntryFields(row) };
  }

  it('is put back although the leader has written its status since', async () => {
    expect(await undone(['edge', 'egde'], { Status })).toMatchObject({
      Refusal: '',
      fields: { Parents: [{ Name: 'edge' }] },
    });
  });

  it('is deleted if the change has created it', async () => {
    expect(await undone(['egde'], { Status })).toEqual({ Refusal: '', fields: null });
  });

  it('is kept if somebody has changed more than its status', async () => {
    expect(await undone(['edge', 'egde'], { Status, Meta: { by: 'ops' } })).toMatchObject({
      Refusal: expect.stringContaining('it was written since'),
      fields: { Parents: [{ Name: 'egde' }] },
    });
  });
});
