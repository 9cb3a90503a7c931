/** The problem of a host that cannot keep a port as it is declared. Agents report that to the leader. */

import { detached } from '../../base/text/detached.ts';
import { shortName } from '../../base/text/short-name.ts';
import { SECOND_MS } from '../../base/time.ts';
import type { NamedProblem, UnmetPort } from '../../model/federation/overview.ts';
import { found } from '../problems/found.ts';
import type { NodeReports, ReportRules } from './node-reports.ts';
import { keyOf, namedProblem } from './problems.ts';

const REASON_LENGTH_MAX = 300;

export const UNMET_REPORTS: ReportRules<UnmetPort> = {
  everyMs: 30 * SECOND_MS,
  keptMs: 75 * SECOND_MS,
  nodesMax: 100,
  itemsMax: 8,
  cut: ({ What, Services, Reason }) => ({
    What: shortName(What),
    Services: Services.slice(0, 2).map((name) => shortName(name)),
    Reason: detached(Reason.slice(0, REASON_LENGTH_MAX)),
  }),
};

export function listUnmetPortProblems(
  datacenter: string,
  reports: Pick<NodeReports<UnmetPort>, 'all'>,
): readonly NamedProblem[] {
  return reports.all().map(({ node, What: what, Services: services, Reason: error }) => {
    const problem = found('node.ports', { datacenter, node, services, what, error });
    const key = keyOf(problem.id, datacenter, `${node}:${what.replaceAll(' ', '-')}`);
    return namedProblem(problem, { key });
  });
}
