/** The clusters and listeners of a bootstrap: to the agent, and from monitoring systems. */

import type { BootstrapRequest, IpAndPort, Place, PrometheusRequest } from './bootstrap-request.ts';
import type { BootstrapSettings, Json } from './bootstrap-settings.ts';

export const AGENT_CLUSTER = 'local_agent';
const ADMIN_CLUSTER = 'self_admin';
const BACKEND_CLUSTER = 'prometheus_backend';
const EXTENSIONS = 'type.googleapis.com/envoy.extensions';
const TLS = `${EXTENSIONS}.transport_sockets.tls.v3`;
const HTTP_OPTIONS = 'envoy.extensions.upstreams.http.v3.HttpProtocolOptions';

export function addressJson(at: Place): Json {
  if ('path' in at) return { pipe: { path: at.path } };
  return { socket_address: { address: at.address, port_value: at.port } };
}

function staticCluster(name: string, at: Place, connect_timeout: string): Json {
  const lbEndpoints = [{ endpoint: { address: addressJson(at) } }];
  return {
    name,
    ignore_health_on_host_removal: false,
    connect_timeout,
    type: 'STATIC',
    loadAssignment: { clusterName: name, endpoints: [{ lbEndpoints }] },
  };
}

export function agentCluster({ agent, agentCaPem }: BootstrapRequest): Json {
  const common_tls_context = { validation_context: { trusted_ca: { inline_string: agentCaPem } } };
  const typed_config = { '@type': `${TLS}.UpstreamTlsContext`, common_tls_context };
  return {
    ...staticCluster(AGENT_CLUSTER, agent, '1s'),
    ...(agentCaPem !== '' && { transport_socket: { name: 'tls', typed_config } }),
    typed_extension_protocol_options: {
      [HTTP_OPTIONS]: {
        '@type': `type.googleapis.com/${HTTP_OPTIONS}`,
        explicit_http_config: { http2_protocol_options: {} },
      },
    },
  };
}

/** A listener that passes requests for one path to the admin interface, and answers 404 to others. */
interface AdminPath {
  readonly name: string;
  readonly at: IpAndPort;
  readonly match: Json;
  readonly adminPath: string;
  readonly cluster: string;
  readonly isSecured?: boolean;
}

export interface StaticResources {
  /** Without the agent's. */
  readonly clusters: readonly Json[];
  readonly listeners: readonly Json[];
  readonly secrets: readonly Json[];
}

export function staticResources(
  request: BootstrapRequest,
  settings: BootstrapSettings,
): StaticResources {
  const { admin, prometheus } = request;
  const paths = adminPaths(request, settings);
  const ports = { [ADMIN_CLUSTER]: admin.port, [BACKEND_CLUSTER]: prometheus.backendPort };
  const clusters = Object.entries(ports)
    .filter(([name]) => paths.some(({ cluster }) => cluster === name))
    .filter(([name]) => !settings.clusters.some((cluster) => cluster['name'] === name))
    .map(([name, port]) => staticCluster(name, { address: admin.address, port }, '5s'));
  return {
    clusters: [...settings.clusters, ...clusters],
    listeners: [...settings.listeners, ...paths.map(adminListener)],
    secrets: paths.some(({ isSecured }) => isSecured) ? secretsOf(prometheus) : [],
  };
}

function adminPaths(
  { ready, prometheus }: BootstrapRequest,
  { prometheusAt, statsAt }: BootstrapSettings,
): readonly AdminPath[] {
  const cluster = ADMIN_CLUSTER;
  return [
    prometheusAt && {
      name: 'envoy_prometheus_metrics',
      at: prometheusAt,
      match: { path: prometheus.scrapePath },
      adminPath: '/stats/prometheus',
      cluster: prometheus.backendPort === 0 ? cluster : BACKEND_CLUSTER,
      isSecured: prometheus.tls !== null,
    },
    statsAt && {
      name: 'envoy_metrics',
      at: statsAt,
      match: { prefix: '/stats' },
      adminPath: '/stats',
      cluster,
    },
    ready && {
      name: 'envoy_ready',
      at: ready,
      match: { path: '/ready' },
      adminPath: '/ready',
      cluster,
    },
  ].filter((path) => path !== null);
}

function adminListener({ name, at, match, adminPath, cluster, isSecured }: AdminPath): Json {
  const routes = [
    { match, route: { cluster, prefix_rewrite: adminPath } },
    { match: { prefix: '/' }, direct_response: { status: 404 } },
  ];
  const manager = {
    '@type': `${EXTENSIONS}.filters.network.http_connection_manager.v3.HttpConnectionManager`,
    stat_prefix: name,
    codec_type: 'HTTP1',
    route_config: {
      name: 'self_admin_route',
      virtual_hosts: [{ name: ADMIN_CLUSTER, domains: ['*'], routes }],
    },
    http_filters: [
      {
        name: 'envoy.filters.http.router',
        typedConfig: { '@type': `${EXTENSIONS}.filters.http.router.v3.Router` },
      },
    ],
  };
  const filters = [{ name: 'envoy.filters.network.http_connection_manager', typedConfig: manager }];
  return {
    name: `${name}_listener`,
    address: addressJson(at),
    filter_chains: [{ filters, ...(isSecured && { transportSocket: PROMETHEUS_TLS }) }],
  };
}

const PROMETHEUS_TLS = {
  name: 'tls',
  typedConfig: {
    '@type': `${TLS}.DownstreamTlsContext`,
    commonTlsContext: {
      tlsCertificateSdsSecretConfigs: [{ name: 'prometheus_cert' }],
      validationContextSdsSecretConfig: { name: 'prometheus_validation_context' },
    },
  },
};

function secretsOf({ tls }: PrometheusRequest): readonly Json[] {
  if (tls === null) return [];
  const { certFile, keyFile, caFile, caPath } = tls;
  return [
    {
      name: 'prometheus_cert',
      tlsCertificate: {
        certificateChain: { filename: certFile },
        privateKey: { filename: keyFile },
      },
    },
    {
      name: 'prometheus_validation_context',
      validationContext:
        caPath === ''
          ? { trustedCa: { filename: caFile } }
          : { watchedDirectory: { path: caPath } },
    },
  ];
}
