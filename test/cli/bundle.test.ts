// From its second start on the program runs from cached compiled code, in which Node 20 does not
// support import(): modules that are loaded later must be part of the bundle, or loaded by require.

import { execFileSync } from 'node:child_process';
import { copyFileSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, it, onTestFinished } from 'vitest';
import { temporaryFolder } from '../interop/program.ts';
import { buildProgram } from '../replay/agents.ts';

beforeAll(buildProgram);

it('the built program loads nothing by import()', () => {
  const program = readFileSync(new URL('../../dist/mobius.cjs', import.meta.url), 'latin1');
  expect(program.match(/.{0,40}\bimport\(["'`].{0,40}/g) ?? []).toEqual([]);
  expect(program).toContain('require("node:http2")');
});

it('the build has compiled code that V8 accepts, and other words add no file of their own', () => {
  const folder = temporaryFolder();
  onTestFinished(folder.remove);
  const dist = new URL('../../dist/', import.meta.url);
  const isBuilt = (name: string) =>
    /^(main\.js|mobius\.cjs|package\.json|modules-.*\.cache)$/.test(name);
  for (const name of readdirSync(dist).filter(isBuilt)) {
    copyFileSync(new URL(name, dist), join(folder.path, name));
  }
  // A file that V8 rejects would be replaced.
  const files = () =>
    readdirSync(folder.path).map((name) => [name, statSync(join(folder.path, name)).ino]);
  const run = (...words: readonly string[]) =>
    execFileSync(process.execPath, [join(folder.path, 'main.js'), ...words], { stdio: 'pipe' });
  expect(files()).toContainEqual([expect.stringMatching(/^modules-/), expect.any(Number)]);
  // The build may be that of another version of Node.
  if (!String(files()).includes(process.version)) run('start', '-help');
  const before = files();
  run('--help');
  expect(files()).toEqual(before);
}, 60_000);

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
