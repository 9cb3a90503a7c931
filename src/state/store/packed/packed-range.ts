/** The rows under a prefix, kept as bytes. Each row is decoded when the iterator reaches it. */

import type { RowRange } from '../rows.ts';
import type { LeafSpan } from './leaf-span.ts';
import type { Location } from './slabs.ts';

/** What a range needs from the tree that contains its rows. */
export interface PackedSource<Row> {
  /** Rows whose keys start with `prefix` and are not below `from`, which is itself not below it. */
  span(prefix: string, from: string): LeafSpan;
  rowAt(location: Location): Row;
  keyAt(location: Location): string;
  indexAt(location: Location): number;
}

export class PackedRange<Row> implements RowRange<Row> {
  readonly length: number;
  readonly newest: number;
  readonly #source: PackedSource<Row>;
  readonly #prefix: string;

  constructor(source: PackedSource<Row>, prefix: string) {
    this.#source = source;
    this.#prefix = prefix;
    let length = 0;
    let newest = 0;
    source.span(prefix, prefix).each((leaf, from, to) => {
      length += to - from;
      // True for most leaves of a long range, whose rows then need not be read.
      if (leaf.newest <= newest) return;
      if (to - from === leaf.rows.length) {
        newest = leaf.newest;
        return;
      }
      for (let at = from; at < to; at++) {
        newest = Math.max(newest, source.indexAt(leaf.rows[at] as Location));
      }
    });
    this.length = length;
    this.newest = newest;
  }

  *[Symbol.iterator](): IterableIterator<Row> {
    const source = this.#source;
    for (const location of source.span(this.#prefix, this.#prefix)) yield source.rowAt(location);
  }

  *keys(from: string): IterableIterator<string> {
    const source = this.#source;
    const first = from < this.#prefix ? this.#prefix : from;
    for (const location of source.span(this.#prefix, first)) yield source.keyAt(location);
  }
}
