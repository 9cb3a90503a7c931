/** The clusters of a sidecar: its own service, and the targets of each upstream. */

import { identityUri } from '../../../model/ca/identity.ts';
import { ipFamily } from '../../../model/ip.ts';
import {
  CLUSTER_TYPE,
  type Cluster,
  EDS_BY_ADS,
  extension,
  milliseconds,
  type ProxyResources,
  type TypedConfig,
} from '../envoy.ts';
import { assignment, endpointAt } from '../load-assignment.ts';
import { queryName } from '../names.ts';
import { readUserResource } from '../user-resource.ts';
import { balancing } from './balancing.ts';
import { circuitBreakers, outlierDetection } from './limits.ts';
import {
  isHttp2,
  readUpstreamOptions,
  type SidecarOptions,
  type UpstreamOptions,
} from './options.ts';
import type {
  CallerState,
  ExposedPath,
  QueryUpstream,
  ServiceUpstream,
  SidecarProxy,
  SidecarState,
} from './state.ts';
import { isDefaultChain, type Resolved, resolvedClusters } from './targets.ts';
import { tlsToPeer, upstreamTls } from './tls.ts';

type Clusters = ProxyResources['clusters'];

export const LOCAL_APP = 'local_app';
const LOCALHOST = '127.0.0.1';

export function sidecarClusters(state: SidecarState, options: SidecarOptions): Clusters {
  return [localApp(state, options), ...exposedClusters(state, options), ...upstreamClusters(state)];
}

export function upstreamClusters(state: CallerState): Clusters {
  return state.upstreams.flatMap((upstream) =>
    upstream.kind === 'service'
      ? serviceClusters(state, upstream)
      : [queryCluster(state, upstream)],
  );
}

function localApp({ proxy }: SidecarState, options: SidecarOptions): Clusters[number] {
  const { localClusterJson, protocol } = options;
  if (localClusterJson !== '') return readUserResource(CLUSTER_TYPE, localClusterJson);
  return localCluster(LOCAL_APP, proxy.localServicePort, protocol, { proxy }, options);
}

function localCluster(
  name: string,
  port: number,
  protocol: string,
  { proxy }: Pick<SidecarState, 'proxy'>,
  { localConnectTimeoutMs, maxInboundConnections }: SidecarOptions,
): Cluster {
  const path = name === LOCAL_APP ? proxy.localServiceSocket : undefined;
  const host = proxy.localServiceAddress || LOCALHOST;
  const endpoint = path
    ? { endpoint: { address: { pipe: { path } } } }
    : endpointAt({ host, port });
  const thresholds = [{ maxConnections: { value: maxInboundConnections } }];
  return {
    name,
    // Envoy refuses a static cluster with a host name.
    ...(path || ipFamily(host) !== 0
      ? { type: 'STATIC' }
      : { type: 'STRICT_DNS', dnsLookupFamily: 'V4_ONLY' }),
    connectTimeout: milliseconds(localConnectTimeoutMs),
    loadAssignment: assignment(name, [endpoint]),
    ...http2Options(protocol),
    ...(maxInboundConnections > 0 && { circuitBreakers: { thresholds } }),
  };
}

function exposedClusters(state: SidecarState, options: SidecarOptions): Clusters {
  const clusters = new Map<string, Cluster>();
  for (const path of state.proxy.exposedPaths) {
    const name = exposedCluster(path, state.proxy, options.protocol);
    if (name === LOCAL_APP) continue;
    clusters.set(name, localCluster(name, path.localPathPort, path.protocol, state, options));
  }
  return [...clusters.values()];
}

/**
 * Exposed paths on other ports than the service's have separate clusters. So do gRPC checks of a
 * service whose own protocol is not HTTP/2.
 */
export function exposedCluster(
  { localPathPort, protocol, callers }: ExposedPath,
  { localServicePort }: SidecarProxy,
  serviceProtocol: string,
): string {
  const isOther = callers !== undefined && isHttp2(protocol) && !isHttp2(serviceProtocol);
  const own = localPathPort !== localServicePort || isOther;
  return own ? `exposed_cluster_${localPathPort}` : LOCAL_APP;
}

function serviceClusters(state: CallerState, upstream: ServiceUpstream): Clusters {
  const { chain } = upstream;
  const options = readUpstreamOptions(upstream.config);
  const clusters = resolvedClusters(chain).flatMap((resolved) => [
    ...(resolved.members.length > 1 ? [clusterOfClusters(resolved)] : []),
    ...memberClusters(state, upstream, resolved, options),
  ]);
  const [first] = clusters;
  // A cluster that the user has written replaces the only cluster of a default chain.
  if (options.clusterJson === '' || !isDefaultChain(chain) || first === undefined) return clusters;
  const { transportSocket } = first;
  return [{ ...readUserResource(CLUSTER_TYPE, options.clusterJson), transportSocket }];
}

function clusterOfClusters({ cluster, connectTimeoutMs, members }: Resolved): Cluster {
  return {
    name: cluster,
    altStatName: cluster,
    connectTimeout: milliseconds(connectTimeoutMs),
    lbPolicy: 'CLUSTER_PROVIDED',
    clusterType: extension(
      'envoy.clusters.aggregate',
      'envoy.extensions.clusters.aggregate.v3.ClusterConfig',
      { clusters: members.map((member) => member.cluster) },
    ),
  };
}

function memberClusters(
  { trustDomain, ...tls }: CallerState,
  { chain, peers }: ServiceUpstream,
  { node, connectTimeoutMs, members }: Resolved,
  options: UpstreamOptions,
): readonly Cluster[] {
  return members.map(({ cluster, target }) => {
    const { Datacenter: datacenter, Service: name, SNI } = target;
    const uri = identityUri({ kind: 'service', host: trustDomain, datacenter, name });
    return {
      name: cluster,
      altStatName: cluster,
      type: 'EDS',
      edsClusterConfig: EDS_BY_ADS,
      connectTimeout: milliseconds(connectTimeoutMs),
      // Unhealthy instances are never used, even if there are no healthy ones.
      commonLbConfig: { healthyPanicThreshold: {} },
      circuitBreakers: circuitBreakers(options.limits),
      outlierDetection: {
        // Imports have the health of the peer's gateways, so only failures show a dead service.
        ...(target.Peer !== '' && { maxEjectionPercent: { value: 100 } }),
        ...outlierDetection(options.passiveHealthCheck),
      },
      ...balancing(node.LoadBalancer),
      ...http2Options(chain.Protocol),
      transportSocket:
        target.Peer === ''
          ? upstreamTls(tls, SNI, [uri])
          : tlsToPeer(tls, SNI, peers?.get(target.ID)),
    };
  });
}

function queryCluster(state: CallerState, upstream: QueryUpstream): Clusters[number] {
  const { trustDomain } = state;
  const options = readUpstreamOptions(upstream.config);
  const name = queryName(upstream.query, upstream.datacenter, trustDomain);
  const uris = upstream.services.map((service) =>
    identityUri({ kind: 'service', host: trustDomain, ...service }),
  );
  const transportSocket = upstreamTls(state, upstream.remote?.target.SNI ?? name, uris);
  if (options.clusterJson !== '') {
    return { ...readUserResource(CLUSTER_TYPE, options.clusterJson), transportSocket };
  }
  return {
    name,
    type: 'EDS',
    edsClusterConfig: EDS_BY_ADS,
    connectTimeout: milliseconds(options.connectTimeoutMs),
    circuitBreakers: circuitBreakers(options.limits),
    outlierDetection: outlierDetection(options.passiveHealthCheck),
    ...http2Options(options.protocol),
    transportSocket,
  };
}

const HTTP_OPTIONS = 'envoy.extensions.upstreams.http.v3.HttpProtocolOptions';

export function http2Options(protocol: string): Pick<Cluster, 'typedExtensionProtocolOptions'> {
  if (!isHttp2(protocol)) return {};
  const options: TypedConfig = extension(HTTP_OPTIONS, HTTP_OPTIONS, {
    explicitHttpConfig: { http2ProtocolOptions: {} },
  }).typedConfig;
  return { typedExtensionProtocolOptions: { [HTTP_OPTIONS]: options } };
}
