/**
 * The overview of `mobius status` in three steps: of one server, of a datacenter, of all. Any server
 * answers, because the overview is needed most when there is no leader.
 */

import type { Authorizer } from '../../acl/authorizer.ts';
import { sentRemedy } from '../../base/shell/remedy.ts';
import { DCSpecificRequest } from '../../model/blocks.ts';
import { BriefRequest } from '../../model/federation/federation-status.ts';
import {
  AcceptRequest,
  CallHealth,
  ClosedPortsRequest,
  type DatacenterReport,
  DatacenterReportReply,
  type NamedProblem,
  type Overview,
  OverviewReply,
  PackedReports,
  UnmetReport,
  UnregisteredReport,
  UnsavedReport,
} from '../../model/federation/overview.ts';
import { CLAIMED } from '../../model/remedy.ts';
import { bool, list } from '../../wire/msgpack/schema.ts';
import { ONLY_READS } from '../effect.ts';
import type { RpcMethod } from '../method.ts';
import type { StatusMethod } from './federation-status.ts';

/**
 * Only the leader knows the calls and the peers. It is no blocking query. The name on the wire is
 * released: "site" in it means a datacenter, not an untrusted site.
 */
export const OPERATOR_SITE_REPORT: StatusMethod<DatacenterReport> = {
  name: 'Operator.SiteReport',
  request: DCSpecificRequest,
  reply: DatacenterReportReply,
  effect: ONLY_READS,
  sinceProtocol: 1,
  needs: {
    rights: () => [['operator:read']],
    shown: (reply, may) => ({ ...reply, Status: readablePart(reply.Status, may) }),
  },
  routing: { to: 'here' },
};

/** Whether the calls that ports of `reach` are for would get through. It is no blocking query. */
export const OPERATOR_CALL_HEALTH: RpcMethod<DCSpecificRequest, readonly CallHealth[]> = {
  name: 'Operator.CallHealth',
  request: DCSpecificRequest,
  reply: list(CallHealth),
  effect: ONLY_READS,
  sinceProtocol: 1,
  needs: { shown: (calls, may) => calls.filter((one) => seesCall(one, may)) },
  routing: { to: 'leader', access: 'read' },
};

/** An agent repeats this while one of its ports of `reach` does not listen, and once afterwards. */
export const OPERATOR_CLOSED_PORTS: RpcMethod<ClosedPortsRequest, boolean> = {
  name: 'Operator.ClosedPorts',
  request: ClosedPortsRequest,
  reply: bool,
  effect: { does: 'change', object: ({ Node }) => Node, isRoutine: true },
  sinceProtocol: 1,
  needs: { rights: ({ Node }) => [['node:write', Node]] },
};

/** All that the overview needs of a datacenter, in one short reply. */
export const OPERATOR_PACKED_REPORTS: RpcMethod<BriefRequest, PackedReports> = {
  name: 'Operator.PackedReports',
  request: BriefRequest,
  reply: PackedReports,
  effect: ONLY_READS,
  sinceProtocol: 1,
  needs: { rights: () => [['operator:read']] },
  routing: { to: 'datacenter' },
};

export const OPERATOR_OVERVIEW: StatusMethod<Overview> = {
  name: 'Operator.Overview',
  request: DCSpecificRequest,
  reply: OverviewReply,
  effect: ONLY_READS,
  sinceProtocol: 1,
  needs: { rights: () => [['operator:read']] },
  routing: { to: 'datacenter' },
};

const ACCEPTS = {
  does: 'change',
  object: ({ Key }: AcceptRequest) => Key,
  op: ({ Accept }: AcceptRequest) => (Accept ? 'accept' : 'unaccept'),
} as const;

/** Finds the warning and the datacenter that keeps its acceptance. Replies whether that has changed. */
export const OPERATOR_ACCEPT_WARNING: RpcMethod<AcceptRequest, boolean> = {
  name: 'Operator.AcceptWarning',
  request: AcceptRequest,
  reply: bool,
  effect: ACCEPTS,
  sinceProtocol: 1,
  needs: { rights: () => [['operator:write']] },
  routing: { to: 'datacenter', access: 'write' },
};

/** Writes or deletes the acceptance in that datacenter. */
export const OPERATOR_STORE_ACCEPTANCE: RpcMethod<AcceptRequest, boolean> = {
  ...OPERATOR_ACCEPT_WARNING,
  name: 'Operator.StoreAcceptance',
  effect: {
    ...ACCEPTS,
    // The rest of a key may name a node or a service that a reader of the history may not see.
    command: ({ Key, Accept }, isChanged) =>
      isChanged === false
        ? undefined
        : {
            Name: Accept ? 'status accept' : 'status unaccept',
            words: [Key.split(':', 2).join(':')],
          },
  },
  routing: { to: 'leader', access: 'write' },
};

/** An agent names its services that the catalog lacks. The leader keeps that in memory. */
export const OPERATOR_REPORT_UNREGISTERED: RpcMethod<UnregisteredReport, boolean> = {
  name: 'Operator.ReportUnregistered',
  request: UnregisteredReport,
  reply: bool,
  effect: { does: 'change', object: ({ Node }) => Node, isRoutine: true },
  sinceProtocol: 1,
  needs: { rights: ({ Node }) => [['node:write', Node]] },
  routing: { to: 'leader', access: 'read' },
};

/** An agent names what it could not save. The leader keeps that in memory. */
export const OPERATOR_REPORT_UNSAVED: RpcMethod<UnsavedReport, boolean> = {
  name: 'Operator.ReportUnsaved',
  request: UnsavedReport,
  reply: bool,
  effect: { does: 'change', object: ({ Node }) => Node, isRoutine: true },
  sinceProtocol: 1,
  needs: { rights: ({ Node }) => [['node:write', Node]] },
  routing: { to: 'leader', access: 'read' },
};

/** An agent names the ports that are not as declared. The leader keeps that in memory. */
export const OPERATOR_REPORT_UNMET: RpcMethod<UnmetReport, boolean> = {
  name: 'Operator.ReportUnmetPorts',
  request: UnmetReport,
  reply: bool,
  effect: { does: 'change', object: ({ Node }) => Node, isRoutine: true },
  sinceProtocol: 1,
  needs: { rights: ({ Node }) => [['node:write', Node]] },
  routing: { to: 'leader', access: 'read' },
};

function seesCall({ Source, Service, Problem }: CallHealth, may: Authorizer): boolean {
  const nodes = Problem?.Fields?.['node'] ?? [];
  return (
    [Source, Service].every((name) => may.allows('service:read', name)) &&
    nodes.every((name) => may.allows('node:read', name))
  );
}

/** A problem of a node or service that the token may not read is still reported, without names. */
function readablePart(report: DatacenterReport, may: Authorizer): DatacenterReport {
  const seesNode = (name: string): boolean => may.allows('node:read', name);
  const sees = (problem: NamedProblem): boolean => seesProblem(may, problem);
  const seesKey = ({ Key }: { readonly Key: string }): boolean =>
    !/^(node|service|calls)\./.test(Key) ||
    (may.allows('node:read-all') && may.allows('service:read-all')) ||
    report.Problems.some((one) => one.Problem.Key === Key && sees(one));
  // A hidden problem cannot be matched with its acceptance later, so that is done here.
  const acceptedAt = ({ Problem }: NamedProblem): string =>
    report.Accepted.find(({ Key }) => Key === Problem.Key)?.At ?? '';
  return {
    ...report,
    Problems: report.Problems.map((one) => (sees(one) ? one : nameless(one, acceptedAt(one)))),
    Releases: report.Releases.map((one) => ({ ...one, Names: one.Names.filter(seesNode) })),
    Accepted: report.Accepted.filter(seesKey),
  };
}

function seesProblem(may: Authorizer, { Nodes, Services }: NamedProblem): boolean {
  return (
    Nodes.every((name) => may.allows('node:read', name)) &&
    Services.every((name) => may.allows('service:read', name))
  );
}

/** A problem that cannot be accepted, as this token may see it. */
export function readableProblem(problem: NamedProblem, may: Authorizer | undefined): NamedProblem {
  return may === undefined || seesProblem(may, problem) ? problem : nameless(problem, '');
}

function nameless({ Problem }: NamedProblem, acceptedAt: string): NamedProblem {
  const { Kind, Site, Health, Acceptable } = Problem;
  const AcceptedAt = Acceptable ? acceptedAt : '';
  return {
    Problem: {
      ...Problem,
      Key: `${Kind}:${Site}:hidden-${AcceptedAt === '' ? Health : 'accepted'}`,
      Subject: '',
      // The key of a group is a digest of the cause, by which names could be guessed.
      Alike: Problem.Alike && { Key: `${Kind}:hidden-${Health}`, Site: Problem.Alike.Site },
      Cause: `${Site} has a problem of the kind ${Kind}, with a node or service that this token may not read.`,
      ...sentRemedy(['Use a token that may read all nodes and services.']),
      // That it is the claim of an untrusted site names nothing, and must stay known.
      Fields: Problem.Fields?.[CLAIMED] ? { [CLAIMED]: Problem.Fields[CLAIMED] } : {},
      Acceptable: false,
      AcceptedAt,
    },
    Nodes: [],
    Services: [],
  };
}
