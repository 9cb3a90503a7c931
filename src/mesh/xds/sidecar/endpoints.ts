/** The endpoints of each upstream of a sidecar. */

import {
  type Address,
  lanAddress,
  type ServiceInstance,
  wanAddress,
} from '../../../federation/gateway/instances.ts';
import type { DiscoveryTarget } from '../../../model/discovery-chain.ts';
import { ipFamily } from '../../../model/ip.ts';
import { CLUSTER_TYPE, type ClusterLoadAssignment, type LbEndpoint } from '../envoy.ts';
import { assignment, weighed } from '../load-assignment.ts';
import { queryName } from '../names.ts';
import { SharedValues } from '../shared-values.ts';
import { readUserResource } from '../user-resource.ts';
import { readUpstreamOptions } from './options.ts';
import type { QueryUpstream, ServiceUpstream, SidecarState } from './state.ts';
import { isDefaultChain, resolvedClusters } from './targets.ts';

const ENDPOINTS = new SharedValues<readonly ServiceInstance[], readonly LbEndpoint[]>();

export function sidecarEndpoints(state: SidecarState): readonly ClusterLoadAssignment[] {
  return state.upstreams.flatMap((upstream) =>
    upstream.kind === 'service'
      ? serviceEndpoints(state, upstream)
      : queryEndpoints(state, upstream),
  );
}

function serviceEndpoints(
  state: SidecarState,
  upstream: ServiceUpstream,
): readonly ClusterLoadAssignment[] {
  const { clusterJson } = readUpstreamOptions(upstream.config);
  const userName =
    clusterJson !== '' && isDefaultChain(upstream.chain)
      ? readUserResource(CLUSTER_TYPE, clusterJson).name
      : undefined;
  return resolvedClusters(upstream.chain).flatMap(({ members }) =>
    members.flatMap(({ cluster, target }) => {
      const endpoints = targetEndpoints(state, upstream, target);
      // A cluster with failover must not wait for an unreachable datacenter, so it gets an empty
      // list. Otherwise nothing is sent, and Envoy keeps the endpoints that it has.
      if (endpoints === undefined && members.length === 1) return [];
      return [assignment(userName ?? cluster, endpoints ?? [])];
    }),
  );
}

function targetEndpoints(
  { datacenter }: SidecarState,
  { instances, gateways }: ServiceUpstream,
  target: DiscoveryTarget,
): readonly LbEndpoint[] | undefined {
  const known = instances.get(target.ID);
  const through = gatewayDatacenter(target, datacenter);
  const { OnlyPassing } = target.Subset;
  if (through === undefined) return known && endpointsOf(known, datacenter, OnlyPassing);
  const way = gateways.get(through);
  if (known === undefined || way === undefined) return undefined;
  // The health of a gateway does not reflect that of the service behind it.
  const isHealthy = endpointsOf(known, datacenter, OnlyPassing).some(
    ({ healthStatus }) => healthStatus === 'HEALTHY',
  );
  const healthStatus = isHealthy ? 'HEALTHY' : 'UNHEALTHY';
  return endpointsOf(way, datacenter, false).map((one) => ({ ...one, healthStatus }));
}

/** The datacenter whose mesh gateways lead to the target; `undefined` for a direct connection. */
export function gatewayDatacenter(
  { Datacenter, MeshGateway }: DiscoveryTarget,
  own: string,
): string | undefined {
  if (Datacenter === own) return undefined;
  if (MeshGateway.Mode === 'local') return own;
  return MeshGateway.Mode === 'remote' ? Datacenter : undefined;
}

function queryEndpoints(
  { datacenter, trustDomain }: SidecarState,
  upstream: QueryUpstream,
): readonly ClusterLoadAssignment[] {
  const { clusterJson } = readUpstreamOptions(upstream.config);
  const name =
    clusterJson === ''
      ? queryName(upstream.query, upstream.datacenter, trustDomain)
      : readUserResource(CLUSTER_TYPE, clusterJson).name;
  return [assignment(name, endpointsOf(upstream.instances, datacenter, false))];
}

/** Omits instances with host names, because Envoy rejects a whole list that contains one. */
function endpointsOf(
  instances: readonly ServiceInstance[],
  own: string,
  onlyPassing: boolean,
): readonly LbEndpoint[] {
  const addressOf = (one: ServiceInstance): Address =>
    (one.Node.Datacenter || own) === own ? lanAddress(one) : wanAddress(one);
  return ENDPOINTS.from(instances, `${own} ${onlyPassing}`, () =>
    instances
      .filter((one) => ipFamily(addressOf(one).host) !== 0)
      .map((one) => weighed(one, addressOf(one), onlyPassing)),
  );
}
