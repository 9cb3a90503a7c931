/**
 * `npm run sim:agents -- [PART OF A FILE'S NAME …]`: plays seeds of every simulation of whole agents,
 * that is of every test file that takes its seeds from `test/support/seeds.ts`. The first seeds that
 * fail are played again with flight recorders, and written to files for `mobius inspect`.
 *
 *     --seeds N     most seeds of each simulation (default 36)
 *     --seed S      the first (default: derived from the commit)
 *     --seconds N   a simulation begins no further seed after its share of this time
 *     --jobs N      processes (default: cores)
 */

import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { startVitest, type TestCase, type TestModule } from 'vitest/node';
import { ROOT } from '../support/bundle.ts';
import { filesBelow } from '../support/files.ts';
import { RECORDINGS } from '../support/recording/simulated-flight.ts';

const SEED = /seed (\d+)/;
const RECORDED_MAX = 2;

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

const files = filesBelow(join(ROOT, 'test'))
  .map((file) => `test/${file}`)
  .filter((file) => file.endsWith('.test.ts') && !file.startsWith('test/interop/'))
  // Its seeds find faults that nobody has met yet, so it has its own command: `npm run sim:everything`.
  .filter((file) => !file.startsWith('test/simulation/everything/'))
  .filter((file) => wanted.length === 0 || wanted.some((part) => file.includes(part)))
  .filter((file) => readFileSync(join(ROOT, file), 'utf8').includes("/support/seeds.ts'"))
  .sort();
if (files.length === 0) throw new Error(`no simulation has ${wanted.join(' or ')} in its name`);

const first = options.seed ?? String(seedOfCommit());
const jobs = Math.min(Number(options.jobs), files.length);
// The option `maxWorkers` would not reach the projects of vitest.config.ts, which have their own.
process.env['VITEST_MAX_WORKERS'] = String(jobs);
process.env['MOBIUS_SEED'] = first;
process.env['MOBIUS_SEEDS'] = options.seeds;
if (options.seconds !== undefined) {
  const share = Math.floor((Number(options.seconds) * jobs) / files.length);
  process.env['MOBIUS_SECONDS'] = String(share);
}

const seedOf = ({ fullName }: TestCase): string | undefined => SEED.exec(fullName)?.[1];

function fail(subject: string, errors: readonly { stack?: string; message: string }[]): void {
  say(`FAILED ${subject}`);
  for (const { stack, message } of errors) say(stack ?? message);
  process.exitCode = 1;
}

const toRecord: { readonly file: string; readonly seed: string }[] = [];

function report(module: TestModule): void {
  const file = module.relativeModuleId;
  const failed = [...module.children.allTests('failed')];
  const played = new Set([...module.children.allTests('passed'), ...failed].map(seedOf)).size;
  const seconds = Math.round(module.diagnostic().duration / 1000);
  say(`${file.padEnd(52)} ${played} seeds in ${seconds} s, ${failed.length} tests failed`);
  for (const test of failed) {
    fail(test.fullName, test.result().errors ?? []);
    say(
      `to repeat on Node ${process.version}: MOBIUS_SEED=${seedOf(test)} npx vitest run ${file}\n`,
    );
  }
  const seed = failed[0] && seedOf(failed[0]);
  if (seed !== undefined) toRecord.push({ file, seed });
  const outsideTests = [module, ...module.children.allSuites()].flatMap((part) => part.errors());
  if (outsideTests.length > 0) fail(file, outsideTests);
  else if (played === 0) fail(`${file}: no test with "seed N" in its name has run`, []);
}

say(`${files.length} simulations of whole agents, from seed ${first} on`);
say(`to repeat: npm run sim:agents -- --seed ${first} --seeds ${options.seeds}`);
// One run for all: a new process for each would load and optimize the same code again.
const vitest = await startVitest('test', files, {
  root: ROOT,
  watch: false,
  silent: true,
  testNamePattern: SEED,
  reporters: [
    {
      onTestModuleEnd: report,
      onTestRunEnd: (_, errors) => {
        if (errors.length > 0) fail('outside of all tests', errors);
      },
    },
  ],
});
await vitest.close();

for (const { file, seed } of toRecord.slice(0, RECORDED_MAX)) {
  const only = { MOBIUS_SEED: seed, MOBIUS_SEEDS: '1', MOBIUS_RECORDINGS: RECORDINGS };
  const vitestArgs = ['node_modules/vitest/vitest.mjs', 'run', file, '-t', `seed ${seed}`];
  const env = { ...process.env, ...only };
  const { stdout } = spawnSync(process.execPath, vitestArgs, { cwd: ROOT, env, encoding: 'utf8' });
  for (const line of stdout.match(/to step through it: .*/g) ?? []) say(line);
}
