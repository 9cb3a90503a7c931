/** The quota of a server's store: its actor, the limit on writes, and what status and metrics show. */

import type { ChildSpec } from '../../machines/supervisor.types.ts';
import type { Fault } from '../../src/federation/problems/found.ts';
import { Admission } from '../../src/server/quota/admission.ts';
import { groupRoom, requireRoomForRestore } from '../../src/server/quota/fit.ts';
import { largestKinds } from '../../src/server/quota/kinds.ts';
import {
  bottleneckOf,
  type GroupLimit,
  limitOf,
  lowestLimit,
  percentOf,
  type StoreLimit,
} from '../../src/server/quota/limit.ts';
import { fillingWarning, fullFault } from '../../src/server/quota/texts.ts';
import type { Consensus } from '../../src/state/consensus.ts';
import type { RaftApply } from '../../src/state/fsm/raft-apply.ts';
import type { StoreSize } from '../../src/state/store/size.ts';
import type { Store } from '../../src/state/store/store.ts';
import { isVoter } from '../../src/wire/raft/servers.ts';
import { limitsBesideChildren } from '../../src/world/memory-budget.ts';
import { createStoreQuotaActor } from '../server/store-quota.ts';
import { child } from './child.ts';
import type { Foundation } from './foundation.ts';

/** Imports of peers end at this percentage of the limit, so that no peer can stop local writes. */
const IMPORTS_UNTIL_PERCENT = 85;

export interface QuotaParts {
  readonly spec: ChildSpec;
  /** The limit of this server, which it reports to the leader. */
  readonly ownLimit: () => StoreLimit;
  readonly admission: Admission;
  /** Throws if the servers have no room to restore a snapshot of this size. */
  readonly admitRestore: (restored: StoreSize) => void;
  /** The memory that the smallest voters have for data. */
  readonly room: () => GroupLimit;
  /** The bytes that imports of peers may still add. */
  readonly roomForImports: () => number;
}

interface Raft {
  readonly store: Store;
  readonly consensus: Pick<Consensus, 'view'>;
  readonly raftApply: RaftApply;
}

export function quotaParts(base: Foundation, raft: Raft): QuotaParts {
  const { plan, views, world, memory, metrics } = base;
  const { store } = raft;
  let configuredBytes = plan.limits.storeMaxBytes;
  const ownLimit = ownLimitOf(memory, () => configuredBytes);
  const limit = groupLimit(base, raft, ownLimit);
  let refusals = 0;
  metrics.total('store.quota.refusals', () => refusals);
  addReports(base, store);
  const logic = createStoreQuotaActor({
    ...{ store, limit, raftApply: raft.raftApply },
    datacenter: plan.datacenter,
    clock: world.clock,
    log: base.log.child('store-quota'),
    isLeading: () => views.readyForConsistentReads,
    reconfigure: (read) => {
      configuredBytes = read.limits.storeMaxBytes;
    },
    publish: base.own('storeQuota'),
    published: () => views.storeQuota,
  });
  return {
    spec: child('store-quota', logic),
    ownLimit,
    admission: new Admission({
      store,
      clock: world.clock,
      quota: () => views.storeQuota,
      refused: () => {
        refusals += 1;
      },
    }),
    admitRestore: (restored) =>
      requireRoomForRestore({ present: store.view().size, restored }, limit(), {
        node: plan.node.name,
        memory,
      }),
    room: () => groupRoom(limit(), { node: plan.node.name, memory }),
    roomForImports: () => {
      const { size } = store.view();
      const left = (part: keyof StoreSize): number =>
        (limit()[part] * IMPORTS_UNTIL_PERCENT) / 100 - size[part];
      return Math.min(left('heapBytes'), left('totalBytes'));
    },
  };
}

/**
 * The quota of this server. It follows the number of child processes in the container, and is the
 * same object until it changes.
 */
function ownLimitOf(memory: Foundation['memory'], configuredBytes: () => number): () => StoreLimit {
  let last: { children: number; bytes: number; limit: StoreLimit } | undefined;
  return () => {
    const [children, bytes] = [memory?.use?.()?.children.length ?? 0, configuredBytes()];
    if (last?.children !== children || last.bytes !== bytes) {
      const limits = memory && limitsBesideChildren(memory.limits, children);
      last = { children, bytes, limit: limitOf(limits, bytes) };
    }
    return last.limit;
  };
}

/** A leader keeps to the limits of all voters that have reported one. A follower knows only its own. */
function groupLimit(
  { plan, views }: Foundation,
  { consensus }: Raft,
  own: () => StoreLimit,
): () => GroupLimit {
  let inputs: readonly unknown[] = [];
  let limit: GroupLimit | undefined;
  return () => {
    const { role, configuration } = consensus.view();
    const now = [own(), role, configuration, views.storeLimits];
    if (limit !== undefined && now.every((input, at) => input === inputs[at])) return limit;
    inputs = now;
    const voters = [...views.storeLimits].flatMap(([id, reported]) =>
      role === 'leader' && isVoter(configuration, id) ? [reported] : [],
    );
    limit = lowestLimit({ ...own(), node: plan.node.name }, voters);
    return limit;
  };
}

/** Why the leader refuses writes; `undefined` if it does not. */
export function storeFault({ plan, views }: Foundation, store: Store): Fault | undefined {
  const { level, limit } = views.storeQuota;
  return level === 'full' ? fullFault(plan.datacenter, store.view(), limit) : undefined;
}

/** Each server warns of its own limit, so that it does so under a leader without a quota too. */
function addReports({ plan, views, warnings, metrics }: Foundation, store: Store): void {
  warnings.derive('store', () => {
    const { level, limit } = views.storeQuota;
    if (level === 'roomy' || (level === 'full' && views.readyForConsistentReads)) return [];
    const isOwn = bottleneckOf(store.view().size, limit).node === plan.node.name;
    return isOwn ? [fillingWarning(plan.datacenter, store.view(), limit)] : [];
  });
  metrics.gauges(() => {
    const { level, limit } = views.storeQuota;
    const view = store.view();
    const limits = (['heap', 'total'] as const).flatMap((part) => [
      { name: 'store.bytes', labels: { part }, value: view.size[`${part}Bytes`] },
      { name: 'store.quota.limit_bytes', labels: { part }, value: limit[`${part}Bytes`] },
    ]);
    return [
      ...limits.filter(({ value }) => Number.isFinite(value)),
      ...largestKinds(view, 'total').map(({ kind, bytes: value }) => ({
        name: 'store.kind_bytes',
        labels: { kind },
        value,
      })),
      { name: 'store.quota.used_ratio', labels: {}, value: percentOf(view.size, limit) / 100 },
      { name: 'store.quota.full', labels: {}, value: Number(level === 'full') },
    ];
  });
}
