/**
 * Lists of the catalog consist of parts that do not depend on each other: what is on one node, or
 * what belongs to one service name. After a change only its parts have to be read again.
 */

import type { Steps } from '../../world/turns.ts';
import { Selection } from './selection.ts';
import { compoundKey, nameKey, SEPARATOR, type Table, type TableIndex } from './table.ts';
import type { StoreReader } from './view.ts';

/** A list that is sorted by the keys of its parts. Its steps each examine one row. */
export interface PartedList<Item> {
  readonly by: 'node' | 'service';
  /** Index rows: every write that changes the list also changes one of them. */
  readonly changesWith: readonly string[];
  /** The name of the node or service that an item belongs to. */
  nameOf(item: Item): string;
  all(): Steps<readonly Item[]>;
  part(key: string): Steps<readonly Item[]>;
}

/** The key of a part, from its name or from a key that begins with it. */
export function partKey(name: string): string {
  const end = name.indexOf(SEPARATOR);
  return nameKey(end < 0 ? name : name.slice(0, end));
}

/** The rows of a part, from a tree whose keys begin with the keys of parts. */
export function rowsOfPart<Row>(
  reader: StoreReader,
  from: Table<Row> | TableIndex<Row>,
  key: string,
): Iterable<Row> {
  return reader.unwatched.rows(from, compoundKey(key, ''));
}

/** All rows of a table of services or checks, which can also be read node by node. */
export function allByNode<Row>(
  reader: StoreReader,
  table: Table<Row>,
  changesWith: readonly string[],
): Selection<Row> {
  const on = (node: string) => rowsOfPart(reader, table, node);
  return Selection.byNode(reader.rows(table), { changesWith, on });
}

/** The same for the rows that `key` finds in a lookup. */
export function foundByNode<Row>(
  reader: StoreReader,
  index: TableIndex<Row>,
  key: string,
  changesWith: readonly string[],
): Selection<Row> {
  const on = (node: string) => reader.unwatched.lookupUnder(index, key, compoundKey(node, ''));
  const rows = Selection.byNode(reader.rows(index, compoundKey(key, '')), { changesWith, on });
  // A name that contains the separator has the prefix of another, and would break the order.
  return rows.filter((row) => index.keys(row).includes(key));
}

/** `undefined` if the items cannot be read node by node. */
export function partedByNode<Item>(
  items: Selection<Item>,
  nameOf: (item: Item) => string,
): PartedList<Item> | undefined {
  const { changesWith } = items;
  if (changesWith === undefined) return undefined;
  return {
    by: 'node',
    changesWith,
    nameOf,
    all: () => items.collect(),
    part: (node) => items.on(node).collect(),
  };
}
