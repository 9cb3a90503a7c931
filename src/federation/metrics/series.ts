/**
 * The series that one datacenter adds to the scrape of a federation: the metrics of its servers, the
 * health of its nodes and services, and the calls that its sidecars have counted. Their number is
 * limited, and those that show a fault are kept first.
 */

import type { NodeInfo } from '../../model/catalog/catalog.ts';
import { HEALTH_CRITICAL, HEALTH_WARNING } from '../../model/catalog/health-check.ts';
import type { ProxyCalls } from '../../model/catalog/traffic.ts';
import { OF_THE_LEADER } from '../../model/cluster/leader-checks.ts';
import type { DatacenterMetrics, Series } from '../../model/federation/metrics.ts';
import type { CallHealth } from '../../model/federation/overview.ts';
import { isLive } from '../../model/peering/peering.ts';
import { catalogReader } from '../../state/store/peer-catalog.ts';
import { serviceDump } from '../../state/store/read/health.ts';
import { peerings } from '../../state/store/read/peering.ts';
import { nameKey } from '../../state/store/table.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { type Labels, type MetricsView, QUANTILES } from '../../world/metrics/metrics.ts';
import type { Steps } from '../../world/turns.ts';
import type { JudgedNode } from '../overview/nodes.ts';

/** Series that are kept or dropped together, such as the total and the failing instances of a service. */
export interface Group {
  readonly rank: (typeof RANKS)[number];
  readonly series: readonly Series[];
}

/** In the order in which they are kept. */
const RANKS = ['vital', 'failing', 'refused', 'usual', 'calls', 'detail'] as const;

const LABEL_BYTES_MAX = 900;

/** Consul's second names of metrics that are there anyway. */
const REPEATED = /^(http\.|client\.api\.|leader\.replication\.|version$)/;
/** What the alert rules read of a server. */
const VITAL =
  /^(server\.|autopilot\.|backup\.|certificate\.health|peering\.healthy|raft\.disk\.|store\.quota\.(full|used)|federation\.(warnings|conflicts|site\.|gateway\.|copy\.lag))/;
/** Links grow with the square of the number of datacenters, and routes are many. */
const DETAIL = /^(federation\.link\.|api\.http$|store\.kind_bytes)/;

export function gauge(Name: string, value: number | boolean, Labels: Labels = {}): Series {
  return { Name, Type: 'gauge', Suffix: '', Labels, Value: Number(value) };
}

function counter(Name: string, value: number, labels: Labels): Series {
  return { ...gauge(Name, value, labels), Type: 'counter' };
}

/** The metrics of this server. Only the timers of raft keep their quantiles. */
export function serverSeries(view: MetricsView, prefix: string): readonly Series[] {
  const short = (name: string): string => name.slice(prefix.length);
  const summaries = view.samples.flatMap(({ name, labels, aggregate, quantiles = [] }) => {
    const part = (Suffix: string, value: number, more: Labels = {}): Series => ({
      ...gauge(short(name), value, { ...labels, ...more }),
      ...{ Type: 'summary', Suffix },
    });
    return [
      ...(short(name).startsWith('raft.') ? quantiles : []).map((value, at) =>
        part('', value, { quantile: `${QUANTILES[at]}` }),
      ),
      part('_sum', aggregate.sum),
      part('_count', aggregate.count),
    ];
  });
  return [
    ...view.gauges.map(({ name, labels, value }) => gauge(short(name), value, labels)),
    ...view.counters.map((one) => counter(short(one.name), one.aggregate.sum, one.labels)),
    ...summaries,
  ].filter(({ Name }) => !REPEATED.test(Name));
}

export function serverGroups(server: string, all: readonly Series[]): readonly Group[] {
  const groups: { rank: Group['rank']; series: Series[] }[] = [];
  for (const one of all) {
    const series = { ...one, Labels: { server, ...one.Labels } };
    if (one.Suffix === '_count') groups.at(-1)?.series.push(series);
    else groups.push({ rank: rankOf(one), series: [series] });
  }
  return groups;
}

function rankOf({ Name, Value }: Series): Group['rank'] {
  if (VITAL.test(Name)) return 'vital';
  const isBadLink = Name === (Value === 0 ? 'federation.link.up' : 'federation.link.degraded');
  // Below failing services: one datacenter that is cut off has a link that is down to every other.
  if (isBadLink) return 'refused';
  return DETAIL.test(Name) ? 'detail' : 'usual';
}

/**
 * An instance is as healthy as the worst of its checks, those of its sidecar and those of its node.
 * `judged` has what gossip knows of the nodes, which the catalog learns late after a restart.
 */
export function* healthGroups(
  nodes: Iterable<NodeInfo>,
  judged: ReadonlyMap<string, JudgedNode>,
): Steps<readonly Group[]> {
  const services = new Map<string, { labels: Labels; all: number; bad: number; warned: number }>();
  const down = new Set<string>();
  const groups: Group[] = [];
  for (const { name, state } of judged.values()) {
    if (state === 'unseen') {
      groups.push({ rank: 'failing', series: [gauge('node.unseen', 1, { node: name })] });
    } else if (state !== 'alive') down.add(name);
    yield;
  }
  let count = 0;
  for (const { Node, Services, Checks } of nodes) {
    // The leader's checks of links say nothing about its node.
    const checks = [...(Checks ?? [])].filter(({ CheckID }) => !OF_THE_LEADER.test(CheckID));
    const idsWith = (status: string) =>
      new Set(checks.filter(({ Status }) => Status === status).map(({ ServiceID }) => ServiceID));
    const [critical, warning] = [idsWith(HEALTH_CRITICAL), idsWith(HEALTH_WARNING)];
    const { name = Node, state } = judged.get(nameKey(Node)) ?? {};
    count += 1;
    if (critical.has('')) down.add(name);
    if (state === 'unseen') warning.add('');
    for (const { ID, Kind, Proxy: proxy } of Services ?? []) {
      const served = Kind === 'connect-proxy' && critical.has(ID) && proxy.DestinationServiceID;
      if (served) critical.add(served);
    }
    for (const { ID, Service: service, Kind: kind } of Services ?? []) {
      const key = `${kind} ${service}`;
      const sum = services.get(key) ?? { labels: { service, kind }, all: 0, bad: 0, warned: 0 };
      services.set(key, sum);
      sum.all += 1;
      if (critical.has(ID) || down.has(name)) sum.bad += 1;
      else if (warning.has(ID) || warning.has('')) sum.warned += 1;
      yield;
    }
    yield;
  }
  for (const node of down) {
    groups.push({ rank: 'failing', series: [gauge('node.critical', 1, { node })] });
  }
  const ofNodes = [gauge('nodes.registered', count), gauge('nodes.critical', down.size)];
  groups.push({ rank: 'vital', series: ofNodes });
  for (const { labels, all, bad, warned } of services.values()) {
    const series = [
      gauge('service.instances', all, labels),
      gauge('service.instances_critical', bad, labels),
      gauge('service.instances_warning', warned, labels),
    ];
    groups.push({ rank: bad + warned > 0 ? 'failing' : 'usual', series });
    yield;
  }
  return groups;
}

/** The services that peers and untrusted sites export to this datacenter. Those of an offline one are outdated. */
export function* importGroups(reader: StoreReader): Steps<readonly Group[]> {
  const groups: Group[] = [];
  for (const { Name: peer } of peerings(reader).result.filter(isLive)) {
    const services = new Map<string, { all: number; bad: number }>();
    for (const { Service, Checks } of serviceDump(catalogReader(reader, peer)).result) {
      yield;
      if (!Service || Service.Kind === 'connect-proxy') continue;
      const { all, bad } = services.get(Service.Service) ?? { all: 0, bad: 0 };
      const isOut = Checks?.some(({ Status }) => Status === HEALTH_CRITICAL) === true;
      services.set(Service.Service, { all: all + 1, bad: bad + Number(isOut) });
    }
    for (const [service, { all, bad }] of services) {
      const series = [
        gauge('imported.instances', all, { peer, service }),
        gauge('imported.instances_critical', bad, { peer, service }),
      ];
      // A peer decides how many there are, so they never take the place of a failing local service.
      groups.push({ rank: bad > 0 ? 'refused' : 'calls', series });
    }
  }
  return groups;
}

/**
 * Each proxy has series of its own. A sum would fall when one proxy restarts, and Prometheus would take
 * all that is left for new calls.
 */
export function callGroups(all: readonly ProxyCalls[]): readonly Group[] {
  return all.map(({ Node, Proxy: proxy, Calls: calls }) => {
    const labels = {
      source: calls.Source,
      source_dc: calls.SourceDatacenter,
      destination: calls.Destination,
      destination_dc: calls.DestinationDatacenter,
      seen_by: calls.SeenBy,
      node: Node,
      proxy,
    };
    const series = [
      counter('service.calls', calls.Connections, labels),
      counter('service.refusals', calls.Refused, labels),
      gauge('service.open_calls', calls.Open, labels),
      counter('service.call_bytes', calls.BytesSent + calls.BytesReceived, labels),
    ];
    return { rank: calls.Refused > 0 ? 'refused' : 'calls', series };
  });
}

/** One series for each declared call. Of several problems, such as closed ports on two hosts, it names the first. */
export function* declaredGroups(all: readonly CallHealth[]): Steps<readonly Group[]> {
  const groups = new Map<string, Group>();
  for (const { Source: source, Service: destination, Place: place, Problem } of all) {
    yield;
    const key = JSON.stringify([source, destination, place]);
    if (groups.get(key)?.rank === 'refused') continue;
    const labels = { source, destination, place, problem: Problem?.Kind ?? '' };
    const series = [gauge('service.call_ready', Problem === null, labels)];
    // A site declares calls too, so they never take the place of a failing local service.
    groups.set(key, { rank: Problem === null ? 'calls' : 'refused', series });
  }
  return [...groups.values()];
}

/** Series with very long names are dropped too, so that no service can spoil the scrape of the others. */
export function* withinLimit(
  groups: readonly Group[],
  seriesMax: number,
): Steps<DatacenterMetrics> {
  const kept: Series[] = [];
  let Dropped = 0;
  let isFull = false;
  for (const wanted of RANKS) {
    for (const { rank, series } of groups) {
      if (rank !== wanted) continue;
      isFull ||= kept.length + series.length > seriesMax;
      if (!isFull && series.every(isShort)) kept.push(...series);
      else Dropped += series.length;
      yield;
    }
  }
  return { Series: kept, Dropped };
}

function isShort({ Labels }: Series): boolean {
  return Buffer.byteLength(Object.values(Labels ?? {}).join('')) <= LABEL_BYTES_MAX;
}
