/**
 * What a mesh gateway carries for peers. It passes TLS through, except for exports over HTTP: there
 * it checks the caller, names it in a header, and applies the routes of the service.
 */

import { splitHostPort } from '../../../base/text/host-port.ts';
import type { CompiledDiscoveryChain } from '../../../model/discovery-chain/discovery-chain.ts';
import {
  lineViolation,
  serverNameViolation,
  wildcardViolation,
} from '../../../model/envoy/values.ts';
import type { PeerRoute } from '../../../model/peering/peer-services.ts';
import type { PeerRoots } from '../../../model/peering/peering.ts';
import { type FilterChain, type ProxyResources, tcpProxy } from '../envoy.ts';
import { byStream, keptAlive } from '../gateway/clusters.ts';
import type { GatewayOptions } from '../gateway/options.ts';
import { assignment, endpointAt } from '../load-assignment.ts';
import { upstreamClusters } from '../sidecar/clusters.ts';
import { sidecarEndpoints } from '../sidecar/endpoints.ts';
import { httpFilter } from '../sidecar/http.ts';
import { oneDomainOnly } from '../sidecar/peer-access.ts';
import { routesOf } from '../sidecar/routes.ts';
import { servableUpstreams } from '../sidecar/servable.ts';
import type { CallerState, ServiceUpstream } from '../sidecar/state.ts';
import { tlsFromDomains } from '../sidecar/tls.ts';

export interface GatewayPeers {
  readonly routes: readonly PeerRoute[];
  readonly peers: readonly PeerRoots[];
  /** The exports over HTTP, as upstreams of the gateway. Absent without its certificate. */
  readonly exports?: CallerState;
}

export interface PeerResources extends Omit<Required<ProxyResources>, 'listeners' | 'secrets'> {
  readonly chains: readonly FilterChain[];
}

/** Only the URI: the subject is free text of the peer, which could look like another caller. */
const NAMES_CALLER = {
  forwardClientCertDetails: 'SANITIZE_SET',
  setCurrentClientCertDetails: { uri: true },
};

export function peerResources(wanted: GatewayPeers, options: GatewayOptions): PeerResources {
  const routes = withDistinctNames(wanted.routes);
  const remote = routes.flatMap((route) => {
    const addresses = [...route.Servers, ...route.Remote];
    return addresses.length === 0 ? [] : [{ route, name: route.Names[0] ?? '', addresses }];
  });
  const http = httpResources({ ...wanted, routes });
  return {
    ...http,
    omissions: [
      ...http.omissions,
      ...routes.flatMap(({ Names, Service, Refusal: reason }) =>
        reason && !Service ? [{ part: `the route ${JSON.stringify(Names[0])}`, reason }] : [],
      ),
    ],
    clusters: [
      ...remote.map(({ name }) => ({
        ...byStream(name, options.connectTimeoutMs),
        ...keptAlive(options),
      })),
      ...http.clusters,
    ],
    endpoints: [
      ...remote.map(({ name, addresses }) => assignment(name, addresses.flatMap(endpointsOf))),
      ...http.endpoints,
    ],
    chains: [
      ...remote.map(({ route, name }) => passing(route, name, 'mesh_gateway_remote_peered')),
      ...routes.flatMap((route) =>
        route.Local ? [passing(route, route.Local.toLowerCase(), 'mesh_gateway_local_peered')] : [],
      ),
      ...http.chains,
    ],
  };
}

function endpointsOf(address: string) {
  try {
    return [endpointAt(splitHostPort(address))];
  } catch {
    // An instance of a peer without a port.
    return [];
  }
}

/** Envoy refuses a whole listener for one bad name, and peers choose some of them. */
function withDistinctNames(routes: readonly PeerRoute[]): readonly PeerRoute[] {
  const seen = new Set<string>();
  const isUsable = (name: string): boolean =>
    !name.startsWith('.') &&
    (serverNameViolation(name) ?? lineViolation(name) ?? wildcardViolation(name)) === null &&
    seen.size < seen.add(name).size;
  return routes
    .map((route) => ({
      ...route,
      Names: route.Names.map((name) => name.toLowerCase()).filter(isUsable),
    }))
    .filter(({ Names }) => Names.length > 0);
}

/** Envoy tries no other chain for a name that has matched, so it closes the connections of other callers. */
function passing({ Names, Callers }: PeerRoute, cluster: string, statPrefix: string): FilterChain {
  const sourcePrefixRanges = Callers.map((network) => {
    const [addressPrefix = '', bits] = network.split('/');
    return { addressPrefix, prefixLen: { value: Number(bits) } };
  });
  return {
    filterChainMatch: { serverNames: Names, ...(Callers.length > 0 && { sourcePrefixRanges }) },
    filters: [tcpProxy(cluster, statPrefix)],
  };
}

function httpResources({ routes, peers, exports }: GatewayPeers): PeerResources {
  if (exports === undefined)
    return { clusters: [], endpoints: [], routes: [], chains: [], omissions: [] };
  const { kept, omissions } = servableUpstreams(exports);
  const upstreams = kept.flatMap((one) =>
    one.kind === 'service' ? [{ ...one, chain: exported(one.chain) }] : [],
  );
  const state = { ...exports, upstreams };
  const byName = new Map(upstreams.map((one) => [one.id, one]));
  return {
    clusters: [...new Map(upstreamClusters(state).map((one) => [one.name, one])).values()],
    endpoints: [...new Map(sidecarEndpoints(state).map((one) => [one.clusterName, one])).values()],
    routes: upstreams.map(({ id, chain }) => ({
      name: id,
      virtualHosts: [{ name: id, domains: ['*'], routes: routesOf(chain) }],
    })),
    chains: routes.flatMap((route) => {
      const upstream = byName.get(route.Service);
      return upstream === undefined ? [] : ending(route, upstream, peers, state);
    }),
    omissions,
  };
}

/** Trusts only the consumer whose name is asked for: the sidecar sees the gateway, whoever calls. */
function ending(
  { Names, Peer }: PeerRoute,
  { id, chain: { Protocol: protocol } }: ServiceUpstream,
  peers: readonly PeerRoots[],
  state: CallerState,
): readonly FilterChain[] {
  const callers = peers.filter(({ PeerName }) => PeerName === Peer);
  if (callers.length === 0) return [];
  const domains = [state.trustDomain, ...peers.map(({ TrustDomain }) => TrustDomain)];
  const http = httpFilter({ protocol, statPrefix: `mesh_gateway_local_peered.${id}`, routes: id });
  return [
    {
      filterChainMatch: { serverNames: Names },
      filters: [
        ...oneDomainOnly(callers, domains),
        { ...http, typedConfig: { ...http.typedConfig, ...NAMES_CALLER } },
      ],
      transportSocket: tlsFromDomains(state, callers, protocol),
    },
  ];
}

/**
 * The chain as peers get it, with clusters that are named `exported~…`. A peer's call does not fail
 * over to another peer.
 */
function exported(chain: CompiledDiscoveryChain): CompiledDiscoveryChain {
  const nodes = Object.entries(chain.Nodes ?? {}).map(([name, node]) => {
    if (!node.Resolver?.Failover) return [name, node];
    const Targets =
      node.Resolver.Failover.Targets?.filter((id) => !chain.Targets?.[id]?.Peer) ?? [];
    return [name, { ...node, Resolver: { ...node.Resolver, Failover: { Targets } } }];
  });
  return { ...chain, CustomizationHash: 'exported', Nodes: Object.fromEntries(nodes) };
}
