/** Waiting for a condition that reports no change, with one timer for any number of callers. */

import type { Clock } from './world.ts';

const POLL_MS = 20;

/** Returns the function that waits until `holds`. It resolves with false after `limitMs`. */
export function sharedWait(
  clock: Clock,
  holds: () => boolean,
  limitMs: number,
  pollMs = POLL_MS,
): () => Promise<boolean> {
  /** The time at which each caller gives up, in the order of these times. */
  const waiting = new Map<(isMet: boolean) => void, number>();
  const look = (): void => {
    const isMet = holds();
    for (const [resolve, untilMs] of waiting) {
      if (!isMet && clock.monotonic() < untilMs) break;
      waiting.delete(resolve);
      resolve(isMet);
    }
    if (waiting.size > 0) clock.setTimeout(look, pollMs);
  };
  return () =>
    new Promise((resolve) => {
      if (waiting.size === 0) clock.setTimeout(look, pollMs);
      waiting.set(resolve, clock.monotonic() + limitMs);
    });
}
