/** Units of time, and the pause between retries. Go's durations are nanoseconds; ours are ms. */

export const NS_PER_MS = 1e6;
export const NS_PER_SECOND = 1e9;

export const SECOND_MS = 1000;
export const MINUTE_MS = 60_000;
export const HOUR_MS = 3_600_000;
export const DAY_MS = 86_400_000;

/** Exponential backoff: the pause after the n-th failure in a row, up to a limit. */
export function doubledPauseMs(failures: number, firstMs: number, mostMs = Infinity): number {
  return Math.min(mostMs, firstMs * 2 ** Math.max(0, failures - 1));
}
