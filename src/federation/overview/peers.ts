/** Makes the rows of the overview for the peers and untrusted sites of this datacenter, and finds their problems. */

import { SECOND_MS } from '../../base/time.ts';
import { HEALTH_CRITICAL } from '../../model/catalog/health-check.ts';
import { OLDEST_RELEASE } from '../../model/cluster/protocol.ts';
import { type NamedProblem, Site, type Tally } from '../../model/federation/overview.ts';
import { PLACE_KINDS } from '../../model/federation/place-kinds.ts';
import type { LinkDetails } from '../../model/federation/site.ts';
import { isLive, PEERING_STATE, type Peering } from '../../model/peering/peering.ts';
import { catalogReader } from '../../state/store/peer-catalog.ts';
import { serviceDump } from '../../state/store/read/health.ts';
import { peerings } from '../../state/store/read/peering.ts';
import type { StoreReader } from '../../state/store/view.ts';
import type { Steps } from '../../world/turns.ts';
import type { Decisions } from '../problems/decisions.ts';
import { fieldOf } from '../problems/declaration.ts';
import { type Found, found, heed } from '../problems/found.ts';
import { hasTrait } from '../problems/table.ts';
import { firstFew, listed } from '../problems/words.ts';
import { claimedProblems } from '../sites/claims.ts';
import { createPortsJudge, type PortsVerdict } from '../sites/fleet.ts';
import { outsideKind } from '../sites/places.ts';
import { findOtherHub, hubIn, isLinked, isOfHubsFederation, siteNamed } from '../sites/records.ts';
import { findTunnelFailure } from '../sites/tunnels/stored.ts';
import { readLineTimes, type SiteLinkEnd, type SiteLinksView } from '../sites/view.ts';
import type { ReadDecisions } from '../status/decisions.ts';
import { optionalTime } from '../status/findings.ts';
import type { Warning } from '../status/warnings.ts';
import { keyOf, namedProblem } from './problems.ts';
import { isBeforeOldest } from './releases.ts';

/** A site that has just connected may report before its lists of ports arrive, and corrects that within this time. */
const FIRST_LIST_MS = 90 * SECOND_MS;
/** After an outage of its line, a site has its link first, and its tunnels within this time. */
const FIRST_TUNNEL_MS = 20 * SECOND_MS;
/** The two ends of a new link have exchanged their reports within this time, also on a slow line. */
const FIRST_REPORTS_MS = 45 * SECOND_MS;

/** What the leader knows of the stream with a peer. Times are Unix milliseconds. */
export interface PeerStream {
  readonly isConnected: boolean;
  readonly sinceMs: number;
  readonly fault: Found | null;
  readonly facts: { readonly lastReceiveMs: number | null; readonly problem: Found | null };
}

export interface PeerSources {
  readonly datacenter: string;
  readonly reader: StoreReader;
  /** Links end at the leader, so another server does not know whether a site or hub is online. */
  readonly isFollower?: boolean;
  /** By the ID of the peering; empty on a follower. */
  readonly streams: ReadonlyMap<string, PeerStream>;
  /** The leader's warnings, among them what is wrong with each site; empty on a follower. */
  readonly warnings: readonly Warning[];
  /** With what each site has reported; empty on a follower. */
  readonly links: SiteLinksView;
  readonly decided: ReadDecisions;
  readonly nowMs: number;
}

export interface PeerRow {
  readonly row: Site;
  readonly problems: readonly NamedProblem[];
}

export function* peerRows(sources: PeerSources): Steps<readonly PeerRow[]> {
  const rows: PeerRow[] = [];
  const judgePorts = createPortsJudge(sources.reader);
  for (const peering of peerings(sources.reader).result) {
    // A site has its row in the report of its own hub.
    if (findOtherHub(sources.reader, sources.datacenter, peering.Name) !== undefined) continue;
    // A peering that the peer has ended stays until an operator deletes it.
    if (isLive(peering) || peering.State === PEERING_STATE.TERMINATED) {
      const ports = judgePorts(peering.Name, sources.links.get(peering.Name));
      rows.push(yield* peerRow(sources, peering, ports));
    }
  }
  return rows;
}

function* peerRow(sources: PeerSources, peering: Peering, ports: PortsVerdict): Steps<PeerRow> {
  const { datacenter, reader, streams, warnings } = sources;
  const { Name } = peering;
  const stream = streams.get(peering.ID);
  const { Services, down } = yield* importedServices(catalogReader(reader, Name));
  const problem = (one: Found, more: { since?: string; health?: string } = {}) =>
    namedProblem(one, { ...more, site: Name, key: keyOf(one.id, datacenter, Name) });
  const isSite = isLinked(peering) && siteNamed(reader, Name) !== undefined;
  const link = sources.links.get(Name);
  const isSuspended = sources.decided.hasSuspension(Name);
  const common = {
    Name,
    Kind: PLACE_KINDS[
      (isOfHubsFederation(peering) ? 'hub' : outsideKind(reader, Name)) ??
        (isSite ? 'site' : 'peer')
    ].word,
    PeerOf: datacenter,
    Ports: ports.state,
    Line: readLineTimes(link, sources.nowMs),
    Suspended: isSuspended,
  };
  if (stream?.isConnected !== true) {
    const sinceMs = link?.isOnline === false ? link.sinceMs : stream?.sinceMs;
    const lost =
      isLinked(peering) && !sources.isFollower
        ? problem(lostLink(Name, isSite, stream), { since: optionalTime(sinceMs) })
        : stream?.fault && peering.State !== PEERING_STATE.TERMINATED
          ? problem(stream.fault, { since: optionalTime(stream.sinceMs), health: 'critical' })
          : problem(absentPeer(datacenter, peering));
    const LastSeen = optionalTime(stream?.facts.lastReceiveMs);
    const row = Site.of({
      ...common,
      State: lost.Problem.Health === 'unknown' ? 'unknown' : 'offline',
      Since: lost.Problem.Since,
      Report: Services.Total > 0 || LastSeen !== '' ? 'old' : 'missing',
      LastSeen,
      Services: Services.Total > 0 ? Services : null,
    });
    return { row, problems: [lost] };
  }
  const problems = warnings
    .filter(({ peer, kind }) => isSite && peer === Name && kind !== 'site.unhealthy')
    .map(({ kind, sinceMs, ...said }) =>
      problem({ ...said, id: kind }, { since: optionalTime(sinceMs) }),
    );
  const told = sources.links.get(Name)?.told;
  if (isSite && told) {
    const isNew = sources.nowMs - stream.sinceMs < FIRST_LIST_MS;
    const Details = told.Details && sift(told.Details, sources.decided, isNew ? ports.groups : []);
    problems.push(...claimedProblems(datacenter, Name, { ...told, Details }));
  }
  if (ports.state === 'different' && !ports.isExplained) {
    problems.push(
      problem(
        found('site.ports', {
          peer: Name,
          groups: listed(ports.groups),
          isFollowing: ports.isFollowing,
        }),
      ),
    );
  }
  if (link && isTooOld(link, isSite, sources.nowMs)) {
    const kind = isSite ? 'site.too-old' : 'site.hub-too-old';
    problems.push(problem(found(kind, { peer: Name, oldest: OLDEST_RELEASE })));
  }
  const hasSettled = sources.nowMs - stream.sinceMs >= FIRST_TUNNEL_MS;
  const error = hasSettled && hubIn(reader)?.name === Name ? findTunnelFailure(reader) : undefined;
  if (error !== undefined)
    problems.push(problem(found('site.no-tunnel', { datacenter, peer: Name, error })));
  const { problem: fault } = stream.facts;
  if (fault !== null) problems.push(problem(fault));
  if (down.length > 0) {
    const fields = { peer: Name, services: firstFew(down), total: down.length, isSite };
    problems.push(problem(found('peering.service-failing', fields)));
  }
  const { Backup = null, Releases = [] } = (isSite && told?.Details?.Summary) || {};
  const columns = { Services, Backup, Releases };
  const State = isSuspended ? 'suspended' : 'online';
  return { row: Site.of({ ...common, State, Report: 'current', ...columns }), problems };
}

/**
 * Whether the other end of a link runs a release before the oldest supported one. Those send no
 * protocol number, but neither does the oldest supported one. So a site is judged by the releases that it
 * reports, and either end by whether the exchange of reports that follows the handshake has completed.
 */
function isTooOld(
  { link, told, isOnline, sinceMs }: SiteLinkEnd,
  isSite: boolean,
  nowMs: number,
): boolean {
  const summary = told?.Details?.Summary;
  if (summary) return summary.Releases.some(({ Release }) => isBeforeOldest(Release));
  const isIncomplete = isSite ? told !== null : told === null;
  return isOnline && link?.protocol === 1 && isIncomplete && nowMs - sinceMs >= FIRST_REPORTS_MS;
}

/**
 * Drops the claims of a site about which its hub knows better: the calls that a suspension has ended, and
 * that it lacks the lists of the `awaited` groups, which are on their way.
 */
function sift(details: LinkDetails, decided: Decisions, awaited: readonly string[]): LinkDetails {
  const Problems = details.Problems.filter(({ Kind: id, Fields }) => {
    const claim = { id, fields: Fields ?? {} };
    const isAwaited = awaited.some((group) => fieldOf(claim, 'what') === `follow ${group}`);
    return !isAwaited && !hasTrait(heed(claim, decided)?.id ?? id, 'ordered');
  });
  return { ...details, Problems };
}

/** A site is expected to be off at times, so this is only a warning. */
function lostLink(peer: string, isSite: boolean, stream: PeerStream | undefined): Found {
  const ofStream = stream?.fault?.id === 'peering.link-down' ? undefined : stream?.fault;
  return ofStream ?? found(isSite ? 'site.offline' : 'site.link-down', { peer });
}

function absentPeer(datacenter: string, { Name: peer, State }: Peering): Found {
  const kind = State === PEERING_STATE.TERMINATED ? 'peering.ended' : 'peering.unseen';
  return found(kind, { datacenter, peer });
}

/** `down` has the services without a healthy instance. */
function* importedServices(
  imports: StoreReader,
): Steps<{ readonly Services: Tally; readonly down: readonly string[] }> {
  const [all, failing, well] = [new Set<string>(), new Set<string>(), new Set<string>()];
  for (const { Service, Checks } of serviceDump(imports).result) {
    yield;
    if (!Service || Service.Kind === 'connect-proxy') continue;
    all.add(Service.Service);
    const isOut = Checks?.some(({ Status }) => Status === HEALTH_CRITICAL);
    (isOut ? failing : well).add(Service.Service);
  }
  const down = [...failing].filter((name) => !well.has(name));
  return { Services: { Total: all.size, Failing: failing.size, Unknown: 0 }, down };
}
