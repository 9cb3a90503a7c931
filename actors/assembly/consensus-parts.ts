/** Raft and the state machine of a server, and the functions that write and read through them. */

import { consulSettings, logLimits, type RaftSettings } from '../../machines/raft/limits.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { joinHostPort, splitHostPort } from '../../src/base/text/host-port.ts';
import { serverOfMember } from '../../src/model/cluster/consul-tags.ts';
import { type MembersView, serverMembers } from '../../src/model/cluster/member.ts';
import {
  hasConsulServer,
  olderServersViolation,
  SYSTEM_METADATA,
} from '../../src/model/config-entry/server-versions.ts';
import { Session, SessionRequest } from '../../src/model/kv/session.ts';
import type { Dialer } from '../../src/rpc/dialer.ts';
import { createSnapshotSpool, type SnapshotSpool } from '../../src/rpc/snapshot-spool.ts';
import { roomOf } from '../../src/server/quota/limit.ts';
import { recordingWithdrawals } from '../../src/server/withdrawals/grants/recording.ts';
import type { Consensus } from '../../src/state/consensus.ts';
import { judgingBeforeLog } from '../../src/state/fsm/before-log.ts';
import { COMMAND_TYPES } from '../../src/state/fsm/command-types.ts';
import type { Fsm } from '../../src/state/fsm/fsm.ts';
import { createRaftApply, type RaftApply } from '../../src/state/fsm/raft-apply.ts';
import { writingAs } from '../../src/state/fsm/trailer.ts';
import { LockDelays } from '../../src/state/store/lock-delays.ts';
import { SessionTimers } from '../../src/state/store/session-timers.ts';
import type { Store } from '../../src/state/store/store.ts';
import { createMemoryDisk } from '../../src/world/memory-disk.ts';
import type { Endpoint } from '../../src/world/world.ts';
import { createFsmActor } from '../fsm.ts';
import { createRaft } from '../raft/raft.ts';
import { countingRoles, timedApply } from '../server/server-metrics.ts';
import { child } from './child.ts';
import type { Foundation } from './foundation.ts';
import { type QuotaParts, quotaParts } from './quota-parts.ts';

/** Time to make submitted entries durable before the raft node is stopped by force. */
const RAFT_SHUTDOWN_MS = 5_000;

export interface ConsensusParts {
  readonly store: Store;
  readonly consensus: Consensus;
  /** Without the quota, which `quota` adds for callers and for replication. */
  readonly raftApply: RaftApply;
  /** For a restore, whose deletions are no withdrawals. */
  readonly restoringApply: RaftApply;
  readonly quota: QuotaParts;
  readonly lockDelays: LockDelays;
  readonly sessionTimers: SessionTimers;
  readonly spool: SnapshotSpool;
  /** In order of start. */
  readonly children: readonly ChildSpec[];
}

export function consensusParts(base: Foundation, fsm: Fsm, dialer: Dialer): ConsensusParts {
  const { bus, log, plan, world } = base;
  const self = {
    id: base.nodeId,
    address: joinHostPort(plan.addresses.advertiseLan, plan.ports.server),
  };
  const lockDelays = new LockDelays(world.clock);
  // Without a data directory nothing is stored, but raft needs a disk: use one in memory.
  const disk = plan.dataDir === undefined ? createMemoryDisk() : (world.raftDisk?.() ?? world.disk);
  const directory = `${plan.dataDir ?? ''}/raft`;
  const { logic, consensus } = createRaft({
    world: { ...world, disk },
    post: countingRoles(bus.postFor('raft'), base.metrics),
    consensusPost: bus.postFor('consensus'),
    log: log.child('raft'),
    directory,
    self,
    dial: async (peer) => dialer.dial(raftTarget(base, peer)),
  });
  const untimed = createRaftApply({ consensus, random: world.random, log: log.child('raft') });
  const judging = {
    store: fsm.store,
    isCurrent: () => base.views.readyForConsistentReads && consensus.holdsLease(),
    isBesideConsul: () => hasConsulServer(serverMembers(base.views.lan)),
  };
  const restoringApply = timedApply(
    sparingOlderServers(base, judgingBeforeLog(judging, writingAs('server', untimed))),
    base.metrics,
    world.clock,
  );
  const raftApply = recordingWithdrawals(
    {
      ...{ store: fsm.store, clock: world.clock, datacenter: plan.datacenter },
      isPrimary: () => base.role.isPrimary,
      canRecord: () =>
        olderServersViolation(serverMembers(base.views.lan), SYSTEM_METADATA) === null,
    },
    restoringApply,
  );
  const sessionTimers = new SessionTimers({
    clock: world.clock,
    destroy: async (id) => {
      await raftApply(COMMAND_TYPES.Session, SessionRequest, endOf(plan.datacenter, id));
    },
    failed: (id, error) => log.error('session could not be ended', { session: id, error }),
  });
  return {
    store: fsm.store,
    consensus,
    raftApply,
    restoringApply,
    quota: quotaParts(base, { store: fsm.store, consensus, raftApply }),
    lockDelays,
    sessionTimers,
    spool: createSnapshotSpool({ disk, directory: `${directory}/snapshots` }),
    children: [
      child(
        'fsm',
        createFsmActor({ post: bus.postFor('fsm'), fsm, lockDelays, clock: world.clock }),
      ),
      child('raft', logic, {
        input: { self, settings: raftSettings(base), seed: world.random.uint32() },
        shutdownMs: RAFT_SHUTDOWN_MS,
      }),
    ],
  };
}

/** Many parts keep their records as system metadata, so it is refused here for all of them. */
function sparingOlderServers({ views }: Foundation, raftApply: RaftApply): RaftApply {
  return (type, codec, request) => {
    if (type !== COMMAND_TYPES.SystemMetadata) return raftApply(type, codec, request);
    const violation = olderServersViolation(serverMembers(views.lan), SYSTEM_METADATA);
    return violation === null
      ? raftApply(type, codec, request)
      : Promise.reject(new Error(violation));
  };
}

function raftSettings({ plan, memory }: Foundation): RaftSettings {
  return {
    ...consulSettings(plan.raft.multiplier),
    ...logLimits(roomOf(memory?.limits)),
    snapshotIntervalMs: plan.raft.snapshotIntervalMs,
    snapshotThreshold: plan.raft.snapshotThreshold,
    trailingLogs: plan.raft.trailingLogs,
    preVote: plan.raft.preVote,
  };
}

function endOf(datacenter: string, id: string): SessionRequest {
  return SessionRequest.of({
    Datacenter: datacenter,
    Op: 'destroy',
    Session: Session.of({ ID: id }),
  });
}

/**
 * Raft peers are always in the local datacenter; the node name is only a label of the connection.
 * The address in the LAN pool is preferred to the one in the raft configuration: if all servers
 * return with other addresses, they could otherwise not elect a leader to write the new ones.
 * (Consul's server address provider)
 */
function raftTarget(base: Foundation, peer: { readonly id: string; readonly address: string }) {
  const { host, port } = splitHostPort(peer.address);
  return {
    datacenter: base.plan.datacenter,
    node: peer.id,
    address: livingAddressOf(base.views.lan, peer.id) ?? { address: host, port },
    kind: 'raft',
  } as const;
}

function livingAddressOf(lan: MembersView | undefined, id: string): Endpoint | undefined {
  for (const member of serverMembers(lan)) {
    if (member.status !== 'alive' || member.tags['id'] !== id) continue;
    const server = serverOfMember(member);
    if (server !== null) return { address: server.address, port: server.port };
  }
  return undefined;
}
