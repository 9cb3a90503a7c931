/**
 * Measures the tests: makes small changes (mutants) in the code that guards data and access, and
 * counts how many of them a test notices. `test/README.md` explains the output.
 *
 *     npm run mutate -- [SUBJECT …] [OPTIONS]
 *
 *     --sample N    tries only the first N mutants of each subject, in the order of the seed
 *     --seed S      selects that order (default 1)
 *     --minutes N   begins nothing new after this time; 0 prints what is known
 *     --effort N    seconds of tests after which a mutant counts as surviving (default 10)
 *     --only PATH   only mutants of files whose paths begin so; may be repeated
 */

import { parseArgs } from 'node:util';
import { type Coverage, coverageOf, measureFiles } from './coverage.ts';
import { Judge } from './judge.ts';
import { digest, keptPath, textOf } from './kept.ts';
import { instrument, type Mutant } from './mutants.ts';
import { buildProgram } from './program.ts';
import { parseReasons } from './reasons.ts';
import { type Fate, type Judged, survivorLines, tableLines } from './report.ts';
import { appendResult, due, type Result, readResults, untried } from './results.ts';
import { WorkerRunner } from './runner.ts';
import { type Subject, subjectsNamed } from './subjects.ts';

const { values: options, positionals: names } = parseArgs({
  allowPositionals: true,
  options: {
    sample: { type: 'string', default: 'Infinity' },
    seed: { type: 'string', default: '1' },
    minutes: { type: 'string', default: 'Infinity' },
    effort: { type: 'string', default: '10' },
    only: { type: 'string', multiple: true, default: [''] },
  },
});

function numberOf(option: 'sample' | 'seed' | 'minutes' | 'effort'): number {
  if (/^(\d+(\.\d+)?|Infinity)$/.test(options[option])) return Number(options[option]);
  throw new Error(`--${option} takes a number, not ${JSON.stringify(options[option])}`);
}

const sampleSize = numberOf('sample');
const seed = numberOf('seed');
const effortMs = Math.min(numberOf('effort') * 1000, Number.MAX_SAFE_INTEGER);
const endMs = performance.now() + numberOf('minutes') * 60_000;
const reasons = parseReasons(textOf('test/mutation/reasons.txt'));
const explained = new Set(reasons.map(({ id }) => id));

const print = (lines: readonly string[]) => process.stdout.write(`${lines.join('\n')}\n`);
const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;
const isChosen = (file: string): boolean => options.only.some((path) => file.startsWith(path));

function shuffled(mutants: readonly Mutant[]): readonly Mutant[] {
  return mutants
    .map((mutant) => ({ mutant, rank: digest(seed, mutant.id) }))
    .sort((a, b) => (a.rank < b.rank ? -1 : 1))
    .map(({ mutant }) => mutant);
}

function fateOf(mutant: Mutant, coverage: Coverage, result: Result | undefined): Fate {
  if (result !== undefined && result.verdict !== 'survived') return result.verdict;
  if (explained.has(mutant.id)) return 'explained';
  const tests = coverage.testsOf(mutant);
  if (tests.length === 0) return 'unreached';
  return untried(tests, result?.passed ?? {}).length > 0 ? 'unfinished' : 'survived';
}

/**
 * The sample ends at the first mutant for which no time is left. Later ones that have a result are
 * left out: they are mostly the killed ones, since survivors wait for new tests.
 */
async function judgeSample(
  subject: Subject,
  mutants: readonly Mutant[],
  coverage: Coverage,
  runner: WorkerRunner,
  hasTime: () => boolean,
): Promise<readonly Judged[]> {
  const path = keptPath(subject.name, 'results.txt');
  const results = readResults(path, mutants, coverage);
  const judge = new Judge(coverage, runner, effortMs);
  for (const mutant of mutants) {
    const result = results.get(mutant.id);
    if (result !== undefined) judge.learn(mutant, result);
  }
  const sample: Judged[] = [];
  const beganAtMs = runner.cpuMs;
  let count = 0;
  for (const mutant of shuffled(mutants).slice(0, sampleSize)) {
    let result = results.get(mutant.id);
    if (!explained.has(mutant.id) && due(coverage.testsOf(mutant), result, effortMs).length > 0) {
      if (!hasTime()) break;
      result = await judge.judge(mutant, result);
      judge.learn(mutant, result);
      appendResult(path, result);
      if (++count % 100 === 0) process.stderr.write(`${subject.name}: ${sample.length} tried\n`);
    }
    sample.push({ mutant, fate: fateOf(mutant, coverage, result) });
  }
  for (const { file, name } of judge.unreliable) print([`unreliable: ${file.path}: ${name}`]);
  print([
    `Tests ran for ${count} mutants, in ${seconds(runner.cpuMs - beganAtMs)} of processor time.`,
  ]);
  return sample;
}

function coverageLines(mutants: readonly Mutant[], coverage: Coverage): readonly string[] {
  const tests = coverage.files.flatMap((file) => file.tests);
  const cpuMs = tests.reduce((sum, test) => sum + test.cpuMs, 0);
  const reached = mutants.filter((mutant) => coverage.testsOf(mutant).length > 0).length;
  return [
    ...coverage.files.flatMap(({ path, failures }) =>
      failures.map((failure) => `left out, fails without a mutant: ${path}: ${failure}`),
    ),
    `${tests.length} tests take ${seconds(cpuMs)}, and reach ${reached} of ${mutants.length} mutants.`,
  ];
}

async function measureSubject(subject: Subject, hasTime: () => boolean): Promise<void> {
  print([`\n== ${subject.name}`]);
  const sources = await instrument(subject.sources);
  const ids = new Set(sources.mutants.map(({ id }) => id));
  for (const { id, file } of reasons) {
    if (subject.sources.includes(file) && !ids.has(id)) print([`outdated reason: ${file} ${id}`]);
  }
  const mutants = sources.mutants.filter(({ file }) => isChosen(file));
  const runner = new WorkerRunner(() => buildProgram(subject, sources));
  try {
    const files = await measureFiles(subject, runner, hasTime);
    if (files === undefined) {
      print([`${mutants.length} mutants. The time was over before all tests were measured.`]);
      return;
    }
    const coverage = coverageOf(files, sources.mutants);
    print(coverageLines(mutants, coverage));
    const sample = await judgeSample(subject, mutants, coverage, runner, hasTime);
    print(['', ...survivorLines(sample), '', ...tableLines(mutants, sample)]);
  } finally {
    runner.stop();
  }
}

const subjects = subjectsNamed(names).filter(({ sources }) => sources.some(isChosen));
if (subjects.length === 0)
  throw new Error('--only matches no source: see test/mutation/subjects.ts');
for (const [at, subject] of subjects.entries()) {
  const nowMs = performance.now();
  const ownEndMs = nowMs + (endMs - nowMs) / (subjects.length - at);
  await measureSubject(subject, () => performance.now() < ownEndMs);
}
