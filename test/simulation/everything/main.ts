/**
 * `npm run sim:everything -- [SEED …]`: plays seeds of the test in which everything happens at once:
 * those that are named, or else a range.
 *
 *     --seeds N         number of seeds (default 20)
 *     --seed S          the first (default 1)
 *     --jobs N          processes (default: cores)
 *     --with NAME       only seeds that try this operation or fault first, such as restore
 *     --until-failure   stop at the first seed that fails
 *     --story           print the story of the seeds that pass too
 *     --logs DIRECTORY  write the log of each host of a failing seed there; with --story, of all seeds
 *     --bug NAME        plant a bug of ../mutants first
 */

import { mkdirSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { FAULTS } from './faults/all.ts';
import { OPERATIONS } from './operations/all.ts';
import { openingOf } from './play.ts';
import { bundleWorker, failureText, Player } from './simulated/player.ts';
import type { Result } from './simulated/worker.ts';

/** A process is replaced after so many seeds, since ended simulations stay in its memory. */
const SEEDS_OF_A_PROCESS = 25;

const { values: options, positionals: named } = parseArgs({
  allowPositionals: true,
  options: {
    seeds: { type: 'string', default: '20' },
    seed: { type: 'string', default: '1' },
    jobs: { type: 'string', default: String(availableParallelism()) },
    story: { type: 'boolean', default: false },
    logs: { type: 'string' },
    with: { type: 'string' },
    'until-failure': { type: 'boolean', default: false },
    bug: { type: 'string' },
  },
});

const say = (text: string): void => void process.stdout.write(`${text}\n`);
const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;

function wholeNumber(text: string): number {
  if (/^[1-9]\d*$/.test(text)) return Number(text);
  throw new Error(`${JSON.stringify(text)} is no whole number from 1 on`);
}

const failed: number[] = [];
const played = new Map<string, number>();
const waiting = named.map(wholeNumber);
let [count, cpuMs] = [0, 0];

function report(result: Result): void {
  const { seed, violation, story, writes, simulatedMs, hash } = result;
  cpuMs += result.cpuMs;
  for (const name of result.played) played.set(name, (played.get(name) ?? 0) + 1);
  count += 1;
  if (violation !== undefined) failed.push(seed);
  if (violation !== undefined && options['until-failure']) waiting.length = 0;
  if (violation !== undefined) say(`FAILED ${failureText(result)}\n`);
  else if (options.story) say(story.join('\n'));
  const cost = `${seconds(simulatedMs)} in ${seconds(result.cpuMs)} of CPU`;
  if (violation === undefined) say(`seed ${seed} passes: ${writes} writes, ${cost}, trace ${hash}`);
  if (options.logs === undefined || (violation === undefined && !options.story)) return;
  const directory = join(options.logs, String(seed));
  mkdirSync(directory, { recursive: true });
  for (const [host, log] of Object.entries(result.logs)) {
    writeFileSync(join(directory, `${host}.log`), log);
  }
}

const [first, wanted, jobs] = [
  wholeNumber(options.seed),
  wholeNumber(options.seeds),
  wholeNumber(options.jobs),
];
const names = [...OPERATIONS, ...FAULTS].map(([name]) => name);
if (options.with !== undefined && !names.includes(options.with)) {
  throw new Error(`--with takes one of ${names.join(', ')}`);
}
for (let seed = first; named.length === 0 && waiting.length < wanted; seed += 1) {
  if (options.with === undefined || openingOf(seed).includes(options.with)) waiting.push(seed);
}
const bundle = await bundleWorker(options.bug);

async function job(): Promise<void> {
  while (waiting.length > 0) {
    const player = new Player(bundle);
    try {
      for (let left = SEEDS_OF_A_PROCESS; left > 0; left -= 1) {
        const seed = waiting.shift();
        if (seed === undefined) return;
        report(await player.play({ seed, withLogs: options.logs !== undefined }));
      }
    } finally {
      player.close();
    }
  }
}

await Promise.all(Array.from({ length: jobs }, job)).finally(bundle.remove);
say(
  `played: ${[...played]
    .sort()
    .map(([name, times]) => `${name} ${times}`)
    .join(', ')}`,
);
say(`${count} seeds, ${seconds(cpuMs / count)} of CPU each`);
say(failed.length === 0 ? 'no violation' : `violations in the seeds ${failed.join(', ')}`);
process.exitCode = failed.length === 0 ? 0 : 1;
