/** The HTTP filter of a listener, with its routes and its filters for requests. */

import {
  EDS_BY_ADS,
  type Extension,
  extension,
  milliseconds,
  type RouteAction,
  type RouteConfiguration,
  type RouteMatch,
} from '../envoy.ts';
import { regex } from '../matchers.ts';
import { isHttp2 } from './options.ts';

export interface HttpFilterOptions {
  readonly protocol: string;
  readonly statPrefix: string;
  /** Routes that are part of the listener, or the name of routes that are sent separately. */
  readonly routes: RouteConfiguration | string;
  /** Filters that a request passes before it is routed. */
  readonly before?: readonly Extension[];
  /** Whether the client's certificate is passed to the service in a header. */
  readonly forwardsCertificate?: boolean;
  /** The user's settings for tracing. */
  readonly tracing?: object | undefined;
  /** 0 = Envoy's default. */
  readonly requestHeadersKb?: number;
}

const HTTP_MANAGER =
  'envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager';
export const HTTP_FILTER_TYPE = `type.googleapis.com/${HTTP_MANAGER}`;

const ROUTER = extension(
  'envoy.filters.http.router',
  'envoy.extensions.filters.http.router.v3.Router',
);

/** Counts gRPC calls by method, and lets clients of HTTP/1.1 use gRPC. */
const GRPC_FILTERS = [
  extension(
    'envoy.filters.http.grpc_stats',
    'envoy.extensions.filters.http.grpc_stats.v3.FilterConfig',
    { statsForAllMethods: { value: true } },
  ),
  extension(
    'envoy.filters.http.grpc_http1_bridge',
    'envoy.extensions.filters.http.grpc_http1_bridge.v3.Config',
  ),
];

const FORWARDS_CERTIFICATE = {
  forwardClientCertDetails: 'APPEND_FORWARD',
  setCurrentClientCertDetails: {
    subject: { value: true },
    cert: true,
    chain: true,
    dns: true,
    uri: true,
  },
};

/** The settings of a proxy that apply to all its HTTP listeners. */
export type HttpSettings = Pick<HttpFilterOptions, 'tracing' | 'requestHeadersKb'>;

export function httpFilter(options: HttpFilterOptions): Extension {
  const { protocol, statPrefix, routes, before = [], forwardsCertificate } = options;
  const { tracing, requestHeadersKb } = options;
  return extension('envoy.filters.network.http_connection_manager', HTTP_MANAGER, {
    statPrefix: statPrefix.replaceAll(':', '_'),
    ...(typeof routes === 'string'
      ? { rds: { routeConfigName: routes, configSource: EDS_BY_ADS.edsConfig } }
      : { routeConfig: routes }),
    httpFilters: [...(protocol === 'grpc' ? GRPC_FILTERS : []), ...before, ROUTER],
    // By default, only requests that the application has marked are traced.
    tracing: tracing ?? { randomSampling: {} },
    ...(requestHeadersKb ? { maxRequestHeadersKb: { value: requestHeadersKb } } : {}),
    ...(isHttp2(protocol) && { http2ProtocolOptions: {} }),
    ...(forwardsCertificate === true && FORWARDS_CERTIFICATE),
    upgradeConfigs: [{ upgradeType: 'websocket' }],
  });
}

/** Routes with a single entry: all requests, or those for one path, go to the cluster. */
export function routesTo(
  cluster: string,
  names: { readonly routes: string; readonly host: string },
  match: RouteMatch = { prefix: '/' },
  timeouts: Partial<Record<'requestMs' | 'idleMs', number | undefined>> = {},
): RouteConfiguration {
  const { requestMs, idleMs } = timeouts;
  const route: RouteAction = {
    cluster,
    ...(requestMs !== undefined && { timeout: milliseconds(requestMs) }),
    ...(idleMs !== undefined && { idleTimeout: milliseconds(idleMs) }),
  };
  return {
    name: names.routes,
    virtualHosts: [{ name: names.host, domains: ['*'], routes: [{ match, route }] }],
  };
}

/** Extracts the name of the calling service from the header with the client's certificate. */
const CALLER = '.*URI=spiffe://([^/]+.[^/]+)(?:/ap/([^/]+))?/ns/([^/]+)/dc/([^/]+)/svc/([^/;,]+).*';

/** Adds the caller's name to the metadata of the request, for other filters and access logs. */
export const CALLER_TO_METADATA = extension(
  'envoy.filters.http.header_to_metadata',
  'envoy.extensions.filters.http.header_to_metadata.v3.Config',
  {
    requestRules: ['trust-domain', 'partition', 'namespace', 'datacenter', 'service'].map(
      (key, at) => ({
        header: 'x-forwarded-client-cert',
        onHeaderPresent: {
          metadataNamespace: 'consul',
          key,
          regexValueRewrite: { pattern: regex(CALLER), substitution: `\\${at + 1}` },
        },
      }),
    ),
  },
);
