/** The endpoints of each upstream of a sidecar. */

import { Memo } from '../../../base/memoize.ts';
import { addressFrom, type ServiceInstance } from '../../../federation/gateway/instances.ts';
import { ipFamily } from '../../../model/ip.ts';
import {
  type FailoverPath,
  failoverPaths,
  gatewayDatacenter,
  gatewayPath,
} from '../../failover-paths.ts';
import { CLUSTER_TYPE, type ClusterLoadAssignment, type LbEndpoint } from '../envoy.ts';
import { assignment, weighed } from '../load-assignment.ts';
import { queryName } from '../names.ts';
import { readUserResource } from '../user-resource.ts';
import { readUpstreamOptions } from './options.ts';
import type { CallerState, QueryUpstream, ServiceUpstream } from './state.ts';
import { isDefaultChain, resolvedClusters } from './targets.ts';

type HopKind = 'instances' | 'gateways';

const ENDPOINTS = new Memo<readonly ServiceInstance[], readonly LbEndpoint[]>();

export function sidecarEndpoints(state: CallerState): readonly ClusterLoadAssignment[] {
  return state.upstreams.flatMap((upstream) =>
    upstream.kind === 'service'
      ? serviceEndpoints(state, upstream)
      : queryEndpoints(state, upstream),
  );
}

function serviceEndpoints(
  state: CallerState,
  upstream: ServiceUpstream,
): readonly ClusterLoadAssignment[] {
  const { clusterJson } = readUpstreamOptions(upstream.config);
  const userName =
    clusterJson !== '' && isDefaultChain(upstream.chain)
      ? readUserResource(CLUSTER_TYPE, clusterJson).name
      : undefined;
  return resolvedClusters(upstream.chain).flatMap(({ members }) => {
    const targets = members.map(({ target }) => target);
    const ways = failoverPaths(targets, upstream, state.datacenter);
    return members.flatMap(({ cluster, target }, at) => {
      const [name, way] = [userName ?? cluster, ways[at]];
      const isDirect =
        target.Peer === '' && gatewayDatacenter(target, state.datacenter) === undefined;
      if (way !== undefined)
        return [
          assignment(
            name,
            wayEndpoints(way, state.datacenter, isDirect ? 'instances' : 'gateways'),
          ),
        ];
      // Envoy keeps the endpoints that it has. If it has none, a cluster with failover must not
      // wait for a datacenter that does not answer. Nor must one whose gateways may turn out to have
      // host names: it becomes a cluster of DNS only after the start of the Envoy.
      return members.length === 1 && isDirect
        ? []
        : [{ ...assignment(name, []), isPlaceholder: true }];
    });
  });
}

function wayEndpoints(
  { hops, onlyPassing, usable }: FailoverPath,
  own: string,
  kind: HopKind,
): readonly LbEndpoint[] {
  const endpoints = endpointsOf(hops, own, onlyPassing, kind);
  if (usable === 'healthy') return endpoints;
  const healthStatus = usable === 'all' ? 'HEALTHY' : 'UNHEALTHY';
  return endpoints.map((one) => ({ ...one, healthStatus }));
}

function queryEndpoints(
  { datacenter, trustDomain }: CallerState,
  upstream: QueryUpstream,
): readonly ClusterLoadAssignment[] {
  const { clusterJson } = readUpstreamOptions(upstream.config);
  const name =
    clusterJson === ''
      ? queryName(upstream.query, upstream.datacenter, trustDomain)
      : readUserResource(CLUSTER_TYPE, clusterJson).name;
  const gateways = upstream.remote?.gateways;
  if (gateways)
    return [assignment(name, wayEndpoints(gatewayPath(gateways), datacenter, 'gateways'))];
  return [assignment(name, endpointsOf(upstream.instances, datacenter, false, 'instances'))];
}

/**
 * Omits instances with host names: one of them would put the whole list into the cluster, which
 * would then be replaced at each change. Gateways are few, and often behind a load balancer.
 */
function endpointsOf(
  instances: readonly ServiceInstance[],
  own: string,
  onlyPassing: boolean,
  kind: HopKind,
): readonly LbEndpoint[] {
  return ENDPOINTS.from(instances, `${own} ${onlyPassing} ${kind}`, () =>
    instances
      .filter((one) => kind === 'gateways' || ipFamily(addressFrom(own, one).host) !== 0)
      .map((one) => weighed(one, addressFrom(own, one), onlyPassing)),
  );
}
