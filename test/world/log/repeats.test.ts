import { expect, it } from 'vitest';
import { Repeats } from '../../../src/world/log/repeats.ts';

it('prints a line at once, and then one in ten seconds with the number of repetitions', () => {
  let nowMs = 0;
  const repeats = new Repeats({ monotonic: () => nowMs });
  expect(repeats.happened('a')).toBe(1);
  expect(repeats.happened('b')).toBe(1);
  for (nowMs = 100; nowMs < 10_000; nowMs += 100) expect(repeats.happened('a')).toBeUndefined();
  expect(repeats.happened('a')).toBe(100);
  nowMs += 60_000;
  expect(repeats.happened('a')).toBe(1);
});

it('keeps a limited number of subjects', () => {
  const repeats = new Repeats({ monotonic: () => 0 });
  for (let key = 0; key <= 1_000; key += 1) repeats.happened(String(key));
  expect(repeats.happened('1000')).toBeUndefined();
  expect(repeats.happened('0')).toBe(1);
});
