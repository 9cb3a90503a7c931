/**
 * The settings of an agent with the names and units of Consul's runtime configuration:
 * `DebugConfig` of `/v1/agent/self`, which tools and support scripts read. Secrets are hidden.
 */

import type { JwtSettings } from '../../acl/login/assertions.ts';
import { goDurationText } from '../../base/go/duration.ts';
import { joinHostPort } from '../../base/text/host-port.ts';
import { NS_PER_MS } from '../../base/time.ts';
import { CONSUL_VERSION, PROTOCOL } from '../../base/version.ts';
import type { AddressPlan, AgentPlan, GossipTuning } from '../../config/plan.ts';
import { withoutSecrets } from '../../federation/gateway-address.ts';
import type { DebugValue } from './agent-facts.ts';

type Settings = Readonly<Record<string, DebugValue>>;

const HIDDEN = 'hidden';

export function debugConfig(plan: AgentPlan, nodeId: string): Settings {
  return {
    ...identity(plan, nodeId),
    ...network(plan),
    ...tls(plan),
    ...autoConfig(plan),
    ...gossip(plan),
    ...joining(plan),
    ...raft(plan),
    ...http(plan),
    ...dns(plan),
    ...checks(plan),
    ...connect(plan),
    ...acls(plan),
    ...telemetry(plan),
    ...FIXED,
  };
}

function duration(ms: number): string {
  return goDurationText(Math.round(ms * NS_PER_MS));
}

function identity(plan: AgentPlan, nodeId: string): Settings {
  const { bootstrap, log } = plan;
  return {
    Bootstrap: bootstrap.kind === 'single',
    BootstrapExpect: bootstrap.kind === 'expect' ? bootstrap.servers : 0,
    DataDir: plan.dataDir ?? '',
    Datacenter: plan.datacenter,
    DevMode: plan.devMode,
    DisableRemoteExec: !plan.remoteExec,
    EnableDebug: plan.http.debugEndpoints,
    UIConfig: {
      ContentPath: plan.http.page.path,
      Dir: plan.http.page.folder,
      Enabled: plan.http.page.enabled,
    },
    LeaveDrainTime: duration(plan.leave.drainMs),
    LeaveOnTerm: plan.leave.onTerminate,
    Logging: {
      EnableSyslog: log.syslog !== undefined,
      LogFilePath: log.file?.path ?? '',
      LogJSON: log.json ?? false,
      LogLevel: log.level,
      LogRotateBytes: log.file?.rotateBytes ?? 0,
      LogRotateDuration: duration(log.file?.rotateAfterMs ?? 0),
      LogRotateMaxFiles: log.file?.filesMax ?? 0,
      Name: '',
      SyslogFacility: log.syslog ?? 'LOCAL0',
    },
    NodeID: nodeId,
    NodeMeta: plan.node.meta,
    NodeName: plan.node.name,
    PidFile: plan.pidFile ?? '',
    PrimaryDatacenter: plan.primaryDatacenter,
    ServerMode: plan.role === 'server',
    SkipLeaveOnInt: plan.leave.skipOnInterrupt,
    Version: CONSUL_VERSION,
  };
}

function network({ addresses, ports, translateWanAddresses }: AgentPlan): Settings {
  const tcp = (address: string, port: number | null): string =>
    `tcp://${joinHostPort(address, port ?? -1)}`;
  const { advertiseLan, advertiseWan, bind } = addresses;
  return {
    AdvertiseAddrLAN: advertiseLan,
    AdvertiseAddrWAN: advertiseWan,
    BindAddr: bind,
    ClientAddrs: addresses.client,
    DNSAddrs: ports.dns === null ? [] : dnsAddresses(addresses, ports.dns),
    DNSPort: ports.dns ?? -1,
    ExposeMaxPort: ports.expose?.max ?? 0,
    ExposeMinPort: ports.expose?.min ?? 0,
    GRPCAddrs: listeners(addresses.grpc, ports.grpc),
    // Programs older than Consul 1.14 look for the port with TLS here too.
    GRPCPort: ports.grpc ?? ports.grpcTls ?? -1,
    GRPCTLSAddrs: listeners(addresses.grpcTls, ports.grpcTls),
    GRPCTLSPort: ports.grpcTls ?? -1,
    HTTPAddrs: listeners(addresses.http, ports.http),
    HTTPPort: ports.http ?? -1,
    HTTPSAddrs: listeners(addresses.https, ports.https),
    HTTPSPort: ports.https ?? -1,
    RPCAdvertiseAddr: tcp(advertiseLan, ports.server),
    RPCBindAddr: tcp(bind, ports.server),
    SerfAdvertiseAddrLAN: tcp(advertiseLan, ports.serfLan),
    SerfAdvertiseAddrWAN: ports.serfWan === null ? '' : tcp(advertiseWan, ports.serfWan),
    SerfBindAddrLAN: tcp(addresses.serfLan, ports.serfLan),
    SerfBindAddrWAN: ports.serfWan === null ? '' : tcp(addresses.serfWan, ports.serfWan),
    SerfPortLAN: ports.serfLan,
    SerfPortWAN: ports.serfWan ?? -1,
    ServerPort: ports.server,
    TaggedAddresses: taggedAddresses(addresses),
    TranslateWANAddrs: translateWanAddresses,
  };
}

/** Unix sockets have no port. */
function listeners(addresses: readonly string[], port: number | null): readonly string[] {
  if (port === null) return addresses.filter((address) => address.startsWith('unix://'));
  return addresses.map((address) =>
    address.startsWith('unix://') ? address : `tcp://${joinHostPort(address, port)}`,
  );
}

/** Each address with both protocols. */
function dnsAddresses({ dns: at }: AddressPlan, port: number): readonly string[] {
  return ['tcp', 'udp'].flatMap((protocol) =>
    at.map((address) => `${protocol}://${joinHostPort(address, port)}`),
  );
}

function taggedAddresses({ advertiseLan, advertiseWan, tagged }: AddressPlan): Settings {
  const family = (address: string): string => (address.includes(':') ? 'ipv6' : 'ipv4');
  return {
    lan: advertiseLan,
    [`lan_${family(advertiseLan)}`]: advertiseLan,
    wan: advertiseWan,
    [`wan_${family(advertiseWan)}`]: advertiseWan,
    ...tagged,
  };
}

function tls({ tls: files, autoEncrypt }: AgentPlan): Settings {
  return {
    AutoEncryptAllowTLS: autoEncrypt.allowTls,
    AutoEncryptDNSSAN: autoEncrypt.dnsNames,
    AutoEncryptIPSAN: autoEncrypt.ipAddresses,
    AutoEncryptTLS: autoEncrypt.tls,
    CAFile: files.caFile ?? '',
    CAPath: files.caPath ?? '',
    CertFile: files.certFile ?? '',
    KeyFile: HIDDEN,
    TLSCipherSuites: files.ciphers?.split(':') ?? [],
    TLSMinVersion: files.minVersion === 'TLSv1.3' ? 'tls13' : 'tls12',
    TLSPreferServerCipherSuites: false,
    VerifyIncoming: files.verifyIncoming,
    VerifyIncomingHTTPS: files.verifyIncomingHttps,
    VerifyIncomingRPC: files.verifyIncomingRpc,
    VerifyOutgoing: files.verifyOutgoing,
    VerifyServerHostname: files.verifyServerHostname,
  };
}

function autoConfig({ autoConfig: plan }: AgentPlan): Settings {
  const { authorization } = plan;
  const isEmpty = (value: JwtSettings[string]): boolean =>
    typeof value === 'object' && Object.keys(value).length === 0;
  const rules = Object.entries(authorization.method);
  return {
    AutoConfig: {
      Authorizer: {
        AllowReuse: false,
        AuthMethod: {
          ACLAuthMethodEnterpriseFields: {},
          Config: Object.fromEntries(
            rules.map(([name, value]) => [name, isEmpty(value) ? null : value]),
          ),
          Description: '',
          DisplayName: '',
          EnterpriseMeta: {},
          MaxTokenTTL: '0s',
          Name: 'Auto Config Authorizer',
          RaftIndex: { CreateIndex: 0, ModifyIndex: 0 },
          TokenLocality: '',
          Type: 'jwt',
        },
        ClaimAssertions: authorization.claimAssertions,
        Enabled: authorization.enabled,
      },
      DNSSANs: plan.dnsNames,
      Enabled: plan.enabled,
      IPSANs: plan.ipAddresses,
      IntroToken: HIDDEN,
      IntroTokenFile: plan.introTokenFile,
      ServerAddresses: plan.serverAddresses.map(withoutSecrets),
    },
  };
}

function gossip({ gossip: plan }: AgentPlan): Settings {
  return {
    AdvertiseReconnectTimeout: plan.advertisedReconnectTimeout ?? '0s',
    DisableKeyringFile: !plan.keyringFile,
    EncryptKey: HIDDEN,
    EncryptVerifyIncoming: plan.verifyIncoming,
    EncryptVerifyOutgoing: plan.verifyOutgoing,
    ...tuning('LAN', plan.lan),
    ...tuning('WAN', plan.wan),
    ReconnectTimeoutLAN: duration(plan.reconnectTimeoutLanMs),
    ReconnectTimeoutWAN: duration(plan.reconnectTimeoutWanMs),
    RejoinAfterLeave: plan.rejoinAfterLeave,
    SerfAllowedCIDRsLAN: plan.allowedLan,
    SerfAllowedCIDRsWAN: plan.allowedWan,
  };
}

function tuning(pool: 'LAN' | 'WAN', figures: GossipTuning): Settings {
  return {
    [`Gossip${pool}GossipInterval`]: duration(figures.gossipIntervalMs),
    [`Gossip${pool}GossipNodes`]: figures.gossipNodes,
    [`Gossip${pool}ProbeInterval`]: duration(figures.probeIntervalMs),
    [`Gossip${pool}ProbeTimeout`]: duration(figures.probeTimeoutMs),
    [`Gossip${pool}RetransmitMult`]: figures.retransmitMult,
    [`Gossip${pool}SuspicionMult`]: figures.suspicionMult,
  };
}

function joining({ join }: AgentPlan): Settings {
  const { startLan, startWan, retryLan, retryWan, primaryGateways } = join;
  return {
    PrimaryGateways: primaryGateways.addresses.map(withoutSecrets),
    PrimaryGatewaysInterval: duration(primaryGateways.intervalMs),
    RetryJoinIntervalLAN: duration(retryLan.intervalMs),
    RetryJoinIntervalWAN: duration(retryWan.intervalMs),
    RetryJoinLAN: retryLan.addresses.map(withoutSecrets),
    RetryJoinMaxAttemptsLAN: retryLan.triesMax,
    RetryJoinMaxAttemptsWAN: retryWan.triesMax,
    RetryJoinWAN: retryWan.addresses.map(withoutSecrets),
    StartJoinAddrsLAN: startLan,
    StartJoinAddrsWAN: startWan,
  };
}

/** Raft timeouts at multiplier 1. */
const RAFT_TIMEOUT_MS = 1_000;
const LEADER_LEASE_MS = 500;

function raft({ raft: plan, autopilot, sessionTtlMinMs }: AgentPlan): Settings {
  return {
    AutopilotCleanupDeadServers: autopilot.cleanupDeadServers,
    AutopilotDisableUpgradeMigration: false,
    AutopilotLastContactThreshold: duration(autopilot.lastContactThresholdMs),
    AutopilotMaxTrailingLogs: autopilot.maxTrailingLogs,
    AutopilotMinQuorum: autopilot.minQuorum,
    AutopilotRedundancyZoneTag: '',
    AutopilotServerStabilizationTime: duration(autopilot.serverStabilizationTimeMs),
    AutopilotUpgradeVersionTag: '',
    ConsulRaftElectionTimeout: duration(RAFT_TIMEOUT_MS * plan.multiplier),
    ConsulRaftHeartbeatTimeout: duration(RAFT_TIMEOUT_MS * plan.multiplier),
    ConsulRaftLeaderLeaseTimeout: duration(LEADER_LEASE_MS * plan.multiplier),
    RaftProtocol: plan.protocol,
    RaftSnapshotInterval: duration(plan.snapshotIntervalMs),
    RaftSnapshotThreshold: plan.snapshotThreshold,
    RaftTrailingLogs: plan.trailingLogs,
    SessionTTLMin: duration(sessionTtlMinMs),
  };
}

function http({ http: plan, limits, disableCoordinates }: AgentPlan): Settings {
  return {
    AllowWriteHTTPFrom: plan.allowWriteFrom,
    Cache: {
      EntryFetchMaxBurst: limits.fetchMaxBurst,
      // Go writes a missing limit as its largest number.
      EntryFetchRate: limits.fetchRate ?? Number.MAX_VALUE,
    },
    DefaultQueryTime: duration(plan.defaultQueryTimeMs),
    DisableCoordinates: disableCoordinates,
    DisableHTTPUnprintableCharFilter: plan.unprintable === 'taken',
    DiscoveryMaxStale: duration(plan.discoveryMaxStaleMs),
    HTTPBlockEndpoints: plan.blockEndpoints,
    HTTPMaxConnsPerClient: limits.httpMaxConnsPerClient,
    HTTPResponseHeaders: plan.responseHeaders,
    HTTPSHandshakeTimeout: duration(limits.httpsHandshakeTimeoutMs),
    HTTPUseCache: plan.useCache,
    KVMaxValueSize: limits.kvMaxValueSize,
    MaxQueryTime: duration(plan.maxQueryTimeMs),
    RPCConfig: { EnableStreaming: limits.streaming },
    RPCHandshakeTimeout: duration(limits.rpcHandshakeTimeoutMs),
    RPCHoldTimeout: duration(limits.rpcHoldTimeoutMs),
    RPCMaxBurst: limits.rpcMaxBurst,
    RPCMaxConnsPerClient: limits.rpcMaxConnsPerClient,
    RPCRateLimit: limits.rpcRate ?? -1,
    TxnMaxReqLen: limits.txnMaxReqLen,
    UnixSocketGroup: plan.sockets.group,
    UnixSocketMode: plan.sockets.mode,
    UnixSocketUser: plan.sockets.user,
  };
}

function dns({ dns: plan, domain, altDomain }: AgentPlan): Settings {
  const ttls = Object.entries(plan.serviceTtlMs).map(([name, ms]) => [name, duration(ms)]);
  return {
    DNSARecordLimit: plan.aRecordLimit,
    DNSAllowStale: plan.allowStale,
    DNSAltDomain: altDomain === undefined ? '' : `${altDomain}.`,
    DNSCacheMaxAge: duration(plan.cacheMaxAgeMs),
    DNSDisableCompression: plan.disableCompression,
    DNSDomain: `${domain}.`,
    DNSEnableTruncate: plan.enableTruncate,
    DNSMaxStale: duration(plan.maxStaleMs),
    DNSNodeMetaTXT: plan.nodeMetaTxt,
    DNSNodeTTL: duration(plan.nodeTtlMs),
    DNSOnlyPassing: plan.onlyPassing,
    DNSRecursorTimeout: duration(plan.recursorTimeoutMs),
    DNSRecursors: plan.recursors,
    DNSSOA: {
      Expire: plan.soaExpire,
      Minttl: plan.soaMinTtl,
      Refresh: plan.soaRefresh,
      Retry: plan.soaRetry,
    },
    DNSServiceTTL: Object.fromEntries(ttls),
    DNSUDPAnswerLimit: plan.udpAnswerLimit,
    DNSUseCache: plan.useCache,
  };
}

/** Definitions show only fields that are also in the catalog: the others may contain tokens. */
function checks({ checks: plan, definitions }: AgentPlan): Settings {
  return {
    CheckOutputMaxSize: plan.outputMaxSize,
    CheckUpdateInterval: duration(plan.updateIntervalMs),
    Checks: definitions.checks.map(({ ID, Name }) => ({ ID, Name })),
    DiscardCheckOutput: plan.discardOutput,
    EnableAgentTLSForChecks: plan.agentTls,
    EnableLocalScriptChecks: plan.localScripts,
    EnableRemoteScriptChecks: plan.remoteScripts,
    Services: definitions.services.map(({ ID, Name, Port }) => ({ ID, Name, Port })),
    Watches: definitions.watches.map(({ type }) => ({ type })),
  };
}

function connect({ connect: plan, ports, definitions }: AgentPlan): Settings {
  return {
    ConfigEntryBootstrap: definitions.configEntries.map(({ Kind, Name }) => ({ Kind, Name })),
    // The configuration may contain a private key.
    ConnectCAConfig: Object.keys(plan.caConfig ?? {}).length === 0 ? {} : HIDDEN,
    ConnectCAProvider: plan.caProvider,
    ConnectEnabled: plan.enabled,
    ConnectMeshGatewayWANFederationEnabled: plan.meshGatewayWanFederation,
    ConnectSidecarMaxPort: ports.sidecar?.max ?? 0,
    ConnectSidecarMinPort: ports.sidecar?.min ?? 0,
    DefaultIntentionPolicy: plan.intentionPolicy ?? '',
  };
}

function telemetry({ telemetry: plan }: AgentPlan): Settings {
  const { rules, byDefault } = plan.filter;
  const prefixes = (sign: string): readonly string[] =>
    rules.filter((rule) => rule.startsWith(sign)).map((rule) => rule.slice(1));
  const targetOf = (over: 'udp' | 'tcp', tags: 'tags' | 'plain'): string => {
    const found = plan.targets.find(
      ({ protocol, form }) =>
        (protocol === 'tcp') === (over === 'tcp') &&
        (form.tags === undefined) === (tags === 'plain'),
    );
    if (found?.protocol === 'unixgram') return `unix://${found.path}`;
    return found === undefined ? '' : joinHostPort(found.host, found.port);
  };
  return {
    Telemetry: {
      AllowedPrefixes: prefixes('+'),
      BlockedPrefixes: prefixes('-'),
      Disable: false,
      DisableCompatOneNine: !plan.oldNames,
      DogstatsdAddr: targetOf('udp', 'tags'),
      FilterDefault: byDefault === 'allowed',
      MetricsPrefix: plan.prefix,
      StatsdAddr: targetOf('udp', 'plain'),
      StatsiteAddr: targetOf('tcp', 'plain'),
    },
  };
}

/** Tokens are never shown, nor whether any are set. */
function acls({ acls: plan, primaryDatacenter, dataDir }: AgentPlan): Settings {
  return {
    ACLDatacenter: primaryDatacenter,
    ACLDefaultPolicy: plan.defaultPolicy,
    ACLDisabledTTL: '2m0s',
    ACLDownPolicy: plan.downPolicy,
    ACLEnableKeyListPolicy: plan.keyListPolicy,
    ACLMasterToken: HIDDEN,
    ACLPolicyTTL: duration(plan.policyTtlMs),
    ACLRoleTTL: duration(plan.roleTtlMs),
    ACLTokenReplication: plan.tokenReplication,
    ACLTokenTTL: duration(plan.tokenTtlMs),
    ACLTokens: {
      ACLAgentMasterToken: HIDDEN,
      ACLAgentToken: HIDDEN,
      ACLDefaultToken: HIDDEN,
      ACLReplicationToken: HIDDEN,
      DataDir: dataDir ?? '',
      EnablePersistence: plan.tokenPersistence,
      EnterpriseConfig: {},
    },
    ACLsEnabled: plan.enabled,
  };
}

/** Settings that Consul has and this agent has not, with the values that apply here. */
const FIXED: Settings = {
  AEInterval: '1m0s',
  CheckDeregisterIntervalMin: '1m0s',
  CheckReapInterval: '30s',
  ConsulCoordinateUpdateBatchSize: 128,
  ConsulCoordinateUpdateMaxBatches: 5,
  ConsulCoordinateUpdatePeriod: '5s',
  ConsulServerHealthInterval: '2s',
  DisableAnonymousSignature: true,
  DisableHostNodeID: true,
  DisableUpdateCheck: true,
  EnableCentralServiceConfig: true,
  EnterpriseRuntimeConfig: {},
  ProtocolVersion: PROTOCOL.spoken,
  RPCProtocol: PROTOCOL.spoken,
  ReadReplica: false,
  Revision: '',
  SegmentLimit: 64,
  SegmentName: '',
  SegmentNameLimit: 64,
  Segments: [],
  ServerName: '',
  SyncCoordinateIntervalMin: '15s',
  SyncCoordinateRateTarget: 64,
  UseStreamingBackend: false,
  VersionPrerelease: '',
};
