/**
 * The listeners of a sidecar: one for connections from other services, a local one for each
 * upstream, and one for each path that is exposed outside the mesh.
 */

import { withAccessLogs } from '../access-logs.ts';
import {
  addressRange,
  type Extension,
  LISTENER_TYPE,
  type Listener,
  type ProxyResources,
  socketAddress,
  tcpProxy,
  type WrittenByUser,
} from '../envoy.ts';
import { queryName, statisticsName } from '../names.ts';
import { readUserResource } from '../user-resource.ts';
import { exposedCluster } from './clusters.ts';
import { type HttpSettings, httpFilter, routesTo } from './http.ts';
import { isHttp, readUpstreamOptions, type SidecarOptions } from './options.ts';
import { httpSettings, publicListener } from './public-listener.ts';
import type {
  ExposedPath,
  QueryUpstream,
  ServiceUpstream,
  SidecarState,
  UpstreamState,
} from './state.ts';
import { firstCluster, isDefaultChain } from './targets.ts';

const LOCALHOST = '127.0.0.1';
const ANY_ADDRESS = '0.0.0.0';

export function sidecarListeners(
  state: SidecarState,
  options: SidecarOptions,
): ProxyResources['listeners'] {
  return [
    publicListener(state, options),
    ...state.proxy.exposedPaths.map((path) => exposedListener(state, path, options)),
    ...state.upstreams
      .filter(({ bind, socket }) => bind.port !== 0 || socket !== undefined)
      .map((upstream) => upstreamListener(state, upstream, options)),
  ];
}

function upstreamListener(
  state: SidecarState,
  upstream: UpstreamState,
  options: SidecarOptions,
): Listener | WrittenByUser {
  const { id, bind, socket, config, kind } = upstream;
  const { listenerJson, balancesOutbound, protocol } = readUpstreamOptions(config);
  // Configured routes take precedence over a listener that the user has written.
  if (listenerJson !== '' && (kind !== 'service' || isDefaultChain(upstream.chain))) {
    return readUserResource(LISTENER_TYPE, listenerJson);
  }
  const address = bind.address || LOCALHOST;
  const filter =
    upstream.kind === 'service'
      ? toService(upstream, httpSettings(options))
      : toQuery(state, upstream, protocol, httpSettings(options));
  const listener: Listener = {
    name: socket ? `${id}:${socket.path}` : `${id}:${address}:${bind.port}`,
    address: socket
      ? { pipe: { path: socket.path, mode: Number.parseInt(socket.mode, 8) || 0 } }
      : socketAddress(address, bind.port),
    filterChains: [{ filters: [filter] }],
    trafficDirection: 'OUTBOUND',
    ...(balancesOutbound && { connectionBalanceConfig: { exactBalance: {} } }),
  };
  return withAccessLogs(listener, state.proxy.accessLogs);
}

export function toService({ id, chain }: ServiceUpstream, http: HttpSettings): Extension {
  const { ServiceName, Datacenter, Protocol } = chain;
  const host = statisticsName(ServiceName, Datacenter);
  const statPrefix = `upstream.${host}`;
  if (!isHttp(Protocol)) return tcpProxy(firstCluster(chain), statPrefix);
  const routes = isDefaultChain(chain) ? routesTo(firstCluster(chain), { routes: id, host }) : id;
  return httpFilter({ protocol: Protocol, statPrefix, routes, ...http });
}

function toQuery(
  { trustDomain }: SidecarState,
  { id, query, datacenter }: QueryUpstream,
  protocol: string,
  http: HttpSettings,
): Extension {
  const cluster = queryName(query, datacenter, trustDomain);
  const statPrefix = `upstream.${id}`.replaceAll(':', '_');
  if (!isHttp(protocol)) return tcpProxy(cluster, statPrefix);
  return httpFilter({
    protocol,
    statPrefix,
    routes: routesTo(cluster, { routes: id, host: id }),
    ...http,
  });
}

/** Has no TLS and no intentions: any client that can reach the port may request this one path. */
function exposedListener(
  { proxy }: SidecarState,
  exposed: ExposedPath,
  { bindAddress, protocol: serviceProtocol }: SidecarOptions,
): Listener {
  const { path, listenerPort, protocol, callers } = exposed;
  const address = bindAddress || proxy.address || ANY_ADDRESS;
  const plain = path.replace(/[^a-zA-Z0-9]+/g, '');
  const name = `exposed_path_filter_${plain}_${listenerPort}`;
  const cluster = exposedCluster(exposed, proxy, serviceProtocol);
  const routes = routesTo(cluster, { routes: name, host: name }, { path });
  const listener: Listener = {
    name: `exposed_path_${plain}:${address}:${listenerPort}`,
    address: socketAddress(address, listenerPort),
    filterChains: [
      {
        ...(callers && {
          filterChainMatch: { sourcePrefixRanges: [...HOST, ...callers.map(addressRange)] },
        }),
        filters: [httpFilter({ protocol, statPrefix: name, routes })],
      },
    ],
    trafficDirection: 'INBOUND',
  };
  return withAccessLogs(listener, proxy.accessLogs);
}

const HOST = [
  { addressPrefix: '127.0.0.1', prefixLen: { value: 8 } },
  { addressPrefix: '::1', prefixLen: { value: 128 } },
];
