/** The problem of an agent that uses what it could not save. Agents report that to the leader. */

import { detached } from '../../base/text/detached.ts';
import { SECOND_MS } from '../../base/time.ts';
import type { NamedProblem, Unsaved } from '../../model/federation/overview.ts';
import { found } from '../problems/found.ts';
import { listed } from '../problems/words.ts';
import type { NodeReports, ReportRules } from './node-reports.ts';
import { namedProblem } from './problems.ts';

const WHAT_LENGTH_MAX = 32;
const ERROR_LENGTH_MAX = 256;

export const UNSAVED_REPORTS: ReportRules<Unsaved> = {
  everyMs: 30 * SECOND_MS,
  keptMs: 75 * SECOND_MS,
  nodesMax: 100,
  itemsMax: 8,
  cut: (item) => ({
    What: detached(item.What.slice(0, WHAT_LENGTH_MAX)),
    Error: detached(item.Error.slice(0, ERROR_LENGTH_MAX)),
  }),
};

/** One problem for each node. */
export function listUnsavedProblems(
  datacenter: string,
  reports: Pick<NodeReports<Unsaved>, 'all'>,
): readonly NamedProblem[] {
  const all = reports.all();
  return [...new Set(all.map(({ node }) => node))].map((node) => {
    const own = all.filter((item) => item.node === node);
    const what = listed([...new Set(own.map(({ What }) => What))].sort());
    const error = own[0]?.Error ?? '';
    return namedProblem(found('node.unsaved', { datacenter, node, what, error }));
  });
}
