/**
 * Goal: with three servers and two gateways, no failure of a single host stops the others, however long
 * it lasts; and the manual's table of what still works is true. README.md describes both plays.
 */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { ROOT } from '../../support/bundle.ts';
import { seeds } from '../../support/seeds.ts';
import { FAILURES } from './lasting/failure-table.ts';
import { LASTING_FAULT_NAMES, type LastingFaultName } from './lasting/faults.ts';
import { isByHand, lastingFlags } from './lasting/play.ts';
import { failureText } from './report.ts';
import { bundleWorker, Player } from './simulated/player.ts';

const LONG = { timeout: 1_800_000 };

/** The faults that only another way, or another leader, gets around. */
const PARTIAL_FAULTS: readonly LastingFaultName[] = [
  'noPrivateNetwork',
  'cutFromServices',
  'cutFromServer',
];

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

async function expectCoreToWork(seed: number, leaderFaults: readonly LastingFaultName[]) {
  const lasting = { leaderFaults };
  const result = await player.play({ seed, lasting, withLogs: false });
  if (result.violation !== undefined) {
    expect.fail(failureText(result, 'sim:everything', lastingFlags(lasting)));
  }
  expect(result.played).toContainEqual(expect.stringMatching(/^lasting /));
  // That check holds the connections of sites, and the federation that is set up by hand has none.
  if (leaderFaults.length > 0 && !isByHand(seed)) expect(result.played).toContain('elections');
}

// Every fourth seed is set up by hand.
test.each(seeds([4], [1, 2, 3, 27010203, 27010212, 27010220]))(
  'seed %i: drawn faults stay',
  LONG,
  (seed) => expectCoreToWork(seed, []),
);

test.each(seeds([1], [2, 4]))('seed %i: faults of the leader stay', LONG, (seed) =>
  expectCoreToWork(seed, seed === 1 ? PARTIAL_FAULTS : LASTING_FAULT_NAMES),
);

/** The first cells of the table, without its heading and its rule. */
function readRowsOfManual(): readonly string[] {
  const page = readFileSync(join(ROOT, 'docs/concepts/overview.md'), 'utf8');
  const section = page.split(/\n#+ /).find((text) => text.startsWith('What still works')) ?? '';
  const lines = section.split('\n').filter((line) => line.startsWith('|'));
  return lines.slice(2).map((line) => line.split('|')[1]?.trim() ?? '');
}

test('each row of the table of what still works has a play', () => {
  expect(Object.keys(FAILURES)).toEqual(readRowsOfManual());
});

test.each(seeds([], [1]))('seed %i: each row of that table is true', LONG, async (seed) => {
  const failures = readRowsOfManual();
  const { violation, story, played } = await player.play({ seed, failures, withLogs: false });
  if (violation !== undefined) expect.fail([...story, '', violation].join('\n'));
  expect(played).toEqual(failures);
});
