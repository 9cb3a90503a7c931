/** Goal: each security entry has a finding, and each finding has a test that runs. */

import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { FINDINGS } from './findings.ts';

const read = (path: string): string => readFileSync(new URL(path, import.meta.url), 'utf8');

it('has a finding for each entry, and an entry for each finding', () => {
  const entries = read('entries.txt')
    .trim()
    .split('\n')
    .filter((line) => !line.startsWith('#'));
  const named = new Set(entries.map((line) => line.split(/\s+/)[1]));
  expect(named).toEqual(new Set(Object.keys(FINDINGS)));
});

const PROOFS = Object.entries(FINDINGS).flatMap(([name, { tests }]) =>
  tests.map(([file, title]) => ({ name, file, title })),
);

it.each(PROOFS)('$name is shown by $file', ({ file, title }) => {
  // `npm test` runs all other files.
  expect(file).toMatch(/^(?!interop\/).*\.test\.ts$/);
  const source = read(`../${file}`);
  const titles = [...source.matchAll(/(?:\b(?:it|test|describe)|\))\(\s*(['"`])(.*?)\1,/g)];
  expect(titles.map(([, , text]) => text)).toContainEqual(expect.stringContaining(title));
  expect(source).not.toMatch(/\b(it|test|describe)\.(skip|todo|only|fails)\b/);
});
