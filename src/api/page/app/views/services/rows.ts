/** Joins the services of all datacenters to one row for each name. */

import { type Check, healthOfSummary, RANK, type ServiceSummary } from '../../data/catalog.ts';
import { byText } from '../../data/words.ts';

export interface ServiceRow {
  readonly name: string;
  readonly kind: string;
  health: keyof typeof RANK;
  /** In the order of the datacenters. */
  readonly summaries: (ServiceSummary | undefined)[];
}

/** The sick come first, then by name. */
export function serviceRows(
  lists: readonly (readonly ServiceSummary[] | null | undefined)[],
): readonly ServiceRow[] {
  const rows = new Map<string, ServiceRow>();
  lists.forEach((list, at) => {
    for (const summary of list ?? []) {
      const { Name: name, Kind: kind = '' } = summary;
      const health = healthOfSummary(summary);
      const row = rows.get(name) ?? { name, kind, health, summaries: new Array(lists.length) };
      if (RANK[health] < RANK[row.health]) row.health = health;
      row.summaries[at] = summary;
      rows.set(name, row);
    }
  });
  return [...rows.values()].sort(
    (a, b) => RANK[a.health] - RANK[b.health] || byText(a.name, b.name),
  );
}

export function tagsOf({ summaries }: ServiceRow): readonly string[] {
  return [...new Set(summaries.flatMap((summary) => summary?.Tags ?? []))];
}

/** The tags that the most services have, by name. */
export function commonTags(rows: readonly ServiceRow[], count: number): readonly string[] {
  const uses = new Map<string, number>();
  for (const { summaries } of rows) {
    for (const summary of summaries) {
      for (const tag of summary?.Tags ?? []) uses.set(tag, (uses.get(tag) ?? 0) + 1);
    }
  }
  const most = [...uses].sort((a, b) => b[1] - a[1]).slice(0, count);
  return most.map(([tag]) => tag).sort();
}

/** The worst check of the service, of its sidecar or of its nodes, among those that fail. */
export function troubleOf(
  row: ServiceRow,
  failing: readonly (readonly Check[] | undefined)[],
): Check | undefined {
  const names = [row.name, `${row.name}-sidecar-proxy`];
  for (const [at, summary] of row.summaries.entries()) {
    const found =
      summary &&
      failing[at]?.find(
        ({ Status, ServiceName, Node }) =>
          Status === row.health &&
          (ServiceName === '' ? summary.Nodes?.includes(Node) : names.includes(ServiceName)),
      );
    if (found) return found;
  }
  return undefined;
}
