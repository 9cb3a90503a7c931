import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { withProblemTables } from '../../../src/federation/problems/manual.ts';

it('the manual lists every kind of problem (npm run readme writes it)', () => {
  const page = readFileSync('docs/reference/problems.md', 'utf8');
  expect(withProblemTables(page)).toBe(page);
});
