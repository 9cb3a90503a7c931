/** Finds the problems that many untrusted sites have in the same way, so that they are shown as one. */

import { createHash } from 'node:crypto';
import type { NamedProblem } from '../../model/federation/overview.ts';
import { keyOf } from './problems.ts';

/** Fewer are easier to read one by one. */
const ALIKE_MIN = 3;

/** Two problems are alike if their causes differ only in the names of the site and of its nodes. */
export function markAlike(
  hub: string,
  sites: ReadonlySet<string>,
  problems: readonly NamedProblem[],
): readonly NamedProblem[] {
  if (sites.size < ALIKE_MIN) return problems;
  const sitesByKey = new Map<string, Set<string>>();
  const marks = problems.map(({ Problem: { Kind, Health, Cause, Fields, Site: row }, Nodes }) => {
    const named = [row, ...(Fields?.['peer'] ?? []), ...(Fields?.['place'] ?? [])];
    const Site = named.find((name) => sites.has(name));
    if (Site === undefined) return null;
    const own = new Set([Site, ...Nodes]);
    const pattern = Cause.replace(/[\w-]+/g, (word) => (own.has(word) ? '' : word));
    const digest = createHash('sha256').update(`${Health} ${pattern}`).digest('hex').slice(0, 8);
    const Key = keyOf(Kind, hub, `sites.${digest}`);
    sitesByKey.set(Key, (sitesByKey.get(Key) ?? new Set<string>()).add(Site));
    return { Key, Site };
  });
  return problems.map((one, index) => {
    const Alike = marks[index];
    if (!Alike || (sitesByKey.get(Alike.Key)?.size ?? 0) < ALIKE_MIN) return one;
    return { ...one, Problem: { ...one.Problem, Alike } };
  });
}
