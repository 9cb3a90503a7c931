/** A sorted tree that keeps its rows as JavaScript objects. */

import type { RowTree } from './rows.ts';
import { emptyTree, keyBehind, type SortedTree } from './sorted-tree.ts';

const BATCH_ROWS = 64;

type Visit<Row> = (key: string, row: Row) => { readonly break: string } | undefined;

export class ObjectTree<Row> implements RowTree<Row> {
  readonly #tree: SortedTree<Row>;

  constructor(tree: SortedTree<Row> = emptyTree()) {
    this.#tree = tree;
  }

  get size(): number {
    return this.#tree.size;
  }

  get(key: string): Row | undefined {
    return this.#tree.get(key);
  }

  hasUnder(prefix: string): boolean {
    return this.#tree.getPairOrNextHigher(prefix)?.[0].startsWith(prefix) ?? false;
  }

  scan(prefix: string): Row[] {
    const rows: Row[] = [];
    this.#eachUnder(prefix, prefix, (_, row) => {
      rows.push(row);
    });
    return rows;
  }

  /** Reads ahead in batches: the tree's own iterator costs more to create than most lists to read. */
  *rows(prefix: string): IterableIterator<Row> {
    for (let from: string | undefined = prefix; from !== undefined; ) {
      const batch: Row[] = [];
      from = this.#eachUnder(prefix, from, (key, row) => {
        if (batch.length === BATCH_ROWS) return { break: key };
        batch.push(row);
        return undefined;
      });
      for (const row of batch) yield row;
    }
  }

  entries(): IterableIterator<[string, Row]> {
    return this.#tree.entries();
  }

  set(key: string, row: Row): void {
    this.#tree.set(key, row);
  }

  delete(key: string): void {
    this.#tree.delete(key);
  }

  deleteUnder(prefix: string): void {
    const keys: string[] = [];
    this.#eachUnder(prefix, prefix, (key) => {
      keys.push(key);
    });
    for (const key of keys) this.#tree.delete(key);
  }

  freeze(): ObjectTree<Row> {
    return new ObjectTree(this.#tree.clone());
  }

  /** Returns the key at which `visit` has stopped. */
  #eachUnder(prefix: string, from: string, visit: Visit<Row>): string | undefined {
    const behind = keyBehind(prefix);
    const end = behind ?? this.#tree.maxKey();
    if (end === undefined || end < from) return undefined;
    // The package documents `break` for this method, but its types lack it.
    const stop: unknown = this.#tree.forRange(from, end, behind === null, visit);
    return typeof stop === 'string' ? stop : undefined;
  }
}
