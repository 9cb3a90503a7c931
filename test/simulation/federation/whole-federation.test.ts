/**
 * Goal: two datacenters of whole agents and whole gateways, with the same LAN addresses, connected
 * only by the gateways, keep every acknowledged write under faults, and work completely soon after
 * the last fault. Every other seed uses the default settings, every fourth has almost no traffic.
 */

import { afterAll, describe, expect, test } from 'vitest';
import { seeds } from '../../support/seeds.ts';
import { FAULTS, type Fault } from '../../support/whole/faults.ts';
import { RARE_FAULTS } from '../../support/whole/rare-faults.ts';
import type { RunResult } from '../../support/whole/run.ts';
import { BUSY_WRITES_MIN, isQuiet, runScenario } from '../../support/whole/scenario.ts';
import { useRepeatableSignatures } from '../../support/world/repeatable.ts';

useRepeatableSignatures();

const SEEDS = seeds([4000, 4001, 4002]);

/** `MOBIUS_RARE=1` adds faults of disks, of clocks and of the program itself. */
function faults(): readonly Fault[] {
  return process.env['MOBIUS_RARE'] === undefined ? FAULTS : [...FAULTS, ...RARE_FAULTS];
}

describe('a whole federation of two datacenters', () => {
  const results = new Map<number, RunResult>();
  afterAll(() => {
    const healed = [...results.values()].map(({ healMs }) => (healMs / 1000).toFixed(0));
    console.log(`whole again after ${healed.join(' ')} s, simulated`);
  });

  test.each(SEEDS)(
    'seed %i works completely after all faults',
    { timeout: 600_000 },
    async (seed) => {
      const result = await runScenario(seed, faults());
      if (process.env['MOBIUS_SEED'] !== undefined) console.log(result.story.join('\n'));
      results.set(seed, result);
      expect(result.acknowledged).toBeGreaterThan(isQuiet(seed) ? 5 : BUSY_WRITES_MIN);
    },
  );

  test('the same seed gives the same run', { timeout: 600_000 }, async () => {
    const [seed = 1] = SEEDS;
    const one = results.get(seed) ?? (await runScenario(seed, faults()));
    const two = await runScenario(seed, faults());
    const parts = two.trace.findIndex((line, at) => line !== one.trace[at]);
    expect(two.trace.slice(parts, parts + 3)).toEqual(one.trace.slice(parts, parts + 3));
    expect(two.story).toEqual(one.story);
    expect(two.hash).toBe(one.hash);
  });
});
