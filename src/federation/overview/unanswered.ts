/** The overview of an agent that no server answers. All that it knows is that. */

import { type Overview, Site } from '../../model/federation/overview.ts';
import { timeText } from '../links/faults.ts';
import { found } from '../problems/found.ts';
import { problemOf } from './problems.ts';

export function unansweredOverview(
  { datacenter, node }: { readonly datacenter: string; readonly node: string },
  reason: string,
  nowMs: number,
): Overview {
  const problem = problemOf(found('agent.cut-off', { datacenter, node, error: reason }));
  const row = { Name: datacenter, Kind: 'datacenter', State: 'unknown', Report: 'missing' };
  return {
    Health: problem.Health,
    Summary: `No server of ${datacenter} answers, so nothing else is known.`,
    Datacenter: datacenter,
    Time: timeText(nowMs),
    Problems: [problem],
    Accepted: [],
    Sites: [Site.of({ ...row, Health: problem.Health })],
  };
}
