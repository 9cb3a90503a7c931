/**
 * The bootstrap configuration of an Envoy: its identity, and the address of the agent that sends
 * all other configuration. Field names are those of Consul's own bootstrap, because tools that edit
 * it look for them.
 */

import { loggerJson } from '../xds/logger.ts';
import type { BootstrapRequest, Place } from './bootstrap-request.ts';
import { type BootstrapSettings, type Json, readBootstrapSettings } from './bootstrap-settings.ts';
import { type BootstrapParts, filledTemplate } from './bootstrap-template.ts';
import { AGENT_CLUSTER, addressJson, agentCluster, staticResources } from './static-resources.ts';
import { DESTINATION_TAGS, OLD_TAGS, sourceTags } from './stats-tags.ts';

export const NO_LOG = '/dev/null';

/**
 * Resources come over the aggregated stream (ADS) to the agent. Envoy waits for them without a
 * timeout.
 */
const BY_ADS = { ads: {}, initial_fetch_timeout: '0s', resource_api_version: 'V3' };

/** Throws an error that names the key of an invalid setting. */
export function makeBootstrap(request: BootstrapRequest): object {
  const settings = readBootstrapSettings(request);
  const parts: BootstrapParts = {
    ...staticResources(request, settings),
    adminLogs: adminLogs(request),
    sinks: [
      ...sink('statsd', 'StatsdSink', settings.statsd),
      ...sink('dog_statsd', 'DogStatsdSink', settings.dogstatsd),
      ...settings.sinks,
    ],
    statsConfig: settings.statsConfig ?? statsConfig(request, settings),
    flushInterval: settings.flushInterval,
    tracing: settings.tracing,
  };
  const { template } = settings;
  return template === null ? assembled(request, parts) : filledTemplate(template, request, parts);
}

function assembled(request: BootstrapRequest, parts: BootstrapParts): object {
  const { proxyId, service, token } = request;
  return {
    admin: { ...listed('access_log', parts.adminLogs), address: addressJson(request.admin) },
    node: {
      cluster: service,
      id: proxyId,
      metadata: { namespace: 'default', partition: 'default' },
    },
    // Regular expressions of routes may be larger than Envoy's default limit.
    layered_runtime: {
      layers: [{ name: 'base', static_layer: { 're2.max_program_size.error_level': 1_048_576 } }],
    },
    static_resources: {
      clusters: [agentCluster(request), ...parts.clusters],
      ...listed('listeners', parts.listeners),
      ...listed('secrets', parts.secrets),
    },
    ...listed('stats_sinks', parts.sinks),
    stats_config: parts.statsConfig,
    ...(parts.flushInterval !== null && { stats_flush_interval: parts.flushInterval }),
    ...(parts.tracing !== null && { tracing: parts.tracing }),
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

function listed(name: string, list: readonly Json[]): Json {
  return list.length === 0 ? {} : { [name]: list };
}

function adminLogs({ accessLogs, adminAccessLogPath: path }: BootstrapRequest): readonly Json[] {
  if (accessLogs?.Enabled) {
    return [{ name: 'Consul Listener Filter Log', typedConfig: loggerJson(accessLogs) }];
  }
  const type = 'type.googleapis.com/envoy.extensions.access_loggers.file.v3.FileAccessLog';
  const file = { name: 'envoy.access_loggers.file', typedConfig: { '@type': type, path } };
  return path === NO_LOG ? [] : [file];
}

function sink(name: string, type: string, at: Place | null): readonly Json[] {
  if (at === null) return [];
  const url = `type.googleapis.com/envoy.config.metrics.v3.${type}`;
  return [
    { name: `envoy.stat_sinks.${name}`, typedConfig: { '@type': url, address: addressJson(at) } },
  ];
}

/** A tag of the user replaces ours of the same name: Envoy refuses a name that occurs twice. */
function statsConfig(request: BootstrapRequest, { tags }: BootstrapSettings): Json {
  const own = new Map(tags.map((tag) => [tag.tag_name, tag]));
  const usual = [
    ...DESTINATION_TAGS,
    ...(request.oldTags === 'kept' ? OLD_TAGS : []),
    ...sourceTags(request.service, request.datacenter),
  ];
  return {
    stats_tags: [...own.values(), ...usual.filter(({ tag_name }) => !own.has(tag_name))],
    use_all_default_tags: true,
  };
}
