import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { ALL_MACHINES } from '../../../machines/all.ts';
import { ROUTES } from '../../../machines/routes.ts';
import { chartOf } from '../../../src/api/inspector/chart.ts';
import { CONCERNS, STORY_ROUTES } from '../../../src/api/inspector/concerns.ts';
import { statesBelow } from '../../../src/api/inspector/drawing/states.ts';

it("begins with the concerns of the README's table", () => {
  const rows = readFileSync('README.md', 'utf8')
    .split('\n')
    .filter((line) => line.includes('[model test]('));
  const titles = rows.map((row) => row.split(' | ')[0]?.replace(/^\| |\[|\]\([^()]*\)/g, ''));
  expect(titles).toEqual(CONCERNS.map(({ title }) => title));
});

it('draws only routes that exist', () => {
  const routes = ROUTES.map(({ from, type, to }) => [from, type, to]);
  expect(routes).toEqual(expect.arrayContaining([...STORY_ROUTES]));
});

it('finds the crowd and the focus that each chart names', () => {
  const charts = ALL_MACHINES.map(chartOf);
  const ids = charts.flatMap(({ root }) => statesBelow(root).map(({ id }) => id));
  const named = charts.flatMap(({ crowd, focus }) => [crowd?.machine ?? [], focus ?? []].flat());
  expect(named).toContain('packet-link');
  expect(ids).toEqual(expect.arrayContaining(named));
});
