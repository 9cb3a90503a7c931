/**
 * Decides whether the history of a datacenter or a site continues the one that is known of it.
 * Replication, shared keys, tunnels, restores and the status all ask this one function.
 *
 * Each leader begins an epoch with a random ID, and records the index at which the one before it
 * ended. A neighbour records the epoch and the index that it has seen. A host on an old image lacks
 * that epoch, or has ended it below that index, however far its own indexes have grown since.
 */

import { DAY_MS } from '../../base/time.ts';
import type { Point, Stamp } from '../../wire/lineage-stamp.ts';

/** A host that restores a backup may have a clock that is this far behind that of the lost one. */
const CLOCK_SLACK_MS = DAY_MS;

export type HistoryVerdict = 'continues' | 'went-back' | 'another' | 'undecided';

/**
 * A `current` stamp was made by a leader after the known one, and lists the known epoch if the history
 * has it. Any other may be `outdated`, as that of a follower is, or may list too few epochs.
 */
export type StampAge = 'current' | 'outdated';

export function judgeHistory(known: Stamp, stamp: Stamp, age: StampAge): HistoryVerdict {
  if (containsPoint(stamp, known)) return 'continues';
  if (wasChosenSince(known, stamp)) return 'continues';
  const knownEpochs = listEpochs(known);
  const hasCommonPast = listEpochs(stamp).some((epoch) => knownEpochs.includes(epoch));
  if (age === 'outdated') {
    const hasBranchedOff = hasCommonPast && !knownEpochs.includes(stamp.epoch);
    return hasBranchedOff ? 'went-back' : 'undecided';
  }
  const hasKnownServer = stamp.servers.some((id) => known.servers.includes(id));
  return hasCommonPast || hasKnownServer ? 'went-back' : 'another';
}

export function containsPoint(stamp: Stamp, point: Point): boolean {
  const ends = [...stamp.earlier, [stamp.epoch, stamp.appliedIndex] as const];
  return ends.some(([epoch, lastIndex]) => epoch === point.epoch && lastIndex >= point.changeIndex);
}

/** A choice from long before the known stamp is that of a trial restore, beside which the original ran. */
function wasChosenSince(known: Stamp, stamp: Stamp): boolean {
  const seenUntilMs = Math.max(known.chosenAtMs, known.atMs - CLOCK_SLACK_MS);
  return stamp.epoch !== known.epoch && stamp.chosenAtMs > seenUntilMs;
}

function listEpochs({ earlier, epoch }: Stamp): readonly string[] {
  return [...earlier.map(([id]) => id), epoch];
}
