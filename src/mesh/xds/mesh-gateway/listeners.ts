/**
 * The listeners of a mesh gateway. TLS is not terminated: connections are routed by their server
 * name (SNI). The last filter chain accepts every name that is the name of a cluster.
 */

import type { TaggedAddress } from '../../../federation/gateway/instances.ts';
import { remoteDatacenters } from '../../../federation/gateway/snapshot.ts';
import {
  type FilterChain,
  type Listener,
  SNI_CLUSTER,
  socketAddress,
  TLS_INSPECTOR,
  tcpProxy,
} from '../envoy.ts';
import { datacenterName, serverName, serversName } from '../names.ts';
import type { GatewayOptions } from './options.ts';
import type { MeshGatewayState } from './state.ts';

export function meshGatewayListeners(
  state: MeshGatewayState,
  options: GatewayOptions,
): readonly Listener[] {
  return addressesToBind(state, options).map(([name, { Address, Port }]) => ({
    name: `${name}:${Address}:${Port}`,
    address: socketAddress(Address, Port),
    filterChains: chains(state, name),
    listenerFilters: [TLS_INSPECTOR],
  }));
}

/** In a fixed order, without duplicate addresses: the first name is used. */
function addressesToBind(
  { proxy }: MeshGatewayState,
  options: GatewayOptions,
): readonly (readonly [name: string, TaggedAddress])[] {
  const own = { Address: proxy.address || '0.0.0.0', Port: proxy.port };
  const wanted = [
    ...(options.noDefaultBind ? [] : [['default', own] as const]),
    ...(options.bindTaggedAddresses ? sorted(proxy.taggedAddresses) : []),
    ...sorted(options.bindAddresses),
  ];
  const byAddress = new Map<string, readonly [string, TaggedAddress]>();
  for (const entry of wanted) {
    const key = `${entry[1].Address} ${entry[1].Port}`;
    if (!byAddress.has(key)) byAddress.set(key, entry);
  }
  return [...byAddress.values()];
}

function sorted(
  addresses: Readonly<Record<string, TaggedAddress>>,
): readonly (readonly [string, TaggedAddress])[] {
  return Object.entries(addresses).sort(([a], [b]) => (a < b ? -1 : 1));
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
