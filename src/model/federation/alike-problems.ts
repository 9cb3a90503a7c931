/** Joins the problems that a hub has marked as the same in many sites. The page loads this file. */

import { listNames } from '../../base/text/name-list.ts';

interface Marked {
  readonly Alike?: { readonly Key: string; readonly Site: string } | null;
}

/** Each group stands at the position of its first problem. */
export function groupAlike<Problem extends Marked>(
  problems: readonly Problem[],
): readonly (readonly [Problem, ...Problem[]])[] {
  const groups = new Map<unknown, [Problem, ...Problem[]]>();
  for (const problem of problems) {
    const key = problem.Alike?.Key ?? groups.size;
    const group = groups.get(key);
    if (group === undefined) groups.set(key, [problem]);
    else group.push(problem);
  }
  return [...groups.values()];
}

/** The sentence that follows the cause of a group's first problem; empty if it has no others. */
export function describeAlike([, ...others]: readonly Marked[]): string {
  const sites = [...new Set(others.flatMap(({ Alike }) => Alike?.Site ?? []))];
  if (sites.length === 0) return '';
  return `The same for ${sites.length} more ${sites.length === 1 ? 'site' : 'sites'}: ${listNames(sites)}.`;
}
