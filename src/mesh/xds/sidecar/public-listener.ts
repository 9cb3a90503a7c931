/**
 * The listener for connections from other services. It accepts only clients that have a certificate
 * of the mesh and are allowed by the intentions.
 */

import { portViolation } from '../../../model/envoy/values.ts';
import { withAccessLogs } from '../access-logs.ts';
import {
  type Extension,
  extension,
  type FilterChain,
  LISTENER_TYPE,
  type Listener,
  ORIGINAL_DESTINATION,
  socketAddress,
  tcpProxy,
  type WrittenByUser,
} from '../envoy.ts';
import { recordOf } from '../settings.ts';
import { readUserMessage, readUserResource } from '../user-resource.ts';
import { LOCAL_APP } from './clusters.ts';
import {
  CALLER_TO_METADATA,
  HTTP_FILTER_TYPE,
  type HttpSettings,
  httpFilter,
  routesTo,
} from './http.ts';
import { tokenFilters } from './jwt.ts';
import { normalized, normalizing } from './normalization.ts';
import { isHttp, type SidecarOptions } from './options.ts';
import { oneDomainOnly } from './peer-access.ts';
import { connectionAccess, requestAccess } from './rbac.ts';
import type { SidecarState } from './state.ts';
import { downstreamTls } from './tls.ts';

const NAME = 'public_listener';
const ANY_ADDRESS = '0.0.0.0';

export function publicListener(
  state: SidecarState,
  options: SidecarOptions,
): Listener | WrittenByUser {
  if (options.publicListenerJson !== '') return guardedUserListener(state, options);
  const address = options.bindAddress || state.proxy.address || ANY_ADDRESS;
  const port = options.bindPort || state.proxy.port;
  const plain = plainChains(state, port);
  const listener: Listener = {
    name: `${NAME}:${address}:${port}`,
    address: socketAddress(address, port),
    filterChains: [
      {
        filters: isHttp(options.protocol)
          ? [...peerGuard(state), ...connectionLimit(options), toServiceByHttp(state, options)]
          : [
              ...peerGuard(state),
              connectionAccess(state),
              ...connectionLimit(options),
              tcpProxy(LOCAL_APP, NAME),
            ],
        transportSocket: downstreamTls(state, options.protocol),
      },
      ...plain,
    ],
    ...(plain.length > 0 && { listenerFilters: [ORIGINAL_DESTINATION] }),
    trafficDirection: 'INBOUND',
    ...(options.balancesInbound && { connectionBalanceConfig: { exactBalance: {} } }),
  };
  return withAccessLogs(listener, state.proxy.accessLogs);
}

/** In permissive mode, connections to the service's own port pass without TLS and intentions. */
function plainChains({ transparent, proxy }: SidecarState, publicPort: number): FilterChain[] {
  const { localServicePort: value } = proxy;
  // With equal ports, the chain would take the connections of the mesh too.
  if (!transparent?.isPermissive || portViolation(value) !== null) return [];
  if (value === 0 || value === publicPort) return [];
  const filters = [tcpProxy(LOCAL_APP, `permissive_${NAME}`)];
  return [{ filterChainMatch: { destinationPort: { value } }, filters }];
}

function peerGuard({ peers = [], trustDomain }: SidecarState): readonly Extension[] {
  return oneDomainOnly(peers, [trustDomain, ...peers.map(({ TrustDomain }) => TrustDomain)]);
}

function connectionLimit({ maxInboundConnections }: SidecarOptions): readonly Extension[] {
  if (maxInboundConnections === 0) return [];
  return [
    extension(
      'envoy.filters.network.connection_limit',
      'envoy.extensions.filters.network.connection_limit.v3.ConnectionLimit',
      {
        statPrefix: 'inbound_connection_limit',
        maxConnections: { value: maxInboundConnections },
      },
    ),
  ];
}

function toServiceByHttp(state: SidecarState, options: SidecarOptions): Extension {
  const { protocol, localRequestTimeoutMs, localIdleTimeoutMs } = options;
  const tellsCaller = protocol !== 'grpc' && !state.mesh?.HTTP?.SanitizeXForwardedClientCert;
  const filter = httpFilter({
    protocol,
    statPrefix: NAME,
    routes: routesTo(LOCAL_APP, { routes: NAME, host: NAME }, undefined, {
      requestMs: localRequestTimeoutMs,
      idleMs: localIdleTimeoutMs,
    }),
    before: [
      ...tokenFilters(state.intentions),
      requestAccess(state),
      ...(tellsCaller ? [CALLER_TO_METADATA] : []),
    ],
    forwardsCertificate: tellsCaller,
    ...httpSettings(options),
  });
  return normalized(filter, state.mesh, state.intentions);
}

export function httpSettings({ tracingJson, requestHeadersKb }: SidecarOptions): HttpSettings {
  if (tracingJson === '') return { requestHeadersKb };
  return { requestHeadersKb, tracing: readUserMessage(`${HTTP_FILTER_TYPE}.Tracing`, tracingJson) };
}

/** The user's own listener, with the same TLS, normalization and intentions as the generated one. */
function guardedUserListener(state: SidecarState, options: SidecarOptions): WrittenByUser {
  const listener = readUserResource(LISTENER_TYPE, options.publicListenerJson);
  const chains = (listener['filterChains'] ?? []) as readonly FilterChain[];
  const fallback = listener['defaultFilterChain'] as FilterChain | undefined;
  const byRequest =
    isHttp(options.protocol) &&
    [...chains, ...(fallback ? [fallback] : [])].every(({ filters }) =>
      filters?.some(isHttpFilter),
    );
  const transportSocket = downstreamTls(state, options.protocol);
  const guarded = ({ filters = [], ...chain }: FilterChain): object => ({
    ...chain,
    filters: [
      ...peerGuard(state),
      ...(byRequest
        ? filters.map((filter) => (isHttpFilter(filter) ? guardedFilter(state, filter) : filter))
        : [connectionAccess(state), ...filters]),
    ],
    transportSocket,
  });
  return {
    ...listener,
    filterChains: chains.map(guarded),
    // Takes the connections that no other chain matches.
    ...(fallback && { defaultFilterChain: guarded(fallback) }),
  };
}

function isHttpFilter({ typedConfig }: Extension): boolean {
  return typedConfig?.['@type'] === HTTP_FILTER_TYPE;
}

function guardedFilter(state: SidecarState, filter: Extension): Extension {
  const { httpFilters, ...manager } = recordOf(filter.typedConfig);
  const others = Array.isArray(httpFilters) ? httpFilters : [];
  return {
    ...filter,
    typedConfig: {
      ...filter.typedConfig,
      ...normalizing(manager, state.mesh, state.intentions),
      httpFilters: [...tokenFilters(state.intentions), requestAccess(state), ...others],
    },
  };
}
