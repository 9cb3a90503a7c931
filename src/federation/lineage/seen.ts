/** Computes what a place keeps of a neighbour's history after each new stamp. */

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

/** Takes a stamp as the known one. Returns `seen` itself if it has no news, so that nothing is written. */
export function followStamp(seen: SeenHistory | undefined, stamp: Stamp): SeenHistory {
  if (seen !== undefined && seen.gap === undefined && !hasNews(seen.stamp, stamp)) return seen;
  const { epoch, changeIndex, atMs } = stamp;
  const kept = seen !== undefined && containsPoint(stamp, seen.stamp) ? seen.points : [];
  return {
    stamp: { ...stamp, earlier: stamp.earlier.slice(-RECENT_EPOCHS) },
    points: thinPoints([...kept, { epoch, changeIndex, atMs }], atMs),
  };
}

/** Keeps the known stamp, and notes that `stamp` does not continue it. */
export function noteGap(seen: SeenHistory, stamp: Stamp, found: Omit<Gap, 'sinceMs'>): SeenHistory {
  if (seen.gap !== undefined) return seen;
  // A host that was resumed with its memory keeps its epoch. Its later writes must not close the gap.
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

/** The epochs that a stamp must list, if its history has them, to be compared with `seen`. */
export function listSeenEpochs(seen: SeenHistory | undefined): readonly string[] {
  return [...new Set(seen?.points.map(({ epoch }) => epoch))];
}

export function hasNews(known: Stamp, stamp: Stamp): boolean {
  return (
    stamp.epoch !== known.epoch ||
    stamp.changeIndex > known.changeIndex ||
    stamp.chosenAtMs > known.chosenAtMs ||
    !sameValue(stamp.servers, known.servers)
  );
}

/** Drops the point that leaves the smallest hole for its age, so that older points lie further apart. */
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
