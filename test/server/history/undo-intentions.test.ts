/** An undo of intentions, which share one config entry for each destination. */

import { describe, expect, it } from 'vitest';
import { Intention, IntentionRequest } from '../../../src/model/intention/intention.ts';
import { INTENTION_APPLY } from '../../../src/rpc/methods/intention.ts';
import { serviceIntentions } from '../../../src/state/store/index.ts';
import { T0 } from './builders.ts';
import { setUp } from './leader.ts';

describe('intentions', () => {
  async function withIntentions() {
    const all = await setUp();
    /** Each source is `NAME:ACTION`. */
    const set = (sources: string, more = {}, service = 'db') => {
      const Sources = sources
        .split(' ')
        .map((one) => ({ Name: one.split(':')[0], Action: one.split(':')[1], Type: 'consul' }));
      all.server.config('upsert', 'service-intentions', service, { Sources, ...more });
    };
    const entry = () => serviceIntentions(all.server.view, 'db').result;
    const sources = () =>
      entry()
        ?.Sources?.map(({ Name, Action }) => `${Name}:${Action}`)
        .sort()
        .join(' ');
    const byId = (Op: string, more: Partial<Intention>) => {
      const names = {
        SourceNS: 'default',
        DestinationNS: 'default',
        SourceName: 'a',
        DestinationName: 'db',
      };
      return all.write(
        INTENTION_APPLY,
        IntentionRequest.of({
          Datacenter: 'dc1',
          Op,
          Intention: Intention.of({ ...names, ...more }),
        }),
      );
    };
    return { ...all, set, entry, sources, byId };
  }

  it('of one write are put back in one write, which leaves the rest of their entry', async () => {
    const { undo, set, sources, entry, calls } = await withIntentions();
    set('a:allow b:allow');
    set('a:deny c:allow');
    set('a:deny c:allow d:deny', { Meta: { team: 'x' } });
    expect(await undo({ Index: 3 })).toMatchObject({ Restored: 2, Deleted: 1, Applied: true });
    expect([sources(), entry()?.Meta, calls.length]).toEqual([
      'a:allow b:allow d:deny',
      { team: 'x' },
      1,
    ]);
    expect(await undo({ Index: 3 })).toMatchObject({ Unchanged: 3 });
  });

  it('take their entry with them if none is left, and bring it back', async () => {
    const { undoLast, set, sources } = await withIntentions();
    set('a:allow');
    await undoLast();
    expect(sources()).toBeUndefined();
    await undoLast();
    expect(sources()).toBe('a:allow');
  });

  it('whose sources differ only in case are put back each by itself', async () => {
    const { undoLast, set, sources } = await withIntentions();
    set('b:allow web:deny');
    set('b:allow Web:deny');
    expect(await undoLast()).toMatchObject({ Restored: 1, Deleted: 1 });
    expect(sources()).toBe('b:allow web:deny');
  });

  it('are kept if their entry is written meanwhile', async () => {
    const { undoLast, set, sources, before } = await withIntentions();
    for (const one of ['a:allow', 'a:deny']) set(one);
    before[1] = () => set('a:deny b:deny');
    expect([(await undoLast()).Kept, sources()]).toEqual([1, 'a:deny b:deny']);
  });

  it('are kept if they are written while those of another destination are put back', async () => {
    const { undo, set, sources, before } = await withIntentions();
    set('a:allow', {}, 'api');
    set('b:allow c:allow');
    before[1] = () => set('b:deny');
    expect(await undo({ AtMs: T0, Kind: 'intention', Force: true })).toMatchObject({
      Deleted: 1,
      Kept: 2,
    });
    expect(sources()).toBe('b:deny');
  });

  it('come back with their whole entry, and then those that were deleted before it changed', async () => {
    const { server, undo, set, sources, entry } = await withIntentions();
    set('a:allow b:allow', { Meta: { team: 'x' } });
    const AtMs = server.clock.now();
    server.clock.pass(1);
    set('b:allow', { Meta: { team: 'x' } });
    set('b:deny', { Meta: { team: 'y' } });
    expect(await undo({ AtMs, Kind: 'config', Name: 'service-intentions/db' })).toMatchObject({
      Restored: 2,
      Kept: 0,
    });
    expect([sources(), entry()?.Meta]).toEqual(['a:allow b:allow', { team: 'x' }]);
  });

  it('come back with their whole entry, and then those that were changed before it', async () => {
    const { server, undo, set, sources } = await withIntentions();
    set('a:allow b:allow', { Meta: { team: 'x' } });
    const AtMs = server.clock.now();
    server.clock.pass(1);
    set('a:deny b:allow', { Meta: { team: 'x' } });
    set('a:deny b:deny', { Meta: { team: 'y' } });
    expect(await undo({ AtMs, Kind: 'config', Name: 'service-intentions/db' })).toMatchObject({
      Restored: 2,
      Kept: 0,
    });
    expect(sources()).toBe('a:allow b:allow');
  });

  it.each([
    ['a:allow', { Kept: 1, Forcible: 0, Unchanged: 2 }, 'a:allow'],
    ['b:allow', { Restored: 1, Kept: 1, Forcible: 0 }, 'a:allow b:allow'],
  ])('that are as they were in %s hold back their entry', async (last, counts, left) => {
    const { server, undo, set, sources } = await withIntentions();
    set('a:allow');
    const AtMs = server.clock.now();
    server.clock.pass(1);
    set('a:deny c:deny');
    set(last, { Meta: { team: 'y' } });
    const plan = await undo({ AtMs, Kind: 'config', Name: 'service-intentions/db' });
    expect([plan, sources()]).toMatchObject([counts, left]);
    expect(plan.Steps.at(-1)).toMatchObject({
      Name: 'service-intentions/db',
      Reason: 'that would change the intention c -> db',
    });
  });

  it('that were created since hold back their entry, unless the undo is forced', async () => {
    const { server, undo, set, sources } = await withIntentions();
    set('a:allow');
    const asked = { AtMs: server.clock.now(), Kind: 'config', Name: 'service-intentions/db' };
    server.clock.pass(1);
    set('a:allow c:deny');
    set('a:allow c:deny', { Meta: { team: 'y' } });
    expect(await undo(asked)).toMatchObject({ Kept: 2, Forcible: 2, Applied: false });
    expect([(await undo({ ...asked, Force: true })).Kept, sources()]).toEqual([0, 'a:allow']);
  });

  it('that were created twice go with their whole entry', async () => {
    const { server, undo, set, sources } = await withIntentions();
    set('a:allow');
    server.config('delete', 'service-intentions', 'db');
    set('a:allow', { Meta: { team: 'y' } });
    const plan = await undo({
      AtMs: T0,
      Kind: 'config',
      Name: 'service-intentions/db',
      Force: true,
    });
    expect([plan, sources()]).toMatchObject([{ Deleted: 2, Kept: 0 }, undefined]);
  });

  it('keep the IDs by which programs address them', async () => {
    const { server, undo, undoLast, entry, byId, sources } = await withIntentions();
    const other = await byId('create', { SourceName: 'b', Action: 'deny' });
    const ID = await byId('create', { Action: 'allow', Description: 'why', Meta: { by: 'ci' } });
    const created = server.index;
    await byId('update', { ID, Action: 'deny' });
    const source = (name: string) => entry()?.Sources?.find(({ Name }) => Name === name);
    expect((await undoLast()).Restored).toBe(1);
    expect(source('a')).toMatchObject({
      LegacyID: ID,
      Action: 'allow',
      Description: 'why',
      LegacyMeta: { by: 'ci' },
    });
    await undo({ Index: created });
    expect(sources()).toBe('b:deny');
    await undoLast();
    expect([sources(), source('b')?.LegacyID]).toEqual(['a:allow b:deny', other]);
  });

  it('lose their IDs in an entry that has since been written as a whole', async () => {
    const { undoLast, entry, byId, set } = await withIntentions();
    await byId('create', { Action: 'allow', Meta: { by: 'ci' } });
    set('a:deny');
    await undoLast();
    expect(entry()?.Sources).toMatchObject([
      { Action: 'allow', LegacyID: '', LegacyCreateTime: null },
    ]);
  });
});
