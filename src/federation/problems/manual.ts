/** Writes the tables of docs/reference/problems.md. */

import type { AnyDeclaration } from './declaration.ts';
import { hasTrait, PROBLEM_GROUPS } from './table.ts';

const TABLES = /(<!-- problems -->)[\s\S]*(<!-- \/problems -->)/;

export function withProblemTables(page: string): string {
  const sections = Object.entries(PROBLEM_GROUPS).map(([heading, group]) =>
    [
      `## ${heading}`,
      '',
      '| Kind | Health | Meaning |',
      '| --- | --- | --- |',
      ...Object.entries<AnyDeclaration>(group).map(
        ([kind, { health, means }]) =>
          `| \`${kind}\` | ${hasTrait(kind, 'ordered') ? 'none' : health} | ${means} |`,
      ),
    ].join('\n'),
  );
  return page.replace(TABLES, (_, begin, end) => [begin, ...sections, end].join('\n\n'));
}
