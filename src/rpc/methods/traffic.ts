/** `Traffic.…`: the counts of built-in sidecars and gateways, which the leader keeps in memory. */

import type { Authorizer } from '../../acl/authorizer.ts';
import {
  Calls,
  ProxyCalls,
  TrafficReportRequest,
  TrafficRequest,
} from '../../model/catalog/traffic.ts';
import { MetricsRequest } from '../../model/federation/metrics.ts';
import { bool, list, str, struct } from '../../wire/msgpack/schema.ts';
import type { Steps } from '../../world/turns.ts';
import { ONLY_READS } from '../effect.ts';
import type { RpcMethod } from '../method.ts';

export const TRAFFIC_REPORT: RpcMethod<TrafficReportRequest, boolean> = {
  name: 'Traffic.Report',
  request: TrafficReportRequest,
  reply: bool,
  effect: {
    does: 'change',
    object: ({ Report }) => Report.Service,
    isRoutine: true,
  },
  sinceProtocol: 1,
  needs: { rights: ({ Report }) => [['service:write', Report.Service]] },
};

export const TRAFFIC_OF_SERVICE: RpcMethod<TrafficRequest, readonly Calls[]> = {
  name: 'Traffic.OfService',
  request: TrafficRequest,
  reply: list(Calls),
  effect: { does: 'read', object: ({ Service }) => Service },
  sinceProtocol: 1,
  needs: {
    rights: ({ Service }) => [['service:read', Service]],
    shown: visibleCalls,
  },
  routing: { to: 'leader', access: 'read' },
};

/** The calls between all services, and the upstreams that their proxies declare. */
export const TRAFFIC_ALL: RpcMethod<Omit<TrafficRequest, 'Service'>, readonly Calls[]> = {
  name: 'Traffic.All',
  request: struct({ Datacenter: str, Token: str }),
  reply: list(Calls),
  effect: ONLY_READS,
  sinceProtocol: 1,
  needs: { shown: visibleCalls },
  routing: { to: 'leader', access: 'read' },
};

/** The reports as they are, for the scrape of all datacenters. Rows with refusals come first. */
export const TRAFFIC_BY_PROXY: RpcMethod<MetricsRequest, readonly ProxyCalls[]> = {
  name: 'Traffic.ByProxy',
  request: MetricsRequest,
  reply: list(ProxyCalls),
  effect: ONLY_READS,
  sinceProtocol: 1,
  needs: { rights: () => [['service:read-all'], ['node:read-all']] },
  routing: { to: 'leader', access: 'read' },
};

function* visibleCalls(all: readonly Calls[], may: Authorizer): Steps<readonly Calls[]> {
  const sees = (name: string): boolean => name === '' || may.allows('service:read', name);
  const seen: Calls[] = [];
  for (const one of all) {
    if (sees(one.Source) && sees(one.Destination)) seen.push(one);
    yield;
  }
  return seen.length === all.length ? all : seen;
}
