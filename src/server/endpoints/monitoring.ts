/**
 * The methods of `src/rpc/methods/monitoring.ts` on a server. Nothing is sent or kept while no client
 * asks. A server or datacenter that does not answer is reported as such, and never as zero.
 */

import { isRefusal } from '../../acl/errors.ts';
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
import { judgedNodes } from '../../federation/overview/nodes.ts';
import { releasesOf } from '../../federation/overview/releases.ts';
import { DCSpecificRequest } from '../../model/blocks.ts';
import type { MetricsRequest, ScrapedDatacenter } from '../../model/federation/metrics.ts';
import { type ServedMethod, serve } from '../../rpc/method.ts';
import * as method from '../../rpc/methods/monitoring.ts';
import { OPERATOR_CALL_HEALTH } from '../../rpc/methods/overview.ts';
import { TRAFFIC_BY_PROXY } from '../../rpc/methods/traffic.ts';
import { nodeDump } from '../../state/store/index.ts';
import { inTurns, type Steps } from '../../world/turns.ts';
import { addedLoad, serverLoad } from '../load-report.ts';
import {
  type Asking,
  askServers,
  createAskSparingConsul,
  DATACENTER_LIMIT_MS,
  type MonitoringDeps,
  RUNS_CONSUL,
  SERVER_LIMIT_MS,
} from './asking.ts';
import { lineEndpoints } from './lines.ts';
import { roundTripEndpoints } from './round-trips.ts';

export function monitoringEndpoints(deps: MonitoringDeps): readonly ServedMethod[] {
  const { status, monitoring, clock, datacenter } = deps;
  if (status === undefined || monitoring === undefined) return [];
  const { metrics, load: meter } = monitoring;
  const asking: Asking = { ...deps, status, ask: createAskSparingConsul(deps) };
  return [
    ...lineEndpoints(asking, metrics),
    ...roundTripEndpoints(asking),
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

function reasonOf(error: string): string {
  if (error === RUNS_CONSUL) return 'unsupported';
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
    // The leader may run Consul while other servers do not, so this question has its own pause.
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
