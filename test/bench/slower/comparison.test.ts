import { expect, test } from 'vitest';
import { compare, type Sampler, SLOWER_ABOVE } from './comparison.ts';

/** A sampler whose figure depends on the number of its sample. */
function sampler(costOf: (sample: number) => number): Sampler {
  let sample = 0;
  return async () => costOf(sample++);
}

test('a build that takes a fifth more is slower, also on a machine that slows down', async () => {
  const drifting = (factor: number) => sampler((sample) => factor * (100 + 20 * sample));
  const { ratio } = await compare(drifting(1.2), drifting(1), 2);
  expect(ratio).toBeCloseTo(1.2);
});

test('slow first samples and a bad moment do not make a build slower', async () => {
  const disturbed = sampler((sample) => (sample < 6 ? 300 : 100));
  const steady = sampler(() => 100);
  const { ratio, nowUs } = await compare(disturbed, steady, 2);
  expect(ratio).toBeLessThan(SLOWER_ABOVE);
  expect(nowUs).toBe(100);
});
