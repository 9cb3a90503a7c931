/**
 * What a restore does with the shares of a source. A share gives another datacenter the right to read
 * keys, so a restore neither brings back one that was ended, nor ends one without a word. Only a
 * datacenter that has never shared anything, such as a new one, takes the shares of the snapshot,
 * and one whose shares are those of an image that is older than the snapshot.
 */

import { findBranchIndex, readEpochs } from '../../federation/lineage/branch.ts';
import type { WriteCommand } from '../../federation/replication/identity.ts';
import type { SystemMetadataEntry } from '../../model/cluster/system-metadata.ts';
import { writeRecord } from '../../state/fsm/write-row.ts';
import { ROWS } from '../../state/rows/table.ts';
import { systemMetadata } from '../../state/store/read/small-tables.ts';
import type { StoreReader, StoreView } from '../../state/store/view.ts';
import { readableShares, type Share } from './records.ts';

/** A yes was for the keys that a replica had then. It may have written others since. */
function withoutConsents(shares: readonly Share[]): readonly Share[] {
  return shares.map((share) => ({ ...share, overwrite: [], mayEmpty: false }));
}

/** Whether the present shares stay. A damaged record is replaced by that of the snapshot. */
function presentStay(present: StoreView, snapshot: StoreView): boolean {
  const now = rowIn(present);
  if (now === null || readableShares(present) === undefined) return false;
  const thenIndex = rowIn(snapshot)?.ModifyIndex ?? 0;
  if (thenIndex <= now.ModifyIndex || readableShares(snapshot) === undefined) return true;
  const branchIndex = findBranchIndex(readEpochs(present), readEpochs(snapshot));
  return branchIndex === undefined || now.ModifyIndex > branchIndex || thenIndex <= branchIndex;
}

function rowIn(reader: StoreReader): SystemMetadataEntry | null {
  return systemMetadata(reader, ROWS.shares.name).result;
}

/** The row of the shares after `snapshot restore`; `undefined` if the snapshot needs no change. */
export function restoredSharesRow(
  present: StoreView,
  snapshot: StoreView,
): SystemMetadataEntry | undefined {
  if (presentStay(present, snapshot)) return rowIn(present) ?? undefined;
  const [row, shares] = [rowIn(snapshot), readableShares(snapshot)];
  if (row === null || shares === undefined) return undefined;
  return { ...row, Value: JSON.stringify({ shares: withoutConsents(shares) }) };
}

/** For the state of a backup from which a lost datacenter is made again. */
export async function forgetConsents(reader: StoreReader, raftApply: WriteCommand): Promise<void> {
  const shares = readableShares(reader) ?? [];
  if (!shares.some(({ overwrite, mayEmpty }) => mayEmpty || overwrite.length > 0)) return;
  await writeRecord(raftApply, ROWS.shares, { shares: withoutConsents(shares) });
}

/** For the plan of a restore: the shares that hold afterwards, and those of the snapshot that do not. */
export function sharesAfterRestore(present: StoreView, snapshot: StoreView) {
  const named = (reader: StoreReader): readonly string[] =>
    (readableShares(reader) ?? []).flatMap(({ prefix, to }) =>
      to.map((name) => `${JSON.stringify(prefix)} in ${name}`),
    );
  const holding = new Set(named(presentStay(present, snapshot) ? present : snapshot));
  return { holding: [...holding], ended: named(snapshot).filter((one) => !holding.has(one)) };
}
