/**
 * All settings of an agent: checked, with defaults applied, immutable. Durations are in
 * milliseconds, sizes in bytes; a disabled port is `null`.
 */

import type { AgentTokenName } from '../acl/agent-tokens.ts';
import type { AutoConfigAuthorization } from '../acl/login/assertions.ts';
import type { Watch } from '../agent/watch/definition.ts';
import type { ConfigEntryRow } from '../model/config-entry.ts';
import type { IntentionPolicy } from '../model/intention-default.ts';
import type { RequestLimitRules } from '../rpc/server/request-limit.ts';
import type { DownPolicy } from '../rpc/tokens/remote-tokens.ts';
import type { MetricFilter } from '../world/metrics/filter.ts';
import type { MetricsTarget } from '../world/metrics/sender.ts';
import type { CheckInFile, ServiceInFile } from './definitions.ts';

export interface AgentPlan {
  readonly role: 'server' | 'client';
  readonly devMode: boolean;
  readonly node: NodePlan;
  readonly datacenter: string;
  readonly primaryDatacenter: string;
  /** Without the trailing dot. */
  readonly domain: string;
  readonly altDomain?: string;
  /** Absent in dev mode: nothing is written to disk. */
  readonly dataDir?: string;
  readonly bootstrap: BootstrapPlan;
  readonly addresses: AddressPlan;
  readonly ports: PortPlan;
  readonly tls: TlsPlan;
  readonly gossip: GossipPlan;
  readonly join: JoinPlan;
  readonly raft: RaftPlan;
  readonly limits: LimitPlan;
  readonly connect: ConnectPlan;
  readonly acls: AclPlan;
  readonly autoEncrypt: AutoEncryptPlan;
  readonly autoConfig: AutoConfigPlan;
  readonly leave: LeavePlan;
  readonly http: HttpPlan;
  readonly dns: DnsPlan;
  readonly telemetry: TelemetryPlan;
  readonly checks: CheckPlan;
  readonly autopilot: AutopilotPlan;
  readonly log: LogPlan;
  readonly definitions: DefinitionPlan;
  /** Whether changed files trigger a reload. */
  readonly autoReload: boolean;
  readonly pidFile?: string;
  readonly translateWanAddresses: boolean;
  /** Whether `exec` may run programs on this host. */
  readonly remoteExec: boolean;
  readonly disableCoordinates: boolean;
  readonly sessionTtlMinMs: number;
}

export interface NodePlan {
  readonly name: string;
  /**
   * Lower-case UUID. If absent, it is read from the file `node-id` in the data directory; if that
   * is missing too, it is random.
   */
  readonly id?: string;
  readonly meta: Readonly<Record<string, string>>;
  readonly locality?: { readonly Region: string; readonly Zone: string };
}

export type BootstrapPlan =
  | { readonly kind: 'none' }
  /** Elects itself immediately. */
  | { readonly kind: 'single' }
  /** Starts the first election when this many servers have joined. */
  | { readonly kind: 'expect'; readonly servers: number };

/** IP addresses. */
export interface AddressPlan {
  readonly bind: string;
  readonly serfLan: string;
  readonly serfWan: string;
  readonly advertiseLan: string;
  readonly advertiseWan: string;
  /** Each an IP or `unix://path`. */
  readonly client: readonly string[];
  readonly dns: readonly string[];
  readonly http: readonly string[];
  readonly https: readonly string[];
  readonly grpc: readonly string[];
  readonly grpcTls: readonly string[];
  /** Configured tagged addresses, which override the computed ones. */
  readonly tagged: Readonly<Record<string, string>>;
}

export interface PortPlan {
  readonly dns: number | null;
  readonly http: number | null;
  readonly https: number | null;
  readonly grpc: number | null;
  readonly grpcTls: number | null;
  readonly server: number;
  readonly serfLan: number;
  readonly serfWan: number | null;
  /** Range for sidecars without a port; `null`: they must set one. */
  readonly sidecar: { readonly min: number; readonly max: number } | null;
  /** Ports on which proxies expose the checks of their services; `null`: none. */
  readonly expose: { readonly min: number; readonly max: number } | null;
}

/** The files, versions and ciphers at the top are those of the server port and its clients. */
export interface TlsPlan extends ListenerTlsPlan {
  readonly verifyIncoming: boolean;
  readonly verifyIncomingRpc: boolean;
  readonly verifyIncomingHttps: boolean;
  readonly verifyIncomingGrpc: boolean;
  readonly verifyOutgoing: boolean;
  readonly verifyServerHostname: boolean;
  /** A listener without a CA, or without a certificate, uses that of the server port. */
  readonly https: ListenerTlsPlan;
  readonly grpc: ListenerTlsPlan;
}

export interface ListenerTlsPlan extends TlsFiles {
  readonly minVersion: 'TLSv1.2' | 'TLSv1.3';
  /** Allowed TLS 1.2 cipher suites, in OpenSSL's format; absent: OpenSSL's default. */
  readonly ciphers?: string;
}

export interface TlsFiles {
  readonly caFile?: string;
  /** A file of CAs, or a directory tree of such files. */
  readonly caPath?: string;
  readonly certFile?: string;
  readonly keyFile?: string;
}

/** Timing and fan-out of one gossip pool. */
export interface GossipTuning {
  readonly gossipIntervalMs: number;
  readonly gossipNodes: number;
  readonly retransmitMult: number;
  readonly probeIntervalMs: number;
  readonly probeTimeoutMs: number;
  readonly suspicionMult: number;
}

export interface GossipPlan {
  /** 16, 24 or 32 bytes; absent: not encrypted, unless the keyring file has keys. */
  readonly encryptKey?: Uint8Array;
  readonly verifyIncoming: boolean;
  readonly verifyOutgoing: boolean;
  readonly keyringFile: boolean;
  readonly lan: GossipTuning;
  readonly wan: GossipTuning;
  readonly allowedLan: readonly string[];
  readonly allowedWan: readonly string[];
  readonly rejoinAfterLeave: boolean;
  readonly reconnectTimeoutLanMs: number;
  readonly reconnectTimeoutWanMs: number;
  /**
   * Go duration after which other nodes remove this one if it has failed; `null`: their own
   * default.
   */
  readonly advertisedReconnectTimeout: string | null;
}

/** Addresses to try until a join succeeds. */
export interface RetryJoinPlan {
  readonly addresses: readonly string[];
  readonly intervalMs: number;
  /** 0 = no limit. */
  readonly triesMax: number;
}

export interface JoinPlan {
  readonly startLan: readonly string[];
  readonly startWan: readonly string[];
  readonly retryLan: RetryJoinPlan;
  readonly retryWan: RetryJoinPlan;
  /** WAN addresses of the primary datacenter's gateways. */
  readonly primaryGateways: { readonly addresses: readonly string[]; readonly intervalMs: number };
}

export interface RaftPlan {
  readonly protocol: number;
  /** 1 … 10; scales heartbeat, election and lease timeouts. */
  readonly multiplier: number;
  readonly snapshotThreshold: number;
  readonly snapshotIntervalMs: number;
  readonly trailingLogs: number;
  readonly preVote: boolean;
}

export interface LimitPlan {
  readonly httpMaxConnsPerClient: number;
  readonly httpsHandshakeTimeoutMs: number;
  readonly rpcHandshakeTimeoutMs: number;
  readonly rpcMaxConnsPerClient: number;
  /** Requests per second; `null` = no limit. */
  readonly rpcRate: number | null;
  readonly rpcMaxBurst: number;
  /** Fetches per second of one answer that the agent keeps; `null` = no limit. */
  readonly fetchRate: number | null;
  readonly fetchMaxBurst: number;
  /** What a server takes from all agents together. */
  readonly requests: RequestLimitRules;
  readonly rpcHoldTimeoutMs: number;
  /** Whether a server answers gRPC calls on its RPC port. */
  readonly streaming: boolean;
  /** Networks from which the RPC port accepts connections; empty = all. Consul has no such key. */
  readonly serverAllowedCidrs: readonly string[];
  readonly kvMaxValueSize: number;
  readonly txnMaxReqLen: number;
}

export interface ConnectPlan {
  readonly enabled: boolean;
  /** Whether a setting asks for the mesh. If none does, a primary without a mesh is no fault. */
  readonly required: boolean;
  /** WAN federation through mesh gateways. */
  readonly meshGatewayWanFederation: boolean;
  /** Decides calls that match no intention; `undefined`: the default of the ACLs does. */
  readonly intentionPolicy: IntentionPolicy | undefined;
  readonly caProvider: string;
  readonly caConfig: unknown;
  /** What settings of the CA may name, besides those of `caConfig`. */
  readonly caAllowedPaths: readonly string[];
  readonly caAllowedAddresses: readonly string[];
}

/** ACL settings. The tokens are used even if ACLs are disabled here: servers may enforce them. */
export interface AclPlan {
  readonly enabled: boolean;
  readonly defaultPolicy: 'allow' | 'deny';
  readonly downPolicy: DownPolicy;
  readonly tokenTtlMs: number;
  readonly policyTtlMs: number;
  readonly roleTtlMs: number;
  /** In secondary datacenters: whether global tokens are replicated too. */
  readonly tokenReplication: boolean;
  /** Whether tokens set through the API survive a restart. */
  readonly tokenPersistence: boolean;
  /** Whether listing keys requires the `list` permission. */
  readonly keyListPolicy: boolean;
  /** The agent's own tokens; `''` = not set. */
  readonly tokens: Readonly<Record<AgentTokenName, string>>;
  /**
   * Secret of the management token that the first leader of the primary datacenter creates; `''` =
   * none.
   */
  readonly initialManagement: string;
}

/** Certificates that servers issue to client agents. */
export interface AutoEncryptPlan {
  /** On servers: whether they issue certificates. */
  readonly allowTls: boolean;
  /** On clients: whether they request a certificate before anything else. */
  readonly tls: boolean;
  /** DNS names in the agent's certificate besides the node's. */
  readonly dnsNames: readonly string[];
  /** IP addresses in the certificate besides loopback. */
  readonly ipAddresses: readonly string[];
}

/** Settings that servers send to client agents, along with a certificate. */
export interface AutoConfigPlan {
  /** On clients: whether they request their settings before anything else. */
  readonly enabled: boolean;
  /** JWT that the servers check; `''` = it is in the file. */
  readonly introToken: string;
  readonly introTokenFile: string;
  /** Server ports. */
  readonly serverAddresses: readonly string[];
  /** DNS names in the agent's certificate besides `localhost`. */
  readonly dnsNames: readonly string[];
  /** IP addresses in the certificate besides loopback. */
  readonly ipAddresses: readonly string[];
  readonly authorization: AutoConfigAuthorization;
}

export interface LeavePlan {
  readonly onTerminate: boolean;
  readonly skipOnInterrupt: boolean;
  readonly drainMs: number;
}

export interface HttpPlan {
  readonly defaultQueryTimeMs: number;
  readonly maxQueryTimeMs: number;
  readonly discoveryMaxStaleMs: number;
  readonly blockEndpoints: readonly string[];
  readonly responseHeaders: Readonly<Record<string, string>>;
  /** Networks from which writes are allowed; empty = all. */
  readonly allowWriteFrom: readonly string[];
  /** Host names under which browsers may use the API. */
  readonly allowedHosts: readonly string[];
  readonly useCache: boolean;
  readonly headerBytesMax: number;
  /** Time limits of an HTTP/1 connection in each phase; 0 = no limit. */
  readonly timeoutsMs: Readonly<Record<'idle' | 'head' | 'body' | 'answer', number>>;
  /** What happens to paths with unprintable characters. */
  readonly unprintable: 'refused' | 'taken';
  /** Which names new keys may have. */
  readonly keyNames: 'checked' | 'any';
  /** Owner and mode of unix sockets; empty = the system's default. */
  readonly sockets: { readonly user: string; readonly group: string; readonly mode: string };
  readonly debugEndpoints: boolean;
  readonly page: {
    readonly enabled: boolean;
    /** With a slash at both ends. */
    readonly path: string;
    /** A folder that is served in place of the built-in page; empty = none. */
    readonly folder: string;
    readonly dashboards: Readonly<Record<string, string>>;
  };
}

export interface DnsPlan {
  /** IP addresses, each with or without a port. */
  readonly recursors: readonly string[];
  readonly recursorTimeoutMs: number;
  /** `random`; any other value queries them in order. */
  readonly recursorStrategy: string;
  readonly allowStale: boolean;
  readonly maxStaleMs: number;
  readonly useCache: boolean;
  /** 0 = no limit. */
  readonly cacheMaxAgeMs: number;
  readonly onlyPassing: boolean;
  readonly nodeTtlMs: number;
  /** By service name, which may end with `*`. */
  readonly serviceTtlMs: Readonly<Record<string, number>>;
  readonly udpAnswerLimit: number;
  /** 0 = no limit. */
  readonly aRecordLimit: number;
  readonly enableTruncate: boolean;
  readonly disableCompression: boolean;
  readonly nodeMetaTxt: boolean;
  /** SOA values are in seconds. */
  readonly soaRefresh: number;
  readonly soaRetry: number;
  readonly soaExpire: number;
  readonly soaMinTtl: number;
}

export interface TelemetryPlan {
  /** Prefix of all metric names. */
  readonly prefix: string;
  /** Part of gauge names; absent if it must not be included. */
  readonly hostname?: string;
  /** Whether metrics are also available in Prometheus' format. */
  readonly prometheus: boolean;
  readonly filter: MetricFilter;
  /** Whether request times are also published under their names of Consul 1.8. */
  readonly oldNames: boolean;
  /** Destinations of the metrics. */
  readonly targets: readonly MetricsTarget[];
}

export interface CheckPlan {
  readonly updateIntervalMs: number;
  readonly outputMaxSize: number;
  readonly discardOutput: boolean;
  readonly remoteScripts: boolean;
  readonly localScripts: boolean;
  readonly agentTls: boolean;
}

export interface AutopilotPlan {
  readonly cleanupDeadServers: boolean;
  readonly lastContactThresholdMs: number;
  readonly maxTrailingLogs: number;
  readonly minQuorum: number;
  readonly serverStabilizationTimeMs: number;
}

export interface LogPlan {
  /** Upper case. */
  readonly level: string;
  /** Absent: depends on the output. */
  readonly json?: boolean;
  readonly file?: LogFilePlan;
  /** Syslog facility; absent: nothing is sent to syslog. */
  readonly syslog?: string;
}

export interface LogFilePlan {
  /** A path that ends with `/` is a folder. */
  readonly path: string;
  readonly rotateAfterMs: number;
  /** 0 = no limit. */
  readonly rotateBytes: number;
  /** Number of rotated files to keep; 0 = all, negative = none. */
  readonly filesMax: number;
}

export interface DefinitionPlan {
  readonly services: readonly ServiceInFile[];
  readonly checks: readonly CheckInFile[];
  /** A new leader of the primary datacenter writes those that do not exist yet. */
  readonly configEntries: readonly ConfigEntryRow[];
  readonly watches: readonly Watch[];
}
