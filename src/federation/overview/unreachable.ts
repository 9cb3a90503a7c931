/**
 * Finds the services that none of their callers can reach. One call that fails is a warning. If all fail,
 * the service is as good as down, however healthy its instances are.
 *
 * Whatever may still get through counts as a caller that does, so that this is never a false alarm. A call
 * whose failure the operator has ordered or accepted is not counted at all. What an untrusted site reports
 * only chooses among the services that its hub has given it, and can make nothing else critical.
 */

import { MINUTE_MS } from '../../base/time.ts';
import type { NamedProblem, Problem } from '../../model/federation/overview.ts';
import type { LinkCall } from '../../model/federation/site.ts';
import { callerOf, callerText } from '../../model/intention/caller.ts';
import { consumersOf, exportedNames } from '../../state/store/read/exports.ts';
import { matchingIntentions } from '../../state/store/read/intentions.ts';
import type { Steps } from '../../world/turns.ts';
import { found } from '../problems/found.ts';
import { type CallObstacle, failingKey } from '../problems/kinds/calls.ts';
import { findCallRefusal, incomingCalls } from '../sites/calls.ts';
import { listCalledServices } from '../sites/fleet.ts';
import { hubIn, siteNamed } from '../sites/records.ts';
import type { SiteLinksView } from '../sites/view.ts';
import type { ReadDecisions } from '../status/decisions.ts';
import { withAcceptedKey } from './accepted.ts';
import { hasInstance, type JudgedCall } from './call-health.ts';
import { type CallSources, isDenied } from './calls.ts';
import { addTo } from './checks.ts';
import { keyOf, namedProblem } from './problems.ts';

/** After a restart or an election, the links of sites are back within this time. */
const RECONNECT_MS = MINUTE_MS;

export interface ReachSources extends CallSources {
  /** Empty on a follower. */
  readonly siteLinks: SiteLinksView;
  readonly decided: ReadDecisions;
  /** The keys of the accepted warnings. */
  readonly accepted: ReadonlySet<string>;
}

/** `excused`: the operator has ordered or accepted that the call fails. */
type Outcome = CallObstacle | 'excused' | 'may-pass';

interface Attempt {
  /** Such as `till` or `till@shop`, or `*@shop` for all callers of a site. */
  readonly caller: string;
  readonly service: string;
  /** Empty if the service runs here, or in the nearest datacenter. */
  readonly place: string;
  readonly isPeer: boolean;
  readonly outcome: Outcome;
  /** Set if its problem is `calls.denied`. */
  readonly isDenied?: boolean;
}

export function* findUnreachable(
  sources: ReachSources,
  judged: readonly JudgedCall[],
): Steps<readonly NamedProblem[]> {
  const { datacenter } = sources;
  const byService = new Map<string, Attempt[]>();
  for (const one of [...(yield* judgeOwn(sources, judged)), ...(yield* judgeIncoming(sources))]) {
    addTo(byService, `${one.service}${one.place && `@${one.place}`}`, one);
  }
  const problems: NamedProblem[] = [];
  for (const [target, attempts] of byService) {
    yield;
    const why = findObstacle(sources, attempts);
    const [first] = attempts;
    if (why === undefined || first === undefined) continue;
    const { service, place } = first;
    const failed = attempts.filter(({ outcome }) => outcome !== 'excused');
    const denied = failed.every((one) => one.isDenied) ? failed.map(({ caller }) => caller) : [];
    const one = found('service.unreachable', { datacenter, service, place, why, denied });
    problems.push(namedProblem(one, { key: keyOf(one.id, datacenter, target) }));
  }
  return problems;
}

/** Intentions are the same everywhere, so the datacenter of the callers may not know that their denials are accepted. */
export function withoutAcceptedOutages(problems: readonly Problem[]): readonly Problem[] {
  const accepted = new Set(
    problems.flatMap(({ Kind, AcceptedAt, Subject, Fields }) =>
      Kind === 'calls.denied' && AcceptedAt !== '' ? `${Fields?.['source']} ${Subject}` : [],
    ),
  );
  return problems.filter(
    ({ Kind, Subject, Fields }) =>
      Kind !== 'service.unreachable' ||
      !Fields?.['denied']?.every((caller) => accepted.has(`${caller} ${Subject}`)),
  );
}

function findObstacle(sources: ReachSources, attempts: readonly Attempt[]) {
  const failed = new Set<CallObstacle>();
  for (const { outcome } of attempts) {
    if (outcome === 'may-pass') return undefined;
    if (outcome !== 'excused') failed.add(outcome);
  }
  const [first] = failed;
  if (first === undefined || first === 'unlinked') return first;
  if (failed.has('no-instance')) return 'no-instance';
  if (mayHaveOtherCallers(sources, attempts)) return undefined;
  return failed.size === 1 ? first : 'blocked';
}

/** A sidecar with upstreams, or a caller in another datacenter, shows only in the intentions that allow it. */
function mayHaveOtherCallers(sources: ReachSources, attempts: readonly Attempt[]): boolean {
  const { reader, siteLinks } = sources;
  const [{ service = '', isPeer = false } = {}] = attempts;
  if (isPeer) return false;
  if (!isDenied(sources, { source: '*', destination: service })) return true;
  const judged = new Set(attempts.map(({ caller }) => caller));
  const consumers = consumersOf(reader, service);
  return matchingIntentions(reader, 'destination', service).result.some((intention) => {
    const { Name, Peer } = callerOf(intention);
    const isJudged = [Name, '*'].some((one) => judged.has(callerText({ Name: one, Peer })));
    if (intention.Action === 'deny' || isJudged) return false;
    if (!Peer) return !isDenied(sources, { source: Name, destination: service });
    return consumers.has(Peer) && siteLinks.get(Peer)?.isOnline !== false;
  });
}

/** The calls that ports of this datacenter make. */
function* judgeOwn(sources: ReachSources, judged: readonly JudgedCall[]): Steps<Attempt[]> {
  const { datacenter, reader, decided } = sources;
  const closed = new Map<string, NamedProblem[]>();
  const callKey = ({ Source, Service, Place }: JudgedCall) => `${Source} ${Service} ${Place}`;
  for (const one of judged) {
    if (one.problem?.Problem.Kind === 'calls.port') addTo(closed, callKey(one), one.problem);
  }
  const all: Attempt[] = [];
  for (const one of judged) {
    yield;
    const { declared: call } = one;
    // A site judges its own services. At its hub, its being off would be critical.
    if (call === undefined || (call.isPeer && siteNamed(reader, call.place))) continue;
    const taken = closed.get(callKey(one)) ?? [];
    const isClosed = taken.length > 0 && taken.length >= decided.listPorts(call).length;
    const problem = one.problem ?? (isClosed ? taken[0] : undefined);
    all.push({
      caller: call.source,
      service: call.service,
      place: call.place === datacenter ? '' : call.place,
      isPeer: call.isPeer,
      isDenied: problem?.Problem.Kind === 'calls.denied',
      outcome: problem ? judgeProblem(sources, problem, call.place) : 'may-pass',
    });
  }
  return all;
}

function judgeProblem(sources: ReachSources, problem: NamedProblem, place: string): Outcome {
  const { accepted, decided, reader } = sources;
  const { Kind, Key, Fields } = withAcceptedKey(problem, accepted).Problem;
  if (Kind === 'calls.suspended' || accepted.has(Key)) return 'excused';
  // The sidecars of the service may be Envoys, which can decide on single requests.
  if (Kind === 'calls.unchecked' || Fields?.['isPerRequest']) return 'may-pass';
  if (Kind === 'calls.no-instance') return 'no-instance';
  if (Kind !== 'calls.no-way') return 'blocked';
  const hub = hubIn(reader)?.name;
  const [why] = Fields?.['why'] ?? [];
  if (why === 'expected' || why === 'apart' || decided.hasRemoved(place)) return 'excused';
  if (why !== 'offline') return 'blocked';
  if (hub === undefined) return 'unlinked';
  // Another site is expected to be off at times, and its hub reports that.
  const isLinked = sources.siteLinks.get(hub)?.isOnline === true;
  return isLinked || decided.hasRemoved(hub) ? 'excused' : judgeLostLink(sources, hub, 'unlinked');
}

function judgeLostLink(sources: ReachSources, peer: string, obstacle: CallObstacle): Outcome {
  const { datacenter, siteLinks, accepted, nowMs } = sources;
  const end = siteLinks.get(peer);
  if (end === undefined || nowMs - end.sinceMs < RECONNECT_MS) return 'may-pass';
  const kinds = [end.fault?.id ?? 'site.link-down', 'site.offline'];
  return kinds.some((kind) => accepted.has(keyOf(kind, datacenter, peer))) ? 'excused' : obstacle;
}

/** The calls that come through the links of sites, or at a site through the link to its hub. */
function* judgeIncoming(sources: ReachSources): Steps<Attempt[]> {
  const { datacenter, reader, siteLinks, decided } = sources;
  if (siteLinks.size === 0) return [];
  const isHub = hubIn(reader) === null;
  const listed = listCalledServices(reader, datacenter);
  const all: Attempt[] = [];
  const add = (Name: string, Peer: string, service: string, outcome: Outcome) =>
    all.push({ caller: callerText({ Name, Peer }), service, place: '', isPeer: false, outcome });
  const instances = new Map<string, boolean>();
  for (const call of incomingCalls(reader, siteLinks, datacenter)) {
    yield;
    const { Source, Service, Peer } = call;
    const isExported = consumersOf(reader, Service).has(Peer);
    if (!isExported && !listed.get(Peer)?.includes(Service)) continue;
    if (!instances.has(Service)) instances.set(Service, hasInstance(reader, Service));
    const isServed = instances.get(Service) === true;
    add(Source, Peer, Service, judgeLinkCall(sources, call, { isExported, isServed }));
  }
  for (const [site, { isOnline, told }] of isHub ? siteLinks : []) {
    if ((isOnline && told?.Details) || decided.hasSuspension(site)) continue;
    yield;
    const outcome = isOnline ? 'may-pass' : judgeLostLink(sources, site, 'offline');
    for (const service of exportedNames(reader, site).result) add('*', site, service, outcome);
  }
  return all;
}

function judgeLinkCall(
  { datacenter, reader, byDefault, decided, accepted }: ReachSources,
  call: LinkCall,
  { isExported, isServed }: { readonly isExported: boolean; readonly isServed: boolean },
): Outcome {
  const { Source, Service, Peer } = call;
  const refusal = findCallRefusal(reader, call, byDefault);
  if (isExported && isServed && refusal === '') return 'may-pass';
  // The warning of a missing instance is a claim of the site, and has the key of one.
  const keys = [
    failingKey(callerText({ Name: Source, Peer }), Service),
    keyOf('calls.protocol', datacenter, Service),
    keyOf('calls.no-instance', datacenter, `${Peer}:${Source}:${Service}@${datacenter}`),
  ];
  const isSuspended = hubIn(reader) === null && decided.hasSuspension(Peer);
  if (isSuspended || keys.some((key) => accepted.has(key))) return 'excused';
  return isServed ? 'blocked' : 'no-instance';
}
