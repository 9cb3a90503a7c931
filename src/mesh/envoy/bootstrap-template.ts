/** `envoy_bootstrap_json_tpl`: a bootstrap that the user has written as a template of Go. */

import { textOf } from '../../base/errors/text.ts';
import { evaluateNodes, type Value } from '../../world/address-template/evaluate.ts';
import { parseTemplate } from '../../world/address-template/parse.ts';
import { LANGUAGE } from '../../world/address-template.ts';
import type { BootstrapRequest } from './bootstrap-request.ts';
import type { Json } from './bootstrap-settings.ts';
import { AGENT_CLUSTER, type StaticResources } from './static-resources.ts';

/** The parts of a bootstrap that depend on settings. */
export interface BootstrapParts extends StaticResources {
  readonly adminLogs: readonly Json[];
  readonly sinks: readonly Json[];
  readonly statsConfig: Json;
  readonly flushInterval: string | null;
  readonly tracing: Json | null;
}

/** A field such as `.ProxyID`, or a text in quotes, which stays as it is. */
const FIELD = /("(?:[^"\\]|\\.)*"?|`[^`]*`)|\$?(?:\.GRPC)?\.([A-Z]\w*)/g;

export function filledTemplate(
  template: string,
  request: BootstrapRequest,
  parts: BootstrapParts,
): object {
  // The evaluator has no fields, so each of them becomes a variable.
  const withVariables = template.replace(/\{\{(?:[^}]|\}(?!\}))*/g, (action) =>
    action.replace(FIELD, (_, quoted, name) => quoted ?? `$${name}`),
  );
  const fields = Object.entries(fieldsOf(request, parts));
  const variables = new Map(fields.map(([name, value]) => [`$${name}`, value]));
  try {
    const scope = { functions: new Map(LANGUAGE), dot: '', variables };
    return JSON.parse(evaluateNodes(parseTemplate(withVariables), scope));
  } catch (cause) {
    throw new Error(`invalid envoy_bootstrap_json_tpl: ${textOf(cause)}`, { cause });
  }
}

/** Consul's names. Templates put texts between quotes, so these are escaped as in JSON. */
function fieldsOf(request: BootstrapRequest, parts: BootstrapParts): Record<string, Value> {
  const { agent, admin, prometheus } = request;
  const texts = {
    ProxyCluster: request.service,
    ProxySourceService: request.service,
    ProxyID: request.proxyId,
    NodeName: '',
    Namespace: 'default',
    Partition: 'default',
    Datacenter: request.datacenter,
    Token: request.token,
    LocalAgentClusterName: AGENT_CLUSTER,
    AgentAddress: 'path' in agent ? '' : agent.address,
    AgentPort: 'path' in agent ? '' : String(agent.port),
    AgentSocket: 'path' in agent ? agent.path : '',
    AgentCAPEM: request.agentCaPem,
    AdminAccessLogPath: request.adminAccessLogPath,
    AdminBindAddress: admin.address,
    AdminBindPort: String(admin.port),
    StatsFlushInterval: parts.flushInterval ?? '',
    PrometheusBackendPort: String(prometheus.backendPort || ''),
    PrometheusScrapePath: prometheus.scrapePath,
    PrometheusCAFile: prometheus.tls?.caFile ?? '',
    PrometheusCAPath: prometheus.tls?.caPath ?? '',
    PrometheusCertFile: prometheus.tls?.certFile ?? '',
    PrometheusKeyFile: prometheus.tls?.keyFile ?? '',
  };
  const inside = (value: unknown): string => JSON.stringify(value).slice(1, -1);
  return {
    ...Object.fromEntries(Object.entries(texts).map(([name, text]) => [name, inside(text)])),
    AgentTLS: request.agentCaPem !== '',
    AdminAccessLogConfig: parts.adminLogs.map((log) => JSON.stringify(log)),
    StaticClustersJSON: inside(parts.clusters),
    StaticListenersJSON: inside(parts.listeners),
    StaticSecretsJSON: inside(parts.secrets),
    StatsSinksJSON: inside(parts.sinks),
    StatsConfigJSON: JSON.stringify(parts.statsConfig),
    TracingConfigJSON: parts.tracing === null ? '' : JSON.stringify(parts.tracing),
  };
}
