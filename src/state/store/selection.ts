/**
 * A list that is made from rows of the store while it is read. Unlike a generator that filters, it
 * can pause after each row that it examines, also after one that it leaves out: a filter that
 * matches 1 of 50,000 rows would otherwise read all of them in one turn of the event loop.
 */

import { finishTest } from '../../model/filter/unfinished.ts';
import type { Steps } from '../../world/turns.ts';

/** Turns a row into an item of the list; `undefined` leaves the row out. */
type Picker<Row, Item> = (row: Row) => Item | undefined;

/** For rows that are sorted by node, and whose items depend only on what is on their node. */
interface ByNode<Row> {
  /** See `PartedList`. */
  readonly changesWith: readonly string[];
  on(node: string): Iterable<Row>;
}

const itself = <Item>(row: unknown): Item => row as Item;

/** Can be iterated as often as its rows can: only once if they come from `StoreReader.rows`. */
export class Selection<Item> implements Iterable<Item> {
  readonly #rows: Iterable<unknown>;
  readonly #pick: Picker<unknown, Item>;
  readonly #byNode: ByNode<unknown> | undefined;

  private constructor(
    rows: Iterable<unknown>,
    pick: Picker<unknown, Item>,
    byNode?: ByNode<unknown>,
  ) {
    this.#rows = rows;
    this.#pick = pick;
    this.#byNode = byNode;
  }

  /** All of `items`. */
  static of<Item>(items: Iterable<Item>): Selection<Item> {
    return items instanceof Selection ? items : new Selection<Item>(items, itself);
  }

  /** All of `rows`, which can also be read node by node. */
  static byNode<Row>(rows: Iterable<Row>, byNode: ByNode<Row>): Selection<Row> {
    return new Selection<Row>(rows, itself, byNode);
  }

  /** `undefined` if the items cannot be read node by node. */
  get changesWith(): readonly string[] | undefined {
    return this.#byNode?.changesWith;
  }

  /** The items of the node with this key. */
  on(node: string): Selection<Item> {
    if (this.#byNode === undefined) throw new RangeError('these rows are not sorted by node');
    return new Selection(this.#byNode.on(node), this.#pick);
  }

  map<Next>(pick: Picker<Item, Next>): Selection<Next> {
    const before = this.#pick;
    const both = (row: unknown): Next | undefined => {
      const item = before(row);
      return item === undefined ? undefined : pick(item);
    };
    return new Selection(this.#rows, both, this.#byNode);
  }

  filter(passes: (item: Item) => boolean): Selection<Item> {
    return this.map((item) => (passes(item) ? item : undefined));
  }

  /** All items, with one step for each row, or more if a filter pauses. */
  *collect(): Steps<Item[]> {
    const items: Item[] = [];
    for (const row of this.#rows) {
      let item: Item | undefined;
      try {
        item = this.#pick(row);
      } catch (error) {
        item = yield* finishTest(error, this.#pick, row);
      }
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
