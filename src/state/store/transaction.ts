/**
 * The changes of one command, all or none. Rows are written straight into the store's trees. The
 * previous rows are kept until the command is done and are restored if it fails.
 */

import type { Rows, RowTree } from './rows.ts';
import { type Group, type Grouping, nameKey, SEPARATOR, type Table } from './table.ts';
import { indexTable } from './tables.ts';
import { TreeReader } from './view.ts';
import type { Deletion } from './watch.ts';

/** A command was refused. The message is sent to the caller. */
export class StoreError extends Error {
  override readonly name = 'StoreError';
}

/** A key that cannot be locked again for a while. Kept in memory only, and used by the leader. */
export interface LockDelay {
  readonly key: string;
  /** Milliseconds from when the command is applied. */
  readonly delayMs: number;
}

/** Effects of commands that are not stored as rows. */
export interface Effects {
  readonly lockDelays: LockDelay[];
}

/** `undefined` for a row that did not exist. */
export interface RowChange {
  readonly table: Table<unknown>;
  readonly key: string;
  readonly before: unknown;
  readonly after: unknown;
}

/** All rows whose key starts with `prefix` were deleted. */
export interface TreeDeletion {
  readonly table: Table<unknown>;
  readonly prefix: string;
  readonly before: Rows<unknown>;
}

/** What one command has changed. */
export interface Written {
  /** Each row once, from what it was before the command to what it is after it. Without index rows. */
  readonly rows: readonly RowChange[];
  readonly deletions: readonly TreeDeletion[];
}

/** What was written since the last publication. */
export interface Changes {
  /** Written keys by slot, possibly repeated; undefined for trees that were not written. */
  readonly keys: (string[] | undefined)[];
  readonly deletions: Deletion[];
}

export class Transaction extends TreeReader<RowTree<unknown>> {
  /** Raft index of the command. */
  readonly index: number;
  readonly effects: Effects = { lockDelays: [] };
  /** Set for a command that names no author. `write/consul-rules.ts` says what follows from that. */
  mayBeOfConsul = false;
  readonly #changes: Changes | null;
  readonly #undo: (RowChange | TreeDeletion)[] = [];

  /** Without `changes`, writes are not recorded and cannot be rolled back. */
  constructor(index: number, trees: readonly RowTree<unknown>[], changes: Changes | null) {
    super(trees);
    this.index = index;
    this.#changes = changes;
  }

  /** Inserts the row or replaces the one with its key. `before` is the old row, if already read. */
  put<Row>(table: Table<Row>, row: Row, before?: Row): void {
    const key = table.key(row);
    this.#change(table, key, before ?? this.first(table, key), row);
  }

  /** Removes the row with this key; false when there was none. */
  remove<Row>(table: Table<Row>, key: string): boolean {
    const before = this.first(table, key);
    if (before === undefined) return false;
    this.#change(table, key, before, undefined);
    return true;
  }

  /** Removes all rows whose key starts with `prefix`, however many; false when there are none. */
  removeUnder<Row>(table: Table<Row>, prefix: string): boolean {
    const { slot, indexes, groupings } = table;
    if (groupings.length > 0) throw new RangeError(`rows of ${table.name} are removed one by one`);
    const tree = this.#tree(slot);
    if (!tree.hasUnder(prefix)) return false;
    const before = tree.freeze();
    tree.deleteUnder(prefix);
    for (const index of indexes) {
      const isListed = (key: string, row: Row): boolean =>
        index.keys(row).some((indexKey) => key.startsWith(indexKey + SEPARATOR + prefix));
      for (const [key, row] of this.#tree(index.slot).freeze().entries()) {
        if (isListed(key, row as Row)) this.#set(index.slot, key, undefined);
      }
    }
    if (this.#changes === null) return true;
    this.#undo.push({ table: table as Table<unknown>, prefix, before });
    this.#changes.keys[slot] ??= [];
    this.#changes.deletions.push({ slot, prefix, before });
    return true;
  }

  /** The rows of a table as they are now; later writes do not change them. */
  frozen<Row>(table: Table<Row>): Rows<Row> {
    return this.#tree(table.slot).freeze() as Rows<Row>;
  }

  /** Sets index rows to the command's index. */
  bump(...names: readonly string[]): void {
    for (const name of names) this.setIndexRow(name, this.index);
  }

  setIndexRow(name: string, value: number): void {
    const key = nameKey(name);
    const before = this.first(indexTable, key);
    if (before?.value !== value) this.#change(indexTable, key, before, { name, value });
  }

  /** Sets an index row unless it is higher already. */
  raiseIndexRow(name: string, value: number): void {
    if ((this.indexRow(name) ?? 0) < value) this.setIndexRow(name, value);
  }

  removeIndexRow(name: string): void {
    this.remove(indexTable, nameKey(name));
  }

  /** For the history. It is empty after `rollBack`, and must be read before the next command. */
  outcome(): Written {
    const rows: RowChange[] = [];
    const deletions: TreeDeletion[] = [];
    for (const undo of this.#undo) {
      if (!('key' in undo)) deletions.push(undo);
      else if (undo.table.slot !== indexTable.slot) rows.push(undo);
    }
    if (deletions.length === 0 && !hasRepeats(rows)) return { rows, deletions };
    const once = new Map<string, RowChange>();
    const frozen = new Map<number, Rows<unknown>>();
    for (const undo of this.#undo) {
      const { table } = undo;
      if (!('key' in undo)) frozen.set(table.slot, frozen.get(table.slot) ?? undo.before);
      else if (table.slot !== indexTable.slot) {
        const { key } = undo;
        const first = once.get(`${table.slot} ${key}`);
        const tree = frozen.get(table.slot);
        const before = first ? first.before : tree ? tree.get(key) : undo.before;
        const after = deletions.length === 0 ? undo.after : this.first(table, key);
        once.set(`${table.slot} ${key}`, { table, key, before, after });
      }
    }
    return { rows: [...once.values()], deletions };
  }

  /** Undoes all writes, last first. */
  rollBack(): void {
    for (let undo = this.#undo.pop(); undo !== undefined; undo = this.#undo.pop()) {
      const { table, before } = undo;
      if ('key' in undo) {
        this.#write(table, undo.key, this.first(table, undo.key), before);
        continue;
      }
      for (const row of undo.before.scan(undo.prefix, 0)) {
        this.#write(table, table.key(row), undefined, row);
      }
    }
  }

  #change<Row>(
    table: Table<Row>,
    key: string,
    before: Row | undefined,
    after: Row | undefined,
  ): void {
    if (this.#changes !== null) {
      this.#undo.push({ table: table as Table<unknown>, key, before, after });
    }
    this.#write(table, key, before, after);
  }

  #write<Row>(
    table: Table<Row>,
    key: string,
    before: Row | undefined,
    after: Row | undefined,
  ): void {
    this.#set(table.slot, key, after);
    this.#tree(table.slot).weigh(before, after);
    for (const index of table.indexes) {
      const keysBefore = before === undefined ? NO_KEYS : index.keys(before);
      const keysAfter = after === undefined ? NO_KEYS : index.keys(after);
      for (const indexKey of keysBefore) {
        if (!keysAfter.includes(indexKey)) {
          this.#set(index.slot, indexKey + SEPARATOR + key, undefined);
        }
      }
      for (const indexKey of keysAfter) this.#set(index.slot, indexKey + SEPARATOR + key, after);
    }
    for (const grouping of table.groupings) {
      const left = before === undefined ? undefined : grouping.groupOf(before);
      const joined = after === undefined ? undefined : grouping.groupOf(after);
      if (left?.key === joined?.key) continue;
      if (left !== undefined) this.#count(grouping, left, -1);
      if (joined !== undefined) this.#count(grouping, joined, 1);
    }
  }

  #count<Row>(
    grouping: Grouping<Row, unknown>,
    { key, value }: Omit<Group<unknown>, 'rows'>,
    sign: 1 | -1,
  ): void {
    const before = this.first(grouping, key);
    const rows = (before?.rows ?? 0) + sign;
    const after = rows === 0 ? undefined : { key, value, rows };
    this.#set(grouping.slot, key, after);
    this.#tree(grouping.slot).weigh(before, after);
  }

  #set(slot: number, key: string, row: unknown): void {
    const tree = this.#tree(slot);
    if (row === undefined) tree.delete(key);
    else tree.set(key, row);
    if (this.#changes === null) return;
    const { keys } = this.#changes;
    const written = keys[slot];
    if (written === undefined) keys[slot] = [key];
    else written.push(key);
  }

  #tree(slot: number): RowTree<unknown> {
    const tree = this.trees[slot];
    if (tree === undefined) throw new RangeError(`no tree in slot ${slot}`);
    return tree;
  }
}

const NO_KEYS: readonly string[] = [];
/** Comparing so many rows with each other takes less time than sorting their keys. */
const FEW_ROWS_MAX = 8;

/** Whether a row is written twice. In a long list, equal keys of two tables count as that too. */
function hasRepeats(rows: readonly RowChange[]): boolean {
  if (rows.length < 2) return false;
  if (rows.length <= FEW_ROWS_MAX) {
    const firstOf = ({ table, key }: RowChange) =>
      rows.findIndex((row) => row.key === key && row.table.slot === table.slot);
    return rows.some((row, at) => firstOf(row) < at);
  }
  // A deleted key and its tombstone are no repeat, and merging would need a second copy of all rows.
  const keysBySlot: string[][] = [];
  for (const { table, key } of rows) {
    const keys = keysBySlot[table.slot] ?? [];
    keysBySlot[table.slot] = keys;
    keys.push(key);
  }
  // A set would take several times as long, because V8 enters each new key into its table of strings.
  return keysBySlot.some((keys) => keys.sort().some((key, at) => at > 0 && key === keys[at - 1]));
}
