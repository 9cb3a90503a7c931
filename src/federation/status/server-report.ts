/**
 * Builds the report of one server about its federation: its links, replication, gateways and
 * certificates. `federation status`, the health checks and the metrics are all made from it.
 */

import { MINUTE_MS, SECOND_MS } from '../../base/time.ts';
import type { CheckServiceNode } from '../../model/catalog/catalog.ts';
import type { TaggedServer } from '../../model/cluster/consul-tags.ts';
import type {
  CertificateStatus,
  CopyStatus,
  Finding,
  GatewayStatus,
  LinkStatus,
  ServerReport,
} from '../../model/federation/federation-status.ts';
import type { RpcMethod } from '../../rpc/method.ts';
import type { Obstacle } from '../../state/consensus.ts';
import { serviceDumpByKind } from '../../state/store/read/health.ts';
import { caRoots } from '../../state/store/read/small-tables.ts';
import type { TlsMaterial } from '../../wire/tls/configurator.ts';
import type { Clock } from '../../world/world.ts';
import { GATEWAY_KIND } from '../gateway-addresses.ts';
import { foldConflicts } from '../lineage/warnings.ts';
import { sameNameFault } from '../links/faults.ts';
import type { Link, LinksView } from '../links/view.ts';
import type { PathsView } from '../paths/view.ts';
import type { Decisions } from '../problems/decisions.ts';
import type { Fault } from '../problems/found.ts';
import { fault as faultOf } from '../problems/found.ts';
import type { PrimaryConflict } from '../replication/conflict.ts';
import type { CopyStatus as Copy } from '../replication/copies.ts';
import { certificateStatus, configuredLifetimes, meshLifetimes } from './certificates.ts';
import { type DecisionSources, heedFinding, readDecisions } from './decisions.ts';
import { finding, optionalTime, PASSING } from './findings.ts';
import { type GatewayDials, gatewayStatuses } from './gateways.ts';
import type { Contact, ProbedServer } from './server-probe.ts';
import { type SetupSources, withFittingRemedy } from './setups.ts';
import type { Warning, Warnings } from './warnings.ts';

/**
 * For this long, it is no fault that a new leader has not finished its first round of replication.
 */
const STARTING_MS = 10 * SECOND_MS;
const LAG_CRITICAL_MS = MINUTE_MS;

/** The views of a server that the status is read from. */
export interface StatusSources extends SetupSources, DecisionSources {
  readonly node: string;
  /** Whether this server renews its certificate. */
  readonly renews?: boolean;
  /** Without gateways and ACLs, datacenters that are each their own primary work, but share nothing. */
  readonly needsOnePrimary: boolean;
  readonly clock: Clock;
  readonly throughGateways: boolean;
  readonly dials: GatewayDials;
  readonly warnings: Pick<Warnings, 'of'>;
  /** Repeats a failed trial of the disk, so that `warnings` are current. Never rejects. */
  retryDisk?(): Promise<void> | undefined;
  leading(): boolean;
  /** Node name of the leader; `''` if there is none. */
  leader(): string;
  /** Why this server cannot use its vote; `undefined` if it can, or has none. */
  obstacle(): Obstacle | undefined;
  /** Why the store refuses writes while this server leads; `undefined` if it does not. */
  storeFault?(): Fault | undefined;
  links(): LinksView;
  paths?(): PathsView;
  copies(): readonly Copy[];
  /** The keys that other datacenters share with this one, by source. */
  sharedKeys?(): readonly CopyStatus[];
  conflicts(): readonly PrimaryConflict[];
  tls(): TlsMaterial;
  /** The servers in a gossip pool, except for those that have left. */
  servers(pool: 'lan' | 'wan'): readonly TaggedServer[];
  /** The voters of the raft group. One whose name is not known has its address as its name. */
  voters?(): readonly ProbedServer[];
  /** See `probeServer`. */
  probe?(server: ProbedServer, limitMs: number): Promise<Contact | undefined>;
  /** Whether the server has reported to this leader's autopilot that a recovery has superseded it. */
  isSuperseded?(node: string): boolean;
  /** Whether another server has said that this one was expelled. */
  isExpelled?(): boolean;
  /** Node IDs of the servers of this datacenter, by raft and by the LAN pool. */
  ownIds(): ReadonlySet<string>;
  /** `ip:port` of the same servers. */
  ownAddresses(): readonly string[];
  /** Whether the WAN pool may still show dead servers as alive that raft and the LAN pool have lost. */
  mayShowLost(): boolean;
  /**
   * The token with which other servers are asked for their status. Consul knows no diagnosis token, so the
   * replication token stands for it. Absent: the caller's own.
   */
  tokenForOthers?(token: string): string;
  /** Calls one server of this datacenter; fails without a call if it is too old to report. */
  callServer<Request, Reply>(
    node: string,
    method: RpcMethod<Request, Reply>,
    request: Request,
    signal?: AbortSignal,
  ): Promise<Reply>;
}

export function serverReport(sources: StatusSources): ServerReport {
  const Leading = sources.leading();
  const { conflicts, warnings } = foldConflicts(
    sources.primaryDatacenter,
    Leading ? sources.conflicts() : [],
    sources.warnings.of(Leading ? 'leader' : 'follower'),
  );
  const decided = readDecisions(sources);
  return {
    Node: sources.node,
    Leading,
    ClockMs: Math.floor(sources.clock.now()),
    Gateways: ownGateways(sources, decided),
    Links: linkStatuses(sources),
    Copies: [...copyStatuses(sources), ...(sources.sharedKeys?.() ?? [])],
    Certificates: allCertificates(sources),
    Findings: [
      ...(Leading ? [...disagreements(sources, conflicts), ...storeFindings(sources)] : []),
      ...voteFindings(sources),
    ].map((one) => withFittingRemedy(sources, heedFinding(one, decided))),
    Warnings: warnings.map((warning) =>
      heedFinding(warningFinding(sources.datacenter, warning), decided),
    ),
  };
}

export function warningFinding(datacenter: string, warning: Warning): Finding {
  const { kind: id, fields, cause, remedy, sinceMs } = warning;
  return finding('warning', { id, hop: 'upkeep', datacenter, fields, cause, remedy }, sinceMs);
}

export function localGateways({ store }: StatusSources): readonly CheckServiceNode[] {
  return serviceDumpByKind(store.view(), GATEWAY_KIND).result;
}

function ownGateways(sources: StatusSources, decided: Decisions): readonly GatewayStatus[] {
  const refusals = sources.leading() ? sources.dials.refusals : undefined;
  return gatewayStatuses(sources.datacenter, localGateways(sources), refusals).map((gateway) =>
    withFittingRemedy(sources, heedFinding(gateway, decided)),
  );
}

export function allCertificates(sources: StatusSources): readonly CertificateStatus[] {
  return [...ownCertificates(sources), ...(sources.leading() ? meshCertificates(sources) : [])];
}

export function ownCertificates(sources: StatusSources): readonly CertificateStatus[] {
  const nowMs = sources.clock.now();
  return configuredLifetimes(sources.tls()).map((life) => certificateStatus(life, sources, nowMs));
}

function meshCertificates(sources: StatusSources): readonly CertificateStatus[] {
  const { store, clock, datacenter, primaryDatacenter } = sources;
  const place = datacenter === primaryDatacenter ? 'primary' : 'secondary';
  return meshLifetimes(caRoots(store.view()).result, place).map((life) =>
    certificateStatus(life, sources, clock.now()),
  );
}

function linkStatuses(sources: StatusSources): readonly LinkStatus[] {
  const links = [...sources.links().values()];
  const paths = sources.paths?.().reports;
  return links
    .sort((a, b) => (a.datacenter < b.datacenter ? -1 : 1))
    .map((link) => ({
      To: link.datacenter,
      State: link.state,
      Node: sources.node,
      Server: link.server,
      Via: link.via,
      Way: paths?.get(link.datacenter)?.kind ?? '',
      Relays: paths?.get(link.datacenter)?.relays ?? [],
      RoundTripMs: link.roundTripMs === null ? null : Math.round(link.roundTripMs * 100) / 100,
      LastSuccess: optionalTime(link.lastSuccessMs),
      ...linkFinding(sources.datacenter, link),
    }));
}

export function linkFinding(from: string, link: Link): Finding {
  const { datacenter: to, state, fault, sinceMs } = link;
  if (state === 'up' || state === 'apart') return { ...PASSING, Since: optionalTime(sinceMs) };
  const found = fault ?? faultOf('link.connecting', { datacenter: from, from, to });
  return finding(state === 'down' ? 'critical' : 'warning', found, sinceMs);
}

function copyStatuses(sources: StatusSources): readonly CopyStatus[] {
  const primary = sources.links().get(sources.primaryDatacenter);
  const nowMs = sources.clock.now();
  return sources.copies().map((reported) => {
    const copy = primary?.state === 'down' ? behindSince(reported, primary, nowMs) : reported;
    return {
      Kind: copy.kind,
      State: copy.state,
      Index: copy.index,
      LagMs: copy.lagMs,
      LastSuccess: optionalTime(copy.lastSuccessMs),
      ...copyFinding(sources, copy, primary),
    };
  });
}

/**
 * Since when replicated data has been behind. The link is consulted too, because a blocking query
 * does not notice that its answer cannot arrive.
 */
function behindSince(copy: Copy, link: Link, nowMs: number): Copy {
  const lagMs = Math.max(copy.lagMs, Math.round(nowMs - link.sinceMs));
  return { ...copy, lagMs, state: copy.state === 'stopped' ? 'stopped' : 'failing' };
}

function copyFinding(sources: StatusSources, copy: Copy, link: Link | undefined): Finding {
  const { datacenter: from, primaryDatacenter: to } = sources;
  const { kind, state, lagMs, lastError } = copy;
  if (state === 'current' || (state === 'starting' && lagMs < STARTING_MS)) return PASSING;
  const stopped = state === 'stopped';
  const health = stopped || lagMs >= LAG_CRITICAL_MS ? 'critical' : 'warning';
  if (!stopped && link?.state === 'down') return { ...linkFinding(from, link), Health: health };
  const ends = { datacenter: from, source: to };
  return finding(
    health,
    copy.stop ?? faultOf('copy.failing', { ...ends, kinds: [kind], error: lastError }),
  );
}

function disagreements(
  sources: StatusSources,
  known: readonly PrimaryConflict[],
): readonly Finding[] {
  const { datacenter } = sources;
  const isGrave = ({ id }: PrimaryConflict): boolean =>
    id !== 'primary.two-primaries' || sources.needsOnePrimary;
  const conflicts = known.map((one) => finding(isGrave(one) ? 'critical' : 'warning', one));
  const ids = sources.ownIds();
  const strangers = sources
    .servers('wan')
    .filter((one) => one.datacenter === datacenter && one.status === 'alive' && !ids.has(one.id));
  if (strangers.length === 0 || sources.mayShowLost()) return conflicts;
  const fault = sameNameFault(datacenter, namesOf(sources.servers('lan')), namesOf(strangers));
  return [...conflicts, finding('critical', fault)];
}

function storeFindings(sources: StatusSources): readonly Finding[] {
  const fault = sources.storeFault?.();
  return fault === undefined ? [] : [finding('critical', fault)];
}

function voteFindings(sources: StatusSources): readonly Finding[] {
  const obstacle = sources.obstacle();
  if (obstacle === undefined) return [];
  const { node, datacenter } = sources;
  if (obstacle === 'superseded') {
    const isManaged = sources.renews;
    return [finding('critical', faultOf('server.superseded', { datacenter, node, isManaged }))];
  }
  return [finding('warning', faultOf(`server.${obstacle}`, { datacenter, node }))];
}

export function namesOf(servers: readonly TaggedServer[]): readonly string[] {
  return servers.map(({ shortName }) => shortName).sort();
}
