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
 *     --lasting         play faults that stay, and demand that the healthy hosts go on working
 *     --leader NAME     like --lasting, but plays only this lasting fault, on the primary's leader;
 *                       may be repeated
 *     --rights          play rights of all forms, which are withdrawn before restores and promotions;
 *                       with --lasting among faults that stay
 *     --act NAME        like --rights, but plays only this act, such as "restore home"; may be repeated
 *     --images NAME     play old images: primary, hub, spoke, site, removals, access, rotated, unseen or ordinary
 *     --rotations NAME  play rotations under dense calls, without faults: tokens or secrets
 *     --bug NAME        plant a bug of ../mutants first
 */

import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { parseFaultName } from './lasting/faults.ts';
import { type LastingOptions, lastingFlags } from './lasting/play.ts';
import {
  COMMON_OPTIONS,
  failureText,
  say,
  seconds,
  seedsFrom,
  Tally,
  wholeNumber,
} from './report.ts';
import { parseAct } from './rights/acts.ts';
import { type RightsOptions, rightsFlags } from './rights/play.ts';
import { parseRotations } from './rotations.ts';
import { bundleWorker, Player } from './simulated/player.ts';
import type { Result } from './simulated/worker.ts';

/** A process is replaced after so many seeds, since ended simulations stay in its memory. */
const SEEDS_OF_A_PROCESS = 100;

const { values: options, positionals: named } = parseArgs({
  allowPositionals: true,
  options: {
    ...COMMON_OPTIONS,
    seeds: { type: 'string', default: '20' },
    jobs: { type: 'string', default: String(availableParallelism()) },
    images: { type: 'string' },
    rotations: { type: 'string' },
    bug: { type: 'string' },
    lasting: { type: 'boolean', default: false },
    rights: { type: 'boolean', default: false },
    act: { type: 'string', multiple: true, default: [] },
    leader: { type: 'string', multiple: true, default: [] },
  },
});

const lasting = readLastingOptions();
const rights = readRightsOptions();
const { images } = options;
const rotations = options.rotations === undefined ? undefined : parseRotations(options.rotations);
const modeFlags = listModeFlags();
const tally = new Tally(options);
const waiting = named.map(wholeNumber);

function readLastingOptions(): LastingOptions | undefined {
  if (!options.lasting && options.leader.length === 0) return undefined;
  if (options.with !== undefined)
    throw new Error('--with does not apply to faults that stay. Use --leader.');
  return { leaderFaults: options.leader.map(parseFaultName) };
}

function readRightsOptions(): RightsOptions | undefined {
  if (!options.rights && options.act.length === 0) return undefined;
  const others = [options.with, options.images, options.rotations, ...options.leader];
  if (others.some((one) => one !== undefined))
    throw new Error('--rights and --act do not go with --with, --images, --rotations or --leader.');
  return { isLasting: options.lasting, acts: options.act.map(parseAct) };
}

function listModeFlags(): readonly string[] {
  if (rights !== undefined) return rightsFlags(rights);
  if (rotations !== undefined) return [`--rotations=${rotations}`];
  return images === undefined ? lastingFlags(lasting) : [`--images=${images}`];
}

function report(result: Result): void {
  const { seed, violation, story, writes, simulatedMs, hash } = result;
  tally.add(result);
  if (violation !== undefined && options['until-failure']) waiting.length = 0;
  if (violation !== undefined) say(`FAILED ${failureText(result, 'sim:everything', modeFlags)}\n`);
  else if (options.story) say(story.join('\n'));
  const cost = `${seconds(simulatedMs)} in ${seconds(result.cpuMs)} of CPU`;
  if (violation === undefined) say(`seed ${seed} passes: ${writes} writes, ${cost}, trace ${hash}`);
}

const [wanted, jobs] = [wholeNumber(options.seeds), wholeNumber(options.jobs)];
const seeds = seedsFrom(options);
while (named.length === 0 && waiting.length < wanted) waiting.push(seeds.next().value);
const bundle = await bundleWorker(options.bug);

async function job(): Promise<void> {
  while (waiting.length > 0) {
    const player = new Player(bundle);
    try {
      for (let left = SEEDS_OF_A_PROCESS; left > 0; left -= 1) {
        const seed = waiting.shift();
        if (seed === undefined) return;
        const withLogs = options.logs !== undefined;
        report(await player.play({ seed, lasting, rights, images, rotations, withLogs }));
      }
    } finally {
      player.close();
    }
  }
}

await Promise.all(Array.from({ length: jobs }, job)).finally(bundle.remove);
tally.conclude();
