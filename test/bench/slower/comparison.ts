/** Compares the CPU time of two builds in pairs of samples, so that a drift of the machine hits both. */

import { median } from '../reads/samples.ts';

/** A row is slower if it takes more than this many times the earlier CPU time. */
export const SLOWER_ABOVE = 1.1;
const PAIRS = 7;
/** A row that looks slower gets this many more, so that one bad moment does not name it. */
const FURTHER_PAIRS = 14;

/** Does some work, and resolves to the CPU time of one operation, in microseconds. */
export type Sampler = () => Promise<number>;

export interface Comparison {
  readonly nowUs: number;
  readonly earlierUs: number;
  /** The median of the pairs' ratios. Above 1, the present build takes more time. */
  readonly ratio: number;
  readonly pairs: number;
}

export async function compare(
  now: Sampler,
  earlier: Sampler,
  warmUps: number,
): Promise<Comparison> {
  const pairs: (readonly [nowUs: number, earlierUs: number])[] = [];
  const sample = async (count: number): Promise<void> => {
    for (let at = 0; at < count; at++) {
      // The order alternates, so that neither build always follows the other.
      const first = await (at % 2 === 0 ? now : earlier)();
      pairs.push(at % 2 === 0 ? [first, await earlier()] : [await now(), first]);
    }
  };
  const ratio = (): number => median(pairs.map(([nowUs, earlierUs]) => nowUs / earlierUs));
  await sample(warmUps);
  pairs.length = 0;
  await sample(PAIRS);
  if (ratio() > SLOWER_ABOVE) await sample(FURTHER_PAIRS);
  return {
    nowUs: median(pairs.map(([nowUs]) => nowUs)),
    earlierUs: median(pairs.map(([, earlierUs]) => earlierUs)),
    ratio: ratio(),
    pairs: pairs.length,
  };
}
