/** The commands that combine tests. `test/README.md` says what each is for. */

import { execFileSync, spawnSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { statSync } from 'node:fs';
import { relative, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { ROOT } from '../support/bundle.ts';
import { chooseForChange, chooseForSubjects } from './choice.ts';
import { allTests, pathsFromGit, SUBJECT_NAMES, subjectOf } from './files.ts';
import {
  CI_PARTS,
  ciStages,
  freshStages,
  releaseParts,
  stagesOfChange,
  stagesOfSubjects,
} from './plans.ts';
import { changeLines, choiceLines, endLines, planLines } from './report.ts';
import { runStages } from './runner.ts';
import { type Shard, type Stage, shardOf } from './steps.ts';
import { recordedTimes } from './times.ts';

const USAGE = `Usage:
  npm run test:changed -- [--base COMMIT | FILE …]   tests a change; the default base is main
  npm run test:subject -- SUBJECT|FILE …             runs the tests of these subjects
  npm run test:fresh -- [--seed N]                   plays seeds that nobody has chosen
  .ci/run [PART …]                                   runs what every commit must pass
  .ci/before-release [PART …]                        runs the rest

  --dry-run     prints the choice and the steps, and runs nothing
  --shard 2/3   runs the second of three shares of each step`;

const RESULTS = '.ci/results';
const FRESH_SEED_MAX = 2 ** 24;

interface Options {
  readonly base?: string;
  readonly seed?: string;
}

const say = (...lines: readonly string[]): void =>
  void process.stdout.write(`${lines.join('\n')}\n`);

function oneOf<Name extends string>(what: string, known: readonly Name[], word: string): Name {
  const found = known.find((name) => name === word);
  if (found !== undefined) return found;
  throw new Error(`${JSON.stringify(word)} is no ${what}. Choose from: ${known.join(', ')}.`);
}

/** The path of a file from the top of the project. */
function existing(word: string): string {
  const path = resolve(ROOT, word);
  const found = statSync(path, { throwIfNoEntry: false });
  if (found?.isFile()) return relative(ROOT, path);
  const subject = found && subjectOf(`${relative(ROOT, path)}/`);
  if (subject) throw new Error(`${word} is a directory. Run: npm run test:subject -- ${subject}`);
  throw new Error(`${word} is no file. Give its path from the top of the project.`);
}

function shardIn(text: string): Shard {
  const [, number = 0, count = 0] = /^(\d+)\/(\d+)$/.exec(text)?.map(Number) ?? [];
  if (number >= 1 && number <= count) return { number, count };
  throw new Error(`--shard takes a share such as 2/3, not ${JSON.stringify(text)}.`);
}

/** A clone of another branch, as a hosted CI makes it, has `main` only under its remote name. */
function mainBranch(): string {
  const has = (name: string): boolean =>
    spawnSync('git', ['rev-parse', '--verify', '--quiet', name], { cwd: ROOT }).status === 0;
  return !has('main') && has('origin/main') ? 'origin/main' : 'main';
}

/** The files that differ from where this branch has left `base`, committed or not. */
function changedSince(base: string): readonly string[] {
  let commit: string;
  try {
    const words = ['merge-base', '--', base, 'HEAD'];
    commit = execFileSync('git', words, { cwd: ROOT, encoding: 'utf8', stdio: 'pipe' }).trim();
  } catch (cause) {
    const remedy =
      'Name a commit with --base, or name the changed files. A shallow clone may lack the commit.';
    throw new Error(`git finds no common commit of ${base} and HEAD. ${remedy}`, { cause });
  }
  say(`The change is compared with ${commit.slice(0, 8)}.`);
  return [
    ...pathsFromGit('diff', '--name-only', '--no-renames', commit),
    ...pathsFromGit('ls-files', '--others', '--exclude-standard'),
  ];
}

function stagesOf(command: string, words: readonly string[], options: Options): readonly Stage[] {
  const tests = allTests();
  if (options.base !== undefined && (command !== 'changed' || words.length > 0)) {
    throw new Error('--base is only for test:changed without a list of files.');
  }
  if (options.seed !== undefined && command !== 'fresh') {
    throw new Error('--seed is only for test:fresh. All other runs have fixed seeds.');
  }
  switch (command) {
    case 'changed': {
      const changed =
        words.length > 0 ? words.map(existing) : changedSince(options.base ?? mainBranch());
      const choice = chooseForChange(changed, tests);
      say(...changeLines(changed), ...choiceLines(choice));
      return stagesOfChange(choice, tests);
    }
    case 'subject': {
      if (words.length === 0) throw new Error(`Name a subject: ${SUBJECT_NAMES.join(', ')}.`);
      const isPath = (word: string): boolean => /[/.]/.test(word);
      const others = words.filter((word) => !isPath(word));
      const names = others.map((word) => oneOf('subject', SUBJECT_NAMES, word));
      const files = words.filter(isPath).map(existing);
      const choice = chooseForSubjects(names, files, tests);
      say(...choiceLines(choice));
      return stagesOfSubjects(choice);
    }
    case 'ci': {
      const parts = words.map((word) => oneOf('part', CI_PARTS, word));
      return ciStages(parts.length > 0 ? parts : CI_PARTS, tests);
    }
    case 'release': {
      const parts = releaseParts(tests, recordedTimes());
      const known = Object.keys(parts);
      const names = words.length > 0 ? words.map((word) => oneOf('part', known, word)) : known;
      say(`Parts: ${names.join(', ')}`);
      // Parts share the stage that prepares them.
      return [...new Set(names.flatMap((name) => parts[name] ?? []))];
    }
    case 'fresh': {
      const seed = options.seed ?? String(randomInt(1, FRESH_SEED_MAX));
      if (words.length > 0 || !/^[1-9]\d*$/.test(seed)) throw new Error(USAGE);
      say(`To repeat on Node ${process.version}: npm run test:fresh -- --seed ${seed}`);
      return freshStages(Number(seed));
    }
    default:
      throw new Error(USAGE);
  }
}

const OPTIONS = {
  base: { type: 'string' },
  seed: { type: 'string' },
  shard: { type: 'string', default: '1/1' },
  'dry-run': { type: 'boolean', default: false },
  help: { type: 'boolean', default: false },
} as const;

function refuseLostOptions(): void {
  const { tokens } = parseArgs({ options: OPTIONS, strict: false, tokens: true });
  for (const token of tokens) {
    if (token.kind === 'option' && !Object.hasOwn(OPTIONS, token.name)) {
      throw new Error(`${token.rawName} is no option.\n${USAGE}`);
    }
  }
  // npm keeps the options before `--` for itself, and passes them on only as variables.
  for (const name of Object.keys(OPTIONS)) {
    if (process.env[`npm_config_${name.replace('-', '_')}`] !== undefined) {
      throw new Error(`npm has taken --${name} for itself. Write -- before it.\n${USAGE}`);
    }
  }
}

/** Prints the plan, and returns the stages that are to be run. */
function plan(): readonly Stage[] {
  refuseLostOptions();
  const { values, positionals } = parseArgs({ allowPositionals: true, options: OPTIONS });
  if (values.help) {
    say(USAGE);
    return [];
  }
  const [command = '', ...words] = positionals;
  const times = recordedTimes();
  const stages = shardOf(stagesOf(command, words, values), shardIn(values.shard), times);
  say(...planLines(stages, times));
  return values['dry-run'] ? [] : stages;
}

// A reader such as `head` may stop reading. Then nobody learns the result.
process.stdout.on('error', () => process.exit(1));

let stages: readonly Stage[] = [];
try {
  stages = plan();
} catch (error) {
  process.stderr.write(`${error instanceof Error ? error.message : error}\n`);
  process.exitCode = 2;
}
if (stages.length > 0) {
  const outcomes = await runStages(stages, { results: ROOT + RESULTS, say });
  say('', `${RESULTS} has the log of each step, and times.json with the time of each file.`);
  say(...endLines(outcomes, process.uptime()));
  if (outcomes.some(({ hasPassed }) => !hasPassed)) process.exitCode = 1;
}
