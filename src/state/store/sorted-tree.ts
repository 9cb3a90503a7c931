/**
 * The sorted tree of the `sorted-btree` package. The package is CommonJS: depending on the loader,
 * its default import is the class or the module object that contains the class.
 */

import imported from 'sorted-btree';

type BTreeClass = typeof imported;

/** A B+ tree by text keys, in order of UTF-16 code units. `clone` is O(1) and copies on write. */
export type SortedTree<Value> = InstanceType<typeof imported<string, Value>>;

const BTree: BTreeClass = 'default' in imported ? (imported.default as BTreeClass) : imported;

export function emptyTree<Value>(): SortedTree<Value> {
  return new BTree<string, Value>(undefined, order);
}

function order(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

/** The lowest key above all that start with `prefix`; null when there is none. */
export function keyBehind(prefix: string): string | null {
  for (let last = prefix.length - 1; last >= 0; last--) {
    const code = prefix.charCodeAt(last);
    if (code < 0xffff) return prefix.slice(0, last) + String.fromCharCode(code + 1);
  }
  return null;
}
