/**
 * The listeners of a mesh gateway. TLS is not terminated: connections are routed by their server
 * name (SNI). The last filter chain accepts every name that is the name of a cluster.
 */

import { remoteDatacenters } from '../../../federation/gateway/snapshot.ts';
import {
  type FilterChain,
  type Listener,
  SNI_CLUSTER,
  socketAddress,
  TLS_INSPECTOR,
  tcpProxy,
} from '../envoy.ts';
import { addressesToBind } from '../gateway/addresses.ts';
import type { GatewayOptions } from '../gateway/options.ts';
import { datacenterName, serverName, serversName } from '../names.ts';
import type { MeshGatewayState } from './state.ts';

export function meshGatewayListeners(
  state: MeshGatewayState,
  options: GatewayOptions,
  forPeers: readonly FilterChain[] = [],
): readonly Listener[] {
  return addressesToBind(state.proxy, options).map(([name, { Address, Port }]) => ({
    name: `${name}:${Address}:${Port}`,
    address: socketAddress(Address, Port),
    filterChains: [...forPeers, ...chains(state, name)],
    listenerFilters: [TLS_INSPECTOR],
  }));
}

function chains(state: MeshGatewayState, bind: string): readonly FilterChain[] {
  const { datacenter, domain, exposesServers, trustDomain } = state;
  const remote = remoteDatacenters(state);
  const remotePrefix = (dc: string): string => `mesh_gateway_remote.${bind}.${dc}`;
  const services = remote.map((dc) => {
    const name = datacenterName(dc, trustDomain);
    return chain(`*.${name}`, name, remotePrefix(dc));
  });
  const catchAll = { filters: [SNI_CLUSTER, tcpProxy('', `mesh_gateway_local.${bind}`)] };
  if (!exposesServers) return [...services, catchAll];
  const remoteServers = remote.map((dc) => {
    const name = serversName(dc, domain);
    return chain(`*.${name}`, name, remotePrefix(dc));
  });
  const servers = state.servers.map(({ Node }) => {
    const name = serverName(Node.Node, datacenter, domain);
    return chain(name, name, `mesh_gateway_local_server.${bind}.${datacenter}`);
  });
  return [...services, ...remoteServers, ...servers, catchAll];
}

function chain(serverNames: string, cluster: string, statPrefix: string): FilterChain {
  return {
    filterChainMatch: { serverNames: [serverNames] },
    filters: [tcpProxy(cluster, statPrefix)],
  };
}
