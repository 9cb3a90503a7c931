/** The endpoints of each upstream of a sidecar. */

import { addressFrom, type ServiceInstance } from '../../../federation/gateway/instances.ts';
import { ipFamily } from '../../../model/ip.ts';
import { type Way, waysTo } from '../../ways.ts';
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
  return resolvedClusters(upstream.chain).flatMap(({ members }) => {
    const targets = members.map(({ target }) => target);
    const ways = waysTo(targets, upstream, state.datacenter);
    return members.flatMap(({ cluster }, at) => {
      const [name, way] = [userName ?? cluster, ways[at]];
      if (way !== undefined) return [assignment(name, wayEndpoints(way, state.datacenter))];
      // Envoy keeps the endpoints that it has. If it has none, a cluster with failover must not
      // wait for a datacenter that does not answer.
      return members.length === 1 ? [] : [{ ...assignment(name, []), isPlaceholder: true }];
    });
  });
}

function wayEndpoints({ hops, onlyPassing, usable }: Way, own: string): readonly LbEndpoint[] {
  const endpoints = endpointsOf(hops, own, onlyPassing);
  if (usable === 'healthy') return endpoints;
  const healthStatus = usable === 'all' ? 'HEALTHY' : 'UNHEALTHY';
  return endpoints.map((one) => ({ ...one, healthStatus }));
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
  return ENDPOINTS.from(instances, `${own} ${onlyPassing}`, () =>
    instances
      .filter((one) => ipFamily(addressFrom(own, one).host) !== 0)
      .map((one) => weighed(one, addressFrom(own, one), onlyPassing)),
  );
}
