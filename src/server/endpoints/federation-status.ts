/** The methods of `src/rpc/methods/federation-status.ts` on a server. */

import { PERMISSION_DENIED } from '../../acl/errors.ts';
import { textOf } from '../../base/errors/text.ts';
import { MINUTE_MS, NS_PER_MS, SECOND_MS } from '../../base/time.ts';
import { sameNameFault, timeText } from '../../federation/links/faults.ts';
import { namesDigest, packed, unpacked } from '../../federation/status/brief.ts';
import { clockFindings } from '../../federation/status/clocks.ts';
import { datacenterStatus, federationStatus } from '../../federation/status/compose.ts';
import { faultStatus } from '../../federation/status/findings.ts';
import {
  FEW_PEERS,
  type GatheredPart,
  type Gathering,
  type Indexed,
  sharedGathering,
} from '../../federation/status/gather.ts';
import type { Contact } from '../../federation/status/server-probe.ts';
import {
  namesOf,
  ownCertificates,
  type StatusSources,
  serverReport,
} from '../../federation/status/server-report.ts';
import { listLocalServers } from '../../federation/status/servers.ts';
import { DCSpecificRequest } from '../../model/blocks.ts';
import {
  BriefRequest,
  type DatacenterStatus,
  type FederationStatus,
  type ServerReport,
  type StatusReply,
} from '../../model/federation/federation-status.ts';
import { isUnknownMethod, NO_LEADER } from '../../rpc/errors.ts';
import { RpcError, type RpcOrigin, type ServedMethod, serve } from '../../rpc/method.ts';
import * as method from '../../rpc/methods/federation-status.ts';
import { queryTimeMs } from '../../state/store/blocking-query.ts';
import type { Needs, ReadDeps } from './deps.ts';
import { queryMeta } from './read.ts';

const SERVER_LIMIT_MS = 1_000;
/** Each status waits this long for a host that is switched off. */
const PROBE_LIMIT_MS = 700;
/** Only a datacenter whose link has not noticed its silence yet takes this long. */
const DATACENTER_LIMIT_MS = 2_500;
/** The report of a server is made of views, which wake nobody. The others follow from such reports. */
const SERVER_LOOK_MS = 250;
const LOOK_MS = SECOND_MS;
/** While a client waits, the measurements of a large federation are at most this old. */
const BRIEF_WAIT_MS = MINUTE_MS;

type Waiting = Pick<DCSpecificRequest, 'Token' | 'MinQueryIndex' | 'MaxQueryTime'>;
type Asking<Part, Whole> = (token: string) => Omit<Gathering<Part, Whole>, 'clock'>;

type FederationStatusDeps = ReadDeps & Needs<'status' | 'rpc'>;

export function federationStatusEndpoints(deps: FederationStatusDeps): readonly ServedMethod[] {
  const { status: sources } = deps;
  if (sources === undefined) return [];
  const gathered = <Part, Whole>(how: Asking<Part, Whole>) => {
    const gather = sharedGathering((token) => ({ ...how(token), clock: deps.clock }));
    return async ({ Token, MinQueryIndex, MaxQueryTime }: Waiting, { signal }: RpcOrigin) => {
      const ms = queryTimeMs(MaxQueryTime / NS_PER_MS, deps);
      const { status, index } = await gather(Token, { index: MinQueryIndex, ms, signal });
      return { Status: status, ...queryMeta(deps, index) };
    };
  };
  const ofServer = gathered(askingNobody(() => serverReport(sources)));
  const ofOwn = gathered(askingNobody(() => ownStatus(sources)));
  const ofDatacenter = gathered(askingServers(deps, sources));
  return [
    // No peer is asked, so that all tokens can share the work.
    serve(method.OPERATOR_SERVER_REPORT, async (asked, origin) => {
      if (asked.MinQueryIndex === 0) await sources.retryDisk?.();
      return ofServer({ ...asked, Token: '' }, origin);
    }),
    serve(method.OPERATOR_OWN_STATUS, (asked, origin) => {
      if (origin.remote !== null) throw new RpcError(PERMISSION_DENIED);
      return ofOwn(asked, origin);
    }),
    serve(method.OPERATOR_DATACENTER_STATUS, ofDatacenter),
    serve(method.OPERATOR_BRIEF_STATUS, async (asked, origin) => {
      const reply = await ofDatacenter(asked, origin);
      return { ...reply, Status: packed(reply.Status, asked.Names) };
    }),
    serve(method.OPERATOR_FEDERATION_STATUS, gathered(askingDatacenters(deps, sources))),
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

function forOthers(sources: StatusSources, token: string): string {
  return sources.tokenForOthers?.(token) ?? token;
}

function indexed<Status>({ Status, Index }: StatusReply<Status>): Indexed<Status> {
  return { status: Status, index: Index };
}

function askingNobody<Whole>(compose: () => Whole): Asking<never, Whole> {
  const ask = (peer: string) => Promise.reject(new Error(`${peer} is no peer`));
  return () => ({ limitMs: 0, lookMs: SERVER_LOOK_MS, peers: () => [], ask, compose });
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
  { rpc, datacenter, clock }: FederationStatusDeps,
  sources: StatusSources,
): Asking<ServerReport, DatacenterStatus> {
  const fetchReport = async (node: string, request: DCSpecificRequest, signal: AbortSignal) => {
    const asked = method.OPERATOR_SERVER_REPORT;
    if (node === sources.node) return indexed(await rpc.call(asked, request, signal));
    const Token = forOthers(sources, request.Token);
    const reply = await sources.callServer(node, asked, { ...request, Token }, signal);
    return indexed(reply);
  };
  const servers = () => listLocalServers(sources).filter(({ status }) => status !== 'leaving');
  return (token) => {
    const contacts = new Map<string, Contact>();
    const ask = async (node: string, index: number, signal: AbortSignal) => {
      const server = servers().find((one) => one.node === node);
      try {
        if (node !== sources.node && server?.status !== 'alive') {
          throw new RpcError(`gossip does not list ${node} as alive`);
        }
        const report = await fetchReport(node, requestOf(datacenter, token, index), signal);
        const { ClockMs } = report.status;
        const clockOffsetMs = ClockMs === null ? null : ClockMs - clock.now();
        contacts.set(node, { isVerified: true, clockOffsetMs });
        return report;
      } catch (error) {
        // A blocking query is also aborted to begin it again, which says nothing of the server.
        if (signal.aborted && index > 0) throw error;
        const isWorthProbing = server && !signal.aborted && !isUnknownMethod(textOf(error));
        const contact = isWorthProbing && (await sources.probe?.(server, PROBE_LIMIT_MS));
        if (contact) contacts.set(node, contact);
        else contacts.delete(node);
        throw error;
      }
    };
    return {
      limitMs: SERVER_LIMIT_MS,
      lookMs: LOOK_MS,
      peers: () => [...new Set([sources.node, ...servers().map(({ node }) => node)])],
      ask,
      compose: (parts) => datacenterStatus(sources, parts, contacts),
    };
  };
}

function askingDatacenters(
  { rpc, datacenter, clock }: FederationStatusDeps,
  sources: StatusSources,
) {
  const last = new Map<string, DatacenterStatus>();
  const peers = (): readonly string[] => [datacenter, ...sources.links().keys()];
  const reportOf = async (request: DCSpecificRequest, signal: AbortSignal) => {
    const names = peers();
    if (names.length > FEW_PEERS && request.Datacenter !== datacenter) {
      const more = { Names: namesDigest(names), MaxQueryTime: BRIEF_WAIT_MS * NS_PER_MS };
      const { Datacenter, Token, MinQueryIndex, AllowStale } = request;
      const brief = BriefRequest.of({ Datacenter, Token, MinQueryIndex, AllowStale, ...more });
      const reply = await rpc.call(method.OPERATOR_BRIEF_STATUS, brief, signal);
      return { ...reply, Status: unpacked(reply.Status ?? new Uint8Array(0), names) };
    }
    return rpc.call(method.OPERATOR_DATACENTER_STATUS, request, signal);
  };
  const asking: Asking<DatacenterStatus, FederationStatus> = (token) => {
    for (const name of last.keys()) if (!sources.links().has(name)) last.delete(name);
    return {
      limitMs: DATACENTER_LIMIT_MS,
      lookMs: LOOK_MS,
      peers,
      ask: async (name, index, signal) => {
        const reply = await reportOf(
          requestOf(name, name === datacenter ? token : forOthers(sources, token), index),
          signal,
        );
        const report = reply.Status;
        const status = {
          ...report,
          Name: name,
          Findings: [...clockFindings(sources, name, report), ...report.Findings],
          // By this server's clock, so that the age of an old report is right.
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
