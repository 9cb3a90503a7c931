/**
 * `npm run drill:everything -- [SEED …]`: plays the test in which everything happens at once with real
 * processes, one seed after the other: those that are named, or else as many as fit into the time.
 *
 *     --minutes N       begin no further seed after this time (default 10)
 *     --seed S          the first (default 1)
 *     --with NAME       only seeds that try this operation or fault first, such as restore
 *     --without NAME    leave this fault out; may be repeated
 *     --until-failure   stop at the first seed that fails
 *     --story           print the story of each seed while it happens
 *     --logs DIRECTORY  write the log of each host of a failing seed there; with --story, of all seeds
 *
 * The hosts of every even seed begin with the release 18dcdde0, and are upgraded.
 */

import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { MINUTE_MS } from '../../../../src/base/time.ts';
import { earlierMobiusPeer, LAST_RELEASE } from '../../../interop/earlier-builds.ts';
import { pathOr } from '../../../interop/peers/find.ts';
import { skipLoudly, temporaryFolder } from '../../../interop/program.ts';
import { FAULTS } from '../faults/all.ts';
import {
  COMMON_OPTIONS,
  failureText,
  say,
  seconds,
  seedsFrom,
  Tally,
  wholeNumber,
} from '../report.ts';
import { examineMachine, playSeed } from './player.ts';
import type { Result } from './worker.ts';

const { values: options, positionals: named } = parseArgs({
  allowPositionals: true,
  options: {
    ...COMMON_OPTIONS,
    minutes: { type: 'string', default: '10' },
    without: { type: 'string', multiple: true, default: [] },
  },
});

const endMs = performance.now() + wholeNumber(options.minutes) * MINUTE_MS;
const seeds = named.length > 0 ? named.map(wholeNumber) : seedsFrom(options);
const faults = FAULTS.map(([name]) => name);
for (const name of options.without) {
  if (!faults.includes(name)) throw new Error(`--without takes one of ${faults.join(', ')}`);
  skipLoudly(`the fault ${name}`, '--without names it');
}
const earlier = pathOr('the operation upgrade', earlierMobiusPeer(LAST_RELEASE));

const stop = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => stop.abort());
const tally = new Tally(options);
let playedMs = 0;

function report(result: Result): void {
  const { seed, violation, writes, cpuMs, load, lateMs } = result;
  playedMs += result.playedMs;
  tally.add(result);
  if (violation !== undefined) say(`FAILED ${failureText(result, 'drill:everything')}\n`);
  const verdict = result.isStopped ? 'is stopped before its end' : 'passes';
  say(
    `seed ${seed} ${violation === undefined ? verdict : 'fails'}: ${writes} writes, ` +
      `${seconds(result.playedMs)} with ${seconds(cpuMs)} of CPU; ` +
      `load up to ${load.toFixed(1)}, longest delay ${seconds(lateMs)}`,
  );
}

const temporary = temporaryFolder();
try {
  const { without: impossible, clockLibrary } = examineMachine(temporary.path);
  const without = [...impossible, ...options.without];
  const folder = join(temporary.path, 'hosts');
  mkdirSync(folder);
  const usual = { folder, without, clockLibrary, earlier: undefined };
  const rehearsal = await playSeed({ ...usual, seed: 0, isRehearsal: true }, say, stop.signal);
  if (rehearsal.violation !== undefined) throw new Error(rehearsal.violation);
  for (const seed of seeds) {
    if (stop.signal.aborted) break;
    const first = earlier && seed % 2 === 0 ? earlier : undefined;
    const order = { ...usual, seed, isRehearsal: false, earlier: first };
    if (options.story) say(`seed ${seed}:`);
    const result = await playSeed(order, (line) => options.story && say(line), stop.signal);
    report(result);
    if (result.violation !== undefined && options['until-failure']) break;
    if (named.length === 0 && performance.now() > endMs) break;
  }
  const cores = (tally.cpuMs / playedMs || 0).toFixed(2);
  say(`${(playedMs / MINUTE_MS).toFixed(1)} minutes, with ${cores} cores on average`);
  if (without.length > 0) say(`left out: ${without.join(', ')}`);
  tally.conclude();
  if (stop.signal.aborted) process.exitCode ||= 130;
} finally {
  temporary.remove();
}
