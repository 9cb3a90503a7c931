/**
 * Watches everything that an answer depends on, including its index. A blocking query watches less:
 * it need not wake when only the index of a table changes.
 */

import type { RowRange } from './rows.ts';
import { type LongTable, nameKey } from './table.ts';
import { indexTable } from './tables.ts';
import { TreeReader, WatchingReader } from './view.ts';
import { WatchSet } from './watch.ts';

export class ExactReader extends WatchingReader {
  readonly watches: WatchSet;

  constructor(view: TreeReader) {
    const watches = new WatchSet();
    super(new IndexReader(view, watches), watches);
    this.watches = watches;
  }
}

/**
 * The reader behind `unwatched`. Rows that are read through it are covered by another watch, but
 * indexes are not, so it watches those.
 */
class IndexReader extends TreeReader {
  readonly #watches: WatchSet;

  constructor(view: TreeReader, watches: WatchSet) {
    super(view.trees);
    this.#watches = watches;
  }

  /** A range is watched too, because it includes the index of its newest row. */
  override range<Row>(table: LongTable<Row>, prefix: string): RowRange<Row> {
    this.#watches.prefix(table.slot, prefix);
    return super.range(table, prefix);
  }

  override indexRow(name: string): number | undefined {
    this.#watches.key(indexTable.slot, nameKey(name));
    return super.indexRow(name);
  }
}
