/** Access logs of Envoy for connections and requests, as configured in `proxy-defaults`. */

import type { AccessLogs } from '../../model/access-logs.ts';
import type { Extension, FilterChain, Listener } from './envoy.ts';
import { readUserMessage } from './user-resource.ts';

type Logger = Readonly<Record<string, unknown>>;

const TYPES = 'type.googleapis.com/envoy.extensions.access_loggers';
const LOGGERS: ReadonlyMap<string, string> = new Map([
  ['', `${TYPES}.stream.v3.StdoutAccessLog`],
  ['stdout', `${TYPES}.stream.v3.StdoutAccessLog`],
  ['stderr', `${TYPES}.stream.v3.StderrAccessLog`],
  ['file', `${TYPES}.file.v3.FileAccessLog`],
]);
/** Filters that end a connection or answer its requests. Only these write logs. */
const LOGGING = /\.(TcpProxy|HttpConnectionManager)$/;
/** There is no route, or no filter chain of the listener matches the connection. */
const UNTAKEN = { responseFlagFilter: { flags: ['NR'] } };

/** The fields that Consul logs by default. */
const DEFAULT_FORMAT = {
  start_time: '%START_TIME%',
  route_name: '%ROUTE_NAME%',
  method: '%REQ(:METHOD)%',
  path: '%REQ(X-ENVOY-ORIGINAL-PATH?:PATH)%',
  protocol: '%PROTOCOL%',
  response_code: '%RESPONSE_CODE%',
  response_flags: '%RESPONSE_FLAGS%',
  response_code_details: '%RESPONSE_CODE_DETAILS%',
  connection_termination_details: '%CONNECTION_TERMINATION_DETAILS%',
  bytes_received: '%BYTES_RECEIVED%',
  bytes_sent: '%BYTES_SENT%',
  duration: '%DURATION%',
  upstream_service_time: '%RESP(X-ENVOY-UPSTREAM-SERVICE-TIME)%',
  x_forwarded_for: '%REQ(X-FORWARDED-FOR)%',
  user_agent: '%REQ(USER-AGENT)%',
  request_id: '%REQ(X-REQUEST-ID)%',
  authority: '%REQ(:AUTHORITY)%',
  upstream_host: '%UPSTREAM_HOST%',
  upstream_cluster: '%UPSTREAM_CLUSTER%',
  upstream_local_address: '%UPSTREAM_LOCAL_ADDRESS%',
  downstream_local_address: '%DOWNSTREAM_LOCAL_ADDRESS%',
  downstream_remote_address: '%DOWNSTREAM_REMOTE_ADDRESS%',
  requested_server_name: '%REQUESTED_SERVER_NAME%',
  upstream_transport_failure_reason: '%UPSTREAM_TRANSPORT_FAILURE_REASON%',
};

/** Adds access logs to the listener if they are enabled. */
export function withAccessLogs(listener: Listener, logs: AccessLogs | null): Listener {
  if (!logs?.Enabled) return listener;
  const typedConfig = loggerOf(logs);
  const taken = [{ name: 'Consul Listener Filter Log', typedConfig }];
  const untaken = [{ name: 'Consul Listener Log', filter: UNTAKEN, typedConfig }];
  const logged = (filter: Extension): Extension =>
    LOGGING.test(filter.typedConfig['@type'])
      ? { ...filter, typedConfig: { ...filter.typedConfig, accessLog: taken } }
      : filter;
  const filterChains = listener.filterChains.map(
    (chain): FilterChain => ({ ...chain, filters: chain.filters.map(logged) }),
  );
  return { ...listener, filterChains, ...(!logs.DisableListenerLogs && { accessLog: untaken }) };
}

function loggerOf({ Type, Path, JSONFormat, TextFormat }: AccessLogs): Logger {
  const url = LOGGERS.get(Type);
  if (url === undefined) throw new Error(`unknown type of access logs: ${Type}`);
  const logFormat =
    TextFormat === ''
      ? { jsonFormat: sorted(JSONFormat === '' ? DEFAULT_FORMAT : JSON.parse(JSONFormat)) }
      : { textFormatSource: { inlineString: withNewline(TextFormat) } };
  const settings = { logFormat, ...(Type === 'file' && { path: Path }) };
  return { '@type': url, ...readUserMessage(url, JSON.stringify(settings)) };
}

/**
 * Sorts the keys. For Envoy another order is another listener, so it would close all connections.
 */
function sorted(value: unknown): unknown {
  if (value === null || typeof value !== 'object') return value;
  if (Array.isArray(value)) return value.map(sorted);
  const entries = Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1));
  return Object.fromEntries(entries.map(([key, one]) => [key, sorted(one)]));
}

function withNewline(text: string): string {
  return text.endsWith('\n') ? text : `${text}\n`;
}
