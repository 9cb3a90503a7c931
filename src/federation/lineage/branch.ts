/**
 * Tells `snapshot restore` whether a snapshot has changes that this datacenter has lost, and at
 * which index the two histories part. Usually a snapshot is simply an earlier point of the present
 * history. Only after a revert to an old image can it be ahead of the present.
 */

import type { StoreView } from '../../state/store/view.ts';
import { type Lineage, lineageIn } from '../replication/identity.ts';

/** A history: each epoch with the last Raft index that belongs to it, the oldest epoch first. */
export type Epochs = Lineage['earlier'];

export function readEpochs(view: StoreView): Epochs {
  const lineage = lineageIn(view);
  return lineage === null ? [] : [...lineage.earlier, [lineage.epoch, view.appliedIndex]];
}

/**
 * The last index that both histories have in common. It is `undefined` if `present` has every
 * change of `other`, which is the usual case, or if the two have nothing in common.
 */
export function findBranchIndex(present: Epochs, other: Epochs): number | undefined {
  const ends = new Map(present);
  const [lastEpoch = '', lastIndex = 0] = other.at(-1) ?? [];
  if ((ends.get(lastEpoch) ?? -1) >= lastIndex) return undefined;
  const common = other.map(([epoch, end]) => Math.min(end, ends.get(epoch) ?? 0));
  return Math.max(0, ...common) || undefined;
}

/** The history of `snapshot` if it has changes that the present lacks, and otherwise an empty list. */
export function listRegainedEpochs(present: StoreView, snapshot: StoreView): Epochs {
  const epochs = readEpochs(snapshot);
  return findBranchIndex(readEpochs(present), epochs) === undefined ? [] : epochs;
}

/**
 * Merges the history of a restored snapshot into the datacenter's own. Afterwards that snapshot
 * counts as an earlier point of the history, so a second restore of it is an ordinary one.
 */
export function joinEpochs(own: Epochs, regained: Epochs): Epochs {
  const ends = new Map(regained);
  for (const [epoch, end] of own) ends.set(epoch, Math.max(end, ends.get(epoch) ?? 0));
  return [...ends];
}
