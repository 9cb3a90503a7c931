/** Sorting in steps gives the same order as V8's own sort. */

import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { sortedTexts, type TextOrder } from '../../src/world/sorted-texts.ts';
import { atOnce } from '../../src/world/turns.ts';

const backwards: TextOrder = (a, b) => (a < b ? 1 : a > b ? -1 : 0);

it('is the same as sorting at once, in any order', async () => {
  const text = fc.string({ unit: fc.constantFrom('a', 'b', '\uffff'), maxLength: 12 });
  const texts = fc.array(text, { minLength: 1_100, maxLength: 3_000, size: 'max' });
  await fc.assert(
    fc.property(texts, fc.constantFrom(undefined, backwards), (some, order) => {
      expect(atOnce(sortedTexts(some, order))).toEqual(some.toSorted(order));
    }),
    { numRuns: 10 },
  );
});

it('takes many steps for many texts, also when they are sorted already', () => {
  const texts = Array.from({ length: 50_000 }, (_, at) => `service-${100_000 + at}`);
  for (const some of [texts, texts.toReversed()]) {
    const steps = sortedTexts(some);
    let count = 0;
    let step = steps.next();
    for (; step.done !== true; step = steps.next()) count += 1;
    expect(step.value).toEqual(texts);
    expect(count).toBeGreaterThan(48);
  }
});
