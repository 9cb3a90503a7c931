/**
 * `npm run bench -- NAME [--beside COMMIT] [OPTIONS]`: runs one benchmark; without a name, lists all
 * of them. `--beside` builds an earlier commit, and measures it too.
 */

import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, readdirSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { temporaryFolder } from '../interop/program.ts';

const ROOT = fileURLToPath(new URL('../../', import.meta.url));
/** These take another build as a column of their tables, and alternate between the two. */
const ALTERNATING = new Set([
  'catalog',
  'everyday',
  'history',
  'idle-places',
  'large-writes',
  'lines',
  'reads',
  'recorder',
  'slower',
  'spoke',
  'starts',
  'tunnel',
  'whole-call',
]);
/** These import the code that they measure, so an earlier commit must run its own benchmark. */
const IMPORTING = new Set([
  'call-records',
  'gossip',
  'raft-single',
  'raft-three',
  'rpc-echo',
  'sim',
  'comparison',
  'store-million',
]);

const scriptOf = (root: string, name: string): string => join(root, 'test/bench', `${name}.ts`);

/** Returns the exit code. */
function run(root: string, name: string, args: readonly string[], variables = {}): number {
  const tsx = createRequire(import.meta.url).resolve('tsx/cli');
  const options = { cwd: root, env: { ...process.env, ...variables }, stdio: 'inherit' } as const;
  return spawnSync(process.execPath, [tsx, scriptOf(root, name), ...args], options).status ?? 1;
}

function refuse(why: string): number {
  process.stderr.write(`${why}\n`);
  return 1;
}

function runBeside(commit: string, name: string, args: readonly string[]): number {
  const earlier = temporaryFolder();
  try {
    const archive = join(earlier.path, 'commit.tar');
    const packing = ['archive', `--output=${archive}`, '--end-of-options', commit];
    if (spawnSync('git', packing, { cwd: ROOT, stdio: 'inherit' }).status !== 0) {
      return refuse(`--beside needs a commit of this repository, not ${JSON.stringify(commit)}`);
    }
    const there = (program: string, ...words: readonly string[]) =>
      execFileSync(program, words, { cwd: earlier.path, stdio: ['ignore', 'ignore', 'inherit'] });
    there('tar', '-xf', archive);
    if (IMPORTING.has(name) && !existsSync(scriptOf(earlier.path, name))) {
      return refuse(`${commit} has no benchmark ${name}: take a later commit`);
    }
    there('npm', 'ci', '--prefer-offline');
    there('npm', 'run', 'build');
    const program = join(earlier.path, 'dist/main.js');
    if (ALTERNATING.has(name)) return run(ROOT, name, args, { MOBIUS_BENCH_OTHER: program });
    process.stdout.write(`## ${commit}\n\n`);
    const code = IMPORTING.has(name)
      ? run(earlier.path, name, args)
      : run(ROOT, name, args, { MOBIUS_BENCH_PROGRAM: program });
    process.stdout.write('\n## This tree\n\n');
    return run(ROOT, name, args) || code;
  } finally {
    earlier.remove();
  }
}

const names = readdirSync(join(ROOT, 'test/bench'))
  .filter((file) => file.endsWith('.ts') && file !== 'main.ts')
  .map((file) => file.replace(/\.ts$/, ''));
const [name, ...args] = process.argv.slice(2);
const besideAt = args.indexOf('--beside');

if (name === undefined || !names.includes(name)) {
  process.stdout.write(`${names.map((one) => `npm run bench -- ${one}`).join('\n')}\n`);
  process.exitCode = name === undefined ? 0 : 1;
} else if (besideAt < 0) {
  process.exitCode = run(ROOT, name, args);
} else {
  const [, commit = ''] = args.splice(besideAt, 2);
  process.exitCode = runBeside(commit, name, args);
}
