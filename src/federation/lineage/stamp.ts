/**
 * Makes the stamp of this datacenter or site: the short summary of its history that it gives to its
 * neighbours. `src/wire/lineage-stamp.ts` has the fields, and `src/server/primary/lineage.ts`
 * writes the stored lineage from which they come.
 */

import { shortId } from '../../model/cluster/consul-tags.ts';
import { ROWS } from '../../state/rows/table.ts';
import { maxIndex } from '../../state/store/index-rows.ts';
import * as tables from '../../state/store/tables.ts';
import type { StoreReader, StoreView } from '../../state/store/view.ts';
import { RECENT_EPOCHS, STAMP_SERVERS_MAX, type Stamp } from '../../wire/lineage-stamp.ts';
import { findLastRestoreMs } from '../members/records.ts';
import { lineageIn } from '../replication/identity.ts';

/** With the next list, the tables whose loss matters. Agents fill the catalog again by themselves. */
const TABLES_OF_DATA = [tables.kvsTable, tables.tombstonesTable, tables.preparedQueriesTable].map(
  ({ name }) => name,
);

/** The tables of access rules. A revert of them could allow again what has been denied since. */
const TABLES_OF_RULES = [
  tables.configEntriesTable,
  tables.intentionsTable,
  tables.aclTokensTable,
  tables.aclPoliciesTable,
  tables.aclRolesTable,
  tables.aclAuthMethodsTable,
  tables.aclBindingRulesTable,
].map(({ name }) => name);

/** The servers' own rows whose older versions do harm, such as the lists of expulsions and of sites. */
const ROWS_THAT_MATTER = Object.values(ROWS)
  .filter(({ triggersBackup }) => triggersBackup)
  .map((row) => ('prefix' in row ? row.prefix : row.name));

export interface StampOptions {
  readonly datacenter: string;
  readonly servers: readonly { readonly id: string }[];
  readonly atMs: number;
  /** The epochs to list besides the latest ones. */
  readonly asked?: readonly string[];
}

/**
 * `undefined` if no lineage is stored yet, or while the leader is changing from one epoch to the
 * next.
 */
export function readStamp(view: StoreView, options: StampOptions): Stamp | undefined {
  const lineage = lineageIn(view);
  if (lineage === null || lineage.hasEnded) return undefined;
  const { datacenter, servers, atMs, asked = [] } = options;
  const firstRecent = lineage.earlier.length - RECENT_EPOCHS;
  return {
    epoch: lineage.epoch,
    changeIndex: Math.min(readChangeIndex(view), view.appliedIndex),
    atMs: Math.max(0, Math.floor(atMs)),
    appliedIndex: view.appliedIndex,
    earlier: lineage.earlier.filter(([epoch], at) => at >= firstRecent || asked.includes(epoch)),
    chosenAtMs: readChosenAtMs(view, datacenter),
    servers: servers.slice(0, STAMP_SERVERS_MAX).map(({ id }) => shortId(id)),
  };
}

/**
 * When an operator last chose this history, by a restore or by `federation accept-revert`; 0 if
 * never. In older formats a restore has left no lineage, so its time is read from the
 * expulsions of the lost servers.
 */
export function readChosenAtMs(reader: StoreReader, datacenter: string): number {
  return Math.max(lineageIn(reader)?.restoredAtMs ?? 0, findLastRestoreMs(reader, datacenter));
}

/** The index of the latest change that matters. It stands still while a datacenter is idle. */
export function readChangeIndex(reader: StoreReader): number {
  return Math.max(readRulesIndex(reader), maxIndex(reader, ...TABLES_OF_DATA));
}

/** The index of the latest change that may be a removal or a denial. */
export function readRulesIndex(reader: StoreReader): number {
  return ROWS_THAT_MATTER.flatMap((name) => reader.scan(tables.systemMetadataTable, name)).reduce(
    (highest, { ModifyIndex }) => Math.max(highest, ModifyIndex),
    maxIndex(reader, ...TABLES_OF_RULES),
  );
}
