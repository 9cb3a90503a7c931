/** How a primary proves its identity, how a secondary checks it, and how both announce it. */

import type { ChildSpec } from '../../machines/supervisor.types.ts';
import {
  announcedConflicts,
  silentDatacenters,
} from '../../src/federation/replication/announcement.ts';
import { CheckedCalls } from '../../src/federation/replication/checked-calls.ts';
import {
  identityConflict,
  type PrimaryConflict,
} from '../../src/federation/replication/conflict.ts';
import { knownPrimary } from '../../src/federation/replication/identity.ts';
import { allUnderstand } from '../../src/federation/support.ts';
import type { PrimaryStamp } from '../../src/model/primary-stamp.ts';
import type { ServedMethod } from '../../src/rpc/method.ts';
import type { LocalSnapshots } from '../../src/rpc/snapshots.ts';
import { LineageKeeper } from '../../src/server/primary/lineage.ts';
import { restorePrimary } from '../../src/server/primary/restore.ts';
import { stamping } from '../../src/server/primary/stamping.ts';
import { createPrimaryAnnouncerActor } from '../federation/primary-announcer.ts';
import { foreignAuthoritiesDuty } from '../leader/foreign-authorities.ts';
import { child } from './child.ts';
import type { ConsensusParts } from './consensus-parts.ts';
import type { Foundation } from './foundation.ts';
import type { ServerRpcParts } from './rpc-parts.ts';

/** Serf tag of servers that store system metadata (since Consul 1.9). */
const METADATA_TAG = 'ft_si';

interface RoleParts {
  /** Resolves when a new leader may answer as the leader. */
  readonly barrier: () => Promise<void>;
  readonly stamping: (method: ServedMethod) => ServedMethod;
  /** A stamp with the whole history. */
  readonly stamp: () => Promise<PrimaryStamp | null>;
  readonly snapshots: Pick<LocalSnapshots, 'restoring'>;
  readonly duties: readonly ChildSpec[];
  /** Conflicts that only a duty of the leader finds. */
  readonly found: () => readonly PrimaryConflict[];
}

export interface PrimaryParts extends RoleParts {
  /** For all calls whose answers a secondary copies. */
  readonly checked: CheckedCalls;
  readonly announcer: ChildSpec;
}

export function primaryParts(
  base: Foundation,
  raft: ConsensusParts,
  rpc: ServerRpcParts,
): PrimaryParts {
  const { plan, world, views, bus, log } = base;
  const { datacenter, primaryDatacenter } = plan;
  const { store, raftApply } = raft;
  const role = datacenter === primaryDatacenter ? ofPrimary(base, raft, rpc) : ofSecondary(raft);
  views.primary = () => {
    const view = store.view();
    const own = identityConflict(view, plan);
    const others = [...announcedConflicts(views.wan, view, plan), ...role.found()];
    return {
      identity: knownPrimary(view, plan),
      conflicts: own === null ? others : [own, ...others],
    };
  };
  const announcer = createPrimaryAnnouncerActor({
    post: bus.postFor('primary-announcer'),
    log: log.child('primary-announcer'),
    store,
    datacenter,
    primaryDatacenter,
  });
  const checked = new CheckedCalls({
    rpc: rpc.router.forwarder,
    store,
    raftApply,
    clock: world.clock,
    primaryDatacenter,
    server: () =>
      rpc.router.view().datacenters.find(({ name }) => name === primaryDatacenter)?.servers[0]
        ?.node,
  });
  return {
    ...role,
    checked,
    announcer: child('primary-announcer', announcer),
  };
}

function ofSecondary({ consensus }: ConsensusParts): RoleParts {
  return {
    barrier: () => consensus.barrier(),
    stamping: (method) => method,
    stamp: async () => null,
    snapshots: {},
    duties: [],
    found: () => [],
  };
}

function ofPrimary(base: Foundation, raft: ConsensusParts, { router }: ServerRpcParts): RoleParts {
  const { plan, world, views } = base;
  const { store, raftApply, consensus } = raft;
  const { datacenter } = plan;
  const log = base.log.child('primary');
  const common = { datacenter, store, raftApply, log, clock: world.clock, random: world.random };
  const mayRecord = (): boolean => allUnderstand(views.lan, datacenter, METADATA_TAG);
  const lineage = new LineageKeeper({ ...common, consensus, mayRecord });
  const isReady = (): boolean => views.readyForConsistentReads;
  const barrier = (): Promise<void> => consensus.barrier();
  let found: readonly PrimaryConflict[] = [];
  const authorities = foreignAuthoritiesDuty({
    ...common,
    rpc: router.forwarder,
    silent: () => silentDatacenters(views.wan, datacenter),
    publish: (conflicts) => {
      found = conflicts;
    },
  });
  return {
    barrier: () => barrier().then(() => lineage.leads()),
    stamping: (method) => stamping(method, { store, lineage, isReady }),
    stamp: () => lineage.settle().then(() => lineage.stamp(() => true)),
    snapshots: {
      restoring: (shared, replaceAll) =>
        restorePrimary({ ...common, lineage, barrier }, shared, replaceAll),
    },
    duties: plan.connect.enabled ? [authorities] : [],
    found: () => (isReady() ? found : []),
  };
}
