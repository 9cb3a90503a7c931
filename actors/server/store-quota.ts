/** On each server: measures the store against its limit, and publishes and logs the level. */

import { fromCallback, fromPromise } from 'xstate';
import { storeQuotaMachine } from '../../machines/server/store-quota.ts';
import { remedyText } from '../../src/base/shell/remedy.ts';
import { bytesText } from '../../src/base/text/bytes.ts';
import { SECOND_MS } from '../../src/base/time.ts';
import type { Publish } from '../../src/base/views.ts';
import type { AgentPlan } from '../../src/config/plan.ts';
import { TombstoneRequest } from '../../src/model/kv/kv.ts';
import { kindSize } from '../../src/server/quota/kinds.ts';
import {
  bottleneckOf,
  type GroupLimit,
  percentOf,
  type QuotaLevel,
  type QuotaView,
} from '../../src/server/quota/limit.ts';
import { fillingWarning, kindsText } from '../../src/server/quota/texts.ts';
import { COMMAND_TYPES } from '../../src/state/fsm/command-types.ts';
import type { RaftApply } from '../../src/state/fsm/raft-apply.ts';
import type { StoreSource } from '../../src/state/store/store.ts';
import { onBeats } from '../../src/world/beats.ts';
import type { Log } from '../../src/world/log/log.ts';
import { pauseUnless } from '../../src/world/pause.ts';
import type { Clock } from '../../src/world/world.ts';
import { applyReloaded } from '../agent/reload.ts';

/** Each write is measured at once. The beat notices a new limit or leader while nothing is written. */
const MEASURE_EVERY_MS = SECOND_MS;
/** A tombstone stays at least this long, so that a client between two blocking queries sees it. */
const REAP_EVERY_MS = 10 * SECOND_MS;
/** Fewer tombstones than this percentage of the limit are left to their usual time. */
const REAP_FROM_PERCENT = 2;

const LINES = {
  roomy: ['info', 'the store is well below its limit again'],
  filling: ['warn', 'the store is near its limit, and accepts all writes'],
  full: ['error', 'the store is full: a leader refuses writes that add data'],
} as const;

export interface StoreQuotaDeps {
  readonly datacenter: string;
  readonly store: StoreSource;
  readonly clock: Clock;
  readonly log: Log;
  readonly raftApply: RaftApply;
  /** The same object for as long as the limit is the same. */
  readonly limit: () => GroupLimit;
  /** Whether this server leads, and has applied all that earlier leaders have committed. */
  readonly isLeading: () => boolean;
  readonly reconfigure: (plan: AgentPlan) => void;
  readonly publish: Publish<QuotaView>;
  readonly published: () => QuotaView;
}

export function createStoreQuotaActor(deps: StoreQuotaDeps): typeof storeQuotaMachine {
  return storeQuotaMachine.provide({
    actors: {
      measure: fromCallback(({ sendBack }) => measure(deps, sendBack)),
      reapTombstones: fromPromise(({ signal }) => reapTombstones(deps, signal)),
    },
    actions: {
      publish: ({ context }, { level }) => deps.publish({ level, ...context, limit: deps.limit() }),
      announce: (_, { level }) => announce(deps, level),
      reconfigure: ({ self }, message) => {
        applyReloaded(message, deps.reconfigure);
        // The same reload goes on to register its services, for which the new limit counts.
        self.send(measurement(deps));
      },
    },
  });
}

function measurement(deps: StoreQuotaDeps) {
  const { size, restores } = deps.store.view();
  const limit = deps.limit();
  const percent = Math.floor(percentOf(size, limit));
  const epoch = deps.isLeading() ? `${limit.heapBytes} ${limit.totalBytes} ${restores}` : '';
  return { type: 'store.measured', percent, epoch } as const;
}

function measure(deps: StoreQuotaDeps, send: (event: { type: string }) => void): () => void {
  const { store, clock, log } = deps;
  const run = (): void => {
    const event = measurement(deps);
    const { percent, limit, epoch } = deps.published();
    if (event.percent !== percent || deps.limit() !== limit || event.epoch !== epoch) send(event);
  };
  const failed = (error: unknown): void => log.error('failed to measure the store', { error });
  const unfollow = store.follow(run);
  const stop = onBeats(clock, { intervalMs: MEASURE_EVERY_MS, run, failed }, 'at once');
  return () => {
    unfollow();
    stop();
  };
}

/** Runs until `signal` is aborted. */
async function reapTombstones(deps: StoreQuotaDeps, signal: AbortSignal): Promise<void> {
  const { store, clock, log, datacenter: Datacenter } = deps;
  while (!signal.aborted) {
    const ReapIndex = store.view().appliedIndex;
    await pauseUnless(signal, clock, REAP_EVERY_MS);
    const percent = percentOf(kindSize(store.view(), 'tombstones'), deps.limit());
    if (signal.aborted || percent < REAP_FROM_PERCENT || !deps.isLeading()) continue;
    const request = TombstoneRequest.of({ Datacenter, Op: 'reap', ReapIndex });
    await deps
      .raftApply(COMMAND_TYPES.Tombstone, TombstoneRequest, request)
      .catch((error: unknown) => log.warn('failed to remove tombstones', { error }));
  }
}

function announce({ store, log, limit, datacenter }: StoreQuotaDeps, level: QuotaLevel): void {
  const view = store.view();
  const bottleneck = bottleneckOf(view.size, limit());
  const [severity, message] = LINES[level];
  log[severity](message, {
    used: bytesText(bottleneck.usedBytes),
    limit: bottleneck.limitBytes === Infinity ? 'none' : bytesText(bottleneck.limitBytes),
    server: bottleneck.node,
    ...(level !== 'roomy' && {
      largest: kindsText(view, bottleneck),
      remedy: remedyText(fillingWarning(datacenter, view, limit()).remedy),
    }),
  });
}
