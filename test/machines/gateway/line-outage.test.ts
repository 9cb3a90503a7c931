/** Goal: only the connection of a service waits, and only while the whole line may be the cause. */

import { expect, test } from 'vitest';
import { mayWaitForLine } from '../../../machines/gateway/line-outage.ts';

const NEAR = { canResume: true, backForMs: null, roundTripMs: 1, mayHaveRested: false };

test.each([
  ['a near path works', NEAR, 0, false],
  ['another path has just come back', { ...NEAR, backForMs: 9_999 }, 30_000, true],
  ['another path has been back for long', { ...NEAR, backForMs: 10_000 }, 0, false],
  ['a far path may still fall silent', { ...NEAR, roundTripMs: 200 }, 1_599, true],
  ['a far path has had its time', { ...NEAR, roundTripMs: 200 }, 1_600, false],
  ['a very far path has had the longest time', { ...NEAR, roundTripMs: 2_000 }, 6_000, false],
  ['a resting path has just been pinged', { ...NEAR, mayHaveRested: true }, 1_200, true],
  ['a resting path has had its time', { ...NEAR, mayHaveRested: true }, 2_400, false],
  ['it cannot resume', { ...NEAR, canResume: false, backForMs: 0, roundTripMs: 200 }, 0, false],
])('whether a stuck connection waits if %s', (_, stuck, overdueMs, waits) => {
  expect(mayWaitForLine(stuck, overdueMs)).toBe(waits);
});
