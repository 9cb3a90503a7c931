/** Goal: a process returns memory after a burst, and never while it is busy, small or unchanged. */

import { expect, test } from 'vitest';
import { MINUTE_MS } from '../../../src/base/time.ts';
import { returnBurstGarbage } from '../../../src/world/node/burst-garbage.ts';
import { pause } from '../../../src/world/pause.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';

const MIB = 2 ** 20;

test.each([
  ['after a burst', { bytes: 280 * MIB, burstMs: 3_000, busyShare: 0 }, ['shrink', 'trim']],
  ['while it is busy', { bytes: 280 * MIB, burstMs: 3_000, busyShare: 0.5 }, []],
  ['if it is small', { bytes: 60 * MIB, burstMs: 3_000, busyShare: 0 }, []],
  ['without work', { bytes: 280 * MIB, burstMs: 0, busyShare: 0 }, []],
])('within five minutes, %s', async (_, { bytes, burstMs, busyShare }, expected) => {
  const clock = new ManualClock();
  const [own, steps] = [{ bytes: 50 * MIB, workedMs: 0 }, [] as string[]];
  void returnBurstGarbage({
    pause: (ms) => pause(clock, ms),
    workedMs: () => own.workedMs + busyShare * clock.monotonic(),
    residentBytes: () => own.bytes,
    beginShrinking: () => steps.push('shrink'),
    trimAllocator: () => steps.push('trim'),
  });
  Object.assign(own, { bytes, workedMs: burstMs });
  await clock.advance(5 * MINUTE_MS);
  expect(steps).toEqual(expected);
});
