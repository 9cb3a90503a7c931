/**
 * How a read is answered: first consistency, then the query, which may block, then its metadata.
 */

import { NS_PER_MS } from '../../base/time.ts';
import type { QueryMeta, QueryOptions } from '../../model/blocks.ts';
import type { OfPeer } from '../../model/peering/peer-name.ts';
import { type KeptRead, keptAnswers } from '../../rpc/kept-answers.ts';
import { RpcError, type RpcOrigin } from '../../rpc/method.ts';
import {
  type BlockingOptions,
  blockingQuery,
  type Indexed,
  query,
  type StoreQuery,
} from '../../state/store/blocking-query.ts';
import { catalogReader } from '../../state/store/peer-catalog.ts';
import { after } from '../../world/maybe-promise.ts';
import { pause } from '../../world/pause.ts';
import { findFairQueue } from '../../world/queue/fair-queue.ts';
import { sharedWait } from '../../world/shared-wait.ts';
import type { Steps } from '../../world/turns.ts';
import type { ConsensusAccess, ReadDeps } from './deps.ts';
import { awaitSharedResult, runSharedSteps } from './shared-steps.ts';
import { findStaleWaits } from './stale-waits.ts';

/** Error for a consistent read if a new leader is not ready in time (Consul 1.9). */
const NOT_READY = 'Not ready to serve consistent reads';
/**
 * Error for a stale read while the state is being loaded from disk. Consul opens its ports only
 * after that.
 */
const NOT_RESTORED = 'the state of this server is still being restored';
/** How long a new leader may take to be ready for consistent reads (`rpc_hold_timeout`). */
const READY_TIMEOUT_MS = 7000;
/** Readiness is checked again after a random part of this. */
const READY_POLL_MS = READY_TIMEOUT_MS / 16;

/** A read that may return its slow part as steps. */
type Read<T> = StoreQuery<T | Steps<T>>;

/** How the responses of a read are cached. */
export type Keeping<T extends object> = Pick<KeptRead<T, T>, 'question' | 'bytesOf'>;

/** The cache key of a read. `parts` must contain everything that the response depends on. */
export function questionOf(...parts: readonly unknown[]): string {
  return JSON.stringify(parts);
}

/**
 * Runs a read and adds the metadata to its response. If the read returns steps, they run once,
 * after a blocking query has ended, and in several turns of the event loop. Without `keeping` the
 * response is made for each request.
 */
export function answerRead<T extends object>(
  deps: ReadDeps,
  options: OfPeer<QueryOptions>,
  origin: RpcOrigin,
  read: Read<T>,
  keeping?: Keeping<T>,
): (T & QueryMeta) | Promise<T & QueryMeta> {
  if (options.PeerName) return answerImports(deps, options, origin, read, keeping);
  const unready = untilReadable(deps, options);
  if (unready !== null || options.MinQueryIndex > 0) {
    return answerLater(unready, deps, options, origin, read, keeping);
  }
  const { index, result } = currentAnswer(deps, origin, read, keeping);
  return after(awaitSharedResult(result, deps.clock, origin), (found) =>
    withMeta(deps, found, index),
  );
}

/** The same read of a store that has nothing but the imports of the peer. */
function answerImports<T extends object>(
  deps: ReadDeps,
  { PeerName = '', ...options }: OfPeer<QueryOptions>,
  origin: RpcOrigin,
  read: Read<T>,
  keeping: Keeping<T> | undefined,
): (T & QueryMeta) | Promise<T & QueryMeta> {
  const kept = keeping && { ...keeping, question: questionOf('peer', PeerName, keeping.question) };
  return answerRead(deps, options, origin, (reader) => read(catalogReader(reader, PeerName)), kept);
}

async function answerLater<T extends object>(
  unready: Promise<void> | null,
  deps: ReadDeps,
  options: QueryOptions,
  origin: RpcOrigin,
  read: Read<T>,
  keeping?: Keeping<T>,
): Promise<T & QueryMeta> {
  await unready;
  const { index, result } =
    options.MinQueryIndex > 0
      ? await changedAnswer(deps, options, origin, read, keeping)
      : currentAnswer(deps, origin, read, keeping);
  return withMeta(deps, await awaitSharedResult(result, deps.clock, origin), index);
}

function withMeta<T extends object>(deps: ReadDeps, result: T, index: number): T & QueryMeta {
  // Not `{ ...result, … }`: V8 would create a new hidden class for each copy that gets more fields.
  return Object.assign({}, result, queryMeta(deps, index));
}

type Answer<T> = Indexed<T | Promise<T>>;

function currentAnswer<T extends object>(
  deps: ReadDeps,
  origin: RpcOrigin,
  read: Read<T>,
  keeping: Keeping<T> | undefined,
): Answer<T> {
  if (keeping !== undefined) {
    const answers = keptAnswers(deps.store);
    return answers.find<T>(keeping.question) ?? answers.read(keptRead(deps, origin, read, keeping));
  }
  const { index, result } = query(deps.store.view(), read);
  return { index, result: finished(result, deps, origin) };
}

/**
 * The answer of a blocking query. If a change wakes many requests, the first one reads and the
 * others use its cached response.
 */
async function changedAnswer<T extends object>(
  deps: ReadDeps,
  options: QueryOptions,
  origin: RpcOrigin,
  read: Read<T>,
  keeping: Keeping<T> | undefined,
): Promise<Answer<T>> {
  const wait = waitOf(deps, options, origin);
  if (keeping === undefined) {
    const { index, result } = await blockingQuery(deps, wait, read);
    return { index, result: finished(result, deps, origin) };
  }
  const answers = keptAnswers(deps.store);
  // A client that sends a blocking query has sent the same query before.
  const asked = { ...keptRead(deps, origin, read, keeping), comesAgain: true };
  await blockingQuery<unknown>(deps, wait, (reader) => {
    const kept = answers.find(asked.question);
    if (kept !== undefined && kept.index > options.MinQueryIndex) return kept;
    // Only a read can register what to watch.
    const found = read(reader);
    return found.index > options.MinQueryIndex ? answers.read(asked) : found;
  });
  return answers.find<T>(asked.question) ?? answers.read(asked);
}

function keptRead<T extends object>(
  deps: ReadDeps,
  origin: RpcOrigin,
  read: Read<T>,
  { question, bytesOf }: Keeping<T>,
): KeptRead<T | Steps<T>, T> {
  const finish = (found: T | Steps<T>) => finished(found, deps, origin);
  return { question, read, finish, bytesOf, comesAgain: false };
}

/** The steps stop when all clients that wait for their result have disconnected. */
function finished<T extends object>(
  found: T | Steps<T>,
  { clock }: ReadDeps,
  origin: RpcOrigin,
): T | Promise<T> {
  return isSteps(found) ? runSharedSteps(found, clock, origin) : found;
}

function waitOf(
  deps: ReadDeps,
  { MinQueryIndex: minQueryIndex, MaxQueryTime, AllowStale }: QueryOptions,
  { signal, remote }: RpcOrigin,
): BlockingOptions {
  // A caller on this server has no other server to turn to.
  const earlyEnds = AllowStale && remote !== null ? findStaleWaits(deps) : undefined;
  return { minQueryIndex, maxQueryTimeMs: MaxQueryTime / NS_PER_MS, signal, earlyEnds };
}

/** The same steps, with `make` applied to their result. */
export function* withSteps<T, Made>(steps: Steps<T>, make: (result: T) => Made): Steps<Made> {
  return make(yield* steps);
}

function isSteps<T extends object>(found: T | Steps<T>): found is Steps<T> {
  return Symbol.iterator in found;
}

type Consistency = Pick<QueryOptions, 'RequireConsistent' | 'AllowStale'>;

/** Resolves when the store can be read with the requested consistency. */
export async function readable(deps: ReadDeps, wanted: Consistency): Promise<void> {
  await untilReadable(deps, wanted);
}

/** The same; `null` if the store can be read at once, which is nearly always the case. */
export function untilReadable(deps: ReadDeps, wanted: Consistency): Promise<void> | null {
  const pending = awaitConsistency(deps, wanted);
  return pending && findFairQueue(deps.clock).resumeAfter(pending);
}

function awaitConsistency(
  deps: ReadDeps,
  { RequireConsistent, AllowStale }: Consistency,
): Promise<void> | null {
  const { consensus } = deps;
  if (RequireConsistent) return consistent(deps);
  if (AllowStale) return consensus.restored() ? null : restored(deps);
  return consensus.holdsLease() || !consensus.view().leading ? null : leadingCurrent(deps);
}

export function queryMeta(deps: ReadDeps, index: number): QueryMeta {
  const view = deps.consensus.view();
  return {
    Index: index,
    LastContact: view.leading ? 0 : Math.round((view.lastContactMs ?? 0) * NS_PER_MS),
    KnownLeader: view.leading || view.leaderAddress !== null,
    ConsistencyLevel: '',
    NotModified: false,
  };
}

/**
 * Waits until this server can answer a consistent read; rejects if it is not the leader. The wait
 * is limited, because heartbeats may be answered while nothing can be committed.
 */
async function consistent(deps: ReadDeps): Promise<void> {
  const { clock, consensus, random } = deps;
  const giveUpAt = clock.monotonic() + READY_TIMEOUT_MS;
  await verifiedTogether(deps);
  while (!consensus.view().readyForConsistentReads) {
    if (clock.monotonic() >= giveUpAt) throw new RpcError(NOT_READY);
    await pause(clock, random.float() * READY_POLL_MS);
  }
}

/** By server: thousands of agents may return to it while it starts. */
const RESTORED_WAITS = new WeakMap<ConsensusAccess, () => Promise<boolean>>();

/** A new process first loads its state from disk; until then an empty store means nothing. */
async function restored({ clock, consensus }: ReadDeps): Promise<void> {
  const wait =
    RESTORED_WAITS.get(consensus) ??
    sharedWait(clock, () => consensus.restored(), READY_TIMEOUT_MS);
  RESTORED_WAITS.set(consensus, wait);
  if (!(await wait())) throw new RpcError(NOT_RESTORED);
}

/**
 * Resolves when this server is the leader and its store contains all acknowledged writes. Must be
 * awaited before the content of the store decides whether a write is accepted. A leader that was
 * paused or partitioned may have missed writes, and a new one has not applied all entries yet; both
 * must first confirm their leadership with the other servers.
 */
export async function leadingCurrent(deps: ReadDeps): Promise<void> {
  if (!deps.consensus.holdsLease()) await findFairQueue(deps.clock).resumeAfter(verified(deps));
}

function verified({ clock, consensus }: ReadDeps): Promise<void> {
  return new Promise((resolve, reject) => {
    const late = clock.setTimeout(() => reject(new RpcError(NOT_READY)), READY_TIMEOUT_MS);
    const settled = (): void => clock.clearTimeout(late);
    consensus.verifyLeader().finally(settled).then(resolve, reject);
  });
}

/** The verification of leadership that the reads of this turn share, by server. */
const NEXT_VERIFICATIONS = new WeakMap<ConsensusAccess, Promise<void>>();

/**
 * Verifies leadership once for all reads of one turn of the event loop. The verification begins
 * after the turn, and so after each of these reads has arrived.
 */
function verifiedTogether(deps: ReadDeps): Promise<void> {
  const { clock, consensus } = deps;
  const shared = NEXT_VERIFICATIONS.get(consensus);
  if (shared !== undefined) return shared;
  const next = new Promise<void>((resolve) => {
    clock.setTimeout(() => {
      NEXT_VERIFICATIONS.delete(consensus);
      resolve(verified(deps));
    }, 0);
  });
  NEXT_VERIFICATIONS.set(consensus, next);
  return next;
}
