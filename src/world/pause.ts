/** Waiting on the clock of a world. */

import type { Clock } from './world.ts';

/** Resolves after `ms` milliseconds. With 0, everything that is already due runs first. */
export function pause(clock: Clock, ms: number): Promise<void> {
  return new Promise((resolve) => {
    clock.setTimeout(() => resolve(), ms);
  });
}

/**
 * The time until the clock shows the next multiple of `intervalMs`. Tasks that repeat by it wake an
 * idle process together. A timer that has fired a little early does not cause a second run.
 */
export function untilNextBeat(clock: Pick<Clock, 'monotonic'>, intervalMs: number): number {
  const leftMs = intervalMs - (clock.monotonic() % intervalMs);
  return leftMs < intervalMs / 20 ? leftMs + intervalMs : leftMs;
}

/** Like `pause`, but resolves as soon as `signal` is aborted. */
export function pauseUnless(signal: AbortSignal, clock: Clock, ms: number): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      clock.clearTimeout(timer);
      signal.removeEventListener('abort', end);
      resolve();
    };
    const timer = clock.setTimeout(end, signal.aborted ? 0 : ms);
    signal.addEventListener('abort', end, { once: true });
  });
}
