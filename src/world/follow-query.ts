/** The loop that follows a blocking query: asks again after each answer, and after each failure. */

import { doubledPauseMs } from '../base/time.ts';
import { pauseUnless } from './pause.ts';
import type { Clock } from './world.ts';

/** An index, or a text such as a content hash. A query with 0 does not block. */
export type Mark = number | string;

export interface Query<M extends Mark> {
  /** Waits for an answer after `mark`, uses it, and returns its mark. */
  readonly ask: (mark: M | 0, failures: number) => Promise<M>;
  readonly failed: (error: unknown, failures: number, retryMs: number) => void;
  /** The pause after the first failure in a row, and the longest one. */
  readonly retryMs: readonly [number, number];
  /** Runs after each answer. If it rejects, the loop does too. */
  readonly answered?: (mark: M | 0) => Promise<void>;
}

/** Resolves after `signal` was aborted and the last call has ended. */
export async function followQuery<M extends Mark>(
  clock: Clock,
  signal: AbortSignal,
  query: Query<M>,
): Promise<void> {
  let mark: M | 0 = 0;
  let failures = 0;
  while (!signal.aborted) {
    try {
      const next: M = await query.ask(mark, failures);
      // A lower index means that the server's store was restored: start again without one.
      mark = typeof next === 'number' && next < Number(mark) ? 0 : next;
      failures = 0;
    } catch (error) {
      if (signal.aborted) return;
      failures += 1;
      const retryMs = doubledPauseMs(failures, ...query.retryMs);
      query.failed(error, failures, retryMs);
      await pauseUnless(signal, clock, retryMs);
    }
    if (failures === 0 && !signal.aborted) await query.answered?.(mark);
  }
}

/** Prevents a busy loop if a server answers without blocking, or without an index to block on. */
export function paced(clock: Clock, signal: AbortSignal): (mark: Mark) => Promise<void> {
  return (mark) => pauseUnless(signal, clock, mark === 0 ? 2_000 : 50);
}
