/** The sums by which a source and a replica compare their keys, and the tracker that keeps them current. */

import { createHash } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import { DirEntry, KVSRequest, TombstoneRequest } from '../../../src/model/kv/kv.ts';
import {
  ALL_BUCKETS,
  differingBuckets,
  isInBuckets,
  isSameKey,
  type KeyRows,
  nextTally,
  sizeOfKey,
} from '../../../src/server/shares/tally.ts';
import { PrefixTracker } from '../../../src/server/shares/tracker.ts';
import { COMMAND_TYPES } from '../../../src/state/fsm/command-types.ts';
import { encodeCommand } from '../../../src/state/fsm/raft-apply.ts';
import type { StoreSource } from '../../../src/state/store/store.ts';
import { kvsTable } from '../../../src/state/store/tables.ts';
import { atOnce } from '../../../src/world/turns.ts';
import { WorkingClock } from '../../support/world/working-clock.ts';
import { Datacenter, entry, tallyOf } from './datacenter.ts';

describe('a tally', () => {
  test('of no keys is zero', () => {
    expect(tallyOf({ other: '1' })).toMatchObject({ digest: '0'.repeat(32), keys: 0, bytes: 0 });
  });

  test('counts the keys under its prefix, and the bytes of their names and values', () => {
    expect(tallyOf({ 'p/a': '12', 'p/é': '', q: '1' })).toMatchObject({ keys: 2, bytes: 9 });
    expect(sizeOfKey({ Key: 'p/a', Flags: 0n, Value: null })).toBe(3);
  });

  // Servers of different releases compare these numbers, so their form must not change.
  test('of one key is its hash, and its bucket follows from FNV-1a of its name', () => {
    const hub = new Datacenter();
    hub.state.kv('set', 'foobar', { text: 'value', Flags: 7n });
    const hash = createHash('sha256').update('7 6 foobar', 'utf16le').update('value').digest();
    const fnvOfFoobar = 0xbf9cf968;
    const bucket = (fnvOfFoobar ^ (fnvOfFoobar >>> 16)) & 1023;
    const sums = Buffer.alloc(8192);
    hash.copy(sums, 8 * bucket, 24);
    const tally = hub.tally('foo');
    expect([tally.digest, tally.sums.toString('hex')]).toEqual([
      hash.toString('hex', 0, 16),
      sums.toString('hex'),
    ]);
  });

  test('does not depend on the order of writes, or on locks', () => {
    const other = new Datacenter().put({ 'p/b': 'old' }).put({ 'p/b': '2' });
    other.lock('p/a', '1');
    expect(other.tally().digest).toBe(tallyOf({ 'p/a': '1', 'p/b': '2' }).digest);
  });

  test('that is derived from the written keys equals one that reads all', () => {
    const hub = new Datacenter().put({ 'p/same': '1', 'p/changed': '1', 'p/deleted': '1' });
    const before = hub.tally();
    const sums = before.sums.toString('hex');
    hub.put({ 'p/same': '1', 'p/changed': '22', 'p/new': '333' }).state.kv('delete', 'p/deleted');
    const written = ['p/same', 'p/changed', 'p/deleted', 'p/new', 'p/never'];
    const { tally, changed } = atOnce(nextTally(before, hub.rows, written));
    expect(changed).toEqual(['p/changed', 'p/deleted', 'p/new']);
    expect(tally).toMatchObject({ digest: hub.tally().digest, keys: 3, bytes: 26 });
    expect(tally.sums.equals(hub.tally().sums)).toBe(true);
    expect(before.sums.toString('hex')).toBe(sums);
  });
});

test.each([
  ['equal keys', entry('a', '1'), entry('a', '1'), true],
  ['other values', entry('a', '1'), entry('a', '2'), false],
  ['other flags', entry('a', '1'), entry('a', '1', 1n), false],
  ['no value and an empty one', { ...entry('a', ''), Value: null }, entry('a', ''), true],
  ['a key and none', entry('a', ''), undefined, false],
  ['no keys', undefined, undefined, true],
])('%s are the same: %s', (_, one, other, same) => {
  expect([isSameKey(one, other), isSameKey(other, one)]).toEqual([same, same]);
});

describe('the buckets that differ', () => {
  const names = Array.from({ length: 20 }, (_, at) => `p/${at}`);
  const KEYS = Object.fromEntries(names.map((name) => [name, '1']));

  test('are those of the changed keys', () => {
    const changed = tallyOf({ ...KEYS, 'p/3': '2', 'p/17': '2' });
    const buckets = differingBuckets(tallyOf(KEYS).sums, changed.sums);
    expect(names.filter((name) => isInBuckets(buckets, name))).toEqual(['p/3', 'p/17']);
  });

  test('have one bit each, from the lowest on', () => {
    const theirs = Buffer.alloc(8192);
    for (const at of [7, 8, 8191]) theirs[at] = 1;
    const buckets = differingBuckets(Buffer.alloc(8192), theirs);
    expect([...buckets]).toEqual([0b11, ...Array(126).fill(0), 0x80]);
  });

  test('are all, if the sums have another length', () => {
    expect([...differingBuckets(Buffer.alloc(8192), Buffer.alloc(8))]).toEqual(
      Array(128).fill(255),
    );
    expect(names.every((name) => isInBuckets(ALL_BUCKETS, name))).toBe(true);
  });

  test('are none, in a set that is too short', () => {
    expect(isInBuckets(new Uint8Array(0), 'p/1')).toBe(false);
  });
});

describe('a tracker', () => {
  async function tracked(hub = new Datacenter(), store = hub.store) {
    hub.put({ 'p/a': '1', 'p/q/a': '1', 'p/q/b': '1', 'q/a': '1' });
    const events: unknown[] = [];
    const tracker = new PrefixTracker({ store, clock: hub.clock }, 'p/', {
      written: () => events.push('written'),
      advanced: (_, changed) => events.push(changed),
    });
    expect(tracker.settled).toBeUndefined();
    await tracker.current();
    expect(events.splice(0)).toEqual([null]);
    return { hub, tracker, events };
  }

  test('reports a write at once, and reads it when the tally is needed', async () => {
    const { hub, tracker, events } = await tracked();
    hub.put({ 'p/a': '2' });
    expect([tracker.settled, ...events]).toEqual([undefined, 'written']);
    const [one, other] = await Promise.all([tracker.current(), tracker.current()]);
    expect([one.digest, other.digest]).toEqual([hub.tally().digest, hub.tally().digest]);
    expect(await tracker.current()).toBe(tracker.settled);
    expect(events).toEqual(['written', ['p/a']]);
  });

  test('ignores other keys, and lets go of the table from before their change', async () => {
    const { hub, tracker, events } = await tracked();
    const before = tracker.settled;
    hub.state.node('other');
    expect(tracker.settled).toBe(before);
    hub.put({ 'q/p/': '2' }).state.kv('delete-tree', 'q/');
    expect(tracker.settled?.rows).toBe(hub.rows);
    expect([tracker.settled?.digest, events]).toEqual([before?.digest, []]);
  });

  test.each([
    ['', ['p/a', 'p/q/a', 'p/q/b']],
    ['p/', ['p/a', 'p/q/a', 'p/q/b']],
    ['p/q/', ['p/q/a', 'p/q/b']],
  ])('notices the deletion of the tree %j', async (tree, changed) => {
    const { hub, tracker, events } = await tracked();
    hub.state.kv('delete-tree', tree);
    expect((await tracker.current()).keys).toBe(3 - changed.length);
    expect(events).toEqual(['written', changed]);
  });

  test.each([
    ['', 3],
    ['p/q/', 2],
  ])(
    'reads only its own deleted keys while the store publishes the deletion of %j',
    async (tree, keys) => {
      const hub = new Datacenter();
      let read = 0;
      const counting = (rows: KeyRows) => {
        const range: KeyRows['range'] = (prefix) => {
          read += rows.range(prefix).length;
          return rows.range(prefix);
        };
        return { range } as KeyRows;
      };
      const follow: StoreSource['follow'] = (follower) =>
        hub.store.follow((touched, deletions) =>
          follower(
            touched,
            deletions.map((one) => ({ ...one, before: counting(one.before as KeyRows) })),
          ),
        );
      await tracked(hub, { ...hub.store, follow });
      hub.state.kv('delete-tree', tree);
      expect(read).toBe(keys);
    },
  );

  test('ignores tombstones that are removed together with a write of another key', async () => {
    const { hub, tracker, events } = await tracked();
    hub.state.kv('delete', 'p/a');
    await tracker.current();
    events.length = 0;
    const { fsm, index } = hub.state;
    const write = KVSRequest.of({ Op: 'set', DirEnt: DirEntry.of({ Key: 'q/b' }) });
    const reap = TombstoneRequest.of({ Op: 'reap', ReapIndex: index });
    const commands = [
      encodeCommand(COMMAND_TYPES.KVS, KVSRequest, write),
      encodeCommand(COMMAND_TYPES.Tombstone, TombstoneRequest, reap),
    ];
    fsm.apply(
      commands.map((data, at) => ({ index: index + 1 + at, term: 1, data, extensions: null })),
    );
    expect([hub.keys()['q/b'], events]).toEqual(['', []]);
  });

  test('reads all keys again after a restore', async () => {
    const { hub, tracker, events } = await tracked();
    await hub.restore(new Datacenter().put({ 'p/z': '1' }));
    hub.put({ 'p/y': '1' });
    expect((await tracker.current()).digest).toBe(tallyOf({ 'p/y': '1', 'p/z': '1' }).digest);
    expect(events).toEqual(['written', 'written', null]);
  });

  test.each([
    [50_000, []],
    [50_001, null],
  ])('after %i written keys gives the changes %j', async (length, changed) => {
    const hub = new Datacenter();
    const followers: Parameters<StoreSource['follow']>[0][] = [];
    const follow: StoreSource['follow'] = (follower) => {
      followers.push(follower);
      return () => {};
    };
    const { tracker, events } = await tracked(hub, { ...hub.store, follow });
    const touched: string[][] = [];
    touched[kvsTable.slot] = Array.from({ length }, (_, at) => `p/${at}`);
    followers[0]?.(touched, []);
    await tracker.current();
    expect(events).toEqual(['written', changed]);
  });

  test('does not give a caller a tally that was begun before its write', async () => {
    const hub = new Datacenter('hub', new WorkingClock());
    hub.put({ 'p/a': '1', 'p/b': '1', 'p/c': '1', 'p/d': '1' });
    const tracker = new PrefixTracker(hub, 'p/');
    const first = tracker.current();
    await Promise.resolve();
    expect(tracker.settled).toBeUndefined();
    hub.put({ 'p/e': '1' });
    expect([(await tracker.current()).keys, (await first).keys]).toEqual([5, 4]);
  });

  test('that was stopped notices nothing', async () => {
    const { hub, tracker, events } = await tracked();
    tracker.stop();
    hub.put({ 'p/a': '2' });
    expect(events).toEqual([]);
  });
});
