/**
 * Goal: a host that goes back to an old image is noticed on both sides, and costs no last copy of a key
 * without consent, while ordinary days raise no alarm. README.md describes the plays.
 */

import { beforeAll, expect, test } from 'vitest';
import { seeds } from '../../support/seeds.ts';
import { IMAGE_PLAYS } from './images/play.ts';
import { failureText } from './report.ts';
import { bundleWorker, Player } from './simulated/player.ts';

/** The other plays run only before a release. */
const FOR_EACH_COMMIT = ['primary', 'spoke', 'site', 'access'];
const LATER_SEEDS: Readonly<Record<string, number[]>> = {
  removals: [2],
  access: [2],
  rotated: [2, 3],
  stolen: [2, 3],
  expelled: [],
  keeper: [2],
  unseen: [],
  ordinary: [2],
};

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

for (const images of IMAGE_PLAYS) {
  const later = LATER_SEEDS[images] ?? [2, 3, 4, 5, 6];
  const played = FOR_EACH_COMMIT.includes(images) ? seeds([1], later) : seeds([], [1, ...later]);
  test.each(played)(`${images}, seed %i`, { timeout: 900_000 }, async (seed) => {
    const result = await player.play({ seed, images, withLogs: false });
    const failure =
      result.violation && failureText(result, 'sim:everything', [`--images=${images}`]);
    expect(failure).toBeUndefined();
  });
}
