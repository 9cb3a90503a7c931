/**
 * Tells a command that is applied again from one of another Raft log with the same index. A command
 * keeps the time that its leader gave it, right or wrong, so it fits the times that were noted for its
 * range of indexes. No clock of the present has a part in that.
 */

import * as z from 'zod/mini';
import type { LogCommand } from '../../state/fsm/fsm.ts';

/** A range ends before this multiple of its first index: few ranges, and short ones where a log begins. */
const GROWTH = 1.5;

/** The indexes of its first and last command, the bounds of all their times, and the time of the last. */
export const AppliedRange = z.object({
  first: z.number(),
  last: z.number(),
  minMs: z.number(),
  maxMs: z.number(),
  lastMs: z.number(),
});
export type AppliedRange = Readonly<z.infer<typeof AppliedRange>>;

/** Commands without a time, and those that are applied again, change nothing. */
export function appliedAfter(
  known: readonly AppliedRange[],
  entries: readonly LogCommand[],
): readonly AppliedRange[] {
  const ranges = [...known];
  for (const { index: last, appendedAtMs } of entries) {
    if (appendedAtMs === undefined) continue;
    const lastMs = Math.floor(appendedAtMs);
    const at = ranges.findLastIndex(({ first }) => first <= last);
    const range = ranges[at];
    if (range !== undefined && last <= range.last) continue;
    if (range === undefined || last >= range.first * GROWTH) {
      ranges.splice(at + 1, 0, { first: last, last, minMs: lastMs, maxMs: lastMs, lastMs });
      continue;
    }
    const [minMs, maxMs] = [Math.min(range.minMs, lastMs), Math.max(range.maxMs, lastMs)];
    ranges[at] = { first: range.first, last, minMs, maxMs, lastMs };
  }
  return ranges;
}

/**
 * Whether a command must count as one of another log. In doubt it does: a write that is recorded twice
 * is listed once, but one that is skipped is lost.
 */
export function isOfOtherLog(
  ranges: readonly AppliedRange[],
  { index, appendedAtMs }: LogCommand,
  isCovered: boolean,
): boolean {
  if (appendedAtMs === undefined || index > (ranges.at(-1)?.last ?? 0)) return false;
  const range = ranges.findLast(({ first }) => first <= index);
  // Its record is a copy. Raft has gone back behind a snapshot, as it does on a rebuilt server.
  if (range === undefined || index > range.last) return isCovered;
  const timeMs = Math.floor(appendedAtMs);
  if (index === range.last) return timeMs !== range.lastMs;
  return timeMs < range.minMs || timeMs > range.maxMs;
}
