// First steps in an empty folder: install, run the demo, start a node, restart it.

import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { COMPILED_CODE_SPY, startedCompiled } from '../../support/compiled-code.ts';
import {
  figure,
  killProgram,
  NETWORK,
  type Program,
  processesNaming,
  startCommand,
  temporaryFolder,
  until,
} from '../program.ts';

const CHECKOUT = fileURLToPath(new URL('../../..', import.meta.url));
const API = 'http://127.0.0.1:8500/v1';
const INSTALL_LIMIT_MS = 180_000;
const READY_LIMIT_MS = 60_000;

const temporary = temporaryFolder();
const started = new Set<Program>();

afterAll(async () => {
  // Processes that npx has started do not end with it.
  for (const line of processesNaming(temporary.path)) process.kill(Number.parseInt(line, 10));
  for (const program of started) await killProgram(program);
  temporary.remove();
});

/** npm sets variables for its scripts that a user's shell does not have. */
const environment = Object.fromEntries(
  Object.entries(process.env).filter(([name]) => !/^npm_(?!config_)|^NODE_ENV$|^VITE/.test(name)),
);

function run(folder: string, command: string, ...args: readonly string[]): Program {
  const program = startCommand(command, args, environment, folder);
  started.add(program);
  void program.ended.then(() => started.delete(program));
  return program;
}

async function finished(folder: string, command: string, ...args: readonly string[]) {
  const { ended, lines } = run(folder, command, ...args);
  const { code } = await ended;
  expect(code, `${command} ${args.join(' ')}:\n${lines.join('\n')}`).toBe(0);
  return lines;
}

function emptyFolder(name: string): string {
  const folder = join(temporary.path, name);
  mkdirSync(folder);
  return folder;
}

/** The current checkout, committed to a new repository. */
function makeRepository(): string {
  const folder = emptyFolder('repository');
  const git = (cwd: string, ...args: readonly string[]): string =>
    execFileSync('git', args, { cwd, encoding: 'utf8' });
  const listed = git(CHECKOUT, 'ls-files', '-z', '--cached', '--others', '--exclude-standard');
  for (const path of listed.split('\0').filter((entry) => entry !== '')) {
    mkdirSync(join(folder, dirname(path)), { recursive: true });
    cpSync(join(CHECKOUT, path), join(folder, path));
  }
  git(folder, 'init', '--quiet');
  git(folder, 'add', '--all');
  const author = ['-c', 'user.name=test', '-c', 'user.email=test@localhost'];
  git(folder, ...author, 'commit', '--quiet', '--message', 'as it is');
  return folder;
}

async function makeTarball(): Promise<string> {
  const folder = emptyFolder('packed');
  await finished(CHECKOUT, 'npm', 'pack', '--pack-destination', folder);
  return join(folder, readdirSync(folder)[0] ?? '');
}

const sources = [
  ['tarball', makeTarball],
  ['git URL', async () => `git+file://${makeRepository()}`],
] as const;

describe.each(sources)('installed from a %s', (name, make) => {
  let folder = '';

  beforeAll(async () => {
    const source = await make();
    folder = emptyFolder(`installed from ${name}`);
    const beganMs = Date.now();
    await finished(folder, 'npm', 'install', source);
    figure(`npm install of a ${name}: ${((Date.now() - beganMs) / 1000).toFixed(1)} s`);
  }, INSTALL_LIMIT_MS);

  test('it is a single package without tests and sources', () => {
    const modules = join(folder, 'node_modules');
    expect(readdirSync(modules).filter((entry) => !entry.startsWith('.'))).toEqual(['mobius']);
    const files = readdirSync(join(modules, 'mobius'), { recursive: true }).map(String).sort();
    expect(files).toContain('dist/commands/kv.cjs');
    expect(files).toContainEqual(expect.stringMatching(/^dist\/modules-.*\.cache$/));
    expect(files.filter((file) => !/^dist\/(commands\/|modules-.*\.cache$)/.test(file))).toEqual([
      'LICENSE',
      'README.md',
      'dist',
      'dist/commands',
      'dist/licences.txt',
      'dist/main.js',
      'dist/mobius.cjs',
      'dist/package.json',
      'package.json',
    ]);
  });

  test('its first start has compiled code, in a read-only place and without a home', () => {
    const place = join(folder, 'node_modules/mobius');
    const spy = join(folder, 'spy.cjs');
    writeFileSync(spy, COMPILED_CODE_SPY);
    const script =
      'mount --bind -o ro "$1" "$1" && exec "$2" --require "$3" "$1/dist/main.js" agent -h';
    const words = ['-rm', 'sh', '-c', script, 'sh', place, process.execPath, spy];
    const env = { PATH: process.env['PATH'] };
    expect(startedCompiled(execFileSync('unshare', words, { env, encoding: 'utf8' }))).toBe(true);
  });

  test('the demo federates two datacenters', async () => {
    const lines = await finished(folder, 'npx', 'mobius', 'demo', '--once', `-network=${NETWORK}`);
    expect(lines.join('\n')).toContain('the federation stands');
  });

  test('a node starts without arguments, and stops on Ctrl-C', async () => {
    const node = run(folder, 'npx', 'mobius');
    await answers(node);
    // Signals all processes, as Ctrl-C on a terminal does: npx does not forward a signal.
    for (const line of processesNaming(folder)) process.kill(Number.parseInt(line, 10), 'SIGINT');
    node.child.kill('SIGINT');
    await node.ended;
    await until('the node is gone', 10_000, async () => (await leader()) === undefined);
  });

  test('after kill -9 and a restart it has its data, and writes only to its own folder', async () => {
    const mobius = join(folder, 'node_modules/.bin/mobius');
    const first = run(folder, mobius);
    await answers(first);
    const written = await fetch(`${API}/kv/greeting`, { method: 'PUT', body: 'hello' });
    expect(await written.text()).toBe('true');
    await killProgram(first);

    const second = run(folder, mobius);
    await answers(second);
    expect(await (await fetch(`${API}/kv/greeting?raw`)).text()).toBe('hello');

    const third = run(folder, mobius);
    expect(await third.ended).toEqual({ code: 1, signal: null });
    expect(third.lines.join('\n')).toMatch(
      /^\.\/mobius-data is in use by process \d+: .*\n.*npx mobius start -address=127\.0\.0\.2/,
    );
    await killProgram(second);
  });
});

async function leader(): Promise<string | undefined> {
  const answer = await fetch(`${API}/status/leader`).catch(() => undefined);
  return answer?.text();
}

/** Waits until the node logs that it is ready, and checks that with a request. */
async function answers({ lines }: Program): Promise<void> {
  const ready = (): boolean => lines.some((line) => line.includes('"ready"'));
  await until('the node is ready', READY_LIMIT_MS, ready);
  expect(await leader()).toBe('"127.0.0.1:8300"');
}
