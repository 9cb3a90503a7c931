/**
 * The listeners and routes of a terminating gateway. The server name (SNI) selects a service. The
 * gateway presents the certificate of that service, and applies its intentions.
 */

import { withAccessLogs } from '../access-logs.ts';
import {
  type Extension,
  type FilterChain,
  type Listener,
  type RouteConfiguration,
  socketAddress,
  TLS_INSPECTOR,
  tcpProxy,
} from '../envoy.ts';
import { addressesToBind } from '../gateway/addresses.ts';
import type { GatewayOptions } from '../gateway/options.ts';
import { statisticsName } from '../names.ts';
import { hashPolicies } from '../sidecar/balancing.ts';
import { type HttpSettings, httpFilter } from '../sidecar/http.ts';
import { tokenFilters } from '../sidecar/jwt.ts';
import { normalized } from '../sidecar/normalization.ts';
import { isHttp, readSidecarOptions } from '../sidecar/options.ts';
import { httpSettings } from '../sidecar/public-listener.ts';
import { connectionAccess, requestAccess } from '../sidecar/rbac.ts';
import { requestTimeout } from '../sidecar/routes.ts';
import { downstreamTls } from '../sidecar/tls.ts';
import type { Destination, TerminatingState } from './state.ts';

export function terminatingListeners(
  state: TerminatingState,
  destinations: readonly Destination[],
  options: GatewayOptions,
): readonly Listener[] {
  const http = httpSettings(readSidecarOptions(state.proxy.config ?? {}));
  const chains = destinations.map(
    (to): FilterChain => ({
      filterChainMatch: { serverNames: [to.name] },
      filters: filtersOf(state, to, http),
      transportSocket: downstreamTls({ ...to.service, mesh: state.mesh }, 'tcp'),
    }),
  );
  return addressesToBind(state.proxy, options).map(([name, { Address, Port }]) => {
    // Closes all other connections; a listener must have a chain. Consul's last chain forwards
    // them to the cluster of their server name, without a certificate and without intentions.
    const others = { filters: [tcpProxy('', `terminating_gateway.${name}`)] };
    const listener: Listener = {
      name: `${name}:${Address}:${Port}`,
      address: socketAddress(Address, Port),
      filterChains: [...chains, others],
      listenerFilters: [TLS_INSPECTOR],
      trafficDirection: 'INBOUND',
    };
    return withAccessLogs(listener, state.accessLogs);
  });
}

function filtersOf(
  { datacenter, trustDomain, intentionsDefault, mesh, apart = [] }: TerminatingState,
  { name, service }: Destination,
  http: HttpSettings,
): readonly Extension[] {
  const { protocol, intentions } = service;
  const rules = { intentions, intentionsDefault, trustDomain, apart };
  const statPrefix = `upstream.${statisticsName(service.name, datacenter)}`;
  if (!isHttp(protocol)) return [connectionAccess(rules), tcpProxy(name, statPrefix)];
  const filter = httpFilter({
    protocol,
    statPrefix,
    routes: name,
    before: [...tokenFilters(intentions), requestAccess(rules)],
    forwardsCertificate: !mesh?.HTTP?.SanitizeXForwardedClientCert,
    ...http,
  });
  return [normalized(filter, mesh, intentions)];
}

export function terminatingRoutes(to: Destination): readonly RouteConfiguration[] {
  const { name, service, address } = to;
  if (!isHttp(service.protocol)) return [];
  const route = {
    cluster: name,
    hashPolicy: hashPolicies(service.resolver?.LoadBalancer ?? null),
    ...requestTimeout(service.resolver?.RequestTimeout ?? 0),
    ...(!service.link.DisableAutoHostRewrite && !address && { autoHostRewrite: { value: true } }),
  };
  const host = { name, domains: ['*'], routes: [{ match: { prefix: '/' }, route }] };
  return [{ name, virtualHosts: [host], validateClusters: { value: true } }];
}
