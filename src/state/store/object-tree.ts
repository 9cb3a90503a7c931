/** A sorted tree that keeps its rows as JavaScript objects. */

import type { RowTree } from './rows.ts';
import { emptyTree, keyBehind, type SortedTree } from './sorted-tree.ts';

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
    this.#eachUnder(prefix, (_, row) => {
      rows.push(row);
    });
    return rows;
  }

  *rows(prefix: string): IterableIterator<Row> {
    for (const [key, row] of this.#tree.entries(prefix, [])) {
      if (!key.startsWith(prefix)) return;
      yield row;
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
    this.#eachUnder(prefix, (key) => {
      keys.push(key);
    });
    for (const key of keys) this.#tree.delete(key);
  }

  freeze(): ObjectTree<Row> {
    return new ObjectTree(this.#tree.clone());
  }

  #eachUnder(prefix: string, visit: (key: string, row: Row) => void): void {
    const behind = keyBehind(prefix);
    if (behind !== null) {
      this.#tree.forRange(prefix, behind, false, visit);
      return;
    }
    const last = this.#tree.maxKey();
    if (last !== undefined && last >= prefix) this.#tree.forRange(prefix, last, true, visit);
  }
}
