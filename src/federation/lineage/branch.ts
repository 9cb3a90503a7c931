/**
 * Finds where the present history has left that of a snapshot. A snapshot is usually a part of the present
 * history. Only a place that has gone back in time finds changes in one that it has never had.
 */

import type { StoreView } from '../../state/store/view.ts';
import { type Lineage, lineageIn } from '../replication/identity.ts';

/** Epochs with their last indexes, the oldest first. */
export type Epochs = Lineage['earlier'];

export function readEpochs(view: StoreView): Epochs {
  const lineage = lineageIn(view);
  return lineage === null ? [] : [...lineage.earlier, [lineage.epoch, view.appliedIndex]];
}

/** The last index that both histories have; `undefined` if `present` has all of `other`, or nothing. */
export function findBranchIndex(present: Epochs, other: Epochs): number | undefined {
  const ends = new Map(present);
  const [lastEpoch = '', lastIndex = 0] = other.at(-1) ?? [];
  if ((ends.get(lastEpoch) ?? -1) >= lastIndex) return undefined;
  const common = other.map(([epoch, end]) => Math.min(end, ends.get(epoch) ?? 0));
  return Math.max(0, ...common) || undefined;
}

/** The epochs of a snapshot that has changes which this place has lost; none for any other snapshot. */
export function listRegainedEpochs(present: StoreView, snapshot: StoreView): Epochs {
  const epochs = readEpochs(snapshot);
  return findBranchIndex(readEpochs(present), epochs) === undefined ? [] : epochs;
}

/** After a restore the history has both branches, so the same snapshot is an earlier one from then on. */
export function joinEpochs(own: Epochs, regained: Epochs): Epochs {
  const ends = new Map(regained);
  for (const [epoch, end] of own) ends.set(epoch, Math.max(end, ends.get(epoch) ?? 0));
  return [...ends];
}
