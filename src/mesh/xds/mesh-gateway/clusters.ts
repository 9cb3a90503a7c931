/** The clusters of a mesh gateway: remote datacenters, and the local servers and services. */

import { type Resolver, remoteDatacenters } from '../../../federation/gateway/snapshot.ts';
import type { Cluster } from '../envoy.ts';
import { byStream, keptAlive } from '../gateway/clusters.ts';
import type { GatewayOptions } from '../gateway/options.ts';
import { datacenterName, serverName, serversName, serviceName } from '../names.ts';
import { type MeshGatewayState, serviceNames } from './state.ts';

export function meshGatewayClusters(
  state: MeshGatewayState,
  options: GatewayOptions,
): readonly Cluster[] {
  return [
    ...remoteClusters(state, options),
    ...serverClusters(state, options),
    ...serviceClusters(state, options),
  ];
}

function remoteClusters(state: MeshGatewayState, options: GatewayOptions): readonly Cluster[] {
  const { domain, trustDomain, exposesServers } = state;
  return remoteDatacenters(state)
    .flatMap((dc) => [
      datacenterName(dc, trustDomain),
      ...(exposesServers ? [serversName(dc, domain)] : []),
    ])
    .map((name) => ({ ...byStream(name, options.connectTimeoutMs), ...keptAlive(options) }));
}

/** The name for any server is added as soon as one is known: other datacenters join through it. */
function serverClusters(
  { datacenter, domain, exposesServers, servers }: MeshGatewayState,
  { connectTimeoutMs }: GatewayOptions,
): readonly Cluster[] {
  if (!exposesServers || servers.length === 0) return [];
  const one = servers.map(({ Node }) => serverName(Node.Node, datacenter, domain));
  return [serversName(datacenter, domain), ...one].map((name) => byStream(name, connectTimeoutMs));
}

function serviceClusters(state: MeshGatewayState, options: GatewayOptions): readonly Cluster[] {
  const { datacenter, trustDomain } = state;
  return serviceNames(state).flatMap((service) => {
    const resolver = state.resolvers.get(service);
    const subsets = ['', ...Object.keys(resolver?.subsets ?? {}).sort()];
    const timeoutMs = resolver?.connectTimeoutMs || options.connectTimeoutMs;
    return subsets.map((subset) => ({
      ...byStream(serviceName(service, subset, datacenter, trustDomain), timeoutMs),
      ...balancing(resolver),
    }));
  });
}

function balancing(
  resolver: Resolver | undefined,
): Pick<Cluster, 'lbPolicy' | 'leastRequestLbConfig'> {
  switch (resolver?.loadBalancer.policy) {
    case 'least_request': {
      const { choiceCount } = resolver.loadBalancer;
      const leastRequestLbConfig = { choiceCount: { value: choiceCount } };
      return { lbPolicy: 'LEAST_REQUEST', ...(choiceCount > 0 && { leastRequestLbConfig }) };
    }
    case 'random':
      return { lbPolicy: 'RANDOM' };
    default:
      return {};
  }
}
