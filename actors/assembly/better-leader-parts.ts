/** Assembles the duty `better-leader` of a leader, and the method with which its followers answer it. */

import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { type ServedMethod, serve } from '../../src/rpc/method.ts';
import { STATUS_SURVEY } from '../../src/rpc/methods/status.ts';
import { type SurveyDeps, shareSurveys } from '../../src/server/autopilot/survey.ts';
import { createBetterLeaderActor } from '../leader/better-leader.ts';
import { child } from './child.ts';
import type { ConsensusParts } from './consensus-parts.ts';
import type { Foundation } from './foundation.ts';
import type { ServerRpcParts } from './rpc-parts.ts';
import { listVoters } from './status-parts.ts';

/** A child of `leader-duties`. */
export function betterLeaderDuty(
  base: Foundation,
  raft: ConsensusParts,
  rpc: ServerRpcParts,
): ChildSpec {
  const logic = createBetterLeaderActor({
    ...surveyDeps(base, raft, rpc),
    log: base.log.child('better-leader'),
    consensus: raft.consensus,
  });
  return child('better-leader', logic);
}

export function surveyEndpoint(
  base: Foundation,
  raft: ConsensusParts,
  rpc: ServerRpcParts,
): ServedMethod {
  const deps = surveyDeps(base, raft, rpc);
  return serve(STATUS_SURVEY, shareSurveys(deps));
}

function surveyDeps(base: Foundation, raft: ConsensusParts, { pool }: ServerRpcParts): SurveyDeps {
  return {
    clock: base.world.clock,
    pool,
    datacenter: base.plan.datacenter,
    nodeId: base.nodeId,
    voters: () => listVoters(base, raft),
    isHealthy: (id) => base.views.autopilot?.Servers?.[id]?.Health.Healthy === true,
  };
}
