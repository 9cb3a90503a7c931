/**
 * The bootstrap configuration of an Envoy: its identity, and the address of the agent that sends
 * all other configuration. Field names are those of Consul's own bootstrap, because tools that edit
 * it look for them.
 */

import { DESTINATION_TAGS, OLD_TAGS, sourceTags } from './stats-tags.ts';

export interface BootstrapRequest {
  readonly proxyId: string;
  /** The service behind the proxy; for a gateway its own name. */
  readonly service: string;
  readonly datacenter: string;
  readonly admin: { readonly address: string; readonly port: number };
  readonly adminAccessLogPath: string;
  /** The agent's gRPC port, for which Envoy requires an IP address; or a unix socket. */
  readonly agent: { readonly address: string; readonly port: number } | { readonly path: string };
  /** CA certificates that verify the agent's certificate; '' = plain gRPC without TLS. */
  readonly agentCaPem: string;
  readonly token: string;
  readonly oldTags: 'kept' | 'omitted';
}

const AGENT_CLUSTER = 'local_agent';

function address(at: { readonly address: string; readonly port: number }) {
  return { socket_address: { address: at.address, port_value: at.port } };
}

function agentCluster({ agent, agentCaPem }: BootstrapRequest) {
  const endpoint = { endpoint: { address: 'path' in agent ? { pipe: agent } : address(agent) } };
  return {
    name: AGENT_CLUSTER,
    ignore_health_on_host_removal: false,
    connect_timeout: '1s',
    type: 'STATIC',
    ...(agentCaPem !== '' && {
      transport_socket: {
        name: 'tls',
        typed_config: {
          '@type':
            'type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.UpstreamTlsContext',
          common_tls_context: {
            validation_context: { trusted_ca: { inline_string: agentCaPem } },
          },
        },
      },
    }),
    http2_protocol_options: {},
    loadAssignment: {
      clusterName: AGENT_CLUSTER,
      endpoints: [{ lbEndpoints: [endpoint] }],
    },
  };
}

/**
 * Resources come over the aggregated stream (ADS) to the agent. Envoy waits for them without a
 * timeout.
 */
const BY_ADS = { ads: {}, initial_fetch_timeout: '0s', resource_api_version: 'V3' };

export function makeBootstrap(request: BootstrapRequest): object {
  const { proxyId, service, datacenter, token } = request;
  return {
    admin: {
      access_log_path: request.adminAccessLogPath,
      address: address(request.admin),
    },
    node: {
      cluster: service,
      id: proxyId,
      metadata: { namespace: 'default', partition: 'default' },
    },
    // Regular expressions of routes may be larger than Envoy's default limit.
    layered_runtime: {
      layers: [{ name: 'base', static_layer: { 're2.max_program_size.error_level': 1_048_576 } }],
    },
    static_resources: { clusters: [agentCluster(request)] },
    stats_config: {
      stats_tags: [
        ...DESTINATION_TAGS,
        ...(request.oldTags === 'kept' ? OLD_TAGS : []),
        ...sourceTags(service, datacenter),
      ],
      use_all_default_tags: true,
    },
    dynamic_resources: {
      lds_config: BY_ADS,
      cds_config: BY_ADS,
      ads_config: {
        api_type: 'DELTA_GRPC',
        transport_api_version: 'V3',
        // Otherwise Envoy repeats 60 KB about itself in each request.
        set_node_on_first_message_only: true,
        grpc_services: {
          initial_metadata: [{ key: 'x-consul-token', value: token }],
          envoy_grpc: { cluster_name: AGENT_CLUSTER },
        },
      },
    },
  };
}
