/** The views of a server that its status, checks and metrics are read from. */

import { ERA_TERMS } from '../../machines/raft/eras.ts';
import { isDiagnosisToken } from '../../src/acl/diagnosis.ts';
import { joinHostPort, splitHostPort } from '../../src/base/text/host-port.ts';
import { MINUTE_MS, SECOND_MS } from '../../src/base/time.ts';
import type { ChangeLog } from '../../src/federation/changes/log.ts';
import { hasGateway } from '../../src/federation/joining/node-folder.ts';
import type { OverviewViews } from '../../src/federation/overview/datacenter-report.ts';
import { leadingSinceMs } from '../../src/federation/overview/onsets.ts';
import { RecentRefusals } from '../../src/federation/overview/refusals.ts';
import { RepeatedFetches } from '../../src/federation/overview/repeated-fetches.ts';
import { diskRetrial } from '../../src/federation/status/disk.ts';
import { GatewayDials } from '../../src/federation/status/gateways.ts';
import { isLeftOut } from '../../src/federation/status/left-out.ts';
import { type ProbedServer, probeServer } from '../../src/federation/status/server-probe.ts';
import type { StatusSources } from '../../src/federation/status/server-report.ts';
import { serverOfMember, type TaggedServer } from '../../src/model/cluster/consul-tags.ts';
import { type MembersView, serverMembers } from '../../src/model/cluster/member.ts';
import { RpcError } from '../../src/rpc/method.ts';
import type { ClockOffsets } from '../../src/server/autopilot/clock-check.ts';
import { sharedKeyCopies } from '../../src/server/shares/view.ts';
import type { RaftView } from '../../src/state/consensus.ts';
import { nodeById } from '../../src/state/store/index.ts';
import { isVoter, type RaftServer, votersOf } from '../../src/wire/raft/servers.ts';
import { trialAccess } from '../server/link-trials.ts';
import type { ConsensusParts } from './consensus-parts.ts';
import { type Foundation, replicationToken } from './foundation.ts';
import { storeFault } from './quota-parts.ts';
import type { ServerRpcParts } from './rpc-parts.ts';
import { sharingSources } from './share-parts.ts';
import { gatewayTokenLost } from './warning-parts.ts';

/** The longest that the WAN pool suspects a member, at its default settings. */
const WAN_FAILURE_MS = 3 * MINUTE_MS;
const CLOCK_LIMIT_MS = 2 * SECOND_MS;

/** The LAN pool is read every second. */
const SERVERS = new WeakMap<MembersView, readonly TaggedServer[]>();

function serversIn(view: MembersView | undefined): readonly TaggedServer[] {
  if (view === undefined) return [];
  const found =
    SERVERS.get(view) ?? serverMembers(view).flatMap((one) => serverOfMember(one) ?? []);
  SERVERS.set(view, found);
  return found;
}

type RaftParts = Pick<ConsensusParts, 'store' | 'consensus'>;

/**
 * The name of a server of the raft group. After a power cut, the store is that of the last snapshot until
 * a leader is elected, and may lack the server. Then only the file of the gossip pool has its name.
 */
function findServerName({ views }: Foundation, { store }: RaftParts, { id, address }: RaftServer) {
  const inGossip = serversIn(views.lan).find((server) => server.id === id);
  return inGossip?.shortName ?? nodeById(store.view(), id)?.Node ?? recallName(views.lan, address);
}

/** The name of the one missing member that was at this host before the restart. */
function recallName(lan: MembersView | undefined, address: string): string | undefined {
  const { host } = splitHostPort(address);
  const names = [...(lan?.beforeRestart ?? [])].flatMap(([name, at]) =>
    splitHostPort(at).host === host && !lan?.members.has(name) ? name : [],
  );
  return names.length === 1 ? names[0] : undefined;
}

/** A lost server that runs again is added without a vote, and never gets one. That is no place in the group. */
function listPlacedServers({ term, configuration }: RaftView): readonly RaftServer[] {
  return term < ERA_TERMS ? configuration.servers : votersOf(configuration);
}

export function listVoters(base: Foundation, raft: RaftParts): readonly ProbedServer[] {
  return votersOf(raft.consensus.view().configuration).map((server) => ({
    node: findServerName(base, raft, server) ?? server.address,
    id: server.id,
    address: server.address,
  }));
}

export async function readClockOffsets(
  base: Foundation,
  raft: RaftParts,
  { pool }: ServerRpcParts,
): Promise<ClockOffsets> {
  const deps = { ...base.clusterWorld, tls: base.tls, datacenter: base.plan.datacenter, pool };
  const others = listVoters(base, raft).filter(({ id }) => id !== base.nodeId);
  const contacts = await Promise.all(
    others.map((voter) => probeServer(deps, voter, CLOCK_LIMIT_MS)),
  );
  return contacts.map((contact) => (contact ? (contact.clockOffsetMs ?? 'untold') : 'silent'));
}

export function statusSources(
  base: Foundation,
  { store, consensus }: ConsensusParts,
  { router, pool }: ServerRpcParts,
  replication: Pick<StatusSources, 'copies' | 'conflicts'>,
): StatusSources {
  const { plan, nodeId, role, world, clusterWorld, views, tls, managed, warnings } = base;
  const { datacenter } = plan;
  const node = plan.node.name;
  const isTokenLost = gatewayTokenLost(base, { store, consensus });
  const startedMs = world.clock.monotonic();
  const sharing = sharingSources(base);
  return {
    datacenter,
    get primaryDatacenter() {
      return role.primaryDatacenter;
    },
    node,
    renews: managed !== undefined,
    server: () => ({
      Node: node,
      Renews: managed !== undefined,
      DataDir: managed?.record.paths?.dataDir ?? '',
      ConfigFiles: managed?.record.paths?.configFiles ?? [],
      RunsGateway: managed !== undefined && hasGateway(managed.record),
      GatewayTokenLost: isTokenLost(),
    }),
    throughGateways: plan.connect.meshGatewayWanFederation,
    needsOnePrimary: plan.connect.meshGatewayWanFederation || plan.acls.enabled,
    clock: world.clock,
    store,
    dials: new GatewayDials(clusterWorld),
    warnings,
    retryDisk: diskRetrial(world, warnings, () => ({
      ...{ datacenter, node },
      path: managed?.record.paths?.dataDir || (plan.dataDir ?? ''),
    })),
    leading: () => router.view().leading,
    leader: () => (router.view().leading ? node : (router.view().leader?.node ?? '')),
    obstacle: () => {
      const { obstacle, configuration } = consensus.view();
      const isNew = obstacle === 'catching-up' || obstacle === 'installing-snapshot';
      // A server that is joining is no fault: no election counts on it yet.
      return isNew && !isVoter(configuration, nodeId) ? undefined : obstacle;
    },
    storeFault: () => storeFault(base, store),
    links: () => views.links,
    paths: () => views.paths,
    ...replication,
    sharedKeys: () => sharedKeyCopies(sharing, store.view()),
    tls: () => tls.configured(),
    servers: (name) => serversIn(views[name]).filter(({ status }) => status !== 'left'),
    voters: () => listVoters(base, { store, consensus }),
    isSuperseded: (name) =>
      Object.values(views.autopilot?.Servers ?? {}).some(
        ({ Server, Health }) => Server.Name === name && Health.Obstacle === 'superseded',
      ),
    isLeftOut: (name) =>
      isLeftOut(
        {
          reader: store.view(),
          lan: views.lan,
          group: listPlacedServers(consensus.view()).map((one) =>
            findServerName(base, { store, consensus }, one),
          ),
          keepsFailedServers: managed !== undefined && router.view().leading,
          startedMs: world.clock.now() - (world.clock.monotonic() - startedMs),
        },
        name,
      ),
    probe: (server, limitMs) =>
      probeServer({ ...clusterWorld, tls, datacenter, pool }, server, limitMs),
    isExpelled: () => views.isExpelled || views.isExpelledByOthers,
    ownIds: () =>
      new Set(
        [...consensus.view().configuration.servers, ...serversIn(views.lan)].map(({ id }) => id),
      ),
    ownAddresses: () => [
      ...consensus.view().configuration.servers.map(({ address }) => address),
      ...serversIn(views.lan).map(({ address, port }) => joinHostPort(address, port)),
    ],
    // A recovery by peers.json and a restore both leave a snapshot; a new group has none.
    mayShowLost: () =>
      consensus.view().snapshotIndex > 0 && world.clock.monotonic() - startedMs < WAN_FAILURE_MS,
    tokenForOthers: (token) => (isDiagnosisToken(token) && replicationToken(base)) || token,
    callServer: async (name, method, request, signal) => {
      const own = router.view().datacenters.find((known) => known.name === datacenter);
      const server = own?.servers.find((known) => known.node === name);
      if (server === undefined) throw new RpcError(`gossip does not list ${name} as alive`);
      return pool.call(server, method, request, signal && { signal });
    },
  };
}

/** What `mobius status` reads on a server, besides the sources of the federation's status. */
export function overviewDeps({ views, bus, world: { clock } }: Foundation, changes: ChangeLog) {
  const fetches = new RepeatedFetches(clock);
  const overview: OverviewViews = {
    roundTrips: () => views.roundTrips,
    keepsFetching: (node) => fetches.isRepeating(node),
    lan: () => views.lan,
    wan: () => views.wan,
    peerings: () => views.peerings,
    keptReports: () => views.keptReports,
    siteLinks: () => views.siteLinks,
    startedMs: clock.monotonic(),
  };
  const trials = trialAccess({ bus, views });
  return {
    overview,
    fetches,
    trials,
    refusals: new RecentRefusals(clock, () => leadingSinceMs(changes)),
  };
}
