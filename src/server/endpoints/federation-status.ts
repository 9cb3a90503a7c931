/** The methods of `src/rpc/methods/federation-status.ts` on a server. */

import { PERMISSION_DENIED } from '../../acl/errors.ts';
import { NS_PER_MS } from '../../base/time.ts';
import { sameNameFault, timeText } from '../../federation/links/faults.ts';
import { datacenterStatus, federationStatus } from '../../federation/status/compose.ts';
import { withSafeRemedies } from '../../federation/status/earlier-reports.ts';
import { faultStatus } from '../../federation/status/findings.ts';
import {
  type GatheredPart,
  type Gathering,
  gather,
  type Indexed,
} from '../../federation/status/gather.ts';
import {
  namesOf,
  ownCertificates,
  type StatusSources,
  serverReport,
} from '../../federation/status/server-report.ts';
import { DCSpecificRequest } from '../../model/blocks.ts';
import type {
  DatacenterStatus,
  FederationStatus,
  ServerReport,
  StatusReply,
} from '../../model/federation-status.ts';
import { NO_LEADER } from '../../rpc/errors.ts';
import { RpcError, type ServedMethod, serve } from '../../rpc/method.ts';
import * as method from '../../rpc/methods/federation-status.ts';
import { NOTHING } from '../../rpc/needs.ts';
import { queryTimeMs } from '../../state/store/blocking-query.ts';
import type { Needs, ReadDeps } from './deps.ts';
import { queryMeta } from './read.ts';

const SERVER_LIMIT_MS = 1_000;
/** Only a datacenter whose link has not noticed its silence yet takes this long. */
const DATACENTER_LIMIT_MS = 2_500;

type Asking<Part, Whole> = (token: string) => Omit<Gathering<Part, Whole>, 'clock'>;

type FederationStatusDeps = ReadDeps & Needs<'status' | 'rpc'>;

export function federationStatusEndpoints(deps: FederationStatusDeps): readonly ServedMethod[] {
  const { status: sources } = deps;
  if (sources === undefined) return [];
  const gathered = <Part, Whole>(served: method.StatusMethod<Whole>, how: Asking<Part, Whole>) =>
    serve(served, async ({ Token, MinQueryIndex, MaxQueryTime }, { signal, remote }) => {
      if (served.needs === NOTHING && remote !== null) throw new RpcError(PERMISSION_DENIED);
      const ms = queryTimeMs(MaxQueryTime / NS_PER_MS, deps);
      const gathering = { ...how(Token), clock: deps.clock };
      const { status, index } = await gather(gathering, { index: MinQueryIndex, ms, signal });
      return { Status: status, ...queryMeta(deps, index) };
    });
  return [
    gathered(
      method.OPERATOR_SERVER_REPORT,
      askingNobody(() => serverReport(sources)),
    ),
    gathered(
      method.OPERATOR_OWN_STATUS,
      askingNobody(() => ownStatus(sources)),
    ),
    gathered(method.OPERATOR_DATACENTER_STATUS, askingServers(deps, sources)),
    gathered(method.OPERATOR_FEDERATION_STATUS, askingDatacenters(deps, sources)),
    serve(method.STATUS_CERTIFICATES, () => ownCertificates(sources)),
    serve(method.STATUS_CLAIM_NAME, ({ IDs, Nodes }) => {
      // A server that has no leader may not know the others yet.
      if (sources.leader() === '') throw new RpcError(NO_LEADER);
      const own = sources.ownIds();
      if (IDs.some((id) => own.has(id))) return [];
      return [faultStatus(sameNameFault(deps.datacenter, namesOf(sources.servers('lan')), Nodes))];
    }),
  ];
}

function requestOf(Datacenter: string, Token: string, MinQueryIndex: number): DCSpecificRequest {
  return DCSpecificRequest.of({ Datacenter, Token, MinQueryIndex, AllowStale: true });
}

function indexed<Status>({ Status, Index }: StatusReply<Status>): Indexed<Status> {
  return { status: Status, index: Index };
}

function askingNobody<Whole>(compose: () => Whole): Asking<never, Whole> {
  const ask = (peer: string) => Promise.reject(new Error(`${peer} is no peer`));
  return () => ({ limitMs: 0, peers: () => [], ask, compose });
}

function ownStatus(sources: StatusSources): FederationStatus {
  const reports = new Map([[sources.node, { status: serverReport(sources), index: 0 }]]);
  const error = `${PERMISSION_DENIED}: a recovery token is valid on one agent only`;
  const parts = new Map<string, GatheredPart<DatacenterStatus>>([
    [sources.datacenter, { status: datacenterStatus(sources, reports), index: 0 }],
    ...[...sources.links().keys()].map((name) => [name, { error }] as const),
  ]);
  return federationStatus(sources, parts, new Map());
}

function askingServers(
  { rpc, datacenter }: FederationStatusDeps,
  sources: StatusSources,
): Asking<ServerReport, DatacenterStatus> {
  const alive = () => namesOf(sources.servers('lan').filter(({ status }) => status === 'alive'));
  return (token) => ({
    limitMs: SERVER_LIMIT_MS,
    peers: () => [...new Set([sources.node, ...alive()])],
    ask: async (node, index, signal) => {
      const asked = method.OPERATOR_SERVER_REPORT;
      const request = requestOf(datacenter, token, index);
      if (node === sources.node) return indexed(await rpc.call(asked, request, signal));
      const reply = await sources.callServer(node, asked, request, signal);
      return { status: withSafeRemedies(reply.Status), index: reply.Index };
    },
    compose: (parts) => datacenterStatus(sources, parts),
  });
}

function askingDatacenters(
  { rpc, datacenter, clock }: FederationStatusDeps,
  sources: StatusSources,
) {
  const last = new Map<string, DatacenterStatus>();
  const peers = (): readonly string[] => [datacenter, ...sources.links().keys()];
  const asking: Asking<DatacenterStatus, FederationStatus> = (token) => {
    for (const name of last.keys()) if (!sources.links().has(name)) last.delete(name);
    return {
      limitMs: DATACENTER_LIMIT_MS,
      peers,
      ask: async (name, index, signal) => {
        const asked = method.OPERATOR_DATACENTER_STATUS;
        const reply = await rpc.call(asked, requestOf(name, token, index), signal);
        // By this server's clock, so that the age of an old report is right.
        const status = {
          ...withSafeRemedies(reply.Status),
          Name: name,
          ReportedAt: timeText(clock.now()),
        };
        last.set(name, status);
        return { status, index: reply.Index };
      },
      compose: (parts) => federationStatus(sources, parts, last),
    };
  };
  return asking;
}
