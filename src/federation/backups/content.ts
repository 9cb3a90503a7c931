/**
 * Tells whether the data have changed since a backup, by a hash of the store. Everything counts as
 * data except the housekeeping that this file lists, so a new table or row counts by itself.
 */

import { createHash } from 'node:crypto';
import { CONSUL_SERVICE } from '../../model/catalog/catalog.ts';
import { FEDERATION_CHECK } from '../../model/catalog/health-check.ts';
import type { SystemMetadataEntry } from '../../model/cluster/system-metadata.ts';
import { hashTables, withoutRows } from '../../state/compare/hashes.ts';
import { ROWS } from '../../state/rows/table.ts';
import { checkedRow, DamagedRecordError } from '../../state/store/read/checked-record.ts';
import { serviceChecks } from '../../state/store/read/health.ts';
import * as tables from '../../state/store/tables.ts';
import type { StoreView } from '../../state/store/view.ts';
import type { Steps } from '../../world/turns.ts';
import { readChangeIndex } from '../lineage/stamp.ts';

/** The tables that change while nobody does anything, and of which a restore needs no recent state. */
const HOUSEKEEPING_TABLES: readonly string[] = [
  // Its counter of serial numbers grows whenever a sidecar renews its certificate.
  tables.indexTable,
  tables.coordinatesTable,
  // A peer sends all its exports again when it connects.
  tables.importedNodesTable,
  tables.importedServicesTable,
  tables.importedChecksTable,
].map(({ name }) => name);

/** Each backup writes the first three itself, and the next report of a site renews the last. */
const HOUSEKEEPING_ROWS: readonly string[] = [
  ROWS.backupResult,
  ROWS.backupLedger,
  ROWS.backupLife,
  ROWS.hubGateways,
].map(({ name }) => name);

/** Returns a hash that is equal for two views only if they differ in nothing but housekeeping. */
export function* hashContent(view: StoreView): Steps<string> {
  // The leader derives these from its status. A lost link, or a failed backup, would otherwise cause a backup.
  const reports = [...serviceChecks(view, CONSUL_SERVICE).result].filter(
    ({ Type }) => Type === FEDERATION_CHECK,
  );
  const hashes = withoutRows(yield* hashTables(view), tables.checksTable, reports);
  const { [tables.systemMetadataTable.name]: _, ...ofTables } = hashes;
  const data = Object.entries(ofTables).filter(([name]) => !HOUSEKEEPING_TABLES.includes(name));
  // The index tells a state from a later one in which a row has come and gone.
  const hash = createHash('sha256').update(JSON.stringify([data, readChangeIndex(view)]));
  for (const row of view.rows(tables.systemMetadataTable)) {
    const counted = selectData(row);
    if (counted !== undefined) hash.update(JSON.stringify([row.Key, counted]));
    yield;
  }
  return hash.digest('hex').slice(0, 32);
}

/** The part of a stored row that counts as data; `undefined` if it is all housekeeping. */
function selectData(row: SystemMetadataEntry): unknown {
  const { Key, Value } = row;
  if (HOUSEKEEPING_ROWS.includes(Key) || Key.startsWith(ROWS.siteGateways.prefix)) return undefined;
  if (!Key.startsWith(ROWS.neighbours.prefix)) return Value;
  try {
    // A neighbour's stamp moves with each write there. If such a write is replicated, it changes
    // the data here too.
    const { seen, ...rest } = checkedRow(row, ROWS.neighbours);
    return [rest, seen?.gap, seen?.stamp.chosenAtMs];
  } catch (error) {
    if (error instanceof DamagedRecordError) return Value;
    throw error;
  }
}
