/**
 * Decides whether a datacenter or a site has gone back in time, as a host does that is started from
 * an old image of its disk. Replication, shared keys, tunnels, restores and the status all ask
 * `judgeHistory`. README.md in this directory explains the words, and how the parts fit together.
 *
 * Raft's index alone cannot show a revert: the reverted host goes on writing, and soon passes the
 * index that its neighbours remember. So each leader begins an epoch with a random ID, and records
 * the index at which the previous epoch ended. A neighbour remembers an epoch and an index in it.
 *
 *     the neighbour has seen      epoch A up to 90, epoch B up to 120
 *     an ordinary restart says    epoch A up to 90, epoch B up to 125, epoch C up to 400
 *     an old image says           epoch A up to 70,                    epoch D up to 400
 *
 * The image lacks epoch B, or has ended it before index 120, however much it writes afterwards.
 */

import { DAY_MS } from '../../base/time.ts';
import type { Point, Stamp } from '../../wire/lineage-stamp.ts';

/** A host that restores a backup may have a clock that is this far behind that of the lost one. */
const CLOCK_SLACK_MS = DAY_MS;

/**
 * - `continues`: the place has all that was seen of it, or an operator has chosen its present
 *   history.
 * - `went-back`: it is the same place, but lacks changes that were seen.
 * - `another`: it shares no epoch and no server with the known one, so it was built again under its
 *   name.
 * - `undecided`: the stamp may only be outdated. Ask the leader of that place for a current one.
 */
export type HistoryVerdict = 'continues' | 'went-back' | 'another' | 'undecided';

/**
 * How far a stamp can be trusted to be complete. A `current` one was made by the leader after the
 * known stamp, and lists the known epoch if the place has it. An `outdated` one may come from a
 * follower that lags, or may list too few epochs, so a missing change proves nothing by itself.
 */
export type StampAge = 'current' | 'outdated';

/** Compares a new `stamp` of a place with the `known` one, which a neighbour has stored earlier. */
export function judgeHistory(known: Stamp, stamp: Stamp, age: StampAge): HistoryVerdict {
  if (containsPoint(stamp, known)) return 'continues';
  if (wasChosenSince(known, stamp)) return 'continues';
  const knownEpochs = listEpochs(known);
  const hasCommonPast = listEpochs(stamp).some((epoch) => knownEpochs.includes(epoch));
  if (age === 'outdated') {
    // A server that only lags is in an epoch that we know. One in an unknown epoch has branched
    // off.
    const hasBranchedOff = hasCommonPast && !knownEpochs.includes(stamp.epoch);
    return hasBranchedOff ? 'went-back' : 'undecided';
  }
  const hasKnownServer = stamp.servers.some((id) => known.servers.includes(id));
  return hasCommonPast || hasKnownServer ? 'went-back' : 'another';
}

/**
 * Whether the history that `stamp` describes has the point's epoch, at least up to the point's
 * index.
 */
export function containsPoint(stamp: Stamp, point: Point): boolean {
  const ends = [...stamp.earlier, [stamp.epoch, stamp.appliedIndex] as const];
  return ends.some(([epoch, lastIndex]) => epoch === point.epoch && lastIndex >= point.changeIndex);
}

/**
 * Whether an operator has restored the place, or accepted its revert, after the known stamp was
 * made. A restore from long before that stamp does not count: it was a trial on another host, while
 * the original went on running.
 */
function wasChosenSince(known: Stamp, stamp: Stamp): boolean {
  const seenUntilMs = Math.max(known.chosenAtMs, known.atMs - CLOCK_SLACK_MS);
  return stamp.epoch !== known.epoch && stamp.chosenAtMs > seenUntilMs;
}

function listEpochs({ earlier, epoch }: Stamp): readonly string[] {
  return [...earlier.map(([id]) => id), epoch];
}
