/**
 * Gives each declared call its one health, without waiting for a caller: the port listens, the call is
 * allowed, a path leads there, and an instance is healthy. `status`, `reach`, `troubleshoot call`,
 * the metrics, the page and the warning after a write all show this result.
 */

import type { DeclaredCall } from '../../model/catalog/own-sidecar.ts';
import { ChainError } from '../../model/discovery-chain/chain-error.ts';
import { DiscoveryChainRequest } from '../../model/discovery-chain/discovery-chain.ts';
import { isHttpLike } from '../../model/discovery-chain/protocol.ts';
import type { CallHealth, NamedProblem } from '../../model/federation/overview.ts';
import type { LinkCall } from '../../model/federation/site.ts';
import { callerOf, callerText } from '../../model/intention/caller.ts';
import { intentionFor } from '../../model/intention/enforced.ts';
import { isLive } from '../../model/peering/peering.ts';
import { catalogReader } from '../../state/store/peer-catalog.ts';
import { discoveryChain, protocolOfService } from '../../state/store/read/discovery-chain.ts';
import { consumersOf, meshExports } from '../../state/store/read/exports.ts';
import { serviceInstances } from '../../state/store/read/health.ts';
import { matchingIntentions } from '../../state/store/read/intentions.ts';
import { peeringByName } from '../../state/store/read/peering.ts';
import type { StoreReader } from '../../state/store/view.ts';
import type { Steps } from '../../world/turns.ts';
import type { LinksView } from '../links/view.ts';
import type { Decisions } from '../problems/decisions.ts';
import { fieldOf } from '../problems/declaration.ts';
import { type Found, found } from '../problems/found.ts';
import { failingKey } from '../problems/kinds/calls.ts';
import { firstFew } from '../problems/words.ts';
import { findCallRefusal, incomingCalls, qualifyService, registeredName } from '../sites/calls.ts';
import { claimedProblems } from '../sites/claims.ts';
import { listExpectedSites } from '../sites/expected.ts';
import { hubIn, isLinked } from '../sites/records.ts';
import type { SiteLinksView } from '../sites/view.ts';
import { type CallSources, denied, isDenied } from './calls.ts';
import { addTo } from './checks.ts';
import type { PortOfNode } from './closed-ports.ts';
import { hasHealthy, type Presence, type Target } from './instances.ts';
import { heedProblem, keyOf, namedProblem } from './problems.ts';

export interface HealthSources extends CallSources {
  readonly links: LinksView;
  readonly siteLinks: SiteLinksView;
  readonly decided: Decisions;
  /** Whether the stream with this peering is known to be lost. */
  isLost(peeringId: string): boolean;
  readonly ports: readonly PortOfNode[];
  /** Set if reports of closed ports were dropped, so that any port may be among them. */
  readonly lacksPorts?: boolean;
  /** Of a service in another datacenter. The caller notes what was asked for. */
  presence(target: Target): Presence;
  /** Puts those first that had an instance lately, so that the others need not be asked. */
  likelyFirst(targets: readonly Target[]): readonly Target[];
}

export interface JudgedCall extends Pick<CallHealth, 'Source' | 'Service' | 'Place'> {
  readonly PeerDecides?: boolean;
  /** Set if this is the verdict on a call that ports of this datacenter make. */
  readonly declared?: DeclaredCall;
  readonly problem: NamedProblem | undefined;
  /** Set if the problem is in the row of the site that has reported it. */
  readonly isClaimed?: boolean;
}

/** One instance group that a call may go to. With `peer`, `datacenter` does not matter. */
interface Destination extends Target {
  readonly peer: string;
}

export function* judgedCalls(
  sources: HealthSources,
  declared: readonly DeclaredCall[],
): Steps<readonly JudgedCall[]> {
  const all = sources.ports.map((port) => closedPort(sources, port));
  for (const call of declared) {
    const PeerDecides = call.isPeer && !isLinked(peeringByName(sources.reader, call.place));
    const ends = { Source: call.source, Service: call.service, Place: call.place, PeerDecides };
    const problem = problemOf(sources, call);
    const claim = problem === undefined && call.isPeer ? refusalOfSite(sources, call) : undefined;
    all.push({
      ...ends,
      declared: call,
      problem: problem ?? claim,
      isClaimed: claim !== undefined,
    });
    yield;
  }
  return [...all, ...(yield* fromLinks(sources))].map((one) =>
    one.problem ? { ...one, problem: heedProblem(one.problem, sources.decided) } : one,
  );
}

function closedPort({ datacenter }: HealthSources, closed: PortOfNode): JudgedCall {
  const { Source, Service, Place, Port: port, IsTaken, LacksAddress, node } = closed;
  const lacks = LacksAddress ? 'address' : IsTaken ? 'port' : 'certificate';
  const call = { datacenter, source: Source, service: Service, place: Place };
  const one = found('calls.port', { ...call, node, port, lacks });
  return {
    Source,
    Service,
    Place,
    problem: namedProblem(one, { key: keyOf(one.id, datacenter, `${node}:${port}`) }),
  };
}

function problemOf(sources: HealthSources, call: DeclaredCall): NamedProblem | undefined {
  const { source, service, place } = call;
  const keyed = (one: Found | undefined) =>
    one &&
    namedProblem(one, { key: `${one.id}:${source}:${service}@${place || sources.datacenter}` });
  const blocked = place === '' ? undefined : wayTo(sources, call);
  if (blocked)
    return keyed(found('calls.no-way', { datacenter: sources.datacenter, ...call, why: blocked }));
  const destinations = destinationsOf(sources, call);
  const [first] = destinations;
  const pair = first?.peer === '' && {
    source,
    destination: registeredName(sources.reader, first.service),
  };
  if (pair && isDenied(sources, pair)) return denied(sources, pair);
  return keyed(
    lackOf(sources, call, destinations) ?? refusalOfHub(sources, call) ?? unseenPort(sources, call),
  );
}

function unseenPort({ datacenter, lacksPorts }: HealthSources, call: DeclaredCall) {
  const error = 'the report of its port may have been dropped';
  return lacksPorts ? found('calls.unchecked', { datacenter, ...call, error }) : undefined;
}

/** Why nothing leads to the place that a call names; `undefined` if something does. */
function wayTo(
  { reader, datacenter, links, isLost, nowMs }: HealthSources,
  { place, isPeer }: DeclaredCall,
) {
  if (isPeer) {
    const peering = peeringByName(reader, place);
    if (peering === undefined || !isLive(peering)) {
      return listExpectedSites(reader, nowMs).includes(place) ? 'expected' : 'unknown';
    }
    // Calls to a cluster peer do not use its stream.
    return isLinked(peering) && isLost(peering.ID) ? 'offline' : undefined;
  }
  const state = place === datacenter ? 'up' : links.get(place)?.state;
  if (state === undefined) return 'unknown';
  return state === 'apart' ? state : state === 'down' ? 'offline' : undefined;
}

/** Where config entries may send the call. One to the nearest datacenter tries the local one first. */
function destinationsOf(
  sources: HealthSources,
  { service, place, isPeer }: DeclaredCall,
): readonly Destination[] {
  const { reader, datacenter: own, links } = sources;
  if (isPeer) return [{ service, datacenter: '', peer: place }];
  const inDatacenter = (datacenter: string): readonly Destination[] => {
    const request = DiscoveryChainRequest.of({ Name: service, EvaluateInDatacenter: datacenter });
    try {
      const { Nodes, StartNode, Targets } = discoveryChain(reader, request, own).result;
      const main = Nodes?.[StartNode]?.Resolver?.Target;
      return Object.values(Targets ?? {})
        .sort((a, b) => Number(b.ID === main) - Number(a.ID === main))
        .map(({ Service, Datacenter, Peer }) => ({
          service: Service,
          datacenter: Datacenter,
          peer: Peer,
        }));
    } catch (error) {
      if (!(error instanceof ChainError)) throw error;
      return [{ service, datacenter, peer: '' }];
    }
  };
  if (place !== '') return inDatacenter(place);
  const here = inDatacenter(own);
  // Entries are the same everywhere, so what stays in this datacenter stays in each other one too.
  const local = here.filter(({ datacenter, peer }) => datacenter === own && peer === '');
  return [
    ...here,
    ...[...links.keys()].flatMap((datacenter) => local.map((one) => ({ ...one, datacenter }))),
  ];
}

export function hasInstance(reader: StoreReader, service: string): boolean {
  return hasHealthy(serviceInstances(reader, { service, connect: true }).result);
}

/** What a peer exports as the sidecar is its gateway, which stays healthy when the service fails. */
function hasImported(imports: StoreReader, service: string): boolean {
  const own = [...serviceInstances(imports, { service, connect: false }).result];
  return hasInstance(imports, service) && (own.length === 0 || hasHealthy(own));
}

function lackOf(
  sources: HealthSources,
  call: DeclaredCall,
  all: readonly Destination[],
): Found | undefined {
  const { reader, datacenter, links } = sources;
  const isNear = (one: Destination): boolean => one.peer !== '' || one.datacenter === datacenter;
  const isServed = all
    .filter(isNear)
    .some(({ service, peer }) =>
      peer === ''
        ? hasInstance(reader, service)
        : hasImported(catalogReader(reader, peer), service),
    );
  if (isServed) return undefined;
  const isReached = ({ datacenter: name }: Destination): boolean =>
    !['down', 'apart'].includes(links.get(name)?.state ?? 'down');
  let error: string | undefined;
  for (const target of sources.likelyFirst(all.filter((one) => !isNear(one) && isReached(one)))) {
    const presence = sources.presence(target);
    if (presence === true) return undefined;
    if (presence !== false) error ??= presence.error;
  }
  const fields = { datacenter, ...call };
  const names = new Set(all.filter((one) => !isNear(one)).map((one) => one.datacenter));
  const unreached = [...names].filter((name) => links.get(name)?.state === 'down');
  return error === undefined
    ? found('calls.no-instance', { ...fields, unreached })
    : found('calls.unchecked', { ...fields, error });
}

/** At a site: what its hub has said of the call, or has passed on from the called site. */
function refusalOfHub(
  { reader, datacenter, siteLinks }: HealthSources,
  call: DeclaredCall,
): Found | undefined {
  const hub = hubIn(reader)?.name;
  if (!call.isPeer || hub === undefined) return undefined;
  const service = call.place === hub ? call.service : qualifyService(call.service, call.place);
  const said = siteLinks
    .get(hub)
    ?.told?.Details?.Calls.find(
      ({ Source, Service, Refusal }) =>
        Refusal !== '' && Source === call.source && Service === service,
    );
  const why = said?.Refusal === 'protocol' ? 'protocol' : 'intention';
  return said && found('calls.refused', { datacenter, ...call, why });
}

/** At a hub: what the site has reported of the call. */
function refusalOfSite(
  { datacenter, siteLinks }: HealthSources,
  call: DeclaredCall,
): NamedProblem | undefined {
  const told = siteLinks.get(call.place)?.told;
  return (told ? claimedProblems(datacenter, call.place, told) : []).find(
    ({ Problem: { Kind, Fields } }) => {
      const field = (name: string): string => fieldOf({ fields: Fields ?? {} }, name);
      const isOfCaller = field('caller') === call.source && field('peer') === datacenter;
      return field('service') === call.service && (Kind === 'calls.protocol' || isOfCaller);
    },
  );
}

/**
 * A call through a link to a service that runs here, but is not exported. The status has that from the
 * report of the caller's end. This is for the warning after a write, which cannot wait for that report.
 */
function judgeUnexported(
  reader: StoreReader,
  datacenter: string,
  { Source: source, Service: service, Peer }: LinkCall,
): readonly JudgedCall[] {
  if (consumersOf(reader, service).has(Peer) || !hasInstance(reader, service)) return [];
  const Source = callerText({ Name: source, Peer });
  const fields = { datacenter: Peer, source, service, place: datacenter, isPeer: true };
  const key = `calls.no-instance:${Source}:${service}`;
  const problem = namedProblem(found('calls.no-instance', fields), { key });
  return [{ Source, Service: service, Place: datacenter, problem, isClaimed: true }];
}

/** The calls that come through the links of sites, and that this datacenter would refuse. */
function* fromLinks({
  reader,
  datacenter,
  siteLinks,
  byDefault,
}: HealthSources): Steps<readonly JudgedCall[]> {
  const all: JudgedCall[] = [];
  for (const call of incomingCalls(reader, siteLinks, datacenter)) {
    yield;
    all.push(...judgeUnexported(reader, datacenter, call));
    if (findCallRefusal(reader, call, byDefault) !== 'intention') continue;
    const { Source: caller, Service: service, Peer: peer } = call;
    const intentions = matchingIntentions(
      reader,
      'destination',
      registeredName(reader, service),
    ).result;
    const by = intentionFor(intentions, { Name: caller, Peer: peer });
    const reason = by
      ? `denied by the intention ${callerText(callerOf(by))} => ${by.DestinationName}`
      : 'denied, because no intention allows it';
    const one = found('calls.failing', {
      datacenter,
      caller,
      peer,
      service,
      reason,
      isDenied: true,
    });
    const Source = callerText({ Name: caller, Peer: peer });
    const problem = namedProblem(one, { key: failingKey(Source, service) });
    all.push({ Source, Service: service, Place: datacenter, problem });
  }
  // Not every caller declares its calls, so the protocol is judged by the exports.
  const consumers = new Map<string, string[]>();
  for (const [peer, services] of siteLinks.size > 0 ? meshExports(reader).result : []) {
    if (isLinked(peeringByName(reader, peer)))
      for (const name of services) addTo(consumers, name, peer);
    yield;
  }
  for (const [service, places] of consumers) {
    yield;
    const protocol = protocolOfService(reader, service);
    if (!isHttpLike(protocol)) continue;
    const from = { places: firstFew(places), total: places.length };
    const problem = namedProblem(
      found('calls.protocol', { datacenter, service, protocol, ...from }),
    );
    for (const peer of from.places) {
      const Source = callerText({ Name: '*', Peer: peer });
      all.push({ Source, Service: service, Place: datacenter, problem });
    }
  }
  return all;
}
