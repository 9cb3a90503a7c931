/**
 * Builds the answer of `federation status`. It merges the reports of a datacenter's servers into
 * the status of that datacenter, and those into the status of the federation.
 */

import { namesUnknownToken, PERMISSION_DENIED } from '../../acl/errors.ts';
import { inSentence, mobius } from '../../base/shell/command.ts';
import { counted } from '../../base/text/counted.ts';
import { HEALTH_WARNING } from '../../model/catalog/health-check.ts';
import type { TaggedServer } from '../../model/cluster/consul-tags.ts';
import {
  DatacenterStatus,
  type FederationStatus,
  type Finding,
  type LinkStatus,
  type ServerReport,
  ServerStatus,
} from '../../model/federation/federation-status.ts';
import { isUnknownMethod } from '../../rpc/errors.ts';
import { federationState } from '../../state/store/read/small-tables.ts';
import { timeText } from '../links/faults.ts';
import type { Link } from '../links/view.ts';
import { digestProblem } from '../problems/duplicates.ts';
import { fault } from '../problems/found.ts';
import { hubIn, sitesIn } from '../sites/records.ts';
import { finding, severity, withoutExplained, worstFirst } from './findings.ts';
import { gatewayStatuses } from './gateways.ts';
import type { Gathered } from './gather.ts';
import { linkFinding, type StatusSources } from './server-report.ts';
import {
  type Contacts,
  describeServer,
  explainMissingLeader,
  judgeServer,
  listLocalServers,
} from './servers.ts';
import { withFittingRemedy } from './setups.ts';

export function datacenterStatus(
  sources: StatusSources,
  parts: Gathered<ServerReport>,
  contacts: Contacts = new Map(),
): DatacenterStatus {
  const { datacenter, node } = sources;
  const reports = [...parts.values()]
    .flatMap((part) => ('status' in part ? [part.status] : []))
    .sort((a, b) => Number(b.Leading) - Number(a.Leading) || (a.Node < b.Node ? -1 : 1));
  const [first] = reports;
  const Servers = listLocalServers(sources).map((server) => describeServer(server, contacts));
  const errorOf = ({ Node }: ServerStatus): string | undefined => {
    const part = parts.get(Node);
    return part !== undefined && 'error' in part ? part.error : undefined;
  };
  const Leader = first?.Leading ? first.Node : sources.leader();
  return {
    Name: sources.datacenter,
    Report: 'current',
    ReportedAt: timeText(sources.clock.now()),
    Leader,
    Servers,
    Gateways: first?.Gateways ?? [],
    Links: joinedLinks(reports.flatMap(({ Links }) => Links)),
    Copies: first?.Copies ?? [],
    Certificates: reports.flatMap(({ Certificates }) => Certificates),
    Findings: sources.isExpelled?.()
      ? [finding('critical', fault('node.expelled', { datacenter, node }))]
      : [
          ...(Leader === ''
            ? [finding('critical', explainMissingLeader(datacenter, Servers))]
            : []),
          ...reports.flatMap(({ Findings }) => Findings),
          ...Servers.flatMap((server) => judgeServer(sources, server, errorOf(server))),
        ],
    Warnings: worstFirst(reports.flatMap(({ Warnings }) => Warnings)),
  };
}

function serverStatuses(servers: readonly TaggedServer[]): readonly ServerStatus[] {
  return servers
    .map(({ shortName, status }) => ServerStatus.of({ Node: shortName, Status: status }))
    .sort((a, b) => (a.Node < b.Node ? -1 : 1));
}

/**
 * For each other datacenter, takes the worst link of all servers. The link counts as down only if
 * it is down for all of them.
 */
function joinedLinks(all: readonly LinkStatus[]): readonly LinkStatus[] {
  const byTarget = new Map<string, LinkStatus>();
  const working = new Set(all.filter(({ State }) => State === 'up').map(({ To }) => To));
  for (const link of all) {
    const known = byTarget.get(link.To);
    if (known === undefined || severity(link) > severity(known)) byTarget.set(link.To, link);
  }
  return [...byTarget.values()].map((link) =>
    link.State === 'down' && working.has(link.To) ? downAtOneServer(link) : link,
  );
}

function downAtOneServer(link: LinkStatus): LinkStatus {
  const { Node, To, Fault } = link;
  const Cause = `The server ${Node} does not reach ${To}, but other servers do. ${Fault?.Cause}`;
  return {
    ...link,
    State: 'degraded',
    Health: HEALTH_WARNING,
    Fault: Fault && { ...Fault, Cause },
  };
}

/**
 * Builds the status of the federation. `last` has the latest report of each datacenter, whichever
 * request has fetched it.
 */
export function federationStatus(
  sources: StatusSources,
  parts: Gathered<DatacenterStatus>,
  last: ReadonlyMap<string, DatacenterStatus>,
): FederationStatus {
  const { datacenter, primaryDatacenter, clock } = sources;
  const rank = (name: string): string => `${name === primaryDatacenter ? 0 : 1}${name}`;
  const Datacenters = [datacenter, ...sources.links().keys()]
    .sort((a, b) => (rank(a) < rank(b) ? -1 : 1))
    .map((name) => knownStatus(sources, name, parts, last));
  const current = Datacenters.filter(({ Report }) => Report === 'current');
  // The findings are listed in the order in which one fault leads to the next, so that causes come
  // first.
  const all = worstFirst([
    ...current.flatMap(({ Gateways }) => Gateways),
    ...current.flatMap(({ Certificates }) => Certificates.filter(isInvalid)),
    ...current.flatMap(({ Findings }) => Findings),
    ...current.flatMap(({ Links }) => Links),
    ...Datacenters.flatMap(({ Report, Findings }) => (Report === 'current' ? [] : Findings)),
    ...current.flatMap(({ Copies, Certificates }) => [...Copies, ...Certificates]),
  ]);
  const Findings = withoutExplained(all);
  return {
    Healthy: Findings.length === 0,
    Summary: Findings[0]?.Fault?.Cause ?? allWell(sources, Datacenters),
    Datacenter: datacenter,
    Time: timeText(clock.now()),
    Primary: primaryDatacenter,
    Findings,
    Warnings: worstFirst(current.flatMap(({ Warnings }) => Warnings)).map(addDigest),
    Datacenters,
  };
}

function addDigest(warning: Finding): Finding {
  const { Fault } = warning;
  return {
    ...warning,
    Fault: Fault && { ...Fault, Digest: digestProblem({ Kind: Fault.ID, ...Fault }) },
  };
}

function isInvalid({ Fault }: Finding): boolean {
  return Fault !== null && Fault.ID !== 'certificate.expiring';
}

/** The links to untrusted sites have warnings, but no findings, so this says nothing of their state. */
function aloneText({ store }: StatusSources): string {
  const [hub, { length }] = [hubIn(store.view()), sitesIn(store.view())];
  const sites = inSentence(mobius('federation sites'));
  if (hub !== null)
    return `1 datacenter, an untrusted site of ${hub.name}. ${sites} shows its link.`;
  if (length === 0) return '1 datacenter, not federated with any other.';
  return `1 datacenter, the hub of ${counted(length, 'untrusted site')}. ${sites} shows the links.`;
}

function allWell(sources: StatusSources, datacenters: readonly DatacenterStatus[]): string {
  const count = datacenters.length;
  if (count === 1) return aloneText(sources);
  const silent = datacenters
    .filter(({ Report }) => Report !== 'current' && Report !== 'apart')
    .map(({ Name }) => Name);
  const hasApart = datacenters.some(({ Links }) => Links.some(({ State }) => State === 'apart'));
  if (silent.length === 0 && hasApart)
    return `${count} datacenters, connected as their shape says.`;
  if (silent.length === 0) return `${count} datacenters, all reach each other.`;
  return `${count} datacenters, all can be reached. The links from ${silent.join(', ')} are not reported.`;
}

function knownStatus(
  sources: StatusSources,
  name: string,
  parts: Gathered<DatacenterStatus>,
  last: ReadonlyMap<string, DatacenterStatus>,
): DatacenterStatus {
  const part = parts.get(name) ?? { error: 'it was not asked yet' };
  const link = sources.links().get(name);
  if (link?.state === 'apart') return seenFromHere(sources, name, 'apart');
  const down = link?.state === 'down';
  if (!down && 'status' in part) return part.status;
  const error = 'error' in part ? part.error : '';
  if (!down && isUnknownMethod(error)) return seenFromHere(sources, name, 'unsupported');
  const cut = link !== undefined && (down || link.state === 'unknown');
  const Findings = [cut ? cutFinding(sources, link, parts) : noReport(sources, name, error)];
  // A token that the datacenter refuses does not get the report that another token has fetched.
  const old = cut ? last.get(name) : undefined;
  if (old !== undefined) return { ...old, Report: 'old', Findings };
  return { ...seenFromHere(sources, name, 'missing'), Findings };
}

/** The link of this server is down. It is only a warning if other local servers have a link. */
function cutFinding(
  sources: StatusSources,
  link: Link,
  parts: Gathered<DatacenterStatus>,
): Finding {
  const own = parts.get(sources.datacenter);
  const links = own !== undefined && 'status' in own ? own.status.Links : [];
  const joined = links.find(({ To }) => To === link.datacenter);
  if (joined?.State !== 'degraded' || link.state !== 'down')
    return linkFinding(sources.datacenter, link);
  return { Health: joined.Health, Since: joined.Since, Fault: joined.Fault };
}

function noReport({ datacenter: from }: StatusSources, datacenter: string, error: string): Finding {
  const token = error.includes(PERMISSION_DENIED)
    ? 'weak'
    : namesUnknownToken(error)
      ? 'unknown'
      : 'fine';
  return finding('warning', fault('report.missing', { datacenter, from, error, token }));
}

function seenFromHere(sources: StatusSources, Name: string, Report: string): DatacenterStatus {
  const gateways = federationState(sources.store.view(), Name).result?.MeshGateways ?? [];
  const Gateways = gatewayStatuses(Name, gateways).map((one) => withFittingRemedy(sources, one));
  const servers = sources.servers('wan').filter(({ datacenter }) => datacenter === Name);
  const Findings = worstFirst(Gateways);
  return DatacenterStatus.of({
    Name,
    Report,
    Servers: serverStatuses(servers),
    Gateways,
    Findings,
  });
}
