/**
 * Updates what this datacenter or site remembers of a neighbour's history when a new stamp arrives:
 * the last stamp that was in order, and a few earlier points with their times. The points serve
 * only the warning, which says since when changes are missing.
 */

import { sameValue } from '../../base/same-value.ts';
import {
  POINTS_MAX,
  type Point,
  RECENT_EPOCHS,
  type SeenHistory,
  type Stamp,
} from '../../wire/lineage-stamp.ts';
import { containsPoint } from './judge.ts';

type Gap = NonNullable<SeenHistory['gap']>;

/**
 * Accepts `stamp` as the neighbour's present history, which also ends a gap. Returns `seen` itself
 * if nothing has changed, so that an idle neighbour causes no write.
 */
export function followStamp(seen: SeenHistory | undefined, stamp: Stamp): SeenHistory {
  if (seen !== undefined && seen.gap === undefined && !hasNews(seen.stamp, stamp)) return seen;
  const { epoch, changeIndex, atMs } = stamp;
  const kept = seen !== undefined && containsPoint(stamp, seen.stamp) ? seen.points : [];
  return {
    stamp: { ...stamp, earlier: stamp.earlier.slice(-RECENT_EPOCHS) },
    points: thinPoints([...kept, { epoch, changeIndex, atMs }], atMs),
  };
}

/**
 * Records that the neighbour lacks changes. The known stamp is kept, so that the gap ends when the
 * original host or its backup returns.
 */
export function noteGap(seen: SeenHistory, stamp: Stamp, found: Omit<Gap, 'sinceMs'>): SeenHistory {
  if (seen.gap !== undefined) return seen;
  // A host that was resumed with its memory is still in the known epoch, and will write past the
  // known index. An index that it can never reach keeps the gap open.
  const isResumed = stamp.epoch === seen.stamp.epoch;
  const changeIndex = isResumed ? Number.MAX_SAFE_INTEGER : seen.stamp.changeIndex;
  return {
    stamp: { ...seen.stamp, changeIndex },
    points: seen.points,
    gap: { sinceMs: findLastCommonMs(seen, stamp), ...found },
  };
}

/** The time of the latest seen point that the history of `stamp` has; 0 if it has none. */
export function findLastCommonMs({ points }: SeenHistory, stamp: Stamp): number {
  return points.findLast((point) => containsPoint(stamp, point))?.atMs ?? 0;
}

/** The epochs about which we ask the neighbour. Its stamp lists only its latest epochs by itself. */
export function listSeenEpochs(seen: SeenHistory | undefined): readonly string[] {
  return [...new Set(seen?.points.map(({ epoch }) => epoch))];
}

/** Whether `stamp` differs from the known one in a way that a neighbour should store. */
export function hasNews(known: Stamp, stamp: Stamp): boolean {
  return (
    stamp.epoch !== known.epoch ||
    stamp.changeIndex > known.changeIndex ||
    stamp.chosenAtMs > known.chosenAtMs ||
    !sameValue(stamp.servers, known.servers)
  );
}

/**
 * Keeps the points within their limit. It drops the one whose neighbours are closest together for
 * their age, so that recent points stay dense and old ones become sparse.
 */
function thinPoints(points: readonly Point[], nowMs: number): readonly Point[] {
  if (points.length <= POINTS_MAX) return points;
  const holes = points.map((_, at) => {
    const before = points[at - 1];
    const after = points[at + 1];
    if (before === undefined || after === undefined) return Number.POSITIVE_INFINITY;
    return (after.atMs - before.atMs) / Math.max(1, nowMs - before.atMs);
  });
  return points.toSpliced(holes.indexOf(Math.min(...holes)), 1);
}
