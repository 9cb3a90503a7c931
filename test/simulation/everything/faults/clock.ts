/** The clock of a host jumps, and later jumps back. */

import { MINUTE_MS } from '../../../../src/base/time.ts';
import { onHost } from './victim.ts';

export const clockJump = onHost(({ host }, scene) => {
  const minutes = scene.pick([-180, -10, -1, 1, 10, 180]) ?? 0;
  const text = `has a clock that is ${Math.abs(minutes)} min ${minutes < 0 ? 'behind' : 'ahead'}`;
  return [text, host.shiftClock(minutes * MINUTE_MS)];
});
