/**
 * `npm run sim:agents -- [PART OF A FILE'S NAME …]`: plays seeds of every simulation of whole agents,
 * that is of every test file that takes its seeds from `test/support/seeds.ts`.
 *
 *     --seeds N     most seeds of each simulation (default 36)
 *     --seed S      the first (default: derived from the commit)
 *     --seconds N   about so long in all; slow simulations then play fewer seeds
 *     --jobs N      processes (default: cores)
 */

import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { ROOT } from '../support/bundle.ts';
import { inParallel, runTestFile } from '../support/vitest-run.ts';

/** Loading the sources, and the end of the last seed: a simulation's share of time includes them. */
const OVERHEAD_SECONDS = 5;

const OPTIONS = ['-t', 'seed \\d+'];

const { values: options, positionals: wanted } = parseArgs({
  allowPositionals: true,
  options: {
    seeds: { type: 'string', default: '36' },
    seed: { type: 'string' },
    seconds: { type: 'string' },
    jobs: { type: 'string', default: String(availableParallelism()) },
  },
});

const say = (text: string): void => void process.stdout.write(`${text}\n`);

/** From the content of the commit: a run before a push plays the same seeds as the one after it. */
function seedOfCommit(): number {
  try {
    const commit = execFileSync('git', ['rev-parse', 'HEAD^{tree}'], { cwd: ROOT, stdio: 'pipe' });
    return 1 + Number.parseInt(commit.toString().slice(0, 6), 16);
  } catch {
    say('this is no git repository: the first seed is 1');
    return 1;
  }
}

const files = readdirSync(join(ROOT, 'test'), { recursive: true, encoding: 'utf8' })
  .map((file) => `test/${file}`)
  .filter((file) => file.endsWith('.test.ts') && !file.startsWith('test/interop/'))
  .filter((file) => wanted.length === 0 || wanted.some((part) => file.includes(part)))
  .filter((file) => readFileSync(join(ROOT, file), 'utf8').includes("/support/seeds.ts'"))
  .sort();
if (files.length === 0) throw new Error(`no simulation has ${wanted.join(' or ')} in its name`);

const first = options.seed ?? String(seedOfCommit());
const jobs = Math.min(Number(options.jobs), files.length);
const endsAtMs = performance.now() + Number(options.seconds) * 1000;
let waiting = files.length;

/** Time that a quick simulation has left over is shared by those that still wait. */
function shareOfTime(): Readonly<Record<string, string>> {
  if (options.seconds === undefined) return {};
  const share = (endsAtMs - performance.now()) / 1000 / Math.ceil(waiting / jobs);
  return { MOBIUS_SECONDS: String(Math.max(1, Math.floor(share - OVERHEAD_SECONDS))) };
}

say(`${files.length} simulations of whole agents, from seed ${first} on`);
say(`to repeat: npm run sim:agents -- --seed ${first} --seeds ${options.seeds}`);
await inParallel(files, jobs, async (file) => {
  const variables = { MOBIUS_SEED: first, MOBIUS_SEEDS: options.seeds, ...shareOfTime() };
  waiting -= 1;
  const beganAtMs = performance.now();
  const { tests, trouble } = await runTestFile(file, OPTIONS, variables);
  const failed = tests.filter(({ failure }) => failure !== undefined);
  const played = new Set(tests.map(({ seed }) => seed)).size;
  const seconds = Math.round((performance.now() - beganAtMs) / 1000);
  say(`${file.padEnd(52)} ${played} seeds in ${seconds} s, ${failed.length} tests failed`);
  for (const { name, seed, failure } of failed) {
    say(`FAILED ${name}\n${failure}\nto repeat: MOBIUS_SEED=${seed} npx vitest run ${file}\n`);
  }
  if (played === 0) say(`FAILED ${file}: no test with "seed N" in its name has run`);
  if (trouble !== undefined) say(`FAILED ${file}\n${trouble}`);
  if (failed.length > 0 || played === 0 || trouble !== undefined) process.exitCode = 1;
});
