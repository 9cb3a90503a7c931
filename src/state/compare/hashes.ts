/**
 * Hashes the tables of a view, in short steps.
 *
 * The hash of a table is the XOR of the hashes of its rows. So the parts of a table that have not
 * changed need not be read again, and the XOR of two servers' hashes depends only on the rows in which
 * they differ. It finds accidents: a server that lies could send any hash anyway.
 */

import { hash } from 'node:crypto';
import type { Steps } from '../../world/turns.ts';
import type { RowBlock, Rows } from '../store/rows.ts';
import type { Table } from '../store/table.ts';
import type { StoreView } from '../store/view.ts';
import { COMPARED_TABLES, type ComparedTable } from './compared-tables.ts';

/** Hexadecimal hashes by the names of the tables. An empty table is left out. */
export type TableHashes = Readonly<Record<string, string>>;

const HASH_DIGITS = 32;

/** The hashes of frozen trees and of their blocks, for as long as a view has them. */
const KNOWN_HASHES = new WeakMap<object, bigint>();

/** With the `version` of a Consul, only the fields that it has are hashed, and all rows are read. */
export function* hashTables(view: StoreView, version?: string): Steps<TableHashes> {
  const known = version === undefined ? KNOWN_HASHES : new WeakMap<object, bigint>();
  const hashes: Record<string, string> = {};
  for (const compared of COMPARED_TABLES) {
    const tree = view.trees[compared.table.slot] as Rows<unknown>;
    let sum = known.get(tree) ?? 0n;
    for (const block of known.has(tree) ? [] : tree.blocks()) {
      const ofBlock = known.get(block.identity) ?? (yield* hashBlock(compared, block, version));
      known.set(block.identity, ofBlock);
      sum ^= ofBlock;
      yield;
    }
    known.set(tree, sum);
    if (sum !== 0n) hashes[compared.table.name] = sum.toString(16);
  }
  return hashes;
}

function* hashBlock(
  compared: ComparedTable,
  block: RowBlock<unknown>,
  version: string | undefined,
): Steps<bigint> {
  let sum = 0n;
  for (const row of block.rows()) {
    yield;
    sum ^= hashRow(compared, row, version);
  }
  return sum;
}

function hashRow({ table, plain }: ComparedTable, row: unknown, version?: string): bigint {
  const value = plain(row, version);
  if (value === null) return 0n;
  const digest = hash('sha256', JSON.stringify([table.key(row), value]));
  return BigInt(`0x${digest.slice(0, HASH_DIGITS)}`);
}

/** The hashes that the same view would have without these rows of one table. */
export function withoutRows<Row>(
  hashes: TableHashes,
  table: Table<Row>,
  rows: readonly Row[],
): TableHashes {
  const compared = COMPARED_TABLES.find((one) => one.table.slot === table.slot);
  const sum = rows.reduce((all, row) => all ^ (compared ? hashRow(compared, row) : 0n), 0n);
  return subtractHashes(hashes, { [table.name]: sum.toString(16) });
}

/** The XOR of the hashes of each table that differs. It is empty for equal states. */
export function subtractHashes(a: TableHashes, b: TableHashes): TableHashes {
  const valueIn = (hashes: TableHashes, name: string) => BigInt(`0x${hashes[name] ?? 0}`);
  return Object.fromEntries(
    Object.keys({ ...a, ...b })
      .filter((name) => a[name] !== b[name])
      .sort()
      .map((name) => [name, (valueIn(a, name) ^ valueIn(b, name)).toString(16)]),
  );
}
