/**
 * Since 1.13, Consul keeps the index rows of its own catalog as `peer.~:nodes`, `peer.~:service.web`
 * and so on. The store uses the plain names of earlier versions, so snapshots translate between
 * them. With an index that is too low, a blocking query would miss a change.
 */

import { maxIndex } from '../store/index-rows.ts';
import { indexTable, nodesTable } from '../store/tables.ts';
import type { Transaction } from '../store/transaction.ts';
import type { StoreReader } from '../store/view.ts';

const LOCAL = 'peer.~:';
/** The rows that mean the same under both names. */
const TWINS = /^(services$|checks$|service_last_extinction$|service(_kind)?\.)/;

interface Row {
  readonly name: string;
  readonly value: number;
}

/** After all records of a snapshot are loaded. */
export function adoptLocalRows(tx: Transaction): void {
  for (const { name, value } of tx.scan(indexTable, LOCAL)) {
    const plain = name.slice(LOCAL.length);
    if (TWINS.test(plain)) tx.raiseIndexRow(plain, value);
  }
}

/**
 * All index rows. Those of Consul are brought up to date if a snapshot has brought any. Otherwise
 * they are left out, and Consul computes them from the records.
 */
export function* indexRowsToSave(view: StoreReader): Generator<Row> {
  const hasLocalRows = view.hasUnder(indexTable, LOCAL);
  for (const row of view.rows(indexTable)) {
    if (row.name.startsWith(LOCAL)) continue;
    yield row;
    if (hasLocalRows && TWINS.test(row.name)) {
      yield { name: LOCAL + row.name, value: row.value };
    }
  }
  if (hasLocalRows) yield* nodeRows(view);
}

/**
 * In Consul, a change of a service also counts for its node. The store does not know which nodes
 * have changed since the snapshot, so all get the latest index: that only wakes a query once.
 */
function* nodeRows(view: StoreReader): Generator<Row> {
  const latest = maxIndex(view, 'nodes', 'services');
  const isUnchanged = latest <= maxIndex(view, `${LOCAL}nodes`);
  const nodes = Array.from(view.rows(nodesTable), ({ Node }) => `node.${Node}`);
  for (const plain of ['nodes', 'node_last_extinction', ...nodes]) {
    const value = isUnchanged ? maxIndex(view, LOCAL + plain) : latest;
    if (value > 0) yield { name: LOCAL + plain, value };
  }
}
