/** Goal: the outcome of a command has each row once, and takes no second copy of a large transaction. */

import { expect, it } from 'vitest';
import { DirEntry } from '../../../src/model/kv/kv.ts';
import { Store } from '../../../src/state/store/store.ts';
import { kvDelete, kvSet } from '../../../src/state/store/write/kv.ts';

const KEYS = Array.from({ length: 200 }, (_, at) => `key/${at}`);

it('merges the writes of one row, but not a deleted key with its tombstone', () => {
  const store = new Store();
  const written = store.apply(1, (tx) => {
    for (const Flags of [1n, 2n]) for (const Key of KEYS) kvSet(tx, DirEntry.of({ Key, Flags }));
    return tx.outcome().rows.map(({ key }) => key);
  });
  expect(written).toEqual(KEYS);
  const deleted = store.apply(2, (tx) => {
    for (const key of KEYS) kvDelete(tx, key);
    const { rows } = tx.outcome();
    return { count: rows.length, isCopied: rows[0] !== tx.outcome().rows[0] };
  });
  expect(deleted).toEqual({ count: 2 * KEYS.length, isCopied: false });
});
