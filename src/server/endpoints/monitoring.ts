/**
 * The methods of `src/rpc/methods/monitoring.ts` on a server. Nothing is sent or kept while no client
 * asks. A server or datacenter that does not answer is reported as such, and never as zero.
 */

import { isRefusal } from '../../acl/errors.ts';
import { textOf } from '../../base/errors/text.ts';
import { MINUTE_MS, SECOND_MS } from '../../base/time.ts';
import { DATACENTER_SERIES_MAX, packed, seriesMaxAmong } from '../../federation/metrics/scrape.ts';
import {
  callGroups,
  declaredGroups,
  type Group,
  gauge,
  healthGroups,
  importGroups,
  serverGroups,
  serverSeries,
  withinLimit,
} from '../../federation/metrics/series.ts';
import type { OverviewViews } from '../../federation/overview/datacenter-report.ts';
import { judgedNodes } from '../../federation/overview/nodes.ts';
import { releasesOf } from '../../federation/overview/releases.ts';
import { namesOf, type StatusSources } from '../../federation/status/server-report.ts';
import { DCSpecificRequest } from '../../model/blocks.ts';
import type { MetricsRequest, ScrapedDatacenter } from '../../model/federation/metrics.ts';
import { isUnknownMethod } from '../../rpc/errors.ts';
import { type RpcMethod, type ServedMethod, serve } from '../../rpc/method.ts';
import * as method from '../../rpc/methods/monitoring.ts';
import { OPERATOR_CALL_HEALTH } from '../../rpc/methods/overview.ts';
import { TRAFFIC_BY_PROXY } from '../../rpc/methods/traffic.ts';
import { nodeDump } from '../../state/store/index.ts';
import type { LoadMeter } from '../../world/load/meter.ts';
import type { Metrics } from '../../world/metrics/metrics.ts';
import { inTurns, type Steps } from '../../world/turns.ts';
import { within } from '../../world/within.ts';
import { addedLoad, serverLoad } from '../load-report.ts';
import type { Needs, ReadDeps } from './deps.ts';

const SERVER_LIMIT_MS = 3 * SECOND_MS;
/** Prometheus waits ten seconds for a scrape, unless it is configured otherwise. */
const DATACENTER_LIMIT_MS = 6 * SECOND_MS;
/** An earlier release logs an error for each call that it does not know, so it is not asked as often. */
const EARLIER_MS = 2 * MINUTE_MS;
const EARLIER = 'it runs Consul or an earlier release';

interface MonitoringDeps extends ReadDeps, Needs<'status' | 'rpc' | 'acls' | 'lanMembers'> {
  /** Absent: these methods are not served. */
  readonly monitoring?: { readonly metrics: Metrics; readonly load: LoadMeter };
  readonly overview?: Pick<OverviewViews, 'lan' | 'startedMs'>;
}

/** A reply, or why there is none. */
type Outcome<Reply> = { readonly reply: Reply } | { readonly error: string };

interface Asking extends MonitoringDeps {
  readonly status: StatusSources;
  /** Never rejects. `peer` names who is asked. */
  ask<Reply>(
    peer: string,
    limitMs: number,
    call: (signal: AbortSignal) => Promise<Reply>,
  ): Promise<Outcome<Reply>>;
}

export function monitoringEndpoints(deps: MonitoringDeps): readonly ServedMethod[] {
  const { status, monitoring, clock, datacenter } = deps;
  if (status === undefined || monitoring === undefined) return [];
  const { metrics, load: meter } = monitoring;
  const asking: Asking = { ...deps, status, ask: sparingEarlier(deps) };
  return [
    serve(method.OPERATOR_SERVER_LOAD, () => {
      const tokens = deps.acls && deps.store.view();
      const members = deps.lanMembers?.() ?? [];
      return inTurns(serverLoad({ datacenter, node: status.node, meter, tokens, members }), clock);
    }),
    serve(method.OPERATOR_LOAD, async (request) => {
      const all = await askServers(asking, method.OPERATOR_SERVER_LOAD, request);
      const parts = all.map(
        ([node, one]) => [node, 'reply' in one ? one.reply : one.error] as const,
      );
      return addedLoad(datacenter, new Map(parts));
    }),
    serve(method.OPERATOR_SERVER_METRICS, () => serverSeries(metrics.totals(), metrics.prefix)),
    serve(method.OPERATOR_DATACENTER_METRICS, (request, { signal }) =>
      datacenterMetrics(asking, request, signal),
    ),
    serve(method.OPERATOR_FEDERATION_METRICS, ({ Token }) => {
      const others = [...status.links().keys()].sort();
      const scraped = (Datacenter: string, SeriesMax: number) =>
        scrape(asking, { Datacenter, Token, SeriesMax });
      return Promise.all([
        scraped(datacenter, DATACENTER_SERIES_MAX),
        ...others.map((name) => scraped(name, seriesMaxAmong(others.length))),
      ]);
    }),
  ];
}

function sparingEarlier({ clock }: MonitoringDeps): Asking['ask'] {
  /** By peer: until when it is not asked. */
  const earlier = new Map<string, number>();
  return async (peer, limitMs, call) => {
    for (const [name, untilMs] of earlier) if (untilMs <= clock.monotonic()) earlier.delete(name);
    if (earlier.has(peer)) return { error: EARLIER };
    try {
      return { reply: await within(clock, limitMs, call) };
    } catch (error) {
      if (!isUnknownMethod(textOf(error))) return { error: textOf(error) };
      earlier.set(peer, clock.monotonic() + EARLIER_MS);
      return { error: EARLIER };
    }
  };
}

/** The answers of all servers of this datacenter, by their names. */
function askServers<Request, Reply>(
  { status, rpc, ask }: Asking,
  asked: RpcMethod<Request, Reply>,
  request: Request,
): Promise<readonly (readonly [string, Outcome<Reply>])[]> {
  const nodes = [...new Set([status.node, ...namesOf(status.servers('lan'))])].sort();
  return Promise.all(
    nodes.map(async (node) => {
      const call = (signal: AbortSignal) =>
        node === status.node
          ? rpc.call(asked, request, signal)
          : status.callServer(node, asked, request, signal);
      return [node, await ask(`server ${node}`, SERVER_LIMIT_MS, call)] as const;
    }),
  );
}

function reasonOf(error: string): string {
  if (error === EARLIER) return 'unsupported';
  return isRefusal(error) ? 'denied' : 'unreachable';
}

function* catalogGroups({ store, clock, overview }: Asking): Steps<readonly Group[]> {
  const reader = store.view();
  const upMs = clock.monotonic() - (overview?.startedMs ?? 0);
  const judged = yield* judgedNodes({ reader, lan: overview?.lan(), upMs, nowMs: clock.now() });
  const own = yield* healthGroups(nodeDump(reader).result, judged);
  const releases = yield* releasesOf(overview?.lan()?.members.values() ?? []);
  const series = releases.map(({ Release, Nodes }) =>
    gauge('nodes.release', Nodes, { release: Release }),
  );
  return [...own, { rank: 'usual', series }, ...(yield* importGroups(reader))];
}

async function datacenterMetrics(
  asking: Asking,
  request: MetricsRequest,
  signal: AbortSignal,
): Promise<readonly Uint8Array[]> {
  const { status, clock, rpc, ask } = asking;
  const seriesMax = Math.min(request.SeriesMax, DATACENTER_SERIES_MAX);
  // Without a leader, the catalog is not kept up to date, and nothing has the counts of calls.
  const leader = status.leader();
  const askLeader = (limit: AbortSignal) =>
    rpc.call(TRAFFIC_BY_PROXY, { ...request, SeriesMax: seriesMax }, limit);
  const { Datacenter, Token } = request;
  const judge = (limit: AbortSignal) =>
    rpc.call(OPERATOR_CALL_HEALTH, DCSpecificRequest.of({ Datacenter, Token }), limit);
  const [servers, health, calls, declared] = await Promise.all([
    askServers(asking, method.OPERATOR_SERVER_METRICS, request),
    leader === '' ? [] : inTurns(catalogGroups(asking), clock, signal),
    leader === '' ? { error: 'no leader' } : ask(`leader ${leader}`, SERVER_LIMIT_MS, askLeader),
    // An earlier release may count calls without judging them, so this question has its own pause.
    leader === '' ? { error: 'no leader' } : ask(`judge ${leader}`, SERVER_LIMIT_MS, judge),
  ]);
  const own: Group = {
    rank: 'vital',
    series: [
      gauge('datacenter.has_leader', leader !== ''),
      gauge('datacenter.counts_calls', 'reply' in calls),
      gauge('datacenter.judges_calls', 'reply' in declared),
      ...servers.map(([server, one]) => {
        const reason = 'error' in one ? reasonOf(one.error) : '';
        return gauge('server.reporting', reason === '', { server, reason });
      }),
    ],
  };
  const groups = [
    own,
    ...health,
    ...servers.flatMap(([server, one]) => ('reply' in one ? serverGroups(server, one.reply) : [])),
    ...('reply' in calls ? callGroups(calls.reply) : []),
    ...('reply' in declared ? await inTurns(declaredGroups(declared.reply), clock, signal) : []),
  ];
  const kept = await inTurns(withinLimit(groups, seriesMax), clock, signal);
  return inTurns(packed(kept), clock, signal);
}

async function scrape(
  { status, rpc, ask }: Asking,
  request: MetricsRequest,
): Promise<ScrapedDatacenter> {
  const { Datacenter: Name, SeriesMax } = request;
  const state = () => status.links().get(Name)?.state ?? 'up';
  if (state() === 'apart') return { Name, SeriesMax, Up: false, Missing: 'apart', Packed: [] };
  const outcome = await ask(`datacenter ${Name}`, DATACENTER_LIMIT_MS, (signal) =>
    rpc.call(method.OPERATOR_DATACENTER_METRICS, request, signal),
  );
  if ('reply' in outcome) return { Name, SeriesMax, Up: true, Missing: '', Packed: outcome.reply };
  // A server of Consul is not even called, so only the link shows whether it answers.
  const isLinked = state() === 'up' || state() === 'degraded';
  const Missing = isLinked ? reasonOf(outcome.error) : 'unreachable';
  return { Name, SeriesMax, Up: Missing !== 'unreachable', Missing, Packed: [] };
}
