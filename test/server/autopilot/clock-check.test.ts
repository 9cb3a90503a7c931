import { expect, test } from 'vitest';
import { HOUR_MS, MINUTE_MS } from '../../../src/base/time.ts';
import { ClockCheck, type ClockOffsets } from '../../../src/server/autopilot/clock-check.ts';

function start(offsetsMs: ClockOffsets) {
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

test.each<[string, ClockOffsets, number]>([
  ['a lone server', [], 0],
  ['a small difference', [-5, 'silent'], 0],
  ['one other is behind', [0, -HOUR_MS], 0],
  ['the others are ahead', [HOUR_MS, HOUR_MS], 0],
  ['the others are behind', [-HOUR_MS, -2 * HOUR_MS], -HOUR_MS],
  ['one is behind, and one is silent', [-HOUR_MS, 'silent'], -HOUR_MS],
  ['two of five agree, and two are silent', [0, -HOUR_MS, 'silent', 'silent'], -HOUR_MS],
  ['most are silent', ['silent', 'silent'], -Infinity],
  ['one is of Consul, and one is silent', ['untold', 'silent'], 0],
  ['one is of Consul, and one is behind', ['untold', -HOUR_MS], -HOUR_MS],
  ['of five, two are of Consul and two are silent', ['untold', 'untold', 'silent', 'silent'], 0],
  [
    'of five, one is of Consul and three are silent',
    ['untold', 'silent', 'silent', 'silent'],
    -Infinity,
  ],
])('the agreed time is one that most voters have reached: %s', async (_, offsetsMs, agreedMs) => {
  expect(await start(offsetsMs).check.agreedNow()).toBe(agreedMs);
});

test('silent voters are asked again for the agreed time', async () => {
  const { host, check } = start(['silent', 'silent']);
  expect(await check.isWrong()).toBe(false);
  host.offsetsMs = [0, 'silent'];
  expect([await check.agreedNow(), await check.agreedNow(), host.questions]).toEqual([0, 0, 2]);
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
