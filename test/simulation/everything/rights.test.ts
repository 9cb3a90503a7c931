/**
 * Goal: a withdrawn right ends within five seconds and never comes back, while people, devices and UDP go
 * on working for all others, and each of their calls has a record. README.md describes the play.
 */

import { beforeAll, expect, test } from 'vitest';
import { seeds } from '../../support/seeds.ts';
import { failureText } from './report.ts';
import { type RightsOptions, rightsFlags } from './rights/play.ts';
import { bundleWorker, Player } from './simulated/player.ts';

const LONG = { timeout: 1_800_000 };

let player: Player;

beforeAll(async () => {
  // `npm run sim:mutants` names its bug in this variable.
  const bundle = await bundleWorker(process.env['MOBIUS_BUG']);
  player = new Player(bundle);
  return () => {
    player.close();
    bundle.remove();
  };
});

async function expectToHold(seed: number, rights: RightsOptions): Promise<void> {
  const result = await player.play({ seed, rights, withLogs: false });
  if (result.violation !== undefined)
    expect.fail(failureText(result, 'sim:everything', rightsFlags(rights)));
  expect(result.played).toContain('records');
}

test.each(seeds([3]))('seed %i: a snapshot revives no right', LONG, (seed) =>
  expectToHold(seed, { isLasting: false, acts: ['goBack home'] }),
);

test.each(seeds([], [1]))('seed %i: nor does a restore or a forced promotion', LONG, (seed) =>
  expectToHold(seed, { isLasting: false, acts: ['restore home', 'promoteByForce hub'] }),
);

test.each(seeds([], [1]))('seed %i: a former primary ends its global logins', LONG, (seed) =>
  expectToHold(seed, { isLasting: false, acts: ['promote hub'] }),
);

test.each(seeds([], [1, 2]))('seed %i: drawn acts', LONG, (seed) =>
  expectToHold(seed, { isLasting: false, acts: [] }),
);

test.each(seeds([], [1]))('seed %i: rights end among faults that stay', LONG, (seed) =>
  expectToHold(seed, { isLasting: true, acts: [] }),
);
