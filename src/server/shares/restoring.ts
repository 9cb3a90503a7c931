/**
 * What a restore does with the shares of a source. A share gives another datacenter the right to read
 * keys, so a restore neither brings back one that was ended, nor ends one without a word. Only a
 * datacenter that has never shared anything, such as a new one, takes the shares of the snapshot.
 * One that has gone back to before the snapshot also takes the changes that it has lost.
 */

import { findBranchIndex, readEpochs } from '../../federation/lineage/branch.ts';
import type { WriteCommand } from '../../federation/replication/identity.ts';
import type { SystemMetadataEntry } from '../../model/cluster/system-metadata.ts';
import { writeRecord } from '../../state/fsm/write-row.ts';
import { ROWS } from '../../state/rows/table.ts';
import { systemMetadata } from '../../state/store/read/small-tables.ts';
import type { StoreReader, StoreView } from '../../state/store/view.ts';
import { mergeShares } from './additions.ts';
import { readableShares, type Share } from './records.ts';

/** A yes was for the keys that a replica had then. It may have written others since. */
function withoutConsents(shares: readonly Share[]): readonly Share[] {
  return shares.map((share) => ({ ...share, overwrite: [], mayEmpty: false }));
}

/** The shares after a restore; `undefined` if the present ones stay. A damaged record is replaced. */
function computeShares(present: StoreView, snapshot: StoreView): readonly Share[] | undefined {
  const now = rowIn(present);
  const then = rowIn(snapshot);
  if (then === null || readableShares(snapshot) === undefined) return undefined;
  if (now === null || readableShares(present) === undefined) return readableShares(snapshot);
  const branchIndex = findBranchIndex(readEpochs(present), readEpochs(snapshot));
  if (branchIndex === undefined) return undefined;
  return mergeShares(
    { view: present, hasChanged: now.ModifyIndex > branchIndex },
    { view: snapshot, hasChanged: then.ModifyIndex > branchIndex },
  );
}

function rowIn(reader: StoreReader): SystemMetadataEntry | null {
  return systemMetadata(reader, ROWS.shares.name).result;
}

/** The row of the shares after `snapshot restore`; `undefined` if the snapshot needs no change. */
export function restoredSharesRow(
  present: StoreView,
  snapshot: StoreView,
): SystemMetadataEntry | undefined {
  const shares = computeShares(present, snapshot);
  const row = rowIn(snapshot);
  if (row === null || shares === undefined) {
    return readableShares(present) && (rowIn(present) ?? undefined);
  }
  // A second restore, of a still later snapshot, must not count this row to the common past.
  const ModifyIndex = rowIn(present) === null ? row.ModifyIndex : snapshot.appliedIndex + 1;
  return { ...row, ModifyIndex, Value: JSON.stringify({ shares: withoutConsents(shares) }) };
}

/** For the state of a backup from which a lost datacenter is made again. */
export async function forgetConsents(reader: StoreReader, raftApply: WriteCommand): Promise<void> {
  const shares = readableShares(reader) ?? [];
  if (!shares.some(({ overwrite, mayEmpty }) => mayEmpty || overwrite.length > 0)) return;
  await writeRecord(raftApply, ROWS.shares, { shares: withoutConsents(shares) });
}

/** For the plan of a restore: the shares that hold afterwards, and those of the snapshot that do not. */
export function sharesAfterRestore(present: StoreView, snapshot: StoreView) {
  const named = (shares: readonly Share[] = []): readonly string[] =>
    shares.flatMap(({ prefix, to }) => to.map((name) => `${JSON.stringify(prefix)} in ${name}`));
  const holding = new Set(named(computeShares(present, snapshot) ?? readableShares(present)));
  return {
    holding: [...holding],
    ended: named(readableShares(snapshot)).filter((one) => !holding.has(one)),
  };
}
