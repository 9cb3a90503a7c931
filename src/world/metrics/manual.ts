/** Writes the tables of docs/reference/metrics.md. */

import { METRICS, type MetricEntry } from './catalog.ts';

const TABLES = /(<!-- metrics -->)[\s\S]*(<!-- \/metrics -->)/;

export function withMetricTables(page: string): string {
  const sections = Object.entries(METRICS).map(([heading, entries]) =>
    [
      `### ${heading}`,
      '',
      '| Name | Kind | Labels | Meaning |',
      '| --- | --- | --- | --- |',
      ...entries.map(row),
    ].join('\n'),
  );
  return page.replace(TABLES, (_, begin, end) => [begin, ...sections, end].join('\n\n'));
}

function row([name, kind, labels, help]: MetricEntry): string {
  return `| \`${name}\` | ${kind} | ${labels.replaceAll(' ', ', ')} | ${help} |`;
}
