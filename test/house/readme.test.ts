import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { ROUTES } from '../../machines/routes.ts';
import { withRoutes } from '../../src/api/inspector/readme.ts';

it('has the current route table in the README (npm run readme writes it)', () => {
  const readme = readFileSync('README.md', 'utf8');
  expect(withRoutes(readme, ROUTES)).toBe(readme);
});
