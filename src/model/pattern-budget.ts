/**
 * Limits the regular expressions that the check of one record compiles together. Each is within its own limits,
 * but a record has room for thousands, and the leader checks it without a pause.
 */

import { estimateCompileWork } from './pattern-size.ts';

/** So many elements take one or two seconds. */
const WORK_MAX = 500_000;
export const OVER_PATTERN_BUDGET = `the regular expressions have more than ${WORK_MAX} elements together: use fewer, or lower counts in {}`;

/** What the running check may still compile. A check does not wait, so only one runs at a time. */
let workLeft: number | undefined;

/** Returns the violation that `check` finds, or that its expressions are too much. */
export function checkWithinBudget(check: () => string | null): string | null {
  workLeft = WORK_MAX;
  try {
    const violation = check();
    return workLeft < 0 ? OVER_PATTERN_BUDGET : violation;
  } catch (error) {
    if (workLeft < 0) return OVER_PATTERN_BUDGET;
    throw error;
  } finally {
    workLeft = undefined;
  }
}

/** Call it before an expression is compiled. Throws if the running check has used up its budget. */
export function chargeCompilation(expression: string): void {
  if (workLeft === undefined) return;
  // Absurd counts in `{}` make the estimate NaN.
  const work = estimateCompileWork(expression);
  workLeft -= Number.isNaN(work) ? Number.POSITIVE_INFINITY : work;
  if (workLeft < 0) throw new RangeError(OVER_PATTERN_BUDGET);
}
