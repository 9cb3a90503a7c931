/**
 * The parts of a server: raft and the state machine, the server port, the WAN pool, and the
 * connections through mesh gateways. They are built here; the tree starts them in the order of
 * `children`.
 */

import { receiversOf } from '../../machines/routes.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { PeoplePort } from '../../src/api/http/people-port/port.ts';
import { textOf } from '../../src/base/errors/text.ts';
import { ChangeLog } from '../../src/federation/changes/log.ts';
import { removalRefusal } from '../../src/federation/charter/refusal.ts';
import { withCurrentPrimary } from '../../src/federation/charter/role.ts';
import type { FailoverPicker } from '../../src/federation/gateway-picker.ts';
import { claimName } from '../../src/federation/name-claim.ts';
import { apartRefusal } from '../../src/federation/paths/stored.ts';
import { listCopies } from '../../src/federation/replication/copies.ts';
import { findNeighbourKind } from '../../src/federation/sites/places.ts';
import type { StatusSources } from '../../src/federation/status/server-report.ts';
import type { Guard } from '../../src/rpc/guard.ts';
import type { ServedMethod } from '../../src/rpc/method.ts';
import { timedMethod } from '../../src/rpc/server/times.ts';
import { createSnapshots } from '../../src/rpc/snapshots.ts';
import { ClockCheck } from '../../src/server/autopilot/clock-check.ts';
import { insecureEndpoints } from '../../src/server/endpoints/auto-encrypt.ts';
import { callerEndpoints } from '../../src/server/endpoints/callers.ts';
import { callEndpoints } from '../../src/server/endpoints/calls.ts';
import type { ServerAcls } from '../../src/server/endpoints/deps.ts';
import { federationPushEndpoint } from '../../src/server/endpoints/federation-push.ts';
import { guardedAll, serverEndpoints } from '../../src/server/endpoints/index.ts';
import { comparisonOfRights } from '../../src/server/endpoints/positions.ts';
import { readable } from '../../src/server/endpoints/read.ts';
import { clockEndpoint } from '../../src/server/endpoints/status.ts';
import { RemoteCalls } from '../../src/server/grpc/remote-calls.ts';
import { serverPortGrpc } from '../../src/server/grpc/services.ts';
import { ServerFitness } from '../../src/server/people/fitness.ts';
import { HandshakeQueue } from '../../src/server/port/handshake-queue.ts';
import type { SitePort } from '../../src/server/sites/port.ts';
import type { Consensus } from '../../src/state/consensus.ts';
import type { Fsm } from '../../src/state/fsm/fsm.ts';
import type { RaftApply } from '../../src/state/fsm/raft-apply.ts';
import type { Store } from '../../src/state/store/store.ts';
import type { StoreReader } from '../../src/state/store/view.ts';
import type { GrpcServer } from '../../src/wire/grpc/server.ts';
import { checkFreePort } from '../../src/world/free-port.ts';
import type { Endpoint, TlsHandshake } from '../../src/world/world.ts';
import { restoredGuard, serverAcls, storedAcls, tokenDuties } from '../agent/acls.ts';
import { addRaftMetrics } from '../agent/agent-metrics.ts';
import { unlessExpelled } from '../agent/restore-watch.ts';
import { createLinkCounts } from '../federation/packet-links.ts';
import { createWanfedTransportActor } from '../federation/wanfed-transport.ts';
import type { LanListener } from '../gossip/lan.ts';
import { federationChecksDuty } from '../leader/federation-checks.ts';
import { createFederationPusherActor } from '../leader/federation-pusher.ts';
import { createAlpnListenerActor, DRAIN_LIMIT_MS } from '../port/alpn-listener.ts';
import { createPortCounts, type PortConnectionsOptions } from '../port/connections.ts';
import { changeLogSpec } from '../server/change-log.ts';
import { linkTrialsSpec } from '../server/link-trials.ts';
import { precautionsSpec } from '../server/precautions.ts';
import {
  addServerMetrics,
  publishedLinkCounts,
  publishedPortCounts,
} from '../server/server-metrics.ts';
import { upkeepSpec } from '../server/upkeep.ts';
import { autopilotDuty } from './autopilot-parts.ts';
import { backupDeps, backupParts } from './backup-parts.ts';
import { betterLeaderDuty, surveyEndpoint } from './better-leader-parts.ts';
import { dialerOf, type RpcParts } from './caller-parts.ts';
import { child } from './child.ts';
import { comparisonSpec } from './comparison-parts.ts';
import { type ConsensusParts, consensusParts } from './consensus-parts.ts';
import { endpointDeps, type PortDeps } from './endpoint-deps.ts';
import { explainMethods, recordingMethods } from './explain-parts.ts';
import { federationParts } from './federation-parts.ts';
import { type Foundation, replicationToken, worldAccepting } from './foundation.ts';
import { callRecording, historyAccess, historyCopySpecs, historyFeed } from './history-parts.ts';
import { joinService, withFounding } from './inviting-parts.ts';
import { isServerAt } from './known-servers.ts';
import { leaderSpec, storeDuties } from './leader-parts.ts';
import { lineageParts, withAuthorityWatch } from './lineage-parts.ts';
import { linksSpec } from './link-parts.ts';
import { gatewayPicker, locatorSpec } from './locator-parts.ts';
import { expelledPeers, membersParts } from './members-parts.ts';
import { pathWatchSpec, withFarDials } from './path-parts.ts';
import { type PeeringParts, peeringParts } from './peering-parts.ts';
import { wanParts } from './pools.ts';
import { positionSpecs } from './position-parts.ts';
import { type PrimaryParts, primaryParts } from './primary-parts.ts';
import { type ServerRpcParts, serverRpcParts } from './rpc-parts.ts';
import { secretsParts } from './secrets-parts.ts';
import { shareParts } from './share-parts.ts';
import { siteParts } from './site-parts.ts';
import { snapshotServer } from './snapshot-server.ts';
import { overviewDeps, readClockOffsets, statusSources } from './status-parts.ts';
import { addServerWarnings } from './warning-parts.ts';
import { withdrawalDuties } from './withdrawal-parts.ts';
import { writerSpecs } from './writer-specs.ts';

export interface ServerParts {
  readonly rpc: ServerRpcParts & Pick<RpcParts, 'snapshots'>;
  readonly consensus: Consensus;
  readonly store: Store;
  readonly raftApply: RaftApply;
  readonly endpoints: PortDeps;
  /** Resolves tokens for routes that the agent answers itself; absent without ACLs. */
  readonly acls: Pick<Guard, 'resolve'> | undefined;
  readonly picker: FailoverPicker;
  readonly peers: PeeringParts['port'];
  /** Takes the connections of laptops, once the HTTP API is open. */
  readonly people: PeoplePort;
  /** Resolves with the objection of other servers that have the name of this datacenter. */
  readonly claimName: () => ReturnType<typeof claimName>;
  /** Actors of the server that receive the members of the LAN pool. */
  readonly lanListeners: readonly LanListener[];
  /** fsm, then raft. */
  readonly state: readonly ChildSpec[];
  /** In order of start. */
  readonly children: readonly ChildSpec[];
  /** The transports of the WAN pool, then the pool; empty without one. */
  readonly wan: readonly ChildSpec[];
}

/** Rejects when the server port is taken or the WAN pool's sockets cannot be opened. */
export async function serverParts(given: Foundation, fsm: Fsm): Promise<ServerParts> {
  const base: Foundation = withFarDials(withAuthorityWatch(given), () => picker.choices);
  await checkServerPort(base);
  const picker = gatewayPicker(base, () => fsm.store.view());
  const findBan = removedPeers(base, () => fsm.store.view());
  const dialer = dialerOf(base, picker);
  const raft = consensusParts(base, fsm, dialer);
  addRaftMetrics(base.metrics, () => raft.consensus.view());
  const stored = storedAcls(base, raft.store);
  const { wrap, recording } = callRecording(
    base,
    raft,
    () => acls,
    () => rpc.server.registry,
  );
  const rpc: ServerRpcParts = serverRpcParts(base, { dialer, raft, acls: stored, wrap }, findBan);
  const acls: ServerAcls | null = stored && serverAcls(base, raft, stored, rpc.router.forwarder);
  const copies = () => listCopies(base.views.copies, base.world.clock.monotonic());
  const primary = primaryParts(base, raft, rpc, copies);
  const snapshots = createSnapshots({
    dialer: rpc.dialer,
    clock: base.world.clock,
    router: () => rpc.router.view(),
    kindOf: (name) => findNeighbourKind(raft.store.view(), name.toLowerCase()),
    ...(rpc.leaving && { leaving: rpc.leaving }),
    local: {
      consensus: raft.consensus,
      spool: raft.spool,
      ...(acls && { acls }),
      admit: raft.quota.admitRestore,
      recording,
      ...primary.snapshots,
    },
  });
  const federation = federationParts(base, raft, rpc, primary, copies);
  const { conflicts } = primary;
  const status = statusSources(base, raft, rpc, { copies, conflicts });
  const autopilot = autopilotDuty(base, raft, rpc);
  const clockCheck = new ClockCheck(base.world.clock, () => readClockOffsets(base, raft, rpc));
  const deps = endpointDeps({
    status,
    clockCheck,
    ...raft,
    raftApply: primary.raftApply,
    base,
    acls,
    rpc: rpc.router.forwarder,
    router: () => rpc.router.view(),
    replication: federation.replication,
  });
  const changes = new ChangeLog(base.world.clock);
  // What the leader writes for membership, secrets and backups is never refused for lack of room.
  const ofCallers = {
    ...deps,
    raftApply: unlessExpelled(base, raft.quota.admission.limited(primary.raftApply, 'caller')),
    storeLimit: raft.quota.ownLimit,
    backups: backupDeps(base, raft, rpc),
    ...(base.load && { monitoring: { metrics: base.metrics, load: base.load } }),
  };
  const history = historyAccess(base, raft, rpc);
  const ofStatus = { changes, history, status, ...overviewDeps(base, changes) };
  serveMethods(base, raft, rpc, { ...ofCallers, ...ofStatus }, primary);
  const lineage = lineageParts({ base, raft, rpc, endpoints: deps, primary });
  const shares = shareParts(base, raft, rpc, deps, lineage);
  const backups = backupParts(base, raft, rpc, { ...deps, status });
  const secrets = secretsParts(base, rpc, {
    ...deps,
    barrier: primary.barrierFor('rpc-endpoints'),
    fetches: ofStatus.fetches,
  });
  const members = membersParts(base, raft, rpc, deps, secrets.deps);
  const withdrawals = withdrawalDuties(
    base,
    rpc,
    { ...deps, status },
    { acls: stored, others: members.partners },
  );
  const barrier = withFounding(deps, primary.barrierFor('leader-duties'));
  const peering = peeringParts(base, raft, deps);
  const sites = siteParts(base, raft, rpc, deps, secrets.deps);
  const people = new PeoplePort({ ...base, fitness: new ServerFitness(deps) });
  const federated = base.plan.connect.meshGatewayWanFederation;
  const wanPort = base.plan.ports.serfWan;
  const wan = wanPort === null ? undefined : await wanParts(base, wanPort, WAN_LISTENERS);
  return {
    rpc: { ...rpc, snapshots },
    consensus: raft.consensus,
    store: raft.store,
    raftApply: raft.raftApply,
    endpoints: deps,
    acls: acls === null ? undefined : restoredGuard(deps, acls),
    picker,
    peers: peering.port,
    people,
    claimName: () => claimName(status, rpc.pool),
    lanListeners: LAN_LISTENERS,
    state: raft.children,
    children: [
      ...(federated ? [locatorSpec(base, raft.store, picker)] : []),
      raft.quota.spec,
      routerSpec(base, rpc),
      ...(wan === undefined ? [] : [linksSpec(base, status, rpc, picker)]),
      ...(federated && wan !== undefined ? [pathWatchSpec(base, raft.store)] : []),
      ...writerSpecs(base, raft, rpc),
      primary.owner,
      ...secrets.owners,
      members.owner,
      shares.owner,
      ...federation.children,
      upkeepSpec(
        base.log.child('upkeep'),
        status,
        addServerMetrics(base.metrics, status, () => base.views.autopilot),
      ),
      ...positionSpecs(base, raft, rpc, stored),
      linkTrialsSpec(base, status, rpc.router.forwarder),
      precautionsSpec(base, status, rpc.router.forwarder),
      ...peering.children,
      ...backups.children,
      ...historyCopySpecs(history),
      comparisonSpec(base, { ...raft, fsm }, rpc, deps),
      changeLogSpec(
        base.log.child('change-log'),
        { ...status, members: (pool) => base.views[pool] },
        changes,
        historyFeed(base, raft),
      ),
      leaderSpec(base, { ...raft, barrier }, () => [
        ...storeDuties(base, raft),
        ...tokenDuties(base, raft, clockCheck),
        autopilot,
        betterLeaderDuty(base, raft, rpc),
        ...backups.duties,
        ...secrets.duties(),
        ...federation.duties(),
        ...members.duties,
        ...withdrawals,
        ...peering.duties,
        shares.duty,
        ...sites.duties,
        lineage.duty,
        ...(federated && base.role.isPrimary ? [pusherSpec(base, raft.store, rpc, primary)] : []),
        federationChecksDuty({
          ...raft,
          log: base.log.child('federation-checks'),
          sources: status,
        }),
      ]),
      portSpec(
        base,
        { ...rpc, snapshots, spool: raft.spool },
        {
          ...ofCallers,
          peers: peering.port,
          sites: withPeople(sites.port, people),
          serveJoin: joinService(deps),
        },
        findBan,
      ),
    ],
    wan: [
      ...(wan === undefined ? [] : [wan.transport]),
      ...(federated ? [wanfedSpec(base, picker)] : []),
      ...(wan === undefined ? [] : [wan.pool]),
    ],
  };
}

type PeerRefusal = (peer: TlsHandshake | undefined) => string | undefined;

function removedPeers({ plan, tls }: Foundation, stored: () => StoreReader): PeerRefusal {
  const isServerOf = (peer: TlsHandshake, name: string): boolean => tls.isServerOf(peer, name);
  const deps = { datacenter: plan.datacenter, stored, isServerOf };
  return (peer) => removalRefusal(deps, peer) ?? apartRefusal(deps, peer);
}

/** Adds the methods that this server answers. */
function serveMethods(
  base: Foundation,
  raft: ConsensusParts,
  rpc: ServerRpcParts,
  deps: PortDeps & { readonly status: StatusSources },
  primary: PrimaryParts,
): void {
  const { plan, metrics, world } = base;
  const { server } = rpc;
  const explaining = guardedAll(deps, [
    ...explainMethods(base, raft, rpc, deps.status),
    ...recordingMethods(base, deps.status),
    ...callerEndpoints({ ...deps, replicationToken: () => replicationToken(base) }),
    ...callEndpoints(deps, deps.status),
    clockEndpoint(deps, base.nodeId),
    surveyEndpoint(base, raft, rpc),
    comparisonOfRights(deps, (peer, datacenter) => base.tls.isServerOf(peer, datacenter)),
    ...primary.methods,
  ]);
  const watched = addServerWarnings(base, deps.status);
  for (const method of [...serverEndpoints(deps).map(watched), ...explaining]) {
    server.registry.add(timedMethod(primary.served(method), metrics, world.clock));
  }
  server.insecureRegistry.add(clockEndpoint(deps, base.nodeId));
  for (const method of insecureEndpoints(deps)) server.insecureRegistry.add(method);
  if (plan.connect.meshGatewayWanFederation) {
    server.registry.add(pushEndpoint(base, raft));
  }
}

/** Receivers that exist on client agents too. */
const EVERYWHERE: readonly LanListener[] = [
  'agent',
  'rpc-router',
  'local-services',
  'coordinate-sender',
];

async function checkServerPort({ plan, world }: Foundation): Promise<void> {
  try {
    await checkFreePort(world.network, serverEndpoint(plan));
  } catch (error) {
    throw new Error(`Failed to start RPC layer: ${textOf(error)}`, { cause: error });
  }
}

/** Actors of a server that receive member lists; names that do not run here are skipped. */
const LAN_LISTENERS = receiversOf('gossip.lan', 'lan-members.changed').filter(isOfServer);
const WAN_LISTENERS = receiversOf('gossip.wan', 'wan-members.changed');

function isOfServer(name: LanListener): boolean {
  return !EVERYWHERE.includes(name);
}

function pusherSpec(
  { plan, log }: Foundation,
  store: Store,
  { pool }: ServerRpcParts,
  { stamp }: PrimaryParts,
): ChildSpec {
  const { datacenter } = plan;
  const logic = createFederationPusherActor({
    stamp,
    log: log.child('federation-pusher'),
    store,
    pool,
    datacenter,
  });
  return child('federation-pusher', logic, { input: { datacenter } });
}

function pushEndpoint({ role, tls }: Foundation, raft: ConsensusParts): ServedMethod {
  return federationPushEndpoint(
    withCurrentPrimary(role, {
      store: raft.store,
      raftApply: raft.raftApply,
      leading: () => raft.consensus.view().role === 'leader',
      isServerOf: (facts: TlsHandshake, datacenter: string) => tls.isServerOf(facts, datacenter),
    }),
  );
}

function routerSpec({ plan, world }: Foundation, rpc: ServerRpcParts): ChildSpec {
  return child('rpc-router', rpc.router.machine, {
    input: {
      datacenter: plan.datacenter,
      role: 'server',
      node: plan.node.name,
      seed: world.random.uint32(),
    },
  });
}

function wanfedSpec(
  { plan, clusterWorld, bus, tls, metrics }: Foundation,
  picker: FailoverPicker,
): ChildSpec {
  return child(
    'wanfed-transport',
    createWanfedTransportActor({
      world: clusterWorld,
      post: bus.postFor('wanfed-transport'),
      tls,
      picker,
      counts: publishedLinkCounts(metrics, createLinkCounts()),
      gossip: 'taken',
    }),
    { input: { datacenter: plan.datacenter } },
  );
}

function serverEndpoint({ addresses, ports }: Foundation['plan']): Endpoint {
  return { address: addresses.bind, port: ports.server };
}

/** The gRPC services: for client agents since Consul 1.10, and for servers of other datacenters. */
function grpcServer(base: Foundation, rpc: ServerRpcParts, deps: PortDeps): GrpcServer {
  const { network } = base.world;
  const remote = new RemoteCalls({
    dialer: rpc.dialer,
    network,
    clock: base.world.clock,
    view: () => rpc.router.view(),
  });
  const restored = () => readable(deps, { AllowStale: true, RequireConsistent: false });
  const { room } = rpc.server;
  const all = { ...deps, remote, restored, room, hasOwnTurns: deps.acls?.hasOwnTurns };
  return serverPortGrpc(network, all, (method, from) => rpc.limit.admit(method, from));
}

/** Like sites, laptops have no certificate that the port would accept, and get their handshake elsewhere. */
function withPeople(sites: SitePort | undefined, people: PeoplePort): SitePort {
  return {
    listWarnings: () => sites?.listWarnings() ?? [],
    takes: (hello) => people.takes(hello) || sites?.takes(hello) === true,
    serve: (stream, hello) =>
      sites && !people.takes(hello) ? sites.serve(stream, hello) : people.serve(stream),
  };
}

const noGrpc = (): Promise<void> =>
  Promise.reject(new Error('gRPC conn opened but gRPC RPC is disabled'));

function portSpec(
  base: Foundation,
  rpc: ServerParts['rpc'] & Pick<ConsensusParts, 'spool'>,
  deps: PortDeps & Pick<ServerParts, 'peers'> & Pick<PortConnectionsOptions, 'serveJoin' | 'sites'>,
  findBan: PeerRefusal,
): ChildSpec {
  const grpc = grpcServer(base, rpc, deps);
  const { plan, bus, log, tls } = base;
  const portLog = log.child('alpn-listener');
  let { limits } = plan;
  return child(
    'alpn-listener',
    createAlpnListenerActor({
      world: worldAccepting(base.world, plan.limits.serverAllowedCidrs, portLog),
      at: serverEndpoint(plan),
      log: portLog,
      post: bus.postFor('alpn-listener'),
      tls,
      rpc: rpc.server,
      findBan,
      expelled: expelledPeers(base, deps.store),
      serveGrpc: plan.limits.streaming ? (stream) => grpc.serve(stream) : noGrpc,
      serveSnapshot: snapshotServer(base, rpc),
      peers: deps.peers,
      sites: deps.sites,
      serveJoin: deps.serveJoin,
      gossip: plan.connect.meshGatewayWanFederation ? 'taken' : 'refused',
      reconfigure: (read) => {
        limits = read.limits;
      },
      handshakes: new HandshakeQueue(base.world.clock, (address) =>
        isServerAt(base.views, deps.consensus.view().peers, address),
      ),
      perClientMax: () => limits.rpcMaxConnsPerClient,
      handshakeTimeoutMs: plan.limits.rpcHandshakeTimeoutMs,
      counts: publishedPortCounts(base.metrics, createPortCounts()),
    }),
    { shutdownMs: DRAIN_LIMIT_MS },
  );
}
