/** The metrics of an agent, under Consul's names where Consul has them. */

import { getHeapStatistics } from 'node:v8';
import { textOf } from '../../src/base/errors/text.ts';
import { SECOND_MS } from '../../src/base/time.ts';
import { CONSUL_VERSION } from '../../src/base/version.ts';
import { configuredLifetimes } from '../../src/federation/status/certificates.ts';
import type { Member } from '../../src/model/cluster/member.ts';
import { RPC_RATE_EXCEEDED } from '../../src/rpc/errors.ts';
import { askBy, callerBy, type RpcCaller } from '../../src/rpc/method.ts';
import type { RaftView } from '../../src/state/consensus.ts';
import type { TlsConfigurator } from '../../src/wire/tls/configurator.ts';
import { caught } from '../../src/world/maybe-promise.ts';
import type { GaugeNaming } from '../../src/world/metrics/gauge-names.ts';
import { Metrics } from '../../src/world/metrics/metrics.ts';
import { residentBytes } from '../../src/world/resident-memory.ts';
import type { Clock } from '../../src/world/world.ts';
import type { AgentViews } from '../assembly/views.ts';

export function addRaftMetrics(metrics: Metrics, raft: () => RaftView): void {
  metrics.gauge('raft.applied_index', () => raft().appliedIndex);
  metrics.gauge('raft.disk.stalled', () => (raft().obstacle === 'disk-stalled' ? 1 : 0));
  metrics.gauge('raft.last_index', () => raft().lastIndex);
  metrics.gauge('raft.peers', () => raft().configuration.servers.length);
  metrics.gauge('server.isLeader', () => (raft().role === 'leader' ? 1 : 0));
}

/** Gauges that are computed from the latest views at each request. */
export function createAgentMetrics(
  clock: Clock,
  telemetry: GaugeNaming,
  views: AgentViews,
  tls: Pick<TlsConfigurator, 'configured'>,
): Metrics {
  const metrics = new Metrics(clock, telemetry.prefix, telemetry.hostname);
  for (const role of ['server', 'client'] as const) {
    metrics.gauge(`members.${role}s`, () => alive(views, role === 'server' ? 'consul' : 'node'));
  }
  metrics.gauge('agent.tls.cert.expiry', () => {
    const [own] = configuredLifetimes(tls.configured());
    return own === undefined ? null : Math.floor((own.untilMs - clock.now()) / SECOND_MS);
  });
  metrics.gauge('runtime.alloc_bytes', () => getHeapStatistics().used_heap_size);
  metrics.gauge('runtime.sys_bytes', residentBytes);
  metrics.gauge('version', () => 1, { version: CONSUL_VERSION, pre_release: '' });
  return metrics;
}

function alive({ lan }: AgentViews, role: string): number | null {
  if (lan === undefined) return null;
  const members: readonly Member[] = [...lan.members.values()];
  return members.filter(({ status, tags }) => status === 'alive' && tags['role'] === role).length;
}

/** Counts the calls through `caller`. */
export function countedCaller(caller: RpcCaller, metrics: Metrics): RpcCaller {
  const called = metrics.recorder('counters', 'client.rpc');
  const failed = (error: unknown): never => {
    metrics.count('client.rpc.failed');
    if (textOf(error) === RPC_RATE_EXCEEDED) metrics.count('client.rpc.exceeded');
    throw error;
  };
  return callerBy((method, request, by) => {
    called(1);
    return caught(() => askBy(caller, method, request, by), failed);
  }, caller);
}

/** Routes of the catalog with the names under which Consul counts them. */
const CATALOG_CALLS: ReadonlyMap<string, string> = new Map([
  ['/v1/catalog/register', 'catalog_register'],
  ['/v1/catalog/deregister', 'catalog_deregister'],
  ['/v1/catalog/datacenters', 'catalog_datacenters'],
  ['/v1/catalog/nodes', 'catalog_nodes'],
  ['/v1/catalog/services', 'catalog_services'],
  ['/v1/catalog/service/', 'catalog_service_nodes'],
  ['/v1/catalog/connect/', 'catalog_connect_service_nodes'],
  ['/v1/catalog/node/', 'catalog_node_services'],
  ['/v1/catalog/node-services/', 'catalog_node_service_list'],
  ['/v1/catalog/gateway-services/', 'catalog_gateway_services'],
]);

/** Clients may send any text as a method, and a series stays for good: all others count as one. */
const METHODS = ['GET', 'PUT', 'POST', 'DELETE', 'HEAD', 'OPTIONS', 'PATCH'];
const OTHER_METHOD = 'OTHER';

/**
 * Called when a request begins. The returned function is called when its response is ready. Both take
 * the monotonic time from a caller that has just read it.
 */
type RequestTimer = (nowMs?: number) => (nowMs?: number) => void;

/**
 * Measures the duration of HTTP API requests. `oldNames`: also under the names of Consul 1.8, which
 * 1.9 still supports (`consul.http.GET.v1.kv._`).
 */
export function timedRequests(
  metrics: Metrics,
  clock: Clock,
  { oldNames, node }: { readonly oldNames: boolean; readonly node: string },
) {
  const recorderOf = (method: string, route: string): ((ms: number) => void) => {
    const path = route.slice(1).replaceAll('/', '_');
    const newName = metrics.recorder('samples', 'api.http', { method, path });
    if (!oldNames) return newName;
    const parts = route.slice(1).replace(/\/$/, '/_').replaceAll('/', '.');
    const oldName = metrics.recorder('samples', `http.${method}.${parts}`);
    return (ms) => {
      newName(ms);
      oldName(ms);
    };
  };
  const timerOf = (method: string, route: string): RequestTimer => {
    const recordMs = recorderOf(method, route);
    const call = CATALOG_CALLS.get(route);
    const count =
      call === undefined ? undefined : metrics.recorder('counters', `client.api.${call}`, { node });
    return (beganAt = clock.monotonic()) => {
      count?.(1);
      return (endedAt = clock.monotonic()) => recordMs(endedAt - beganAt);
    };
  };
  const byRoute = new Map<string, Map<string, RequestTimer>>();
  return (sent: string, route: string, nowMs?: number): ReturnType<RequestTimer> => {
    const method = METHODS.includes(sent) ? sent : OTHER_METHOD;
    const known = byRoute.get(route)?.get(method);
    if (known !== undefined) return known(nowMs);
    const timer = timerOf(method, route);
    const byMethod = byRoute.get(route) ?? new Map<string, RequestTimer>();
    byRoute.set(route, byMethod.set(method, timer));
    return timer(nowMs);
  };
}
