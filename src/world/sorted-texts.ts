/** Sorts any number of texts in short steps: V8's own sort of 50,000 blocks for tens of ms. */

import type { Steps } from './turns.ts';

/** Number of texts that are sorted or merged in one step. */
const STEP = 1_024;

/** Below 0 if `a` comes first, above 0 if `b` does. */
export type TextOrder = (a: string, b: string) => number;

type IsBefore = (a: string, b: string) => boolean;

/** In order of UTF-16 code units, like `Array.sort`, or in another order. */
export function* sortedTexts(texts: Iterable<string>, order?: TextOrder): Steps<readonly string[]> {
  const isBefore = (a: string, b: string): boolean =>
    order === undefined ? a < b : order(a, b) < 0;
  const sorted: string[][] = [];
  let part: string[] = [];
  for (const text of texts) {
    if (part.push(text) < STEP) continue;
    addRun(sorted, part.sort(order), isBefore);
    part = [];
    yield;
  }
  addRun(sorted, part.sort(order), isBefore);
  yield;
  let runs: (readonly string[])[] = sorted;
  while (runs.length > 1) {
    const longer: (readonly string[])[] = [];
    for (let at = 0; at < runs.length; at += 2) {
      longer.push(yield* merged(runs[at] ?? [], runs[at + 1] ?? [], isBefore));
    }
    runs = longer;
  }
  return runs[0] ?? [];
}

/** Most texts come from a sorted table. They form one run, and need no merging. */
function addRun(runs: string[][], run: string[], isBefore: IsBefore): void {
  const [latest, first] = [runs.at(-1), run[0]];
  if (first === undefined) return;
  if (latest === undefined || isBefore(first, latest.at(-1) as string)) runs.push(run);
  else latest.push(...run);
}

function* merged(
  left: readonly string[],
  right: readonly string[],
  isBefore: IsBefore,
): Steps<readonly string[]> {
  if (right.length === 0) return left;
  const result: string[] = [];
  let [fromLeft, fromRight] = [0, 0];
  while (fromLeft < left.length && fromRight < right.length) {
    const [one, other] = [left[fromLeft] as string, right[fromRight] as string];
    const isOther = isBefore(other, one);
    if (isOther) fromRight += 1;
    else fromLeft += 1;
    result.push(isOther ? other : one);
    if (result.length % STEP === 0) yield;
  }
  yield;
  return result.concat(left.slice(fromLeft), right.slice(fromRight));
}
