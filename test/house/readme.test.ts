import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { ROUTES } from '../../machines/routes.ts';
import { withRoutes } from '../../src/api/inspector/readme.ts';

it('has the current route table in the README (npm run readme writes it)', () => {
  const readme = readFileSync('README.md', 'utf8');
  expect(withRoutes(readme, ROUTES)).toBe(readme);
});

const NUMBER = /\d+(?:[,.]\d+)*/g;
const LINK = /\]\(docs\/reference\/performance\.md#([\w-]+)\)/;

/** The text below the heading with this anchor, up to the next heading. */
function sectionOf(page: string, anchor: string): string {
  const isNamed = (section: string): boolean =>
    section.split('\n')[0]?.toLowerCase().replaceAll(' ', '-') === anchor;
  return page.split(/^#+ /m).find(isNamed) ?? '';
}

/** The numbers of a statement that are missing in the section to which it links. */
function unmeasured(statement: string, page: string): readonly string[] {
  const measured: readonly string[] =
    sectionOf(page, LINK.exec(statement)?.[1] ?? '').match(NUMBER) ?? [];
  const stated = statement.match(NUMBER) ?? [];
  return stated.filter((number) => !measured.includes(number));
}

it('states only figures that performance.md has, in the section to which each one links', () => {
  const page = readFileSync('docs/reference/performance.md', 'utf8');
  const [, ...statements] = sectionOf(readFileSync('README.md', 'utf8'), 'what-it-has-shown').split(
    /^- /m,
  );
  expect(statements.length).toBeGreaterThan(3);
  for (const statement of statements) expect(unmeasured(statement, page), statement).toEqual([]);
  const invented = '[Failover](docs/reference/performance.md#failover) takes 0.001 s';
  expect(unmeasured(invented, page)).toEqual(['0.001']);
});
