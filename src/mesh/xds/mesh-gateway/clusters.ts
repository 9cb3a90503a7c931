/** The clusters of a mesh gateway: remote datacenters, and the local servers and services. */

import { preferFederating, type ServiceInstance } from '../../../federation/gateway/instances.ts';
import type { Resolver } from '../../../federation/gateway/snapshot.ts';
import { remoteDatacenters } from '../../../federation/gateway/snapshot.ts';
import { type Cluster, EDS_BY_ADS, milliseconds, type TcpKeepalive } from '../envoy.ts';
import { assignment } from '../load-assignment.ts';
import { datacenterName, serverName, serversName, serviceName } from '../names.ts';
import { namedGateways, remoteEndpoint } from './endpoints.ts';
import type { GatewayOptions, Keepalive } from './options.ts';
import { type MeshGatewayState, serviceNames } from './state.ts';

const DNS_REFRESH_MS = 10_000;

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
  return remoteDatacenters(state).flatMap((dc) => {
    const named = namedGateways(state, dc);
    const all = remoteCluster(datacenterName(dc, trustDomain), named, options);
    if (!exposesServers) return [all];
    return [all, remoteCluster(serversName(dc, domain), preferFederating(named), options)];
  });
}

function remoteCluster(
  name: string,
  named: readonly ServiceInstance[],
  options: GatewayOptions,
): Cluster {
  const { connectTimeoutMs, keepalive } = options;
  const common = {
    ...(named.length > 0 ? resolvedByName(name, named, options) : byStream(name, connectTimeoutMs)),
  };
  if (keepalive === undefined) return common;
  return { ...common, upstreamConnectionOptions: { tcpKeepalive: keepaliveOf(keepalive) } };
}

function byStream(name: string, connectTimeoutMs: number): Cluster {
  return {
    name,
    type: 'EDS',
    edsClusterConfig: EDS_BY_ADS,
    connectTimeout: milliseconds(connectTimeoutMs),
    outlierDetection: {},
  };
}

/**
 * Envoy accepts one host name for such a cluster: that of the first healthy gateway, else the last.
 */
function resolvedByName(
  name: string,
  gateways: readonly ServiceInstance[],
  { connectTimeoutMs, dnsDiscovery }: GatewayOptions,
): Cluster {
  const endpoints = gateways.map(remoteEndpoint);
  const chosen = endpoints.find((one) => one.healthStatus === 'HEALTHY') ?? endpoints.at(-1);
  return {
    name,
    type: dnsDiscovery,
    connectTimeout: milliseconds(connectTimeoutMs),
    loadAssignment: assignment(name, chosen === undefined ? [] : [chosen]),
    dnsRefreshRate: milliseconds(DNS_REFRESH_MS),
    dnsLookupFamily: 'V4_ONLY',
    outlierDetection: {},
  };
}

function keepaliveOf({ time, interval, probes }: Keepalive): TcpKeepalive {
  return {
    ...(time > 0 && { keepaliveTime: { value: time } }),
    ...(interval > 0 && { keepaliveInterval: { value: interval } }),
    ...(probes > 0 && { keepaliveProbes: { value: probes } }),
  };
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
