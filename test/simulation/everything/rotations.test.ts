/**
 * Goal: calls go on, and open connections stay, while each kind of secret is rotated in a federation
 * with a primary, a second hub, a spoke and a site.
 */

import { beforeAll, expect, test } from 'vitest';
import { seeds } from '../../support/seeds.ts';
import { failureText } from './report.ts';
import type { Rotations } from './rotations.ts';
import { bundleWorker, Player } from './simulated/player.ts';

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

const PLAYS: readonly (readonly [Rotations, readonly number[]])[] = [
  ['tokens', seeds([2], [1, 3, 4, 5, 6, 7, 8])],
  ['secrets', seeds([], [1, 3])],
];

for (const [rotations, played] of PLAYS) {
  test.each(played)(`${rotations}, seed %i`, { timeout: 900_000 }, async (seed) => {
    const result = await player.play({ seed, rotations, withLogs: false });
    const failure =
      result.violation && failureText(result, 'sim:everything', [`--rotations=${rotations}`]);
    expect(failure).toBeUndefined();
  });
}
