import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { type Source, sourcesIn } from './sources.ts';
import { unusedExports, unusedFiles } from './unused.ts';

const read = (path: string): Source => ({
  path,
  text: readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8'),
});
const SCRIPTS = [
  'src/build.mjs',
  'src/api/inspector/build-page.mjs',
  'src/api/page/build-files.mjs',
  'test/fuzz/worker.mjs',
  'vitest.config.ts',
];
const sources = [...sourcesIn('src', 'actors', 'machines', 'test')];

it('another file uses each exported name', () => {
  const found = unusedExports([...sources, ...SCRIPTS.map(read)]).filter(
    (line) => !SCRIPTS.some((path) => line.startsWith(`${path}:`)),
  );
  // As one text, so that no line of it is cut.
  if (found.length > 0) expect.fail(found.join('\n'));
});

it('each file is imported or run', () => {
  const runners = [
    'package.json',
    'deploy/package/executable.ts',
    '.ci/install-peers',
    'vitest.config.ts',
    'test/interop/vitest.config.ts',
    'test/interop/drills/vitest.config.ts',
  ];
  const others = runners.map((path) => read(path).text).join('\n');
  const found = unusedFiles([...sources, ...SCRIPTS.map(read)], others);
  if (found.length > 0) expect.fail(found.join('\n'));
});

const EXAMPLE: readonly Source[] = Object.entries({
  'src/a.ts': [
    'export const taken = 1, x = own;',
    'export const own = 2;',
    '/** dead */',
    'export function dead(options: Options) {}',
    'export interface Options {}',
    'export type Lost = 1;',
    'export const viaStar = 3;',
    'export const member = 4;',
    'export const lazy = 5;',
  ],
  'src/all.ts': ["export * from './a.ts';", "export { taken as again } from './a.ts';"],
  'src/b.ts': [
    "import { viaStar as other } from './all.ts';",
    "import * as a from './a.ts';",
    'a.member;',
  ],
  'src/c.test.ts': [`const { lazy } = await ${'import'}('./a.ts');`],
}).map(([path, lines]) => ({ path, text: lines.join('\n') }));

it('unused names are found, and each finding says what to do', () => {
  expect(unusedExports(EXAMPLE)).toEqual([
    'src/a.ts:2: only this file uses own. Remove the word `export` before it.',
    'src/a.ts:4: nothing uses dead. Delete it, or add it in the commit that uses it.',
    'src/a.ts:6: nothing uses Lost. Delete it, or add it in the commit that uses it.',
    'src/all.ts:2: no file imports again from here. Remove it from this export.',
  ]);
});

it('an unused file is found, unless a script runs it', () => {
  expect(unusedFiles(EXAMPLE, '')).toEqual([expect.stringMatching(/^src\/b\.ts: nothing imports/)]);
  expect(unusedFiles(EXAMPLE, 'tsx src/b.ts')).toEqual([]);
});
