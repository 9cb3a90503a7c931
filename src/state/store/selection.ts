/**
 * A list that is made from rows of the store while it is read. Unlike a generator that filters, it
 * can pause after each row that it examines, also after one that it leaves out: a filter that
 * matches 1 of 50,000 rows would otherwise read all of them in one turn of the event loop.
 */

import type { Steps } from '../../world/turns.ts';

/** Turns a row into an item of the list; `undefined` leaves the row out. */
type Picker<Row, Item> = (row: Row) => Item | undefined;

/** Can be iterated as often as its rows can: only once if they come from `StoreReader.rows`. */
export class Selection<Item> implements Iterable<Item> {
  readonly #rows: Iterable<unknown>;
  readonly #pick: Picker<unknown, Item>;

  private constructor(rows: Iterable<unknown>, pick: Picker<unknown, Item>) {
    this.#rows = rows;
    this.#pick = pick;
  }

  /** All of `items`. */
  static of<Item>(items: Iterable<Item>): Selection<Item> {
    return items instanceof Selection ? items : new Selection(items, (item) => item as Item);
  }

  map<Next>(pick: Picker<Item, Next>): Selection<Next> {
    const before = this.#pick;
    return new Selection<Next>(this.#rows, (row) => {
      const item = before(row);
      return item === undefined ? undefined : pick(item);
    });
  }

  filter(passes: (item: Item) => boolean): Selection<Item> {
    return this.map((item) => (passes(item) ? item : undefined));
  }

  /** All items, with one step for each row. */
  *collect(): Steps<Item[]> {
    const items: Item[] = [];
    for (const row of this.#rows) {
      const item = this.#pick(row);
      if (item !== undefined) items.push(item);
      yield;
    }
    return items;
  }

  *[Symbol.iterator](): IterableIterator<Item> {
    for (const row of this.#rows) {
      const item = this.#pick(row);
      if (item !== undefined) yield item;
    }
  }
}
