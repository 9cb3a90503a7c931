/**
 * Goal: a right that is withdrawn ends within five seconds, for each of its uses and in each kind of
 * place, and nobody else loses anything. `README.md` says how to play one case.
 */

import { beforeAll, describe, expect, test } from 'vitest';
import { seeds } from '../../support/seeds.ts';
import { bundleWorker, Player } from '../everything/simulated/player.ts';
import { CASES, type Case } from './play.ts';
import { POSITIONS } from './setting.ts';

/** The cases that are played unless `MOBIUS_WITHDRAWALS` names others. */
const USUAL: readonly Case[] = ['reach-remove', 'equal-intention'];

function chosenCases(): readonly Case[] {
  const names = process.env['MOBIUS_WITHDRAWALS']?.split(',');
  if (names === undefined) return USUAL;
  const unknown = names.find((name) => name !== 'all' && !CASES.some((one) => one === name));
  if (unknown !== undefined) throw new Error(`${unknown} is none of all, ${CASES.join(', ')}`);
  return CASES.filter((one) => names.includes(one) || names.includes('all'));
}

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

describe.each(seeds([1], [2, 3]))('seed %i', (seed) => {
  test.each(POSITIONS)('caller %s', { timeout: 900_000 }, async (position) => {
    const withdrawals = { position, cases: chosenCases() };
    const { violation, story } = await player.play({ seed, withdrawals, withLogs: false });
    if (violation !== undefined) expect.fail([...story, '', violation].join('\n'));
  });
});
