/**
 * Lists of keys are read lazily from a frozen view. They equal a scan of every row, and a blocking
 * query sees the last change.
 */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { DirEntry } from '../../../src/model/kv/kv.ts';
import { blockingQuery } from '../../../src/state/store/blocking-query.ts';
import { kvKeys, kvList } from '../../../src/state/store/read/kv.ts';
import { Store } from '../../../src/state/store/store.ts';
import { kvsTable, tombstonesTable } from '../../../src/state/store/tables.ts';
import { StoreError, type Transaction } from '../../../src/state/store/transaction.ts';
import type { StoreView } from '../../../src/state/store/view.ts';
import {
  kvDelete,
  kvDeleteTree,
  kvSet,
  reapTombstones,
} from '../../../src/state/store/write/kv.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';

const key = fc
  .array(fc.constantFrom('a', 'b', '/', '--', 'é', '\uffff'), { maxLength: 5 })
  .map((parts) => parts.join(''));

const random = { bytes: (n: number) => new Uint8Array(n), uint32: () => 0, float: () => 0 };

/** A read of an empty store returns index 1, which is that of Raft's own first entry. */
const FIRST_INDEX = 2;

/** Turns of the promise queue between two changes. */
const TURNS_MAX = 3;

type Change = (tx: Transaction) => void;

type Choice = readonly [weight: number, change: (tx: Transaction, key: string) => void];

/** The last one fails half-way. */
const CHANGES: readonly Choice[] = [
  [8, (tx, Key) => void kvSet(tx, DirEntry.of({ Key }))],
  [4, kvDelete],
  [1, kvDeleteTree],
  [
    2,
    (tx, Key) => {
      kvSet(tx, DirEntry.of({ Key, Flags: 1n }));
      kvDeleteTree(tx, 'a');
      throw new StoreError('refused');
    },
  ],
];

const REAP: Choice = [1, (tx, { length }) => reapTombstones(tx, 10 * length)];

const changeOf = (choices: readonly Choice[]): fc.Arbitrary<Change> =>
  fc.oneof(
    ...choices.map(([weight, apply]) => ({
      weight,
      arbitrary: key.map(
        (text): Change =>
          (tx) =>
            apply(tx, text),
      ),
    })),
  );

const change = changeOf(CHANGES);
const changeOrReap = changeOf([...CHANGES, REAP]);

/** All waiting queries have seen the current state. */
const allRead = (clock: ManualClock): Promise<void> => clock.advance(0);

function eagerIndex(view: StoreView, prefix: string): number {
  const entries = view.scan(kvsTable, prefix);
  if (prefix === '' || entries.length === 0) {
    return Math.max(view.indexRow('kvs') ?? 0, view.indexRow('tombstones') ?? 0);
  }
  const tombstones = view.scan(tombstonesTable, prefix);
  return Math.max(
    ...entries.map(({ ModifyIndex }) => ModifyIndex),
    ...tombstones.map(({ index }) => index),
  );
}

function eagerKeys(view: StoreView, prefix: string, separator: string): readonly string[] {
  const cut = view.scan(kvsTable, prefix).map(({ Key }) => {
    const at = separator === '' ? -1 : Key.indexOf(separator, prefix.length);
    return at < 0 ? Key : Key.slice(0, at + separator.length);
  });
  return cut.filter((text, at) => text !== cut[at - 1]);
}

describe('a list of keys', () => {
  it('equals a scan of every row, whatever is written later', async () => {
    await fc.assert(
      fc.property(
        fc.array(changeOrReap, { maxLength: 100, size: 'max' }),
        fc.array(changeOrReap, { maxLength: 20, size: 'max' }),
        key,
        fc.constantFrom('', '/', '--', 'a'),
        (before, after, prefix, separator) => {
          const store = new Store();
          let index = 0;
          const apply = (one: Change): void => {
            index += 1;
            store.apply(index, one);
          };
          before.forEach(apply);
          store.publish();
          const view = store.view();
          const expected = view.scan(kvsTable, prefix);
          const keys = eagerKeys(view, prefix, separator);
          const list = kvList(view, prefix);
          const cut = kvKeys(view, prefix, separator);
          after.forEach(apply);
          store.publish();
          expect(list.index).toBe(eagerIndex(view, prefix));
          expect(list.result.length).toBe(expected.length);
          expect([...list.result]).toEqual(expected);
          expect([...cut.result]).toEqual(keys);
          expect(cut.result.length ?? keys.length).toBe(keys.length);
        },
      ),
      { numRuns: 300 },
    );
  });

  it('has a new index when more than its prefix is deleted, whatever was deleted before', () => {
    for (const tree of ['', 'a']) {
      const store = new Store();
      const changes: readonly Change[] = [
        (tx) => kvSet(tx, DirEntry.of({ Key: 'ab/1' })),
        (tx) => kvDelete(tx, 'ab/1'),
        (tx) => kvSet(tx, DirEntry.of({ Key: 'ab/2' })),
        (tx) => kvDeleteTree(tx, tree),
      ];
      for (const [at, one] of changes.entries()) store.apply(at + 1, one);
      store.publish();
      expect(kvList(store.view(), 'ab')).toMatchObject({ index: 4, result: { length: 0 } });
    }
  });

  it('is soon up to date for a blocking query, and its index never goes back', async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.tuple(change, fc.nat(TURNS_MAX)), { maxLength: 60, size: 'max' }),
        key,
        async (changes, prefix) => {
          const store = new Store();
          const clock = new ManualClock();
          const over = new AbortController();
          const seen: { readonly index: number; readonly keys: readonly string[] }[] = [];
          const follow = async (): Promise<void> => {
            for (let known = 0; ; known = seen.at(-1)?.index ?? 0) {
              const options = { minQueryIndex: known, maxQueryTimeMs: 0, signal: over.signal };
              const deps = { store, clock, random };
              const list = await blockingQuery(deps, options, (r) => kvList(r, prefix));
              seen.push({ index: list.index, keys: Array.from(list.result, ({ Key }) => Key) });
            }
          };
          const following = follow().catch(() => {});
          for (const [at, [one, turns]] of changes.entries()) {
            store.apply(at + FIRST_INDEX, one);
            store.publish();
            for (let left = turns; left > 0; left--) await Promise.resolve();
            if (turns < TURNS_MAX) continue;
            // Tombstones are reaped only after waiting queries have seen them.
            await allRead(clock);
            store.apply(at + FIRST_INDEX, (tx) => reapTombstones(tx, at));
            store.publish();
          }
          await allRead(clock);
          const indexes = seen.map(({ index }) => index);
          expect(indexes).toEqual([...new Set(indexes)].sort((a, b) => a - b));
          expect(seen.at(-1)?.keys).toEqual(eagerKeys(store.view(), prefix, ''));
          over.abort();
          await following;
        },
      ),
      { numRuns: 200 },
    );
  });
});
