/**
 * Finds the writes that were made under a wrong clock, and says at which time they are listed. The
 * records keep the time that their leader gave them. The order of the Raft log is certain, so a time
 * that contradicts it is wrong, and all servers that apply the same log come to the same corrections.
 *
 *     a time before 2000          the clock was not set
 *     a step back                 the writes before it were ahead
 *     a step back, then forward   the writes between the two steps were behind instead
 *
 * A write with a wrong time is listed at the time of the next write that has a right one. That is the
 * latest moment at which it can have happened, so a search for the changes since some time finds it.
 */

import * as z from 'zod/mini';
import { MINUTE_MS } from '../../base/time.ts';
import type { Span } from '../../model/history/change.ts';
import type { LogCommand } from '../../state/fsm/fsm.ts';
import type { Extent } from './blocks.ts';

const SET_FROM_MS = Date.UTC(2000, 0);
/** The clocks of two leaders may differ by this much, and neither counts as wrong. */
const TOLERANCE_MS = 5 * MINUTE_MS;
const CORRECTIONS_MAX = 64;
/** `Correction.through` while the clock is still not set. */
const OPEN = Number.MAX_SAFE_INTEGER;

/** No write with an index above `after`, up to `through`, is listed on the wrong side of `timeMs`. */
const Correction = z.object({
  clock: z.enum(['ahead', 'behind']),
  after: z.number(),
  through: z.number(),
  timeMs: z.number(),
  /** The time before a step back, while the clock may yet return to it. */
  formerMs: z.optional(z.number()),
});
export type Correction = Readonly<z.infer<typeof Correction>>;

export const WriteTimes = z.object({
  /** The last write that has been looked at, and the last time of a clock that was set. */
  index: z.number(),
  lastMs: z.number(),
  /** The longest pause between two writes since the last step. It may have been a step forward. */
  pause: z.object({ fromMs: z.number(), toMs: z.number() }),
  corrections: z.readonly(z.array(Correction)),
});
export type WriteTimes = Readonly<z.infer<typeof WriteTimes>>;

const NO_PAUSE = { fromMs: 0, toMs: 0 };
export const NO_TIMES: WriteTimes = { index: 0, lastMs: 0, pause: NO_PAUSE, corrections: [] };

/** Commands that are applied again after a restart change nothing. */
export function timesAfter(times: WriteTimes, entries: readonly LogCommand[]): WriteTimes {
  let known = times;
  for (const { index, appendedAtMs } of entries) {
    if (index <= known.index || appendedAtMs === undefined) continue;
    const timeMs = Math.floor(appendedAtMs);
    known = timeMs < SET_FROM_MS ? withUnset(known, index) : withSet(known, index, timeMs);
  }
  return known;
}

/** Until the clock is set, such a write is listed with the last one that had a time. */
function withUnset(times: WriteTimes, index: number): WriteTimes {
  const { lastMs: timeMs, corrections } = times;
  if (corrections.at(-1)?.through === OPEN) return { ...times, index };
  const unset: Correction = { clock: 'behind', after: index - 1, through: OPEN, timeMs };
  return { ...times, index, corrections: [...corrections, unset].slice(-CORRECTIONS_MAX) };
}

function withSet(times: WriteTimes, index: number, timeMs: number): WriteTimes {
  const { lastMs, pause } = times;
  const through = index - 1;
  const last = times.corrections.at(-1);
  const known =
    last?.through === OPEN
      ? times.corrections.with(-1, { ...last, through, timeMs })
      : times.corrections;
  const stepMs = timeMs - lastMs;
  if (stepMs < -TOLERANCE_MS) {
    // A clock that comes back into the pause which it has skipped was certainly the wrong one.
    const isBack = pause.fromMs <= timeMs && undoes(pause.toMs - pause.fromMs, -stepMs);
    const formerMs = isBack ? undefined : lastMs;
    const ahead: Correction = { clock: 'ahead', after: 0, through, timeMs, formerMs };
    const corrections = [...known, ahead].slice(-CORRECTIONS_MAX);
    return { index, lastMs: timeMs, pause: NO_PAUSE, corrections };
  }
  const isReturnTo = ({ formerMs = 0, timeMs: backMs }: Correction): boolean =>
    lastMs < formerMs && timeMs >= formerMs - TOLERANCE_MS && undoes(stepMs, formerMs - backMs);
  if (known.some(isReturnTo)) {
    const corrections = known.map(
      (one): Correction =>
        isReturnTo(one) ? { clock: 'behind', after: one.through, through, timeMs } : one,
    );
    return { index, lastMs: timeMs, pause: NO_PAUSE, corrections };
  }
  const isLonger = lastMs > 0 && stepMs > pause.toMs - pause.fromMs;
  const longest = isLonger ? { fromMs: lastMs, toMs: timeMs } : pause;
  return { index, lastMs: timeMs, pause: longest, corrections: known };
}

/** Whether a step forward is about as large as a step back, or larger. */
function undoes(forwardMs: number, backMs: number): boolean {
  return forwardMs >= backMs / 2;
}

/** The time at which a write is listed. An event has the index 0, and keeps its time. */
export function listedTime(
  corrections: readonly Correction[],
  index: number,
  recordedMs: number,
): number {
  let listedMs = recordedMs;
  for (const { clock, after, through, timeMs } of corrections) {
    if (index <= after || index > through) continue;
    listedMs = clock === 'ahead' ? Math.min(listedMs, timeMs) : Math.max(listedMs, timeMs);
  }
  return listedMs;
}

export function listedSpan(corrections: readonly Correction[], span: Span): Span {
  const FromMs = listedTime(corrections, span.After + 1, span.FromMs);
  return { ...span, FromMs, ToMs: listedTime(corrections, span.Through, span.ToMs) };
}

/** Widens the extent of a file or a block, so that it holds the listed positions of its records. */
export function listedExtent<Some extends Extent>(
  corrections: readonly Correction[],
  extent: Some,
): Some {
  const { indexMin, indexMax } = extent;
  let { oldest, newest } = extent;
  for (const { clock, after, through, timeMs: TimeMs } of corrections) {
    if (indexMax <= after || indexMin > through) continue;
    if (clock === 'ahead' && TimeMs <= oldest.TimeMs) oldest = { TimeMs, Index: 0, Part: 0 };
    if (clock === 'behind' && TimeMs >= newest.TimeMs)
      newest = { TimeMs, Index: indexMax + 1, Part: 0 };
  }
  return { ...extent, oldest, newest };
}
