/**
 * The ledger: which backups this datacenter has written to which store. Retention removes only what
 * is in it. A name does not say whose a file is, since two federations may both have a `dc1`; nor
 * does a signature, since a clone or a trial restore has the same signing key.
 *
 * The ledger has a time of its own, which follows the leader's clock but never goes back, and
 * between two backups, or checks of an unchanged one, advances by at most one interval and a margin. Ages are measured in it, so a
 * clock that jumps ahead by a year makes no backup old.
 */

import { MINUTE_MS } from '../../base/time.ts';
import { writeRecord } from '../../state/fsm/write-row.ts';
import type { RecordOf } from '../../state/rows/row.ts';
import { ROWS } from '../../state/rows/table.ts';
import { checkedRecordIn } from '../../state/store/read/checked-record.ts';
import type { StoreReader } from '../../state/store/view.ts';
import type { WriteCommand } from '../replication/identity.ts';

/**
 * Between two backups, the clock by which their ages are measured may advance by the backup
 * interval plus this margin, which covers an election or a slow store. Larger jumps are cut off.
 */
const MARGIN_MS = 15 * MINUTE_MS;

export type LedgerEntry = Readonly<RecordOf<typeof ROWS.backupLedger>['entries'][number]>;

export interface Ledger {
  /**
   * The time at the last backup: `nowMs` by the ledger's own clock, which never jumps, and
   * `clockMs` by the leader's system clock.
   */
  readonly nowMs: number;
  readonly clockMs: number;
  readonly entries: readonly LedgerEntry[];
}

/**
 * Reads the ledger, the list of the backups that this datacenter has written, and advances its own
 * clock for a new backup at the system time `clockMs`. That clock never goes back, and gains at
 * most one interval and a margin, so a wrong system clock cannot make backups expire.
 */
export function ledgerAt(reader: StoreReader, clockMs: number, intervalMs: number): Ledger {
  const last = checkedRecordIn(reader, ROWS.backupLedger);
  if (last === null) return { nowMs: clockMs, clockMs, entries: [] };
  const passedMs = Math.max(1, Math.min(clockMs - last.clockMs, intervalMs + MARGIN_MS));
  return { nowMs: last.nowMs + passedMs, clockMs, entries: last.entries };
}

export function writeLedger(raftApply: WriteCommand, ledger: Ledger): Promise<void> {
  return writeRecord(raftApply, ROWS.backupLedger, ledger);
}

/**
 * Returns the ledger in which these backups count as made now, since they still have the present
 * data. Retention thus counts the age of a backup from the time at which the data changed.
 */
export function confirmedIn(
  ledger: Ledger,
  current: readonly { readonly Store: string; readonly Name: string }[],
): Ledger {
  const entries = ledger.entries.map((entry) =>
    current.some(({ Store, Name }) => Store === entry.store && Name === entry.name)
      ? { ...entry, atMs: ledger.nowMs }
      : entry,
  );
  return { ...ledger, entries };
}
