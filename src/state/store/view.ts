/**
 * A consistent, immutable version of the whole store. Views are cheap: a new one shares everything
 * that has not changed with the view before.
 */

import type { LongRows, RowRange, Rows } from './rows.ts';
import { type StoreSize, sizeOf } from './size.ts';
import { type LongTable, nameKey, SEPARATOR, type Table, type TableIndex } from './table.ts';
import { indexTable } from './tables.ts';
import { WatchSet } from './watch.ts';

/** Reads rows; a watching reader also records what was read. */
export interface StoreReader {
  /** The row with this primary key. */
  first<Row>(table: Table<Row>, key: string): Row | undefined;
  /** Whether a table or lookup has a key that starts with `prefix`. */
  hasUnder<Row>(from: Table<Row> | TableIndex<Row>, prefix: string): boolean;
  /** All rows whose primary key starts with `prefix`, in order of keys. */
  scan<Row>(table: Table<Row>, prefix: string): Row[];
  /** The same rows, read lazily. */
  range<Row>(table: LongTable<Row>, prefix: string): RowRange<Row>;
  /** All rows found by `key` in a lookup, in order of primary keys. */
  lookup<Row>(index: TableIndex<Row>, key: string): Row[];
  /** The rows of `lookup` whose primary key starts with `prefix`, read lazily. */
  lookupUnder<Row>(index: TableIndex<Row>, key: string, prefix: string): Iterable<Row>;
  /**
   * All rows of a table or lookup whose keys in it start with `prefix`, in order of these keys.
   * They are read lazily, so a list of all rows can be read in several turns.
   */
  rows<Row>(from: Table<Row> | TableIndex<Row>, prefix?: string): Iterable<Row>;
  /** Value of an index row; undefined when it does not exist. */
  indexRow(name: string): number | undefined;
  /** Asks to be woken for writes under `prefix` too, as far as that is cheap (`NEAR_WAKES`). */
  watchNear<Row>(table: Table<Row>, prefix: string): void;
  /** The same reader without watches, for reads that another watch covers already. */
  readonly unwatched: StoreReader;
}

/** The read functions over plain trees. */
export class TreeReader<Tree extends Rows<unknown> = Rows<unknown>> implements StoreReader {
  readonly trees: readonly Tree[];

  constructor(trees: readonly Tree[]) {
    this.trees = trees;
  }

  get unwatched(): StoreReader {
    return this;
  }

  first<Row>(table: Table<Row>, key: string): Row | undefined {
    return this.#rows<Row>(table.slot).get(key);
  }

  hasUnder<Row>(from: Table<Row> | TableIndex<Row>, prefix: string): boolean {
    return this.#rows<Row>(from.slot).hasUnder(prefix);
  }

  scan<Row>(table: Table<Row>, prefix: string): Row[] {
    return this.#rows<Row>(table.slot).scan(prefix, 0);
  }

  range<Row>(table: LongTable<Row>, prefix: string): RowRange<Row> {
    return (this.#rows<Row>(table.slot) as LongRows<Row>).range(prefix);
  }

  lookup<Row>(index: TableIndex<Row>, key: string): Row[] {
    const prefix = key + SEPARATOR;
    return this.#rows<Row>(index.slot).scan(prefix, prefix.length);
  }

  lookupUnder<Row>(index: TableIndex<Row>, key: string, prefix: string): Iterable<Row> {
    return this.rows(index, key + SEPARATOR + prefix);
  }

  indexRow(name: string): number | undefined {
    return this.first(indexTable, nameKey(name))?.value;
  }

  rows<Row>(from: Table<Row> | TableIndex<Row>, prefix = ''): IterableIterator<Row> {
    return this.#rows<Row>(from.slot).rows(prefix);
  }

  watchNear(): void {}

  count<Row>(table: Table<Row>): number {
    return this.#rows(table.slot).size;
  }

  #rows<Row>(slot: number): Rows<Row> {
    const tree = this.trees[slot];
    if (tree === undefined) throw new RangeError(`no tree in slot ${slot}`);
    return tree as Rows<unknown> as Rows<Row>;
  }
}

/** Number of views so far. */
let views = 0;

/** One version of the store. */
export class StoreView extends TreeReader {
  /** Index of the last log entry in this state. Rows may have higher indexes. */
  readonly appliedIndex: number;
  /** How often the whole content had been replaced by then. */
  readonly restores: number;
  /** Different for each view: caches compare it and need not keep the view in memory. */
  readonly number: number;
  #size: StoreSize | undefined;

  /** Without `size`, it is added up from all trees when it is first needed. */
  constructor(
    trees: readonly Rows<unknown>[],
    appliedIndex: number,
    restores: number,
    size?: StoreSize,
  ) {
    super(trees);
    views += 1;
    this.number = views;
    this.appliedIndex = appliedIndex;
    this.restores = restores;
    this.#size = size;
  }

  /** An estimate of the memory that the data take. */
  get size(): StoreSize {
    this.#size ??= sizeOf(this.trees);
    return this.#size;
  }
}

/** Reads a view and records in `watches` what was read. */
export class WatchingReader implements StoreReader {
  readonly unwatched: StoreReader;
  readonly #watches: WatchSet;

  constructor(view: StoreReader, watches: WatchSet) {
    this.unwatched = view.unwatched;
    this.#watches = watches;
  }

  first<Row>(table: Table<Row>, key: string): Row | undefined {
    this.#watches.key(table.slot, key);
    return this.unwatched.first(table, key);
  }

  hasUnder<Row>(from: Table<Row> | TableIndex<Row>, prefix: string): boolean {
    this.#watches.prefix(from.slot, prefix);
    return this.unwatched.hasUnder(from, prefix);
  }

  scan<Row>(table: Table<Row>, prefix: string): Row[] {
    this.#watches.prefix(table.slot, prefix);
    return this.unwatched.scan(table, prefix);
  }

  range<Row>(table: LongTable<Row>, prefix: string): RowRange<Row> {
    this.#watches.prefix(table.slot, prefix);
    return this.unwatched.range(table, prefix);
  }

  lookup<Row>(index: TableIndex<Row>, key: string): Row[] {
    this.#watches.prefix(index.slot, key + SEPARATOR);
    return this.unwatched.lookup(index, key);
  }

  lookupUnder<Row>(index: TableIndex<Row>, key: string, prefix: string): Iterable<Row> {
    return this.rows(index, key + SEPARATOR + prefix);
  }

  rows<Row>(from: Table<Row> | TableIndex<Row>, prefix = ''): Iterable<Row> {
    this.#watches.prefix(from.slot, prefix);
    return this.unwatched.rows(from, prefix);
  }

  watchNear<Row>(table: Table<Row>, prefix: string): void {
    this.#watches.near ??= new WatchSet();
    this.#watches.near.prefix(table.slot, prefix);
  }

  indexRow(name: string): number | undefined {
    this.#watches.key(indexTable.slot, nameKey(name));
    return this.unwatched.indexRow(name);
  }
}
