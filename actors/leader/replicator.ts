/** Binds a replicator to the kind of record that it copies. */

import { fromCallback, fromPromise } from 'xstate';
import {
  type ApplyInput,
  backoffMs,
  type FetchedRows,
  type ReplicatorInput,
  replicatorMachine,
} from '../../machines/leader/replicator.ts';
import { fault } from '../../src/federation/problems/found.ts';
import { EpochTracker } from '../../src/federation/replication/checked-calls.ts';
import type { CopyKind } from '../../src/federation/replication/copies.ts';
import { FailureLog } from '../../src/federation/replication/failures.ts';
import { hasJoined, whenRecorded } from '../../src/state/fsm/primary-join.ts';
import type { StoreSource } from '../../src/state/store/store.ts';
import type { Log } from '../../src/world/log/log.ts';
import { pause } from '../../src/world/pause.ts';
import type { Clock, Random } from '../../src/world/world.ts';
import type { ReportCopy } from '../server/copies.ts';

/** Pauses after failures, unless a kind of record has its own. */
export const REPLICATION_PAUSES: ReplicatorInput = { pauseFirstMs: 1000, pauseMostMs: 120_000 };
/** Up to a tenth is added to them, so that the secondaries do not all return at the same time. */
const RANDOM_PART = 0.1;
/** Pause after each command: 100 a second, as in Consul. */
const WRITE_PAUSE_MS = 10;

export interface ReplicatorDeps {
  readonly log: Log;
  readonly clock: Clock;
  readonly random: Random;
  readonly store: StoreSource;
  /** Whether the disk refuses the writes of the Raft log, as when it is full. */
  readonly isDiskFailing: () => boolean;
  readonly reportCopy: ReportCopy;
  readonly datacenter: string;
  readonly primaryDatacenter: string;
  /** Replication token; empty without ACLs. */
  readonly token: () => string;
  /** Absent without ACLs. */
  readonly acls?: AclReplication | undefined;
}

export interface AclReplication {
  /** `acl.enable_token_replication` */
  readonly tokens: boolean;
}

/** How records of one kind are fetched and written. */
export interface Replicated<Row> {
  readonly kind: CopyKind;
  /** Resolves when the records of the primary may replace those of this datacenter. */
  readonly permitted: (signal: AbortSignal) => Promise<void>;
  /** Long poll of the primary's rows for a change after `minIndex`. */
  readonly fetch: (
    minIndex: number,
    signal: AbortSignal,
  ) => Promise<{ readonly index: number; readonly rows: readonly Row[] }>;
  /** Writes the differences; compares only rows that the primary changed after `lastIndex`. */
  readonly apply: (rows: readonly Row[], lastIndex: number, signal: AbortSignal) => Promise<void>;
  /** Resolves when another attempt may succeed before the pause after a failure is over. */
  readonly retryEarlier?: (signal: AbortSignal) => Promise<void>;
  /** Its polls also test the path to the primary, so they go on while nothing can be stored. */
  readonly probesPath?: boolean;
  /** The primary answered a poll. */
  readonly reached?: (index: number) => void;
  readonly unreachable?: (error: string) => void;
}

export function createReplicatorActor<Row>(
  deps: ReplicatorDeps,
  replicated: Replicated<Row>,
): typeof replicatorMachine {
  const { kind, permitted, fetch, apply, retryEarlier } = replicated;
  const { log, clock, random, reportCopy } = deps;
  const failures = new FailureLog(deps, 'replication error (will retry if still leader)');
  const epochs = new EpochTracker(deps);
  return replicatorMachine.provide({
    actors: {
      published: publishedCopy(reportCopy, kind),
      permitted: fromPromise(({ signal }) => permitted(signal)),
      lookAtDisk: fromPromise(async () => !replicated.probesPath && deps.isDiskFailing()),
      fetch: fromPromise<FetchedRows, { readonly minIndex: number }>(async ({ input, signal }) => {
        const found = await epochs.fetch(input.minIndex, (minIndex) => fetch(minIndex, signal));
        return { ...found, nowMs: clock.monotonic() };
      }),
      apply: fromPromise(({ input, signal }: { input: ApplyInput; signal: AbortSignal }) =>
        epochs.apply(input.lastIndex, (last) => apply(input.rows as readonly Row[], last, signal)),
      ),
      ...(retryEarlier && { retryEarlier: fromPromise(({ signal }) => retryEarlier(signal)) }),
    },
    actions: {
      reportReached: (_, { index }) => replicated.reached?.(index),
      reportUnreachable: (_, { error }) => replicated.unreachable?.(error),
      announceFullSync: () =>
        log.warn('replication remote index moved backwards, forcing a full sync', { kind }),
      reportSuccess: (_, { index }) => {
        reportCopy({ what: 'succeeded', kind, index });
        failures.succeeded({ kind });
      },
      reportDiskFailure: () => {
        const error = `the disk of the leader of ${deps.datacenter} refuses writes`;
        reportCopy({ what: 'failed', kind, error });
      },
      announceRetry: (_, { error }) => {
        reportCopy({ what: 'failed', kind, error });
        failures.failed(error, { kind });
      },
    },
    delays: {
      backoff: ({ context }) => backoffMs(context) * (1 + random.float() * RANDOM_PART),
    },
  });
}

/** An actor that lists a kind among the copies of this server for as long as it runs. */
export function publishedCopy(reportCopy: ReportCopy, kind: CopyKind) {
  return fromCallback(() => {
    reportCopy({ what: 'begun', kind });
    return () => reportCopy({ what: 'ended', kind });
  });
}

/** Writes the items one after the other, at a limited rate, until `signal` is aborted. */
export async function writeInTurn<Item>(
  items: Iterable<Item>,
  { clock, signal }: { readonly clock: Clock; readonly signal: AbortSignal },
  write: (item: Item) => Promise<unknown>,
): Promise<void> {
  for (const item of items) {
    signal.throwIfAborted();
    await write(item);
    await pause(clock, WRITE_PAUSE_MS);
  }
}

/** Resolves when the primary's records may replace those that were made in this datacenter. */
export async function whenReplaceable(deps: ReplicatorDeps, signal: AbortSignal): Promise<void> {
  await requireToken(deps);
  await whenRecorded(deps, (reader) => hasJoined(reader, deps.primaryDatacenter), signal);
}

/** Holds an attempt until a message makes the chart replace it with a new one. */
export function untilRestarted(): Promise<never> {
  return new Promise(() => {});
}

/**
 * Holds the attempt if there is no replication token. With ACLs, the primary answers a request
 * without a token with an empty list, and all records here would be deleted.
 */
export async function requireToken(deps: ReplicatorDeps): Promise<void> {
  const { acls, token, reportCopy, datacenter, primaryDatacenter: source } = deps;
  if (acls === undefined) return;
  if (token() === '') {
    const stop = {
      reason: 'token',
      fault: fault('copy.stopped.token', { datacenter, source }),
    } as const;
    reportCopy({ what: 'stopped', stop });
    await untilRestarted();
  }
  reportCopy({ what: 'released', reason: 'token' });
}
