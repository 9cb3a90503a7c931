// From its second start on the program runs from cached compiled code, which is run
// without a loader for import(): modules that are loaded later must be part of the bundle, or loaded by require.

import { spawnSync } from 'node:child_process';
import {
  copyFileSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, it, onTestFinished } from 'vitest';
import { expiryMachine } from '../../machines/leader/expiry.ts';
import { BUNDLE, temporaryFolder } from '../interop/program.ts';
import { buildProgram } from '../replay/agents.ts';
import { COMPILED_CODE_SPY, startedCompiled } from '../support/compiled-code.ts';

beforeAll(buildProgram);

it('the built program loads nothing by import()', () => {
  const program = readFileSync(new URL('../../dist/mobius.cjs', import.meta.url), 'latin1');
  expect(program.match(/.{0,40}\bimport\(["'`].{0,40}/g) ?? []).toEqual([]);
  expect(program).toContain('require("node:http2")');
});

it('the built program loads the modules of a server, and other lazy ones, by a call', () => {
  const program = readFileSync(new URL('../../dist/mobius.cjs', import.meta.url), 'latin1');
  const loads = program.match(/.{4}\binit_server_code\(\)/g);
  expect(loads).toEqual(['??=(init_server_code()']);
});

/** A copy of the build, with a cache for this version of Node. */
function installed() {
  const folder = temporaryFolder();
  onTestFinished(folder.remove);
  const dist = new URL('../../dist/', import.meta.url);
  const isBuilt = (name: string) =>
    /^(main\.js|mobius\.cjs|package\.json|modules-.*\.cache)$/.test(name);
  for (const name of readdirSync(dist).filter(isBuilt)) {
    copyFileSync(new URL(name, dist), join(folder.path, name));
  }
  const spy = join(folder.path, 'spy.cjs');
  writeFileSync(spy, COMPILED_CODE_SPY);
  const caches = () => readdirSync(folder.path).filter((name) => name.includes('.cache'));
  const startsCompiled = (line: string, NODE_OPTIONS = ''): boolean => {
    const args = ['--require', spy, join(folder.path, 'main.js'), ...line.split(' ')];
    const options = { encoding: 'utf8', env: { NODE_OPTIONS } } as const;
    return startedCompiled(spawnSync(process.execPath, args, options).stdout);
  };
  expect(caches()).toContainEqual(expect.stringMatching(/^modules-/));
  // The build may be that of another version of Node.
  if (!String(caches()).includes(process.version)) startsCompiled('start -help');
  return { path: folder.path, caches, startsCompiled };
}

it('a first start has compiled code, also with a larger heap, and no word adds a file', () => {
  const { caches, startsCompiled } = installed();
  const before = caches();
  for (const line of ['agent -help', '--help', 'mistyped']) expect(startsCompiled(line)).toBe(true);
  expect(startsCompiled('start -help', '--max-old-space-size=3000')).toBe(true);
  expect(caches()).toEqual(before);
});

it('with another version of Node than that of the build, `start -help` compiles for all', () => {
  const { path, caches, startsCompiled } = installed();
  const own = caches().find((name) => name.includes(process.version)) ?? '';
  renameSync(join(path, own), join(path, own.replace(process.version, 'v1.0.0')));
  const before = caches();
  // A command that loads no agent must not leave its file in place of the shared one.
  expect(startsCompiled('connect proxy -help')).toBe(false);
  expect(startsCompiled('connect envoy -help')).toBe(true);
  expect(startsCompiled('start -help')).toBe(false);
  expect(startsCompiled('agent -help')).toBe(true);
  expect(caches().sort()).toEqual([...before, own, own.replace('modules', 'other')].sort());
  // V8 stores the texts of the functions that it has compiled, such as the charts of a server.
  const { description = '?' } = expiryMachine.root;
  expect(readFileSync(join(path, own), 'latin1').includes(description)).toBe(true);
});

it('a cache that does not fit leaves no piece behind', () => {
  const { path, caches } = installed();
  for (const name of caches()) rmSync(join(path, name));
  const limited = ['-c', 'ulimit -f 1; exec "$@"', 'sh', process.execPath, join(path, 'main.js')];
  expect(spawnSync('/bin/sh', [...limited, 'connect', 'proxy', '-help'], { env: {} }).status).toBe(
    0,
  );
  expect(caches()).toEqual([]);
});

it('a command fails if a file takes only a part of its output, or nothing', () => {
  const folder = temporaryFolder();
  onTestFinished(folder.remove);
  const run = (script: string, word: string) => {
    const args = ['-c', script, 'sh', process.execPath, BUNDLE, word];
    return spawnSync('/bin/sh', args, { cwd: folder.path, env: {}, encoding: 'utf8' });
  };
  // Like a disk that fills up, the limit lets the one write of the command succeed in part.
  const cut = run('ulimit -f 1; exec "$@" > cut', '--help');
  expect([cut.status, cut.stderr]).toEqual([1, expect.stringMatching(/^The output is incomplete/)]);
  const lost = run('exec "$@" > /dev/full', 'keygen');
  expect(lost.stderr).toBe('The output is incomplete: no space left on device\n');
  expect(lost.status).toBe(1);

  expect(run('exec "$@" > whole', '--help').status).toBe(0);
  const piped = run('exec "$@"', '--help').stdout;
  expect(readFileSync(join(folder.path, 'whole'), 'utf8')).toBe(piped);
  expect(run('exec "$@" > /dev/null', 'keygen').status).toBe(0);
});

/** The build replaces each module of another command by one that runs the whole program. */
it('the small file of a command has all modules with commands of its first word', () => {
  const folder = new URL('../../dist/commands/', import.meta.url);
  const sources = new URL('../../src/cli/commands/', import.meta.url);
  const loaded = readFileSync(new URL('../../src/main.ts', import.meta.url), 'utf8');
  const files = new Set(readdirSync(folder));
  const pairs = [...loaded.matchAll(/import\('\.\/cli\/commands\/([^']+)'\)/g)].flatMap(
    ([, module = '']) =>
      [...readFileSync(new URL(module, sources), 'utf8').matchAll(/\bpath: \['([a-z-]+)'/g)]
        .map(([, word]) => `${word}.cjs ${module}`)
        .filter((pair) => files.has(pair.split(' ')[0] ?? '')),
  );
  expect(pairs).toEqual(expect.arrayContaining(['kv.cjs kv.ts', 'kv.cjs kv-share.ts']));
  const replaced = [...new Set(pairs)].filter((pair) => {
    const [file = '', module] = pair.split(' ');
    return readFileSync(new URL(file, folder), 'latin1').includes(`other:./cli/commands/${module}`);
  });
  expect(replaced).toEqual([]);
});

it('the small file of a command that keeps no log is without the logger', () => {
  const file = readFileSync(new URL('../../dist/commands/version.cjs', import.meta.url), 'latin1');
  expect(file).toContain('src/cli/commands/local.ts');
  expect(file).not.toContain('node_modules/pino');
});
