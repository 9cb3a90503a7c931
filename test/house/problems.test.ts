/** Goal: no kind of problem is declared that no test ever produces. */

import { readdirSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { PROBLEMS } from '../../src/federation/problems/table.ts';

/** The kinds that no test names, each with the reason. */
const UNTESTED: Readonly<Record<string, string>> = {
  'site.not-hub':
    'Only the HTTP handler of "federation explain" words it, for a question that has no answer.',
  'peering.inactive':
    'Only the HTTP handler of "federation explain" words it, from the state of a peering.',
};

/** All words in the tests that have the form of a kind, and begin a text or a key. */
const named = new Set(
  readdirSync('test', { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.ts') && !path.endsWith('house/problems.test.ts'))
    .flatMap(
      (path) =>
        readFileSync(`test/${path}`, 'utf8').match(/(?<=['"`])[a-z]+\.[a-z.-]+(?=['"`:])/g) ?? [],
    ),
);

it('a test expects each kind of problem, or a reason says why none does', () => {
  const untested = [...PROBLEMS.keys()].filter((kind) => !named.has(kind));
  expect(untested.sort()).toEqual(Object.keys(UNTESTED).sort());
});
