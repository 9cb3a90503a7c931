/**
 * How a primary proves its identity, how a secondary checks it, how both announce it, and how they
 * change their roles.
 */

import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { storedCharter } from '../../src/federation/charter/charter.ts';
import { type PrimaryEpoch, withCurrentPrimary } from '../../src/federation/charter/role.ts';
import {
  announcedConflicts,
  silentDatacenters,
} from '../../src/federation/replication/announcement.ts';
import { CheckedCalls } from '../../src/federation/replication/checked-calls.ts';
import {
  identityConflict,
  type PrimaryConflict,
} from '../../src/federation/replication/conflict.ts';
import type { CopyStatus } from '../../src/federation/replication/copies.ts';
import { lineageIn } from '../../src/federation/replication/identity.ts';
import { allUnderstand } from '../../src/federation/support.ts';
import type { PrimaryStamp } from '../../src/model/federation/primary-stamp.ts';
import { callerAcrossTokens } from '../../src/rpc/caller-with-token.ts';
import type { ServedMethod } from '../../src/rpc/method.ts';
import type { LocalSnapshots } from '../../src/rpc/snapshots.ts';
import { restoreHooks } from '../../src/server/members/restoring.ts';
import { fenced, fencedApply } from '../../src/server/primary/fence.ts';
import { LineageKeeper } from '../../src/server/primary/lineage.ts';
import { charterChanges } from '../../src/server/primary/owner.ts';
import { stamping } from '../../src/server/primary/stamping.ts';
import { Succession } from '../../src/server/primary/succession.ts';
import type { RaftApply } from '../../src/state/fsm/raft-apply.ts';
import { writingAs } from '../../src/state/fsm/trailer.ts';
import { createPrimaryAnnouncerActor } from '../federation/primary-announcer.ts';
import { foreignAuthoritiesDuty } from '../leader/foreign-authorities.ts';
import {
  type CallerOf,
  changeRequester,
  ownersSuspender,
  recordOwnerSpec,
} from '../server/record-owner.ts';
import { charterParts } from './charter-parts.ts';
import { child } from './child.ts';
import type { ConsensusParts } from './consensus-parts.ts';
import { type Foundation, replicationToken } from './foundation.ts';
import { ownEntryKeeper } from './leader-parts.ts';
import type { ServerRpcParts } from './rpc-parts.ts';

/** Serf tag of servers that store system metadata (since Consul 1.9). */
const METADATA_TAG = 'ft_si';

export interface PrimaryParts {
  /** Resolves when a leader may answer as the leader, in the present role of its datacenter. */
  readonly barrierFor: (caller: CallerOf<'charter-record'>) => () => Promise<void>;
  /** The actor that owns the charter. */
  readonly owner: ChildSpec;
  /** Adds stamps to what secondaries copy, and holds global writes during a move. */
  readonly served: (method: ServedMethod) => ServedMethod;
  /** For the commands of endpoints. */
  readonly raftApply: RaftApply;
  /** Whether the lineage has the epoch of the present leader. */
  readonly isEpochRecorded: () => boolean;
  /** A stamp with the whole history. */
  readonly stamp: () => Promise<PrimaryStamp | null>;
  readonly snapshots: Pick<LocalSnapshots, 'restoring' | 'planning' | 'restored'>;
  /** For all calls whose answers a secondary copies in that epoch, and for writing them. */
  readonly copying: (epoch: PrimaryEpoch) => { checked: CheckedCalls; raftApply: RaftApply };
  /** Disagreements about the primary, as this server knows them. */
  readonly conflicts: () => readonly PrimaryConflict[];
  readonly methods: readonly ServedMethod[];
  /** The duties of the datacenter's present role. */
  readonly duties: () => readonly ChildSpec[];
  /** For servers with a WAN pool. */
  readonly children: readonly ChildSpec[];
}

export function primaryParts(
  base: Foundation,
  raft: ConsensusParts,
  rpc: ServerRpcParts,
  copies: () => readonly CopyStatus[],
): PrimaryParts {
  const { plan, role, views } = base;
  const { store, consensus } = raft;
  const common = commonDeps(base, raft, rpc);
  const mayRecord = (): boolean => allUnderstand(views.lan, plan.datacenter, METADATA_TAG);
  const tookOverAtMs = base.managed?.record.tookOverAtMs;
  const lineage = new LineageKeeper({ ...common, consensus, mayRecord, tookOverAtMs });
  const throughGateways = plan.connect.meshGatewayWanFederation;
  const succession = new Succession({
    ...common,
    lineage,
    throughGateways,
    changeCa: changeRequester(base.bus, 'charter-record', 'ca-record'),
  });
  const charter = charterParts(base, rpc, { ...common, copies });
  const authorities = foreignAuthoritiesDuty({
    ...common,
    silent: () => silentDatacenters(views.wan, role.datacenter),
    publish: base.own('foreignConflicts'),
  });
  const changeCharter = changeRequester(base.bus, 'rpc-endpoints', 'charter-record');
  const pusherAsks = changeRequester(base.bus, 'federation-pusher', 'charter-record');
  const stamps = {
    changeCharter,
    store,
    lineage,
    isPrimary: () => role.isPrimary,
    isReady: () => common.isReady() && storedCharter(store.view()).arrival === undefined,
  };
  const withOwnersSuspended = ownersSuspender(base.bus.postFor('rpc-endpoints'));
  const changeCa = changeRequester(base.bus, 'rpc-endpoints', 'ca-record');
  const restoring = restoreHooks({
    ...common,
    raftApply: raft.restoringApply,
    lineage,
    withOwnersSuspended,
    changeCa,
  });
  return {
    owner: recordOwnerSpec('charter-record', charterChanges(common, succession, lineage)),
    barrierFor: (caller) => async () => {
      await consensus.barrier();
      const hasLineage = role.isPrimary || lineageIn(store.view()) !== null;
      if (hasLineage || storedCharter(store.view()).arrival !== undefined) {
        await changeRequester(base.bus, caller, 'charter-record')('settle', {});
      }
    },
    isEpochRecorded: () => lineage.isSettled,
    served: (method) => fenced(stamping(method, stamps), common),
    raftApply: fencedApply(common),
    stamp: () => pusherAsks('begin-epoch', {}).then(() => lineage.stamp(() => true)),
    snapshots: { ...restoring, restored: ownEntryKeeper(base, raft) },
    copying: (epoch) =>
      copying(base, common, rpc, epoch, writingAs('replication', succession.copyingIn(epoch))),
    conflicts: () => conflictsOf(base, common),
    methods: charter.methods,
    duties: () => [
      ...(role.isPrimary && plan.connect.enabled ? [authorities] : []),
      ...charter.duties,
    ],
    children: [announcerSpec(base, raft), charter.watch],
  };
}

function commonDeps(
  { plan, role, world, views, log }: Foundation,
  { store, raftApply, consensus }: ConsensusParts,
  { router }: ServerRpcParts,
) {
  return {
    datacenter: plan.datacenter,
    role,
    store,
    raftApply,
    rpc: router.forwarder,
    log: log.child('primary'),
    clock: world.clock,
    random: world.random,
    isReady: (): boolean => views.readyForConsistentReads,
    barrier: (): Promise<void> => consensus.barrier(),
  };
}

type Common = ReturnType<typeof commonDeps>;

function copying(
  base: Foundation,
  { rpc, store, clock }: Common,
  { router }: ServerRpcParts,
  { primaryDatacenter }: PrimaryEpoch,
  raftApply: RaftApply,
) {
  const server = (): string | undefined =>
    router.view().datacenters.find(({ name }) => name === primaryDatacenter)?.servers[0]?.node;
  const { connect } = base.plan;
  const meshIsOptional = connect.enabled && !connect.required;
  const checked = new CheckedCalls({
    rpc: callerAcrossTokens(rpc, () => replicationToken(base)),
    store,
    raftApply,
    clock,
    primaryDatacenter,
    server,
    meshIsOptional,
  });
  return { checked, raftApply };
}

function conflictsOf({ role, views }: Foundation, common: Common): readonly PrimaryConflict[] {
  const view = common.store.view();
  const own = identityConflict(view, role);
  const foreign = role.isPrimary && common.isReady() ? views.foreignConflicts : [];
  return [...(own === null ? [] : [own]), ...announcedConflicts(views.wan, view, role), ...foreign];
}

function announcerSpec({ role, bus, log }: Foundation, { store }: ConsensusParts): ChildSpec {
  const deps = withCurrentPrimary(role, {
    post: bus.postFor('primary-announcer'),
    log: log.child('primary-announcer'),
    store,
    datacenter: role.datacenter,
  });
  return child('primary-announcer', createPrimaryAnnouncerActor(deps));
}
