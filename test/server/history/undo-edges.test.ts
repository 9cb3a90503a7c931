/** Undos of the less usual pasts: empty and skipped values, locks, gaps, and writes in between. */

import { describe, expect, it } from 'vitest';
import type { Authorizer } from '../../../src/acl/authorizer.ts';
import { serviceIntentions } from '../../../src/state/store/index.ts';
import { sessionId } from '../../support/store/store-harness.ts';
import { KIB, MIB, T0 } from './builders.ts';
import { POLICIES_AS_SECRETS } from './datacenter.ts';
import { setUp } from './leader.ts';

const under = (may: Authorizer) => ({ acls: { ...POLICIES_AS_SECRETS, resolve: () => may } });

describe('a key', () => {
  it('that was emptied gets its value back', async () => {
    const { server, undoLast, keys } = await setUp();
    server.put('a', 'good');
    server.kv('set', 'a');
    await undoLast();
    expect(keys()).toBe('a=good');
  });

  it('whose earlier value was skipped is kept, and not emptied', async () => {
    const { server, undoLast, calls } = await setUp();
    server.kv('set', 'a', { Value: Buffer.alloc(16 * KIB) });
    server.kv('set', 'large', { Value: Buffer.alloc(24 * MIB - 16 * KIB) });
    server.kv('set', 'a', { text: 'new' });
    expect([(await undoLast()).Refusal, calls]).toEqual([
      'Nothing is put back: its earlier value was too large to be stored then.',
      [],
    ]);
  });

  it('that is named goes back to before a write that came with a lock', async () => {
    const { server, undo, keys } = await setUp();
    const Session = sessionId(1);
    server.node('n');
    server.session('create', { ID: Session, Node: 'n' });
    server.put('a', 'good');
    const AtMs = server.clock.now();
    server.clock.pass(1);
    for (const op of ['lock', 'unlock']) server.kv(op, 'a', { Session, text: 'locked' });
    server.put('a', 'bad');
    await undo({ AtMs, Kind: 'key', Name: 'a', Force: true });
    expect(keys()).toBe('a=good');
  });

  it('comes back after the deletion of a prefix that is its whole name', async () => {
    const { server, undoLast, keys } = await setUp();
    server.txn(['set', 'a', '1'], ['set', 'a/b', '2']);
    server.kv('delete-tree', 'a');
    await undoLast();
    expect(keys()).toBe('a=1 a/b=2');
  });
});

describe('an undo', () => {
  it('names the gap for the last write of a snapshot', async () => {
    const { server, undo } = await setUp();
    await server.skipTo(5);
    expect((await undo({ Index: 5 })).Refusal).toContain('The history has a gap there');
  });

  it('says that a gap may come from a file that cannot be read for now', async () => {
    const { server, undoLast } = await setUp();
    server.put('a');
    await server.history.write();
    server.disk.readFile = () => Promise.reject(new Error('too many open files'));
    expect((await undoLast()).Refusal).toMatch(
      /only for now.*too many open files.*Repeat the undo/,
    );
  });

  it('sends no empty transaction when all its keys were written meanwhile', async () => {
    const { server, undoLast, before, calls } = await setUp();
    server.txn(['set', 'a'], ['set', 'b']);
    before[1] = () => void server.txn(['set', 'a', 'new'], ['set', 'b', 'new']);
    expect([(await undoLast()).Kept, calls.length]).toEqual([2, 1]);
  });

  it('writes config entries in the order of its plan', async () => {
    const { server, undo, calls } = await setUp();
    for (const name of 'bca') server.config('upsert', 'service-defaults', name);
    const { Steps } = await undo({ AtMs: T0, Kind: 'config', Force: true });
    expect(Steps.map(({ Name }) => Name.at(-1))).toEqual([...'abc']);
    expect(calls).toMatchObject([...'abc'].map((Name) => ({ request: { Entry: { Name } } })));
  });

  it('warns of unread keys if the rights can only be asked key by key', async () => {
    const { server, undo, keys } = await setUp(
      under({ allows: () => true, allowsByDefault: true }),
    );
    server.put('a');
    const { Warnings } = await undo({ AtMs: T0, Kind: 'key', Force: true });
    expect([Warnings, keys()]).toEqual([
      ['Keys that the token may not read are not put back.'],
      '',
    ]);
  });

  it('lets other work run while it makes a long plan', async () => {
    const allows: Authorizer['allows'] = (right) => {
      if (right === 'key:write') server.clock.pass(2);
      return true;
    };
    const { server, undoLast, keys } = await setUp(under({ allows, allowsByDefault: true }));
    server.put('a');
    const undoing = undoLast();
    await new Promise(setImmediate);
    expect(keys()).toBe('a=value');
    await server.clock.advance(0);
    expect([(await undoing).Applied, keys()]).toEqual([true, '']);
  });
});

describe('intentions', () => {
  async function withIntentions() {
    const all = await setUp();
    const set = (actions: Readonly<Record<string, string>>, more = {}) => {
      const Sources = Object.entries(actions).map(([Name, Action]) => ({
        ...{ Name, Action, Type: 'consul' },
      }));
      all.server.config('upsert', 'service-intentions', 'db', { Sources, ...more });
    };
    const actions = () => {
      const sources = serviceIntentions(all.server.view, 'db').result?.Sources ?? [];
      return Object.fromEntries(sources.map(({ Name, Action }) => [Name, Action]));
    };
    /** A request for the entry as it is now. */
    const mark = () => {
      const AtMs = all.server.clock.now();
      all.server.clock.pass(1);
      return { AtMs, Kind: 'config', Name: 'service-intentions/db' };
    };
    return { ...all, set, actions, mark };
  }

  it('come back into an entry that has no sources left', async () => {
    const { undoLast, set, actions } = await withIntentions();
    set({ a: 'deny' });
    set({}, { Sources: null });
    await undoLast();
    expect(actions()).toEqual({ a: 'deny' });
  });

  it('of a destination are all kept if one was written since the plan', async () => {
    const { server, undo, set, actions, before } = await withIntentions();
    set({ b: 'allow', c: 'allow' });
    const AtMs = server.clock.now();
    server.clock.pass(1);
    const Sources = [{ Name: 'a', Action: 'allow', Type: 'consul' }];
    server.config('upsert', 'service-intentions', 'api', { Sources });
    set({ b: 'deny' });
    before[1] = () => set({ b: 'deny', d: 'deny' });
    const { Kept } = await undo({ AtMs, Kind: 'intention', Force: true });
    expect([Kept, actions()]).toEqual([2, { b: 'deny', d: 'deny' }]);
  });

  it('are put back beside one that has gone with the whole entry', async () => {
    const { undo, set, actions, mark } = await withIntentions();
    set({ b: 'allow' });
    const asked = mark();
    set({ a: 'allow', b: 'deny' });
    set({ b: 'deny' });
    set({ a: 'allow', b: 'deny' }, { Meta: { team: 'y' } });
    await undo({ ...asked, Force: true });
    expect(actions()).toEqual({ b: 'allow' });
  });

  it('that are kept do not hold back an entry that needs no write', async () => {
    const { undo, set, mark } = await withIntentions();
    set({ a: 'allow' });
    const asked = mark();
    set({ a: 'allow', c: 'deny' });
    set({ a: 'allow', c: 'deny' }, { Meta: { team: 'y' } });
    set({ a: 'allow', c: 'deny' });
    expect(await undo(asked)).toMatchObject({ Unchanged: 1, Steps: [{ Name: 'c -> db' }] });
  });
});
