/** Counts equal results of a check in a row. A warning counts as a success. */

import type { CheckDefinition } from '../local/definitions.ts';
import type { ProbeResult } from './probes/result.ts';

export type Thresholds = Pick<
  CheckDefinition,
  'successBeforePassing' | 'failuresBeforeWarning' | 'failuresBeforeCritical'
>;

export interface Streak {
  readonly successes: number;
  readonly failures: number;
}

/** Both counters start at their limits, so that the first result counts at once. */
export function firstStreak(limits: Thresholds): Streak {
  return { successes: limits.successBeforePassing, failures: limits.failuresBeforeCritical };
}

export function streakAfter(streak: Streak, { status, counts }: ProbeResult): Streak {
  if (counts === 'at once') return streak;
  return status === 'critical'
    ? { successes: 0, failures: streak.failures + 1 }
    : { successes: streak.successes + 1, failures: 0 };
}

/** The status to report; `null` while there are too few equal results. `streak` includes this one. */
export function statusOf(
  { successBeforePassing, failuresBeforeWarning, failuresBeforeCritical }: Thresholds,
  { successes, failures }: Streak,
  { status, counts }: ProbeResult,
): ProbeResult['status'] | null {
  if (counts === 'at once') return status;
  if (status !== 'critical') return successes >= successBeforePassing ? status : null;
  if (failures >= failuresBeforeCritical) return 'critical';
  return failuresBeforeWarning > 0 && failures >= failuresBeforeWarning ? 'warning' : null;
}
