/**
 * Checks that tests and simulations find bugs. Each text file beside this one plants a bug in the
 * sources while they are loaded, and says what must find it. The seed that it names is tried first;
 * only if that passes are others played. The command fails if a bug is not found.
 *
 *     npm run sim:mutants -- [OPTIONS] [NAME …]
 *
 *     --seeds N   most seeds for each bug (default 400 of a raft group, 36 of whole agents)
 *     --seed S    the first (default 1)
 *     --jobs N    processes that play them (default: cores)
 *     --record    writes the seed that has found a bug into its file
 */

import { readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { bundleChanged, ROOT } from '../../support/bundle.ts';
import { inParallel, runTestFile } from '../../support/vitest-run.ts';
import { playSeeds } from '../worker-pool.ts';
import { type PlantedBug, plantedBugs, recordSeed, withBug } from './bugs.ts';

const SEEDS = { raft: 400, grown: 1, agents: 36 } as const;
const MESSAGE_LENGTH_MAX = 160;

const { values: options, positionals: wanted } = parseArgs({
  allowPositionals: true,
  options: {
    seeds: { type: 'string' },
    seed: { type: 'string', default: '1' },
    jobs: { type: 'string', default: String(availableParallelism()) },
    record: { type: 'boolean', default: false },
  },
});

interface Seeds {
  readonly first: number;
  readonly count: number;
  readonly jobs: number;
}

interface Find {
  readonly seed: number | undefined;
  readonly message: string;
}

async function inRaftGroups(bug: PlantedBug, seeds: Seeds): Promise<Find | undefined> {
  const files = new Set(bug.edits.map(({ file }) => file));
  const changed = [...files].map((file) => {
    return [file, withBug(bug, file, readFileSync(join(ROOT, file), 'utf8'))] as const;
  });
  const bundle = await bundleChanged('test/simulation/worker.ts', new Map(changed));
  const failures: { readonly seed: number; readonly message: string }[] = [];
  try {
    await playSeeds({
      ...seeds,
      program: bundle.path,
      grown: bug.grown,
      servers: undefined,
      cutMax: 0,
      failuresMax: 1,
      told: (result) => {
        if ('story' in result) failures.push(result);
      },
    });
  } finally {
    bundle.remove();
  }
  return failures.sort((a, b) => a.seed - b.seed)[0];
}

/** Only a test that fails has found the bug. A timeout, or a file that does not load, proves nothing. */
async function inTests(bug: PlantedBug, file: string, seeds?: Seeds): Promise<Find | undefined> {
  const named = bug.test === undefined ? [] : ['-t', bug.test.replace(/[^\w ]/g, '\\$&')];
  const { tests, trouble } = await runTestFile(
    file,
    ['--config', 'test/simulation/mutants/vitest.config.ts', '--bail=1', ...named],
    {
      MOBIUS_BUG: bug.name,
      MOBIUS_SEED: String(seeds?.first ?? ''),
      MOBIUS_SEEDS: String(seeds?.count ?? ''),
    },
  );
  const failed = tests.find(({ failure }) => failure !== undefined);
  if (failed?.isTimedOut) {
    process.stdout.write(`${bug.name}: "${failed.name}" has run out of time\n`);
  } else if (failed !== undefined) {
    return { seed: failed.seed, message: `${failed.name}: ${failed.failure}` };
  }
  if (trouble !== undefined || tests.length === 0) {
    process.stdout.write(`${bug.name}: ${trouble ?? `no test of ${file} has run`}\n`);
  }
  return undefined;
}

function firstTry(bug: PlantedBug): Promise<Find | undefined> {
  const known = { first: bug.seed ?? 1, count: 1, jobs: 1 };
  if (bug.file === undefined) return inRaftGroups(bug, known);
  return inTests(bug, bug.file, bug.seed === undefined ? undefined : known);
}

/** A change of the code or of the simulation moves the seeds that find a bug. */
async function search(bug: PlantedBug): Promise<Find | undefined> {
  const usual = bug.file !== undefined ? SEEDS.agents : bug.grown ? SEEDS.grown : SEEDS.raft;
  const count = Number(options.seeds ?? usual);
  const seeds = { first: Number(options.seed), count, jobs: Number(options.jobs) };
  if (bug.file === undefined) return inRaftGroups(bug, seeds);
  return takesSeeds(bug.file) ? inTests(bug, bug.file, seeds) : undefined;
}

function takesSeeds(file: string): boolean {
  return readFileSync(join(ROOT, file), 'utf8').includes("/support/seeds.ts'");
}

function report(bug: PlantedBug, found: Find | undefined): void {
  if (found === undefined) process.exitCode = 1;
  const seeded = bug.file === undefined || takesSeeds(bug.file);
  if (options.record && seeded && found?.seed !== undefined) recordSeed(bug, found.seed);
  const by = bug.file ?? `seed ${found?.seed}`;
  const message = found?.message.replace(/\s+/g, ' ').slice(0, MESSAGE_LENGTH_MAX);
  const outcome = found === undefined ? 'NOT FOUND' : `found by ${by}: ${message}`;
  process.stdout.write(`${bug.name.padEnd(32)} ${outcome}\n`);
}

const all = plantedBugs();
const unknown = wanted.filter((name) => !all.some((bug) => bug.name === name));
if (unknown.length > 0) throw new Error(`no planted bug is named ${unknown.join(', ')}`);

const missed: PlantedBug[] = [];
const bugs = all.filter(({ name }) => wanted.length === 0 || wanted.includes(name));
await inParallel(bugs, Number(options.jobs), async (bug) => {
  const found = await firstTry(bug);
  if (found === undefined) missed.push(bug);
  else report(bug, found);
});
for (const bug of missed) report(bug, await search(bug));
