/**
 * Goal: whatever an operator does and whatever fails meanwhile, no acknowledged write is lost, no
 * denied call passes, what is reported is true, and all heals. README.md describes the play.
 */

import { beforeAll, expect, test } from 'vitest';
import { seeds } from '../../support/seeds.ts';
import { failureText } from './report.ts';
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

test.each(seeds([1, 2]))('seed %i', { timeout: 900_000 }, async (seed) => {
  const result = await player.play({ seed, withLogs: false });
  if (result.violation !== undefined) expect.fail(failureText(result));
  expect(result.writes).toBeGreaterThan(0);
});
