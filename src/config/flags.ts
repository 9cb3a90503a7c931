/** The flags of `agent`. Most set one configuration key. */

import type { FlagKind, FlagSpec, Flags } from './flag-syntax.ts';
import type { Fragment } from './fragment.ts';
import type { SettingKey } from './keys.ts';

interface AgentFlag extends FlagSpec {
  /** The configuration key that it sets; absent for flags that set none. */
  readonly key?: SettingKey;
}

function flag(name: string, kind: FlagKind, key: SettingKey | undefined, help: string): AgentFlag {
  return { name, kind, help, ...(key === undefined ? {} : { key }) };
}

export const AGENT_FLAGS: readonly AgentFlag[] = [
  flag('advertise', 'string', 'advertise_addr', 'Address that others in the datacenter reach.'),
  flag('advertise-wan', 'string', 'advertise_addr_wan', 'Address that other datacenters reach.'),
  flag(
    'allow-write-http-from',
    'list',
    'http_config.allow_write_http_from',
    'Network (CIDR) that may write to the HTTP API. May be repeated.',
  ),
  flag('alt-domain', 'string', 'alt_domain', 'Second domain of the DNS server.'),
  flag('auto-reload-config', 'bool', 'auto_reload_config', 'Read files again when they change.'),
  flag('bind', 'string', 'bind_addr', 'Address to listen on for the cluster.'),
  flag(
    'bootstrap',
    'bool',
    'bootstrap',
    'Elect this server leader without waiting for others: one server only.',
  ),
  flag(
    'bootstrap-expect',
    'int',
    'bootstrap_expect',
    'Number of servers to wait for before the first election.',
  ),
  flag(
    'check_output_max_size',
    'int',
    'check_output_max_size',
    'Bytes that are kept of the output of a check.',
  ),
  flag('client', 'string', 'client_addr', 'Address of the HTTP, HTTPS, DNS and gRPC servers.'),
  flag('config-dir', 'list', undefined, 'Directory of configuration files. May be repeated.'),
  flag('config-file', 'list', undefined, 'Configuration file. May be repeated.'),
  flag('config-format', 'string', undefined, '`hcl` or `json`: read every file as this.'),
  flag('data-dir', 'string', 'data_dir', 'Directory for the state of the agent.'),
  flag('datacenter', 'string', 'datacenter', 'Datacenter of the agent.'),
  flag(
    'default-query-time',
    'duration',
    'default_query_time',
    'Wait time of a blocking query that names none.',
  ),
  flag('dev', 'bool', undefined, 'Run a server for experiments, which keeps nothing on disk.'),
  flag(
    'disable-host-node-id',
    'bool',
    'disable_host_node_id',
    'Without effect: node IDs are always random.',
  ),
  flag('disable-keyring-file', 'bool', 'disable_keyring_file', 'Do not keep gossip keys on disk.'),
  flag('dns-port', 'int', 'ports.dns', 'Port of the DNS server; -1 is off.'),
  flag('domain', 'string', 'domain', 'Domain of the DNS server and of certificates.'),
  flag(
    'enable-local-script-checks',
    'bool',
    'enable_local_script_checks',
    'Allow checks that run programs, in configuration files only.',
  ),
  flag(
    'enable-script-checks',
    'bool',
    'enable_script_checks',
    'Allow checks that run programs, also from clients of the API.',
  ),
  flag('encrypt', 'string', 'encrypt', 'Gossip key, base64.'),
  flag('grpc-port', 'int', 'ports.grpc', 'Port of the gRPC server; -1 is off.'),
  flag('grpc-tls-port', 'int', 'ports.grpc_tls', 'Port of the gRPC server with TLS; -1 is off.'),
  flag('hcl', 'list', undefined, 'Configuration as HCL text. May be repeated.'),
  flag('http-port', 'int', 'ports.http', 'Port of the HTTP server; -1 is off.'),
  flag('https-port', 'int', 'ports.https', 'Port of the HTTPS server; -1 is off.'),
  flag('join', 'list', 'start_join', 'Agent to join at start. May be repeated.'),
  flag(
    'join-wan',
    'list',
    'start_join_wan',
    'Server of another datacenter to join at start. May be repeated.',
  ),
  flag('log-file', 'string', 'log_file', 'File for the log.'),
  flag('log-json', 'bool', 'log_json', 'Write the log as JSON.'),
  flag('log-level', 'string', 'log_level', 'Log level: trace, debug, info, warn or err.'),
  flag('log-rotate-bytes', 'int', 'log_rotate_bytes', 'Size at which a new log file begins.'),
  flag(
    'log-rotate-duration',
    'duration',
    'log_rotate_duration',
    'Age at which a new log file begins.',
  ),
  flag('log-rotate-max-files', 'int', 'log_rotate_max_files', 'Number of old log files to keep.'),
  flag('max-query-time', 'duration', 'max_query_time', 'Longest wait of a blocking query.'),
  flag('node', 'string', 'node_name', 'Name of the agent; the host name when absent.'),
  flag('node-id', 'string', 'node_id', 'UUID of the agent.'),
  flag('node-meta', 'list', 'node_meta', 'Metadata of the node, as key:value. May be repeated.'),
  flag('non-voting-server', 'bool', 'read_replica', 'Without effect: Consul Enterprise only.'),
  flag('pid-file', 'string', 'pid_file', 'File for the process id.'),
  flag('plan', 'bool', undefined, 'Print what each setting does, and exit.'),
  flag('primary-gateway', 'list', 'primary_gateways', 'Mesh gateway of the primary datacenter.'),
  flag('protocol', 'int', 'protocol', 'Without effect: the agent protocol is always version 2.'),
  flag(
    'raft-protocol',
    'int',
    'raft_protocol',
    'Without effect: the raft protocol is always version 3.',
  ),
  flag('read-replica', 'bool', 'read_replica', 'Without effect: Consul Enterprise only.'),
  flag('recursor', 'list', 'recursors', 'Upstream DNS server. May be repeated.'),
  flag('rejoin', 'bool', 'rejoin_after_leave', 'Join the old cluster again after a leave.'),
  flag('retry-interval', 'duration', 'retry_interval', 'Pause between attempts of -retry-join.'),
  flag(
    'retry-interval-wan',
    'duration',
    'retry_interval_wan',
    'Pause between attempts of -retry-join-wan.',
  ),
  flag('retry-join', 'list', 'retry_join', 'Agent to join; tried until it works. May be repeated.'),
  flag(
    'retry-join-wan',
    'list',
    'retry_join_wan',
    'Server of another datacenter to join; tried until it works.',
  ),
  flag(
    'retry-max',
    'int',
    'retry_max',
    'Attempts of -retry-join before the agent exits; 0 is no limit.',
  ),
  flag(
    'retry-max-wan',
    'int',
    'retry_max_wan',
    'Attempts of -retry-join-wan before the agent exits; 0 is no limit.',
  ),
  flag('segment', 'string', 'segment', 'Refused: network segments are Consul Enterprise only.'),
  flag(
    'serf-lan-allowed-cidrs',
    'list',
    'serf_lan_allowed_cidrs',
    'Network (CIDR) that may gossip in the datacenter.',
  ),
  flag('serf-lan-bind', 'string', 'serf_lan', 'Address for gossip in the datacenter.'),
  flag('serf-lan-port', 'int', 'ports.serf_lan', 'Port for gossip in the datacenter.'),
  flag(
    'serf-wan-allowed-cidrs',
    'list',
    'serf_wan_allowed_cidrs',
    'Network (CIDR) that may gossip between datacenters.',
  ),
  flag('serf-wan-bind', 'string', 'serf_wan', 'Address for gossip between datacenters.'),
  flag('serf-wan-port', 'int', 'ports.serf_wan', 'Port for gossip between datacenters.'),
  flag('server', 'bool', 'server', 'Run as a server, not as a client agent.'),
  flag('server-port', 'int', 'ports.server', 'Port for RPC and raft.'),
  flag('syslog', 'bool', 'enable_syslog', 'Write the log to syslog too.'),
  flag('ui', 'bool', 'ui_config.enabled', 'Serve the web page.'),
  flag(
    'ui-content-path',
    'string',
    'ui_config.content_path',
    'Path of the web page; default /ui/.',
  ),
  flag(
    'ui-dir',
    'string',
    'ui_config.dir',
    'Directory whose files are served in place of the web page.',
  ),
];

/** The settings of the flags: lists are merged before the files, all others after them. */
export interface FlagFragments {
  readonly lists: Fragment;
  readonly others: Fragment;
}

export function fragmentsOfFlags(flags: Flags): FlagFragments {
  const lists = new Map<string, unknown>();
  const others = new Map<string, unknown>();
  for (const { name, kind, key } of AGENT_FLAGS) {
    if (key === undefined || !flags.has(name)) continue;
    if (key === 'node_meta') others.set(key, pairsOf(flags.list(name)));
    else if (kind === 'list') lists.set(key, flags.list(name));
    else if (kind === 'bool') others.set(key, flags.bool(name));
    else if (kind === 'int') others.set(key, flags.int(name));
    else others.set(key, flags.string(name));
  }
  return { lists, others };
}

function pairsOf(texts: readonly string[]): Readonly<Record<string, string>> {
  return Object.fromEntries(
    texts.map((text) => {
      const colon = text.indexOf(':');
      return colon < 0 ? [text, ''] : [text.slice(0, colon), text.slice(colon + 1)];
    }),
  );
}
