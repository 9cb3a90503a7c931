/** Every metric, without its prefix. The manual and Prometheus' help lines are made of this. */

export type MetricKind = 'gauge' | 'counter' | 'timer';

/** `labels`: their names, separated by spaces. `<…>` in a name stands for any text. */
export type MetricEntry = readonly [name: string, kind: MetricKind, labels: string, help: string];

const FEDERATION: readonly MetricEntry[] = [
  ['federation.link.up', 'gauge', 'datacenter', '1 if the datacenter answers this server, else 0'],
  [
    'federation.link.degraded',
    'gauge',
    'datacenter',
    '1 if it answers, but gossip or new connections fail',
  ],
  [
    'federation.link.way',
    'gauge',
    'datacenter way relay',
    '1 for the way in use: direct, tunnel, relayed or none; absent without tunnels',
  ],
  ['federation.link.round_trip_ms', 'gauge', 'datacenter', 'Median of the last three pings'],
  ['federation.link.last_success_seconds', 'gauge', 'datacenter', 'Time since the last answer'],
  ['federation.link.failures', 'counter', 'datacenter', 'Times that the link went down'],
  [
    'federation.copy.current',
    'gauge',
    'kind',
    '1 if the replica of the primary is current; on the leader',
  ],
  [
    'federation.copy.lag_seconds',
    'gauge',
    'kind',
    'Time for which the replica may have been outdated',
  ],
  [
    'federation.copy.index',
    'gauge',
    'kind',
    'Index of the primary up to which the replica is complete',
  ],
  [
    'federation.gateway.up',
    'gauge',
    'gateway node',
    '1 if the local gateway accepts connections; on the leader',
  ],
  ['federation.conflicts', 'gauge', '', 'Disagreements about the primary or a name; on the leader'],
  ['federation.warnings', 'gauge', 'kind', 'Warnings of this server in the status'],
  ['federation.packet_links.open', 'gauge', '', 'Connections that carry gossip through gateways'],
  ['federation.packet_links.dials', 'counter', '', 'Dials of such connections'],
  ['federation.packet_links.dials_failed', 'counter', '', 'Dials that failed'],
  ['federation.packet_links.packets', 'counter', '', 'Gossip packets written to them'],
  ['federation.packet_links.packets_resent', 'counter', '', 'Packets written again after a break'],
  ['federation.packet_links.packets_failed', 'counter', '', 'Packets that could not be sent'],
  [
    'kv.share.current',
    'gauge',
    'prefix replica',
    'On the leader of a source: 1 if the replica has reported the present state of the shared prefix',
  ],
  [
    'kv.share.lag_seconds',
    'gauge',
    'prefix replica',
    'For how long that replica has been outdated; absent until it has reported to this leader',
  ],
  [
    'federation.site.online',
    'gauge',
    'to',
    '1 if the link to an untrusted site, or to the hub, works; on the leader',
  ],
  [
    'federation.site.problems',
    'gauge',
    'to',
    'The problems that an online site reports of itself; on the leader of its hub',
  ],
  [
    'line.bytes',
    'gauge',
    'to use process',
    'Bytes of the tunnels and links to a place since the start of the process, both ways and with estimated headers; use is calls, or servers for backups and upkeep',
  ],
  [
    'line.backup_bytes',
    'gauge',
    'to',
    'Bytes of the backups that this server has exchanged with a place since its start; the rest of the use servers is upkeep',
  ],
  [
    'line.counted_seconds',
    'gauge',
    'process',
    'For how long the server or the gateway has counted those bytes',
  ],
  ['leader.replication.<kind>.status', 'gauge', '', "Consul's name of federation.copy.current"],
  ['leader.replication.<kind>.index', 'gauge', '', "Consul's name of federation.copy.index"],
  [
    'peering.healthy',
    'gauge',
    'peer_name peer_id',
    '1 if the stream is open and leaves nothing out; on the leader',
  ],
  ['peering.exported_services', 'gauge', 'peer_name peer_id', 'Services that the peer gets'],
  ['peering.imported_services', 'gauge', 'peer_name peer_id', 'Services that the peer offers'],
  ['state.peerings', 'gauge', 'datacenter', 'Cluster peerings that neither side has deleted'],
  ['rpc.cross-dc', 'counter', 'datacenter', 'Calls sent to another datacenter'],
];

const CERTIFICATES: readonly MetricEntry[] = [
  ['certificate.expiry_seconds', 'gauge', 'kind', 'Time until the certificate ends'],
  ['certificate.health', 'gauge', 'kind', '0 passing, 1 warning, 2 critical, as its check'],
  ['agent.tls.cert.expiry', 'gauge', '', 'Seconds until cert_file ends; on all agents'],
  [
    'mesh.active-root-ca.expiry',
    'gauge',
    '',
    'Seconds until the root of the mesh ends; on the leader',
  ],
  ['mesh.active-signing-ca.expiry', 'gauge', '', 'The same for the certificate that signs here'],
];

const GATEWAY: readonly MetricEntry[] = [
  ['gateway.connections.open', 'gauge', '', 'Open connections'],
  [
    'gateway.connections.accepted',
    'counter',
    '',
    'Accepted connections, including those of checks',
  ],
  ['gateway.connections.forwarded', 'counter', '', 'Connections that reached their destination'],
  ['gateway.connections.refused', 'counter', 'reason', 'Connections that were not forwarded'],
  ['gateway.tunnels', 'gauge', 'datacenter', 'Tunnels that answer'],
  [
    'gateway.site_tunnels',
    'gauge',
    'to',
    'Tunnels to an untrusted site, or to the hub, that answer',
  ],
  [
    'gateway.relayed.connections',
    'gauge',
    'datacenter',
    'Open connections that it relays for the datacenter',
  ],
  [
    'gateway.relayed.bytes',
    'gauge',
    'datacenter',
    'Bytes that it has relayed for the datacenter since its start',
  ],
  ['gateway.dials_failed', 'counter', '', 'Failed dials of a destination'],
  ['gateway.failovers', 'counter', '', 'Connections that another hop than the first has delivered'],
  ['gateway.bytes', 'counter', 'direction', 'Bytes to destinations (forward) and from them'],
];

const SERVER_PORT: readonly MetricEntry[] = [
  ['rpc.accept_conn', 'counter', '', 'Connections that the server port has accepted'],
  ['rpc.conns.open', 'gauge', '', 'Open connections'],
  ['rpc.conns.handshaking', 'gauge', '', 'Connections whose protocol is not known yet'],
  [
    'rpc.conns.refused',
    'counter',
    '',
    'Connections closed for their certificate, protocol or number',
  ],
  ['rpc.conns.served', 'counter', 'protocol', 'Connections by protocol'],
  ['rpc.request', 'counter', '', 'Calls received from other agents'],
  ['rpc.request_error', 'counter', '', 'Such calls that failed'],
  ['rpc.rate_limit.exceeded', 'counter', 'limit_type op mode', 'Calls above limits.request_limits'],
];

const CONSENSUS: readonly MetricEntry[] = [
  ['server.isLeader', 'gauge', '', '1 on the leader, else 0'],
  ['raft.apply', 'counter', '', 'Writes of this leader'],
  ['raft.commitTime', 'timer', '', 'A write, until it is committed and applied'],
  [
    'raft.leader.lastContact',
    'timer',
    '',
    'Time since each follower last had contact with the leader',
  ],
  ['raft.state.candidate', 'counter', '', 'Times that this server became a candidate'],
  ['raft.state.leader', 'counter', '', 'Times that it became the leader'],
  [
    'raft.disk.stalled',
    'gauge',
    '',
    '1 while a write of raft has been open for longer than a lease',
  ],
  ['raft.peers', 'gauge', '', 'Servers in the raft configuration'],
  ['raft.last_index', 'gauge', '', 'Last index in the log'],
  ['raft.applied_index', 'gauge', '', 'Last index that is applied'],
  ['autopilot.healthy', 'gauge', '', '1 if all servers are healthy; on the leader'],
  ['autopilot.failure_tolerance', 'gauge', '', 'Servers that may fail; on the leader'],
  ['state.nodes', 'gauge', 'datacenter', 'Nodes in the catalog'],
  ['state.service_instances', 'gauge', 'datacenter', 'Instances of services'],
  ['state.kv_entries', 'gauge', 'datacenter', 'Keys'],
  ['store.bytes', 'gauge', 'part', 'Estimated memory of the data: in the `heap`, and in `total`'],
  [
    'store.compared',
    'gauge',
    'server',
    'On the server that compares the data of all: 1 if the last comparison included this server, else 0',
  ],
  [
    'store.differs',
    'gauge',
    'server table',
    'On the same server: 1 for each table in which a server differs from the others',
  ],
  ['store.kind_bytes', 'gauge', 'kind', 'The same total for each kind of data'],
  [
    'store.quota.limit_bytes',
    'gauge',
    'part',
    'Limit of the data: of all voters on the leader, else its own',
  ],
  [
    'store.quota.used_ratio',
    'gauge',
    '',
    'Share of the limit that is taken; writes are refused from 1 on',
  ],
  [
    'store.quota.full',
    'gauge',
    '',
    '1 while the store is full, so that a leader refuses writes that add data',
  ],
  ['store.quota.refusals', 'counter', '', 'Writes that were refused for lack of room'],
];

/** RPC method → the timer of its calls. */
export const TIMED_METHODS: ReadonlyMap<string, string> = new Map([
  ['ACL.TokenSet', 'acl.token.upsert'],
  ['ACL.PolicySet', 'acl.policy.upsert'],
  ['ACL.RoleSet', 'acl.role.upsert'],
  ['KVS.Apply', 'kvs.apply'],
  ['Txn.Apply', 'txn.apply'],
  ['Txn.Read', 'txn.read'],
  ['Session.Apply', 'session.apply'],
  ['Session.Renew', 'session.renew'],
  ['Catalog.Register', 'catalog.register'],
  ['Catalog.Deregister', 'catalog.deregister'],
  ['PreparedQuery.Apply', 'prepared-query.apply'],
  ['PreparedQuery.Explain', 'prepared-query.explain'],
  ['PreparedQuery.Execute', 'prepared-query.execute'],
  ['PreparedQuery.ExecuteRemote', 'prepared-query.execute_remote'],
  ['Intention.Apply', 'intention.apply'],
  ['ConfigEntry.Apply', 'config_entry.apply'],
  ['ConfigEntry.Get', 'config_entry.get'],
  ['ConfigEntry.List', 'config_entry.list'],
  ['ConfigEntry.ListAll', 'config_entry.listAll'],
  ['ConfigEntry.Delete', 'config_entry.delete'],
  ['ConfigEntry.ResolveServiceConfig', 'config_entry.resolve_service_config'],
  ['FederationState.Apply', 'federation_state.apply'],
  ['FederationState.Get', 'federation_state.get'],
  ['FederationState.List', 'federation_state.list'],
  ['FederationState.ListMeshGateways', 'federation_state.list_mesh_gateways'],
  ['DiscoveryChain.Get', 'discovery_chain.get'],
]);

const REQUESTS: readonly MetricEntry[] = [
  ['api.http', 'timer', 'method path', 'A request to the HTTP API'],
  ['http.<method>.<path>', 'timer', '', 'The same, under the name of Consul 1.8'],
  ['client.api.<route>', 'counter', 'node', 'Requests to a route of the catalog'],
  ['client.rpc', 'counter', '', 'Calls of this agent to servers'],
  ['client.rpc.failed', 'counter', '', 'Such calls that failed'],
  ['client.rpc.exceeded', 'counter', '', 'Such calls above limits.rpc_rate'],
  ['dns.domain_query', 'timer', 'node', 'A DNS query'],
  ['dns.ptr_query', 'timer', 'node', 'A DNS query for the name of an address'],
  ['dns.stale_queries', 'counter', '', 'DNS answers from stale data'],
  ['acl.ResolveToken', 'timer', '', 'Finding the rights of a token for a call'],
  ...[...TIMED_METHODS].map(
    ([method, name]): MetricEntry => [name, 'timer', '', `A call of ${method}`],
  ),
];

const PROCESS: readonly MetricEntry[] = [
  ['members.servers', 'gauge', '', 'Alive servers in the LAN pool'],
  ['members.clients', 'gauge', '', 'Alive client agents in the LAN pool'],
  ['runtime.alloc_bytes', 'gauge', '', 'Used heap'],
  [
    'descriptors.refused',
    'counter',
    'use',
    'Connections and files refused to keep file descriptors for raft and gossip',
  ],
  ['descriptors.idle_closed', 'counter', '', 'Idle HTTP connections closed for the same reason'],
  ['runtime.sys_bytes', 'gauge', '', 'Resident memory'],
  ['child_process.memory_bytes', 'gauge', 'kind', 'Resident memory of a child process that runs'],
  ['child_process.lost', 'counter', 'kind', 'Child processes that ended, froze or grew too large'],
  ['version', 'gauge', 'version pre_release', 'Always 1; the version of Consul that is spoken'],
];

const BACKUPS: readonly MetricEntry[] = [
  ['backup.age_seconds', 'gauge', 'store', 'Time since it last had a verified backup of all data'],
  ['backup.failing', 'gauge', 'store', '1 if the last backup to it has failed, else 0'],
];

const CALL = 'source source_dc destination destination_dc seen_by node proxy';

const OF_ALL_DATACENTERS: readonly MetricEntry[] = [
  ['datacenter.up', 'gauge', '', '1 if the datacenter has answered the scraped server, else 0'],
  [
    'datacenter.reporting',
    'gauge',
    'reason',
    '1 if its metrics are in the scrape; else 0, and why not',
  ],
  ['datacenter.series_dropped', 'gauge', '', 'Its series that were left out for the limit'],
  [
    'datacenter.has_leader',
    'gauge',
    '',
    '1 if it has a leader; else health and calls are left out',
  ],
  ['datacenter.counts_calls', 'gauge', '', '1 if its leader has reported the calls of sidecars'],
  ['datacenter.judges_calls', 'gauge', '', '1 if its leader has judged the calls of `reach`'],
  [
    'server.reporting',
    'gauge',
    'server reason',
    '1 if the metrics of the server are in the scrape',
  ],
  ['nodes.registered', 'gauge', '', 'Nodes in the catalog'],
  ['nodes.critical', 'gauge', '', 'Nodes with a critical check of their own, such as dead ones'],
  [
    'nodes.release',
    'gauge',
    'release',
    'The running nodes that have this release of mobius or Consul',
  ],
  ['node.critical', 'gauge', 'node', '1 for each such node; absent for the others'],
  ['node.unseen', 'gauge', 'node', '1 for each node not seen since the restart of its servers'],
  ['service.instances', 'gauge', 'service kind', 'Registered instances of the service'],
  [
    'service.instances_critical',
    'gauge',
    'service kind',
    'Instances that get no calls: they, their sidecar or their node fail',
  ],
  [
    'service.instances_warning',
    'gauge',
    'service kind',
    'Instances whose worst check warns, or whose node is unseen',
  ],
  [
    'imported.instances',
    'gauge',
    'peer service',
    'Instances that a peer or an untrusted site exports to this datacenter',
  ],
  [
    'imported.instances_critical',
    'gauge',
    'peer service',
    'Those of them that get no calls, as it has last reported',
  ],
  [
    'service.call_ready',
    'gauge',
    'source destination place problem',
    '1 if nothing is known to stop a call of `reach`; else 0, and the kind of problem that `mobius status` gives it',
  ],
  ['service.calls', 'counter', CALL, 'Connections through a built-in sidecar or gateway'],
  ['service.refusals', 'counter', CALL, 'Connections that it has denied, or could not pass on'],
  ['service.open_calls', 'gauge', CALL, 'Its connections that are open'],
  ['service.call_bytes', 'counter', CALL, 'Bytes of its connections, in both directions'],
];

/** By heading in the manual. */
export const METRICS: Readonly<Record<string, readonly MetricEntry[]>> = {
  Federation: FEDERATION,
  Certificates: CERTIFICATES,
  'The built-in gateway': GATEWAY,
  'The server port': SERVER_PORT,
  'Raft and the store': CONSENSUS,
  Backups: BACKUPS,
  Requests: REQUESTS,
  'The process': PROCESS,
  'Only in the scrape of all datacenters': OF_ALL_DATACENTERS,
};

const PATTERNS = Object.values(METRICS)
  .flat()
  .map((entry) => {
    const pattern = entry[0].replaceAll('.', '\\.').replace(/<\w+>/g, '.+');
    // Short input: the names of the series that this program defines.
    return { entry, pattern: new RegExp(`(^|\\.)${pattern}$`) };
  })
  // Of two endings that match, the longer one is meant.
  .sort((a, b) => b.entry[0].length - a.entry[0].length);

/** The entry for the name of a series, whatever its prefix. */
export function metricEntry(name: string): MetricEntry | undefined {
  return PATTERNS.find(({ pattern }) => pattern.test(name))?.entry;
}
