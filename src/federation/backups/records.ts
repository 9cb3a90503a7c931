/**
 * The records about backups that raft replicates, as JSON in system metadata: what operators have
 * ordered, the result of the last backup, and the setup that a restored server needs.
 */

import { writeRecord } from '../../state/fsm/write-row.ts';
import type { RecordOf } from '../../state/rows/row.ts';
import { ROWS } from '../../state/rows/table.ts';
import {
  checkedRecordIn,
  type DamagedRecordError,
  recordOrDamageIn,
  rewrittenRecordIn,
} from '../../state/store/read/checked-record.ts';
import type { StoreReader } from '../../state/store/view.ts';
import type { WriteCommand } from '../replication/identity.ts';
import { findGroupOrder } from './groups.ts';

export type BackupOrders = Readonly<RecordOf<typeof ROWS.backupOrders>>;
export type BackupResult = Readonly<RecordOf<typeof ROWS.backupResult>>;
export type StoreResult = Readonly<BackupResult['stores'][number]>;
export type BackupSetup = Readonly<RecordOf<typeof ROWS.backupSetup>>;

/**
 * Reads what operators have ordered for backups: the recovery keys, and the datacenters that keep
 * copies. Throws if the record is damaged: taken for missing, it would silently end the copies.
 */
export function storedOrdersIn(reader: StoreReader): BackupOrders {
  const stored = checkedRecordIn(reader, ROWS.backupOrders);
  return stored ?? { recipients: [], keepers: [], ordered: 0 };
}

/** The orders in force: the stored ones, and in a site also those of its hub's file. */
export function ordersIn(reader: StoreReader): BackupOrders {
  const [stored, asked] = [storedOrdersIn(reader), findGroupOrder(reader)];
  if (asked === undefined) return stored;
  const recipients = [...new Set([...stored.recipients, ...asked.recipients])];
  return { ...stored, recipients, keepers: [...new Set([...stored.keepers, asked.hub])] };
}

export function writeOrders(raftApply: WriteCommand, orders: BackupOrders): Promise<void> {
  return writeRecord(raftApply, ROWS.backupOrders, orders);
}

/** The result of the last backup. Throws if the record is damaged. */
export function resultIn(reader: StoreReader): BackupResult | null {
  return rewrittenRecordIn(reader, ROWS.backupResult);
}

/** The same for the status, which reports the damage, and for the next backup, which ends it. */
export function resultOrDamageIn(reader: StoreReader): BackupResult | DamagedRecordError | null {
  return recordOrDamageIn(reader, ROWS.backupResult);
}

export function writeResult(raftApply: WriteCommand, result: BackupResult | null): Promise<void> {
  return writeRecord(raftApply, ROWS.backupResult, result);
}

/** Throws if the record is damaged: a restore would otherwise go on with another gossip key. */
export function setupIn(reader: StoreReader): BackupSetup | null {
  const stored = checkedRecordIn(reader, ROWS.backupSetup);
  return stored && ROWS.backupSetup.shape.parse(stored);
}

export function writeSetup(raftApply: WriteCommand, setup: BackupSetup): Promise<void> {
  return writeRecord(raftApply, ROWS.backupSetup, setup);
}
