/** The numbers of nodes, services and checks in a catalog (since Consul 1.14). */

import { reportedName } from '../../base/text/short-name.ts';
import { bool, i64, map, slice, str, struct, type TypeOf } from '../../wire/msgpack/schema.ts';
import { sortedTexts } from '../../world/sorted-texts.ts';
import type { Steps } from '../../world/turns.ts';
import { DCSpecificRequest, QueryMeta } from '../blocks.ts';
import type { NodeInfo } from './catalog.ts';
import { HEALTH_CRITICAL, HEALTH_PASSING, HEALTH_WARNING } from './health-check.ts';

export const UsageRequest = struct({ ...DCSpecificRequest.fields, Global: bool });
export type UsageRequest = TypeOf<typeof UsageRequest>;

const Usage = struct({
  Services: i64,
  ServiceInstances: i64,
  /** By kind. */
  ConnectServiceInstances: map(i64),
  /** Instances that are neither proxies, gateways nor Consul's own servers. */
  BillableServiceInstances: i64,
  Nodes: i64,
});
export type Usage = TypeOf<typeof Usage>;

/** By datacenter. */
export const UsageReply = struct({ Usage: map(Usage), ...QueryMeta.fields });
export type UsageReply = TypeOf<typeof UsageReply>;

/** The number of items with the same name, in total and by health status. */
const HealthSum = struct({ Name: str, Total: i64, Passing: i64, Warning: i64, Critical: i64 });
export type HealthSum = TypeOf<typeof HealthSum>;

export const Overview = struct({
  Nodes: slice(HealthSum),
  Services: slice(HealthSum),
  Checks: slice(HealthSum),
});
export type Overview = TypeOf<typeof Overview>;

/** The service of Consul's own servers. */
const SERVERS = 'consul';
const NATIVE = 'connect-native';
const MESH_KINDS = [
  'api-gateway',
  NATIVE,
  'connect-proxy',
  'ingress-gateway',
  'mesh-gateway',
  'terminating-gateway',
];

export function* usageOf(nodes: Iterable<NodeInfo>): Steps<Usage> {
  const services = new Set<string>();
  const kinds = new Map(MESH_KINDS.map((kind) => [kind, 0]));
  const counts = { ServiceInstances: 0, BillableServiceInstances: 0, Nodes: 0 };
  for (const { Services } of nodes) {
    counts.Nodes += 1;
    for (const { Service, Kind, Connect } of Services ?? []) {
      services.add(Service);
      counts.ServiceInstances += 1;
      if (Kind === '' && Service !== SERVERS) counts.BillableServiceInstances += 1;
      const kind = Connect.Native ? NATIVE : reportedName(Kind);
      if (kind !== '') kinds.set(kind, (kinds.get(kind) ?? 0) + 1);
      yield;
    }
  }
  return { Services: services.size, ...counts, ConnectServiceInstances: Object.fromEntries(kinds) };
}

/** The status of a node or an instance is the worst status of its checks. */
export function* overviewOf(nodes: Iterable<NodeInfo>): Steps<Overview> {
  const [all, services, checks] = [new Sums(), new Sums(), new Sums()];
  for (const { Services, Checks } of nodes) {
    // The key is the ID of the instance, or `''` for checks of the node itself.
    const statuses = new Map<string, string>();
    for (const { Name, ServiceID, Status } of Checks ?? []) {
      checks.add(Name, Status);
      statuses.set(ServiceID, worse(statuses.get(ServiceID), Status));
      yield;
    }
    const ofNode = worse(statuses.get(''), HEALTH_PASSING);
    all.add('', ofNode);
    for (const { ID, Service } of Services ?? []) {
      services.add(Service, worse(statuses.get(ID), ofNode));
      yield;
    }
  }
  return {
    Nodes: yield* all.sorted(),
    Services: yield* services.sorted(),
    Checks: yield* checks.sorted(),
  };
}

/** The worse one of two statuses. Unknown ones count as passing. */
function worse(a: string | undefined, b: string): string {
  if (a === HEALTH_CRITICAL || b === HEALTH_CRITICAL) return HEALTH_CRITICAL;
  return a === HEALTH_WARNING || b === HEALTH_WARNING ? HEALTH_WARNING : HEALTH_PASSING;
}

class Sums {
  readonly #byName = new Map<string, { -readonly [Field in keyof HealthSum]: HealthSum[Field] }>();

  add(Name: string, status: string): void {
    const sum = this.#byName.get(Name) ?? { Name, Total: 0, Passing: 0, Warning: 0, Critical: 0 };
    this.#byName.set(Name, sum);
    sum.Total += 1;
    if (status === 'passing') sum.Passing += 1;
    if (status === 'warning') sum.Warning += 1;
    if (status === 'critical') sum.Critical += 1;
  }

  *sorted(): Steps<readonly HealthSum[]> {
    const names = yield* sortedTexts(this.#byName.keys());
    return names.map((name) => this.#byName.get(name) as HealthSum);
  }
}
