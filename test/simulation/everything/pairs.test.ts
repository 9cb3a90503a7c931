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
  const bundle = await bundleWorker(undefined);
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

test.each(cases)('seed %i: %s', { timeout: 900_000 }, async (seed, pair) => {
  const { violation, story } = await player.play({ seed, pair, withLogs: false });
  if (violation !== undefined) expect.fail([...story, '', violation].join('\n'));
});
