/** Builds a plan from merged settings. Pure: facts about the host are an argument. */

import {
  readConfiguredWatch,
  type Watch,
  type WatchParameters,
} from '../agent/watch/definition.ts';
import { textOf } from '../base/errors/text.ts';
import { decodeGoBase64 } from '../base/go/base64.ts';
import { goDurationText } from '../base/go/duration.ts';
import { HOUR_MS, MINUTE_MS, NS_PER_MS } from '../base/time.ts';
import { readGatewayAddress } from '../federation/gateway-address.ts';
import { INTENTION_POLICIES } from '../model/intention-default.ts';
import type { RequestLimitRules } from '../rpc/server/request-limit.ts';
import type { HostInterface } from '../world/address-template.ts';
import { aclsOf } from './acl-plan.ts';
import { AddressReader } from './addresses.ts';
import { autoConfigOf } from './auto-config-plan.ts';
import { entriesInFiles } from './config-entries.ts';
import { DEFAULT_PORTS, GOSSIP_LAN, GOSSIP_WAN } from './defaults.ts';
import { definedIn } from './definitions.ts';
import { dnsOf } from './dns-plan.ts';
import type { Fragment } from './fragment.ts';
import { buildIssue, type ConfigIssue, ruleIssue, warning } from './issues.ts';
import { pageOf } from './page-rules.ts';
import type {
  AgentPlan,
  AutopilotPlan,
  CheckPlan,
  GossipPlan,
  GossipTuning,
  HttpPlan,
  JoinPlan,
  LimitPlan,
  NodePlan,
  PortPlan,
  RaftPlan,
} from './plan.ts';
import { checkRules } from './rules.ts';
import { Settings } from './settings.ts';
import { telemetryOf } from './telemetry.ts';
import { tlsOf } from './tls-plan.ts';

/** Facts about the host that the plan depends on. */
export interface HostFacts {
  readonly hostname: string;
  readonly interfaces: readonly HostInterface[];
}

export interface BuiltPlan {
  /** Possibly incomplete; use it only if no issue prevents the start. */
  readonly plan: AgentPlan;
  readonly issues: readonly ConfigIssue[];
}

export type Mode = 'normal' | 'dev';

export function buildPlan(merged: Fragment, mode: Mode, host: HostFacts): BuiltPlan {
  const issues: ConfigIssue[] = [];
  const settings = new Settings(merged);
  const addresses = new AddressReader(settings, host.interfaces, issues);
  const server = settings.bool('server') ?? false;
  const datacenter = (settings.string('datacenter') || 'dc1').toLowerCase();
  const dataDir = settings.string('data_dir');
  const altDomain = settings.string('alt_domain');
  const pidFile = settings.string('pid_file');
  const connect = connectOf(settings, issues);
  const plan: AgentPlan = {
    role: server ? 'server' : 'client',
    devMode: mode === 'dev',
    node: nodeOf(settings, host.hostname, issues),
    datacenter,
    primaryDatacenter: (settings.string('primary_datacenter') || datacenter).toLowerCase(),
    domain: bareDomain(settings.string('domain') || 'consul'),
    ...(altDomain ? { altDomain: bareDomain(altDomain) } : {}),
    ...(dataDir && mode !== 'dev' ? { dataDir } : {}),
    bootstrap: bootstrapOf(settings, mode),
    addresses: addresses.read(),
    ports: portsOf(settings, issues),
    tls: tlsOf(settings),
    gossip: gossipOf(settings, issues),
    join: joinOf(settings, addresses),
    raft: raftOf(settings),
    limits: limitsOf(settings),
    connect,
    acls: aclsOf(settings),
    autoEncrypt: {
      allowTls: settings.bool('auto_encrypt.allow_tls') ?? false,
      tls: settings.bool('auto_encrypt.tls') ?? false,
      dnsNames: settings.list('auto_encrypt.dns_san'),
      ipAddresses: settings.list('auto_encrypt.ip_san'),
    },
    autoConfig: autoConfigOf(settings, addresses, issues),
    leave: {
      onTerminate: settings.bool('leave_on_terminate') ?? !server,
      skipOnInterrupt: settings.bool('skip_leave_on_interrupt') ?? server,
      drainMs: settings.durationMs('performance.leave_drain_time') ?? 5_000,
    },
    http: httpOf(settings),
    dns: dnsOf(settings, addresses),
    telemetry: telemetryOf(settings, host.hostname, issues),
    checks: checksOf(settings),
    autopilot: autopilotOf(settings),
    log: logOf(settings),
    definitions: {
      ...definedIn(merged),
      configEntries: entriesInFiles(listOf(settings.opaque('config_entries.bootstrap')), issues),
      watches: watchesOf(listOf(settings.opaque('watches')), issues),
    },
    autoReload: settings.bool('auto_reload_config') ?? false,
    ...(pidFile ? { pidFile } : {}),
    translateWanAddresses: settings.bool('translate_wan_addrs') ?? false,
    remoteExec: !(settings.bool('disable_remote_exec') ?? true),
    disableCoordinates: settings.bool('disable_coordinates') ?? false,
    sessionTtlMinMs: settings.durationMs('session_ttl_min') ?? 10_000,
  };
  issues.push(...checkRules(plan, settings));
  return { plan, issues };
}

function watchesOf(given: readonly unknown[], issues: ConfigIssue[]): readonly Watch[] {
  return given.flatMap((parameters, place) => {
    try {
      return [readConfiguredWatch(parameters as WatchParameters)];
    } catch (error) {
      issues.push(ruleIssue('watch', `watches[${place}]: ${textOf(error)}`, 'watches'));
      return [];
    }
  });
}

function connectOf(settings: Settings, issues: ConfigIssue[]): AgentPlan['connect'] {
  const implied = ['auto_encrypt.allow_tls', 'auto_config.enabled'].some((key) =>
    settings.bool(key),
  );
  const asked = implied || settings.bool('connect.enabled');
  const enabled = asked ?? true;
  const federation = settings.bool('connect.enable_mesh_gateway_wan_federation') ?? false;
  if (federation && !enabled) {
    issues.push(
      buildIssue(
        'federation.connect',
        "'connect.enable_mesh_gateway_wan_federation=true' requires 'connect.enabled=true'",
        'connect.enabled',
      ),
    );
  }
  return {
    enabled,
    required: asked === true || federation,
    meshGatewayWanFederation: federation,
    intentionPolicy: INTENTION_POLICIES.find(
      (one) => one === settings.string('default_intention_policy'),
    ),
    caProvider: settings.string('connect.ca_provider') ?? 'consul',
    caConfig: settings.opaque('connect.ca_config') ?? {},
    caAllowedPaths: settings.list('connect.ca_allowed_paths'),
    caAllowedAddresses: settings.list('connect.ca_allowed_addresses'),
  };
}

function nodeOf(settings: Settings, hostname: string, issues: ConfigIssue[]): NodePlan {
  const id = settings.string('node_id')?.toLowerCase();
  if (id && !/^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/.test(id)) {
    issues.push(ruleIssue('node.id', `specified NodeID "${id}" is not a UUID`, 'node_id'));
  }
  const Region = settings.string('locality.region') ?? '';
  const Zone = settings.string('locality.zone') ?? '';
  return {
    ...(Region + Zone === '' ? {} : { locality: { Region, Zone } }),
    name: (settings.string('node_name') || hostname).trim(),
    ...(id ? { id } : {}),
    meta: settings.map('node_meta'),
  };
}

function bootstrapOf(settings: Settings, mode: Mode): AgentPlan['bootstrap'] {
  const expect = settings.int('bootstrap_expect') ?? 0;
  // Expecting one server is the same as `bootstrap` (Consul warns and continues).
  if (settings.bool('bootstrap') || expect === 1 || mode === 'dev') return { kind: 'single' };
  return expect > 1 ? { kind: 'expect', servers: expect } : { kind: 'none' };
}

function portsOf(settings: Settings, issues: ConfigIssue[]): PortPlan {
  const read = (name: keyof typeof DEFAULT_PORTS): number | null => {
    const port = settings.int(`ports.${name}`) ?? DEFAULT_PORTS[name];
    return port <= 0 ? null : port;
  };
  const needed = (name: 'server' | 'serf_lan'): number => {
    const port = read(name);
    if (port !== null) return port;
    issues.push(
      ruleIssue(
        'port.needed',
        `ports.${name} must be a valid port from 1 to 65535`,
        `ports.${name}`,
      ),
    );
    return DEFAULT_PORTS[name];
  };
  const dns = (): number | null => {
    const others = ['http', 'https', 'grpc', 'grpc_tls', 'server', 'serf_lan', 'serf_wan'] as const;
    const taker = others.find((name) => read(name) === DEFAULT_PORTS.dns);
    if (taker === undefined || settings.int('ports.dns') !== undefined) return read('dns');
    const text = `DNS is off, since ports.${taker} has its default port: set ports.dns to another`;
    issues.push(warning('dns.displaced', text));
    return null;
  };
  return {
    dns: dns(),
    http: read('http'),
    https: read('https'),
    grpc: read('grpc'),
    grpcTls: read('grpc_tls'),
    server: needed('server'),
    serfLan: needed('serf_lan'),
    serfWan: read('serf_wan'),
    sidecar: rangeOf('sidecar', read, issues),
    expose: rangeOf('expose', read, issues),
  };
}

/** A port range; `null` if both ends are zero. */
function rangeOf(
  name: 'sidecar' | 'expose',
  read: (key: `${typeof name}_${'min' | 'max'}_port`) => number | null,
  issues: ConfigIssue[],
): PortPlan['sidecar'] {
  const min = read(`${name}_min_port`);
  const max = read(`${name}_max_port`);
  if ((max ?? -1) < (min ?? -1)) {
    const text = `${name}_min_port must be less than ${name}_max_port. To disable, set both to zero.`;
    issues.push(buildIssue('port.range', text, `ports.${name}_min_port`));
  }
  return min === null || max === null ? null : { min, max };
}

function gossipOf(settings: Settings, issues: ConfigIssue[]): GossipPlan {
  const forgottenMs = settings.durationMs('advertise_reconnect_timeout') ?? 0;
  const encrypt = settings.string('encrypt');
  const key = encrypt ? keyOf(encrypt) : undefined;
  if (typeof key === 'string') {
    issues.push(ruleIssue('encrypt.invalid', `encrypt has invalid key: ${key}`, 'encrypt'));
  }
  return {
    ...(key !== undefined && typeof key !== 'string' ? { encryptKey: key } : {}),
    verifyIncoming: settings.bool('encrypt_verify_incoming') ?? true,
    verifyOutgoing: settings.bool('encrypt_verify_outgoing') ?? true,
    keyringFile: !(settings.bool('disable_keyring_file') ?? false),
    lan: tuningOf(settings, 'gossip_lan', GOSSIP_LAN),
    wan: tuningOf(settings, 'gossip_wan', GOSSIP_WAN),
    allowedLan: settings.list('serf_lan_allowed_cidrs'),
    allowedWan: settings.list('serf_wan_allowed_cidrs'),
    rejoinAfterLeave: settings.bool('rejoin_after_leave') ?? false,
    reconnectTimeoutLanMs: settings.durationMs('reconnect_timeout') ?? 72 * HOUR_MS,
    reconnectTimeoutWanMs: settings.durationMs('reconnect_timeout_wan') ?? 72 * HOUR_MS,
    advertisedReconnectTimeout: forgottenMs > 0 ? goDurationText(forgottenMs * NS_PER_MS) : null,
  };
}

/** Decodes a gossip key; returns the error text if it is invalid. */
function keyOf(encoded: string): Uint8Array | string {
  const decoded = decodeGoBase64(encoded);
  if (!decoded.ok) return decoded.error;
  if ([16, 24, 32].includes(decoded.bytes.length)) return Uint8Array.from(decoded.bytes);
  return 'key size must be 16, 24 or 32 bytes';
}

function tuningOf(
  settings: Settings,
  pool: 'gossip_lan' | 'gossip_wan',
  fallback: GossipTuning,
): GossipTuning {
  return {
    gossipIntervalMs: settings.durationMs(`${pool}.gossip_interval`) ?? fallback.gossipIntervalMs,
    gossipNodes: settings.int(`${pool}.gossip_nodes`) ?? fallback.gossipNodes,
    retransmitMult: settings.int(`${pool}.retransmit_mult`) ?? fallback.retransmitMult,
    probeIntervalMs: settings.durationMs(`${pool}.probe_interval`) ?? fallback.probeIntervalMs,
    probeTimeoutMs: settings.durationMs(`${pool}.probe_timeout`) ?? fallback.probeTimeoutMs,
    suspicionMult: settings.int(`${pool}.suspicion_mult`) ?? fallback.suspicionMult,
  };
}

function joinOf(settings: Settings, addresses: AddressReader): JoinPlan {
  return {
    startLan: addresses.list('start_join'),
    startWan: addresses.list('start_join_wan'),
    retryLan: {
      addresses: addresses.list('retry_join'),
      intervalMs: settings.durationMs('retry_interval') ?? 30_000,
      triesMax: settings.int('retry_max') ?? 0,
    },
    retryWan: {
      addresses: addresses.list('retry_join_wan'),
      intervalMs: settings.durationMs('retry_interval_wan') ?? 30_000,
      triesMax: settings.int('retry_max_wan') ?? 0,
    },
    primaryGateways: {
      addresses: addresses.list('primary_gateways').map(dialable),
      intervalMs: settings.durationMs('primary_gateways_interval') ?? 30_000,
    },
  };
}

/** Adds the default port. An invalid address is returned unchanged, and `rules.ts` rejects it. */
function dialable(entry: string): string {
  const read = readGatewayAddress(entry);
  return read.ok ? read.address : entry;
}

function raftOf(settings: Settings): RaftPlan {
  return {
    protocol: settings.int('raft_protocol') ?? 3,
    multiplier: settings.int('performance.raft_multiplier') ?? 5,
    snapshotThreshold: settings.int('raft_snapshot_threshold') || 16_384,
    snapshotIntervalMs: settings.durationMs('raft_snapshot_interval') || 30_000,
    trailingLogs: settings.int('raft_trailing_logs') || 10_240,
    preVote: !settings.bool('raft_prevote_disabled'),
  };
}

function limitsOf(settings: Settings): LimitPlan {
  const rate = settings.float('limits.rpc_rate') ?? -1;
  return {
    httpMaxConnsPerClient: settings.int('limits.http_max_conns_per_client') ?? 200,
    httpsHandshakeTimeoutMs: settings.durationMs('limits.https_handshake_timeout') ?? 5_000,
    rpcHandshakeTimeoutMs: settings.durationMs('limits.rpc_handshake_timeout') ?? 5_000,
    rpcMaxConnsPerClient: settings.int('limits.rpc_max_conns_per_client') ?? 100,
    rpcRate: rate <= 0 ? null : rate,
    rpcMaxBurst: settings.int('limits.rpc_max_burst') ?? 1_000,
    fetchRate: settings.float('cache.entry_fetch_rate') ?? null,
    fetchMaxBurst: settings.int('cache.entry_fetch_max_burst') ?? 2,
    requests: requestLimitsOf(settings),
    rpcHoldTimeoutMs: settings.durationMs('performance.rpc_hold_timeout') ?? 7_000,
    streaming: settings.bool('rpc.enable_streaming') ?? true,
    serverAllowedCidrs: settings.list('server_allowed_cidrs'),
    kvMaxValueSize: settings.int('limits.kv_max_value_size') ?? 524_288,
    txnMaxReqLen: settings.int('limits.txn_max_req_len') ?? 524_288,
  };
}

function requestLimitsOf(settings: Settings): RequestLimitRules {
  const mode = settings.string('limits.request_limits.mode');
  const rateOf = (name: string): number | null => {
    const rate = settings.float(`limits.request_limits.${name}`) ?? -1;
    return rate < 0 ? null : rate;
  };
  return {
    mode: mode === 'permissive' || mode === 'enforcing' ? mode : 'disabled',
    readRate: rateOf('read_rate'),
    writeRate: rateOf('write_rate'),
  };
}

function positive(value: number | undefined): number | undefined {
  return value !== undefined && value > 0 ? value : undefined;
}

function httpOf(settings: Settings): HttpPlan {
  return {
    defaultQueryTimeMs: settings.durationMs('default_query_time') ?? 5 * MINUTE_MS,
    maxQueryTimeMs: settings.durationMs('max_query_time') ?? 10 * MINUTE_MS,
    discoveryMaxStaleMs: settings.durationMs('discovery_max_stale') ?? 0,
    blockEndpoints: settings.list('http_config.block_endpoints'),
    responseHeaders: settings.map('http_config.response_headers'),
    allowWriteFrom: settings.list('http_config.allow_write_http_from'),
    allowedHosts: settings.list('http_config.allowed_hosts'),
    useCache: settings.bool('http_config.use_cache') ?? true,
    headerBytesMax: positive(settings.int('http_config.max_header_bytes')) ?? 1024 * 1024,
    timeoutsMs: {
      idle: positive(settings.durationMs('http_config.idle_timeout')) ?? 0,
      head: positive(settings.durationMs('http_config.read_header_timeout')) ?? 30_000,
      body: positive(settings.durationMs('http_config.read_timeout')) ?? 0,
      answer: positive(settings.durationMs('http_config.write_timeout')) ?? 0,
    },
    unprintable: settings.bool('disable_http_unprintable_char_filter') ? 'taken' : 'refused',
    keyNames: settings.bool('disable_kv_key_validation') ? 'any' : 'checked',
    sockets: {
      user: settings.string('unix_sockets.user') ?? '',
      group: settings.string('unix_sockets.group') ?? '',
      mode: settings.string('unix_sockets.mode') ?? '',
    },
    debugEndpoints: settings.bool('enable_debug') ?? false,
    page: pageOf(settings),
  };
}

function checksOf(settings: Settings): CheckPlan {
  const remoteScripts = settings.bool('enable_script_checks') ?? false;
  return {
    updateIntervalMs: settings.durationMs('check_update_interval') ?? 5 * MINUTE_MS,
    outputMaxSize: settings.int('check_output_max_size') ?? 4_096,
    discardOutput: settings.bool('discard_check_output') ?? false,
    remoteScripts,
    localScripts: remoteScripts || (settings.bool('enable_local_script_checks') ?? false),
    agentTls: settings.bool('enable_agent_tls_for_checks') ?? false,
  };
}

function autopilotOf(settings: Settings): AutopilotPlan {
  return {
    cleanupDeadServers: settings.bool('autopilot.cleanup_dead_servers') ?? true,
    lastContactThresholdMs: settings.durationMs('autopilot.last_contact_threshold') ?? 200,
    maxTrailingLogs: settings.int('autopilot.max_trailing_logs') ?? 250,
    minQuorum: settings.int('autopilot.min_quorum') ?? 0,
    serverStabilizationTimeMs: settings.durationMs('autopilot.server_stabilization_time') ?? 10_000,
  };
}

function logOf(settings: Settings): AgentPlan['log'] {
  const file = settings.string('log_file');
  const json = settings.bool('log_json');
  return {
    level: (settings.string('log_level') || 'INFO').toUpperCase(),
    ...(json === undefined ? {} : { json }),
    ...(file && {
      file: {
        path: file,
        rotateAfterMs: settings.durationMs('log_rotate_duration') || 24 * HOUR_MS,
        rotateBytes: settings.int('log_rotate_bytes') ?? 0,
        filesMax: settings.int('log_rotate_max_files') ?? 0,
      },
    }),
    ...(settings.bool('enable_syslog') && {
      syslog: settings.string('syslog_facility') || 'LOCAL0',
    }),
  };
}

function bareDomain(domain: string): string {
  return domain.replace(/\.$/, '');
}

function listOf(value: unknown): readonly unknown[] {
  if (value === undefined || value === null) return [];
  return Array.isArray(value) ? value : [value];
}
