// From its second start on the program runs from cached compiled code, in which Node 20 does not
// support import(): modules that are loaded later must be part of the bundle, or loaded by require.

import { readdirSync, readFileSync } from 'node:fs';
import { beforeAll, expect, it } from 'vitest';
import { buildProgram } from '../replay/agents.ts';

beforeAll(buildProgram);

it('the built program loads nothing by import()', () => {
  const program = readFileSync(new URL('../../dist/mobius.cjs', import.meta.url), 'latin1');
  expect(program.match(/.{0,40}\bimport\(["'`].{0,40}/g) ?? []).toEqual([]);
  expect(program).toContain('require("node:http2")');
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
