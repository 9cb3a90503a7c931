import { expect, test } from 'vitest';
import { HOUR_MS, MINUTE_MS } from '../../../src/base/time.ts';
import { ClockCheck } from '../../../src/server/autopilot/clock-check.ts';

function start(offsetsMs: readonly number[]) {
  const host = { offsetsMs, runningMs: 0, skewMs: 0, questions: 0 };
  const clock = { monotonic: () => host.runningMs, now: () => host.runningMs + host.skewMs };
  const check = new ClockCheck(clock, async () => {
    host.questions += 1;
    return host.offsetsMs;
  });
  return { host, check };
}

test.each([
  ['a lone server', [], false],
  ['one of two that differ', [HOUR_MS], false],
  ['one of the majority', [5, HOUR_MS], false],
  ['one of three that all differ', [HOUR_MS, -HOUR_MS], false],
  ['one ahead of the others', [-HOUR_MS, 5 - HOUR_MS], true],
  ['one of two behind three', [0, HOUR_MS, HOUR_MS, HOUR_MS], true],
])('only a majority makes a clock wrong: %s', async (_, offsetsMs, isWrong) => {
  expect(await start(offsetsMs).check.isWrong()).toBe(isWrong);
});

test('the voters are asked at once after a jump, and otherwise now and then', async () => {
  const { host, check } = start([0, 0]);
  expect([await check.isWrong(), await check.isWrong(), host.questions]).toEqual([false, false, 1]);
  host.skewMs = HOUR_MS;
  host.offsetsMs = [-HOUR_MS, -HOUR_MS];
  expect(await check.isWrong()).toBe(true);
  // The others were wrong, and have been corrected too.
  host.offsetsMs = [0, 0];
  host.runningMs += MINUTE_MS;
  expect([await check.isWrong(), await check.isWrong(), host.questions]).toEqual([true, false, 3]);
});
