/** The dependencies of a server's RPC endpoints, taken from the parts that own them. */

import { consulSettings } from '../../machines/raft/limits.ts';
import type { Post } from '../../machines/routes.ts';
import { datacenterMaps, datacenterOrder } from '../../src/agent/datacenter-order.ts';
import { joinHostPort } from '../../src/base/text/host-port.ts';
import type { AgentPlan } from '../../src/config/plan.ts';
import type { StatusSources } from '../../src/federation/status/server-report.ts';
import { serverOfMember } from '../../src/model/cluster/consul-tags.ts';
import { serverMembers } from '../../src/model/cluster/member.ts';
import type { RpcCaller } from '../../src/rpc/method.ts';
import type { RouterView } from '../../src/rpc/router-view.ts';
import type { ClockCheck } from '../../src/server/autopilot/clock-check.ts';
import type { InsecureDeps } from '../../src/server/endpoints/auto-encrypt.ts';
import type {
  ConsensusView,
  KeyChange,
  RaftPeer,
  ReplicationAccess,
  ServerAcls,
} from '../../src/server/endpoints/deps.ts';
import type { EndpointDeps } from '../../src/server/endpoints/index.ts';
import type { KeyringDeps } from '../../src/server/endpoints/keyring.ts';
import type { Consensus, RaftView } from '../../src/state/consensus.ts';
import type { RaftApply } from '../../src/state/fsm/raft-apply.ts';
import type { LockDelays } from '../../src/state/store/lock-delays.ts';
import type { SessionTimers } from '../../src/state/store/session-timers.ts';
import type { StoreSource } from '../../src/state/store/store.ts';
import { CONSUL_EVENT_PREFIX } from '../../src/wire/gossip/consul-event.ts';
import { caughtUpSinceStart } from '../server/caught-up.ts';
import { changeRequester } from '../server/record-owner.ts';
import { autoConfigSetup } from './auto-config-setup.ts';
import { caWorld } from './ca-world.ts';
import type { Foundation } from './foundation.ts';
import { invitingSetup } from './inviting-parts.ts';

const FIRE_TIMEOUT_MS = 10_000;
/** Longer than a query of a pool takes: 16 gossip intervals for each digit of the pool size. */
const KEYS_TIMEOUT_MS = 60_000;

export interface EndpointSources {
  readonly base: Foundation;
  readonly acls: ServerAcls | null;
  readonly store: StoreSource;
  readonly consensus: Consensus;
  readonly raftApply: RaftApply;
  readonly lockDelays: LockDelays;
  readonly sessionTimers: SessionTimers;
  readonly rpc: RpcCaller;
  readonly router: () => RouterView;
  readonly status: StatusSources;
  readonly clockCheck: ClockCheck;
  readonly replication: () => ReplicationAccess | undefined;
}

/** For all methods of the server port, also those for callers without a certificate. */
export type PortDeps = EndpointDeps & InsecureDeps;

export function endpointDeps(sources: EndpointSources): PortDeps {
  const { base, consensus, lockDelays } = sources;
  const { electionTimeoutMs } = consulSettings(base.plan.raft.multiplier);
  const post = base.bus.postFor('agent');
  return {
    ...endpointSettings(base),
    acls: sources.acls,
    replication: sources.replication,
    autoEncrypt: base.plan.autoEncrypt.allowTls ? base.tls : null,
    autoConfig: autoConfigSetup(base),
    inviting: invitingSetup(base),
    changeMembers: changeRequester(base.bus, 'rpc-endpoints', 'member-record'),
    changeCa: changeRequester(base.bus, 'rpc-endpoints', 'ca-record'),
    endShare: (share) => changeRequester(base.bus, 'rpc-endpoints', 'share-record')('end', share),
    peering: base.plan.connect.peering
      ? { network: base.world.network, view: () => base.views.peerings }
      : undefined,
    siteLinks: () => base.views.siteLinks,
    status: sources.status,
    clockCheck: sources.clockCheck,
    store: sources.store,
    rights: base.rights?.all,
    rpc: sources.rpc,
    log: base.log.child('rpc-endpoints'),
    clock: base.world.clock,
    random: base.world.random,
    world: caWorld(base),
    raftApply: sources.raftApply,
    consensus: {
      view: () => consensusView(base, consensus),
      restored: caughtUpSinceStart(consensus, base.views, base.world.clock, electionTimeoutMs),
      holdsLease: () => consensus.holdsLease(),
      verifyLeader: () => consensus.verifyLeader(),
      removeServer: (id) => consensus.removeServer(id, { prevIndex: 0 }),
      transferLeadership: (to) => consensus.leadershipTransfer(to),
    },
    sessionTimers: sources.sessionTimers,
    autopilot: () => (consensus.view().role === 'leader' ? base.views.autopilot : null),
    lockDelayMs: (key) => lockDelays.remainingMs(key),
    datacenters: () => knownDatacenters(base, sources.router()),
    isCutOff: (name) => sources.router().down?.has(name) ?? false,
    serverName: (address) => serverNameAt(base, address),
    lanMembers: (needed) =>
      needed === 'servers'
        ? serverMembers(base.views.lan)
        : (base.views.lan?.members.values() ?? []),
    wanMembers: () => base.views.wan?.members.values() ?? [],
    federationStatesSupported: () => base.views.federationStatesSupported,
    fireEvent: (name, payload) => fireEvent(post, name, payload),
    keys: keyRings(base.plan, post),
    datacenterMaps: () => datacenterMaps(base.views.wan, base.views.wanCoordinates),
    updateCoordinate: (coordinate) =>
      post.send('coordinate-batcher', { type: 'coordinates.update', coordinates: [coordinate] }),
  };
}

function endpointSettings({ plan, role }: Foundation) {
  const { datacenter, http, sessionTtlMinMs } = plan;
  return {
    datacenter,
    domain: plan.domain,
    intentionPolicy: plan.connect.intentionPolicy,
    connect: {
      enabled: plan.connect.enabled,
      get primary() {
        return role.isPrimary;
      },
    },
    queryTimes: { defaultMs: http.defaultQueryTimeMs, maxMs: http.maxQueryTimeMs },
    sessionTtlMinMs,
  };
}

async function fireEvent(post: Post<'agent'>, name: string, payload: Uint8Array): Promise<void> {
  const event = { name: `${CONSUL_EVENT_PREFIX}${name}`, payload, coalesce: false };
  const limit = { timeoutMs: FIRE_TIMEOUT_MS };
  await post.ask('gossip.lan', { type: 'user-event.fire', ...event }, limit);
}

function keyRings({ ports }: AgentPlan, post: Post<'agent'>): KeyringDeps['keys'] {
  const change =
    (pool: 'gossip.lan' | 'gossip.wan'): KeyChange =>
    (order) =>
      post.ask(pool, { type: 'keys.change', ...order }, { timeoutMs: KEYS_TIMEOUT_MS });
  return { lan: change('gossip.lan'), wan: ports.serfWan === null ? null : change('gossip.wan') };
}

function consensusView(base: Foundation, consensus: Consensus): ConsensusView {
  return new ConsensusNow(consensus.view(), base.views.readyForConsistentReads);
}

/** Created for every read, so the list of peers is built only on access. */
class ConsensusNow implements ConsensusView {
  readonly leading: boolean;
  readonly leaderAddress: string | null;
  readonly lastContactMs: number | null;
  readonly readyForConsistentReads: boolean;
  readonly obstacle: RaftView['obstacle'];
  readonly lastLogTerm: number;
  readonly lastLogIndex: number;
  readonly appliedIndex: number;
  readonly #servers: RaftView['configuration']['servers'];

  constructor(view: RaftView, readyForConsistentReads: boolean) {
    this.leading = view.role === 'leader';
    this.leaderAddress = view.leader?.address ?? null;
    this.lastContactMs = view.lastContactMs ?? null;
    this.readyForConsistentReads = readyForConsistentReads;
    this.obstacle = view.obstacle;
    this.lastLogTerm = view.lastTerm;
    this.lastLogIndex = view.lastIndex;
    this.appliedIndex = view.appliedIndex;
    this.#servers = view.configuration.servers;
  }

  get peers(): readonly RaftPeer[] {
    return this.#servers.map(({ id, address, suffrage }) => ({
      id,
      address,
      voter: suffrage === 'voter',
    }));
  }
}

function knownDatacenters(base: Foundation, router: RouterView): readonly string[] {
  return datacenterOrder(
    base.plan.datacenter,
    router.datacenters.map(({ name }) => name),
    base.views.wan,
    base.views.wanCoordinates,
  );
}

function serverNameAt(base: Foundation, address: string): string | null {
  for (const member of serverMembers(base.views.lan)) {
    const server = serverOfMember(member);
    if (server !== null && joinHostPort(server.address, server.port) === address)
      return server.name;
  }
  return null;
}
