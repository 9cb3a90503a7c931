/**
 * The one way in which simulations of whole agents take their seeds:
 *
 *     describe.each(seeds([1, 2]))('seed %i', (seed) => { test('…', …); });
 *
 * `test.each` does as well, if the name has `seed %i`. `npm run sim:agents` plays every test file
 * that imports this one, with seeds that nobody has chosen: such a test must pass with any seed.
 */

import { afterEach, beforeEach, type RunnerTestCase } from 'vitest';

/**
 * `usual` are the seeds of an ordinary run, of which `.ci/run` plays the first. `.ci/before-release`
 * also plays those in `beforeRelease`. Add a seed that has found a fault to the end of a list.
 *
 * `MOBIUS_SEED=7` plays only that seed, `MOBIUS_SEEDS=20` that many, from `MOBIUS_SEED` or else from
 * the first usual one on.
 */
export function seeds(
  usual: readonly number[],
  beforeRelease: readonly number[] = [],
): readonly number[] {
  const [first, count, seconds] = ['MOBIUS_SEED', 'MOBIUS_SEEDS', 'MOBIUS_SECONDS'].map(numberIn);
  if (first === undefined && count === undefined) return fixedSeeds(usual, beforeRelease);
  const from = first ?? usual[0] ?? 1;
  if (seconds !== undefined) playOnlyAfter(seconds * 1000, from);
  return Array.from({ length: count ?? 1 }, (_, at) => from + at);
}

function fixedSeeds(usual: readonly number[], beforeRelease: readonly number[]): readonly number[] {
  const which = process.env['MOBIUS_FIXED_SEEDS'] || 'usual';
  if (which === 'first') return usual.slice(0, 1);
  if (which === 'usual') return usual;
  if (which === 'all') return [...usual, ...beforeRelease];
  throw new Error(`MOBIUS_FIXED_SEEDS takes first, usual or all, not ${JSON.stringify(which)}`);
}

function numberIn(variable: string): number | undefined {
  const text = process.env[variable];
  if (text === undefined || text === '') return undefined;
  if (/^\d+$/.test(text)) return Number(text);
  throw new Error(`${variable} takes a whole number, not ${JSON.stringify(text)}`);
}

/** When the time is used up, the tests that are left play only this seed. */
function playOnlyAfter(limitMs: number, seed: number): void {
  let usedMs = 0;
  let beganAtMs: number | undefined;
  beforeEach(({ task, skip }) => {
    if (usedMs > limitMs && seedOf(task) !== String(seed)) skip();
    beganAtMs = performance.now();
  });
  afterEach(() => {
    if (beganAtMs !== undefined) usedMs += performance.now() - beganAtMs;
    beganAtMs = undefined;
  });
}

function seedOf(task: RunnerTestCase): string | undefined {
  return /seed (\d+)/.exec(task.fullTestName)?.[1];
}
