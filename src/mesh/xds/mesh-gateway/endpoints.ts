/** The endpoints of each cluster of a mesh gateway. */

import {
  lanAddress,
  preferFederating,
  type ServiceInstance,
  wanAddress,
} from '../../../federation/gateway/instances.ts';
import { gatewaysOf, remoteDatacenters } from '../../../federation/gateway/snapshot.ts';
import type { ClusterLoadAssignment, LbEndpoint } from '../envoy.ts';
import { assignment, endpointAt, weighed } from '../load-assignment.ts';
import { datacenterName, serverName, serversName, serviceName } from '../names.ts';
import { instancesOf, type MeshGatewayState, NO_SUBSET, serviceNames } from './state.ts';

export function meshGatewayEndpoints(state: MeshGatewayState): readonly ClusterLoadAssignment[] {
  return [...remoteEndpoints(state), ...serverEndpoints(state), ...serviceEndpoints(state)];
}

function remoteEndpoints(state: MeshGatewayState): readonly ClusterLoadAssignment[] {
  const { domain, trustDomain } = state;
  return remoteDatacenters(state).flatMap((dc) => {
    const gateways = gatewaysOf(state, dc);
    const all = assignment(datacenterName(dc, trustDomain), gateways.map(remoteEndpoint));
    if (!state.exposesServers) return [all];
    const federating = preferFederating(gateways);
    return [all, assignment(serversName(dc, domain), federating.map(remoteEndpoint))];
  });
}

/** Servers detect by themselves which of them are alive, so all are included, without weights. */
function serverEndpoints(state: MeshGatewayState): readonly ClusterLoadAssignment[] {
  const { datacenter, domain, exposesServers, servers } = state;
  if (!exposesServers || servers.length === 0) return [];
  const endpoint = (server: ServiceInstance): LbEndpoint => endpointAt(lanAddress(server));
  return [
    assignment(serversName(datacenter, domain), servers.map(endpoint)),
    ...servers.map((server) =>
      assignment(serverName(server.Node.Node, datacenter, domain), [endpoint(server)]),
    ),
  ];
}

function serviceEndpoints(state: MeshGatewayState): readonly ClusterLoadAssignment[] {
  const { datacenter, trustDomain } = state;
  return serviceNames(state).flatMap((service) => {
    const resolver = state.resolvers.get(service);
    const subsets = Object.entries(resolver?.subsets ?? {}).sort(([a], [b]) => (a < b ? -1 : 1));
    const unnamed = resolver?.subsets[resolver.defaultSubset] ?? NO_SUBSET;
    return [['', unnamed] as const, ...subsets].map(([name, subset]) =>
      assignment(
        serviceName(service, name, datacenter, trustDomain),
        instancesOf(state, service, subset).map((one) =>
          weighed(one, lanAddress(one), subset.onlyPassing),
        ),
      ),
    );
  });
}

function remoteEndpoint(gateway: ServiceInstance): LbEndpoint {
  return weighed(gateway, wanAddress(gateway), false);
}
