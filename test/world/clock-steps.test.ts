import { expect, it } from 'vitest';
import { HOUR_MS, MINUTE_MS, SECOND_MS } from '../../src/base/time.ts';
import { onClockSet } from '../../src/world/clock-steps.ts';
import { ManualClock } from '../support/world/manual-clock.ts';

function listenTo(clock: ManualClock) {
  const steps: string[] = [];
  return { steps, stop: onClockSet(clock, (direction) => steps.push(direction)) };
}

it('tells each step of a minute or more once, with its direction', async () => {
  const clock = new ManualClock();
  const { steps, stop } = listenTo(clock);
  for (const stepMs of [MINUTE_MS, 59 * SECOND_MS, -HOUR_MS]) {
    clock.step(stepMs);
    await clock.advance(MINUTE_MS);
  }
  expect(steps).toEqual(['ahead', 'back']);
  stop();
  expect(clock.armed).toBe(0);
});

it('tells of the end of a short jump those who began to listen during it', async () => {
  const clock = new ManualClock();
  const before = listenTo(clock);
  clock.step(HOUR_MS);
  const during = listenTo(clock);
  clock.step(-HOUR_MS);
  await clock.advance(MINUTE_MS);
  expect([before.steps, during.steps]).toEqual([[], ['back']]);
});
