/**
 * Goal: each operation works for each kind of place, or its command refuses that place by name. The
 * seeds take the pairs in turn, and the first plays the refusals.
 */

import { beforeAll, expect, test } from 'vitest';
import { seeds } from '../../support/seeds.ts';
import { PAIRS, type Pair } from './pairs.ts';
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

const others = PAIRS.map((_, at) => at + 1).slice(1);
const cases = seeds([1], others).map(
  (seed) => [seed, PAIRS.at((seed - 1) % PAIRS.length) as Pair] as const,
);

async function expectToPass(seed: number, pair: Pair): Promise<void> {
  const { violation, story } = await player.play({ seed, pair, withLogs: false });
  if (violation !== undefined) expect.fail([...story, '', violation].join('\n'));
}

test.each(cases)('seed %i: %s', { timeout: 900_000 }, expectToPass);

// Few ordinary seeds draw these, so they are played for every commit.
test.each<[number, Pair]>([
  [1, 'secondHub site'],
  [2, 'suspend site'],
])('seed %i of the fleets: %s', { timeout: 900_000 }, expectToPass);
