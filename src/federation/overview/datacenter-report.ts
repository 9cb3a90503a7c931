/**
 * Builds what one server reports for the overview: the columns of its datacenter, the problems of its
 * nodes, services, calls and peers, and the accepted warnings. Nothing is computed until somebody asks.
 */

import { SECOND_MS } from '../../base/time.ts';
import type { MembersView } from '../../model/cluster/member.ts';
import { groupAlike } from '../../model/federation/alike-problems.ts';
import type { DatacenterStatus } from '../../model/federation/federation-status.ts';
import type {
  BackupElsewhere,
  ClosedPort,
  DatacenterReport,
  NamedProblem,
  UnmetPort,
  Unregistered,
  Unsaved,
} from '../../model/federation/overview.ts';
import type { IntentionPolicy } from '../../model/intention/default.ts';
import { CLAIMED } from '../../model/remedy.ts';
import { maxIndex } from '../../state/store/index-rows.ts';
import { checksTable, nodesTable, servicesTable } from '../../state/store/tables.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { inTurns, type Steps } from '../../world/turns.ts';
import { within } from '../../world/within.ts';
import { findCurrentMs } from '../backups/names.ts';
import { ordersIn, resultOrDamageIn } from '../backups/records.ts';
import { keeperOf, LOCAL } from '../backups/settings.ts';
import type { ChangeLog } from '../changes/log.ts';
import { timeText } from '../links/faults.ts';
import { isOrdered, rankOf } from '../problems/consequences.ts';
import { found as foundProblem } from '../problems/found.ts';
import { hasTrait } from '../problems/table.ts';
import type { RoundTripsView } from '../sites/round-trips.ts';
import type { SiteLinksView } from '../sites/view.ts';
import { readDecisions } from '../status/decisions.ts';
import type { GatheredPart } from '../status/gather.ts';
import type { StatusSources } from '../status/server-report.ts';
import { acceptedIn, withAcceptedKey, withoutOutlived } from './accepted.ts';
import { markAlike } from './alike.ts';
import { type HealthSources, type JudgedCall, judgedCalls } from './call-health.ts';
import { type CallSources, callProblems } from './calls.ts';
import { type CatalogHealth, catalogHealth } from './catalog.ts';
import type { Presence, RemoteInstances, Target } from './instances.ts';
import type { NodeReports } from './node-reports.ts';
import { onsetsIn } from './onsets.ts';
import { type PeerStream, peerRows } from './peers.ts';
import { heedProblem, namedProblem, worstOf } from './problems.ts';
import type { RecentRefusals } from './refusals.ts';
import { releasesOf } from './releases.ts';
import { listUnmetPortProblems } from './unmet-ports.ts';
import { findUnreachable } from './unreachable.ts';
import { unregisteredProblem } from './unregistered.ts';
import { listUnsavedProblems } from './unsaved.ts';

/** What one datacenter has answered. */
export interface Reports {
  /** The error says why it has none. */
  readonly status: GatheredPart<DatacenterStatus>;
  /** `null`: it runs Consul, and the token cannot read its whole catalog. */
  readonly site: DatacenterReport | null;
  /** Set if it runs Consul. */
  readonly isConsul: boolean;
}

export interface LastReports extends Reports {
  /** In Unix milliseconds. */
  readonly atMs: number;
}

/** Of one datacenter. The others are counted in one more problem. */
const PROBLEMS_MAX = 50;
/** The same problem in many sites counts once, and so many repetitions are kept besides. */
const REPETITIONS_MAX = 2_000;
/** An unchanged catalog is read again after this time, because a missing node becomes offline. */
const CATALOG_KEPT_MS = 10 * SECOND_MS;

/** For the answers of other datacenters. The server that has asked for the report waits 1.5 s. */
const INSTANCES_MS = SECOND_MS;

export interface OverviewViews {
  lan(): MembersView | undefined;
  wan(): MembersView | undefined;
  peerings(): ReadonlyMap<string, PeerStream>;
  keptReports(): ReadonlyMap<string, LastReports>;
  siteLinks(): SiteLinksView;
  roundTrips(): RoundTripsView;
  /** Whether this member asks for its secrets again and again, and so runs. */
  keepsFetching?(node: string): boolean;
  /** When this server was started, on the monotonic clock. */
  readonly startedMs: number;
}

type Reported<Item> = Pick<NodeReports<Item>, 'all' | 'isIncomplete'>;

export interface SiteSources {
  readonly status: StatusSources;
  readonly views: OverviewViews;
  readonly changes: Pick<ChangeLog, 'all' | 'index'>;
  readonly refusals: Pick<RecentRefusals, 'pairs' | 'total'>;
  readonly unregistered: Reported<Unregistered>;
  readonly unsaved: Reported<Unsaved>;
  readonly unmet: Reported<UnmetPort>;
  readonly byDefault: IntentionPolicy;
  readonly ports: Reported<ClosedPort>;
  readonly instances: RemoteInstances;
}

/** How other datacenters are asked for instances: with this token, or not at all for this reason. */
export type Asking = { readonly token: string } | { readonly error: string };

type OfCatalog = CatalogHealth & Pick<DatacenterReport, 'Releases'>;

export class DatacenterReporter {
  readonly #sources: SiteSources;
  #kept: { readonly version: readonly unknown[]; readonly found: OfCatalog } | undefined;

  constructor(sources: SiteSources) {
    this.#sources = sources;
  }

  async report(asking: Asking, signal: AbortSignal): Promise<DatacenterReport> {
    const calls = await this.calls(asking, signal);
    return inTurns(this.#report(calls), this.#sources.status.clock, signal);
  }

  /** Judges the declared calls, and again when other datacenters have said what it needs to know. */
  async calls(asking: Asking, signal: AbortSignal): Promise<readonly JudgedCall[]> {
    const { status, instances } = this.#sources;
    const { clock } = status;
    const untilMs = clock.monotonic() + INSTANCES_MS;
    for (;;) {
      const wanted: Target[] = [];
      const presence = (target: Target): Presence => {
        wanted.push(target);
        const late = { error: `${target.datacenter} has not answered yet` };
        return instances.presence(target) ?? ('error' in asking ? asking : late);
      };
      const calls = await inTurns(this.#judged(presence), clock, signal);
      const leftMs = untilMs - clock.monotonic();
      const renewed = 'token' in asking && leftMs > 0 && instances.renew(wanted, asking.token);
      if (!renewed) return calls;
      // An answer that comes later is in the next report.
      await within(clock, leftMs, () => renewed).catch(() => {});
    }
  }

  #callSources(reader: StoreReader): CallSources {
    const { status, byDefault } = this.#sources;
    const { datacenter, clock } = status;
    const datacenters = new Set([datacenter, ...status.links().keys()]);
    return { datacenter, datacenters, reader, byDefault, nowMs: clock.now() };
  }

  *#judged(presence: HealthSources['presence']): Steps<readonly JudgedCall[]> {
    const { status, views, ports, instances } = this.#sources;
    const reader = status.store.view();
    const { declared } = yield* this.#catalog(reader);
    const isLikely = (target: Target): number => Number(instances.presence(target) === true);
    const sources: HealthSources = {
      ...this.#callSources(reader),
      ...{ links: status.links(), siteLinks: views.siteLinks(), ports: ports.all(), presence },
      decided: readDecisions(status, views.siteLinks()),
      lacksPorts: ports.isIncomplete(),
      isLost: (id) => views.peerings().get(id)?.isConnected === false,
      likelyFirst: (targets) => targets.toSorted((a, b) => isLikely(b) - isLikely(a)),
    };
    return yield* judgedCalls(sources, declared);
  }

  *#report(judged: readonly JudgedCall[]): Steps<DatacenterReport> {
    const { status, views, refusals } = this.#sources;
    const { datacenter } = status;
    const reader = status.store.view();
    const { problems, declared: _, ...columns } = yield* this.#catalog(reader);
    const warnings = status.leading() ? status.warnings.of('leader') : [];
    const [streams, links] = [views.peerings(), views.siteLinks()];
    const isFollower = !status.leading();
    const decided = readDecisions(status, links);
    const nowMs = status.clock.now();
    const peers = yield* peerRows({
      datacenter,
      reader,
      isFollower,
      streams,
      warnings,
      links,
      decided,
      nowMs,
    });
    const calls = callProblems(
      this.#callSources(reader),
      judged.flatMap(({ problem, isClaimed }) => (problem && !isClaimed ? problem : [])),
      status.leading() ? refusals.pairs() : [],
    );
    const ofPlaces = [...peers.flatMap((peer) => peer.problems), ...problems];
    const Accepted = withoutOutlived(acceptedIn(reader), ofPlaces);
    const accepted = new Set(Accepted.map(({ Key }) => Key));
    const reach = { ...this.#callSources(reader), siteLinks: links, decided, accepted };
    const all = [
      ...ofPlaces,
      ...calls,
      ...(status.leading()
        ? [...(yield* findUnreachable(reach, judged)), ...this.#ofAgents()]
        : []),
    ].map((one) => withAcceptedKey(heedProblem(one, decided), accepted));
    const sites = new Set(peers.flatMap(({ row }) => (row.Kind === 'site' ? row.Name : [])));
    return {
      ...columns,
      Calls: status.leading() ? refusals.total() : null,
      Backup: backupElsewhere(reader),
      Problems: limited(datacenter, markAlike(datacenter, sites, withoutOrdered(all)), accepted),
      Peers: peers.map(({ row }) => row),
      Accepted,
    };
  }

  /** What agents have reported, other than their ports, and whether reports were lost. */
  #ofAgents(): readonly NamedProblem[] {
    const { status, unregistered, unsaved, unmet, ports } = this.#sources;
    const { datacenter } = status;
    const absent = unregistered
      .all()
      .map((one) => unregisteredProblem({ datacenter, node: one.node }, one));
    const known = [
      ...absent,
      ...listUnsavedProblems(datacenter, unsaved),
      ...listUnmetPortProblems(datacenter, unmet),
    ];
    if (![unregistered, unsaved, unmet, ports].some((reports) => reports.isIncomplete()))
      return known;
    return [...known, unacceptable(namedProblem(foundProblem('report.dropped', { datacenter })))];
  }

  *#catalog(reader: StoreReader): Steps<OfCatalog> {
    const { status, views, changes } = this.#sources;
    const { datacenter, clock } = status;
    const lan = views.lan();
    const upMs = clock.monotonic() - views.startedMs;
    const index = maxIndex(reader, nodesTable.name, servicesTable.name, checksTable.name);
    const version = [index, lan, changes.index, Math.floor(upMs / CATALOG_KEPT_MS)];
    if (this.#kept?.version.every((part, at) => part === version[at])) return this.#kept.found;
    const health = yield* catalogHealth({
      ...{ reader, lan, upMs, datacenter },
      nowMs: clock.now(),
      keepsFetching: (node) => views.keepsFetching?.(node) === true,
      isManaged: status.renews === true,
      isLeftOut: (node) => status.isLeftOut?.(node) === true,
      onsets: onsetsIn(changes, datacenter),
    });
    const found = { ...health, Releases: yield* releasesOf(lan?.members.values() ?? []) };
    this.#kept = { version, found };
    return found;
  }
}

/** Drops what the operator has ordered, with its consequences. The row of the site shows it as a state. */
function withoutOrdered(problems: readonly NamedProblem[]): readonly NamedProblem[] {
  const weigh = (one: NamedProblem) => {
    const { Kind: kind, Health: health, Site: site, Fields } = one.Problem;
    return { kind, health, site, fields: Fields ?? {}, isClaim: CLAIMED in (Fields ?? {}) };
  };
  const ordered = problems.filter(({ Problem }) => hasTrait(Problem.Kind, 'ordered')).map(weigh);
  if (ordered.length === 0) return problems;
  return problems.filter((one) => !isOrdered(weigh(one), ordered));
}

/** Keeps the worst and newest problems. Accepted ones do not take the place of others. */
export function limited(
  datacenter: string,
  problems: readonly NamedProblem[],
  accepted: ReadonlySet<string>,
): readonly NamedProblem[] {
  const isQuiet = ({ Problem }: NamedProblem) => Problem.Acceptable && accepted.has(Problem.Key);
  const open = problems.filter((one) => !isQuiet(one));
  if (open.length <= PROBLEMS_MAX) return problems;
  // What untrusted sites report must not take the place of the problems of their hub.
  const isClaim = ({ Fields, Acceptable }: NamedProblem['Problem']): number =>
    Number(Acceptable && CLAIMED in (Fields ?? {}));
  open.sort(
    ({ Problem: a }, { Problem: b }) =>
      isClaim(a) - isClaim(b) ||
      rankOf(a.Health) - rankOf(b.Health) ||
      Number(a.Since < b.Since) - Number(a.Since > b.Since),
  );
  const groups = groupAlike(open.map(({ Problem }) => Problem)).slice(0, PROBLEMS_MAX);
  const repetitions = groups.flatMap((group) => group.slice(1)).slice(0, REPETITIONS_MAX);
  const kept = new Set([...groups.map(([first]) => first), ...repetitions]);
  const others = open.flatMap(({ Problem }) => (kept.has(Problem) ? [] : Problem));
  if (others.length === 0) return problems;
  const rest = foundProblem('report.more', { datacenter, more: others.length });
  const more = namedProblem(rest, { health: worstOf(others) });
  const shown = open.filter(({ Problem }) => kept.has(Problem));
  return [...shown, unacceptable(more), ...problems.filter(isQuiet)];
}

/** To accept a problem that stands for unseen ones would hide whatever comes to be among them. */
function unacceptable(one: NamedProblem): NamedProblem {
  return { ...one, Problem: { ...one.Problem, Acceptable: false } };
}

/** `null` if it is not known. The warnings of the backups then name the damaged record. */
function backupElsewhere(reader: StoreReader): BackupElsewhere | null {
  const [{ keepers }, result] = [ordersIn(reader), resultOrDamageIn(reader)];
  if (result instanceof Error) return null;
  const [newest] = (result?.stores ?? [])
    .flatMap(({ Store, ...result }) => {
      const [keeper, atMs] = [keeperOf(Store), findCurrentMs(result)];
      const isInUse = keeper === undefined ? Store !== LOCAL : keepers.includes(keeper);
      return isInUse && atMs !== undefined ? [{ Store: keeper ?? Store, atMs }] : [];
    })
    .sort((a, b) => b.atMs - a.atMs);
  return { Store: newest?.Store ?? '', Time: newest ? timeText(newest.atMs) : '' };
}
