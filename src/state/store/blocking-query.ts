/**
 * Blocking queries (Consul's long polling): a read returns once its index is above the one that the
 * client sent, or when time is over. The wait is 5 min by default and 10 min at most, plus a random
 * part of up to 1/16.
 */

import { findFairQueue } from '../../world/queue/fair-queue.ts';
import type { Clock, Random } from '../../world/world.ts';
import type { StoreSource } from './store.ts';
import { type StoreReader, WatchingReader } from './view.ts';
import { wakeQueue } from './wake-turns.ts';
import { WatchSet } from './watch.ts';

/** How long a query blocks if the client sets no time. */
export const QUERY_TIME_DEFAULT_MS = 300_000;
/** How long a query blocks at most; longer times are reduced to this. */
const QUERY_TIME_MAX_MS = 600_000;
/** A random part of up to 1/16 of a query's time is added to it. */
const QUERY_JITTER_FRACTION = 16;
/**
 * The random part is a multiple of this. Node keeps a list of timers for each length, and thousands
 * of different lengths would make it slower to end a query.
 */
const JITTER_STEP_MS = 100;

/** What was read, and the index to send with the next blocking query for it. */
export interface Indexed<T> {
  readonly index: number;
  readonly result: T;
}

/** A read: a pure, synchronous function of one version of the store. */
export type StoreQuery<T> = (reader: StoreReader) => Indexed<T>;

export interface BlockingOptions {
  /** 0 returns at once. */
  readonly minQueryIndex: number;
  /** Milliseconds; 0 or less means the default. */
  readonly maxQueryTimeMs: number;
  /** Ends the wait: the promise is rejected with the signal's reason. */
  readonly signal: AbortSignal;
  readonly earlyEnds?: EarlyEnds | undefined;
}

/** Holds a function for each waiting query, which ends that query as if its time were over. */
export interface EarlyEnds {
  add(end: () => void): void;
  delete(end: () => void): void;
}

/** `default_query_time` and `max_query_time`. */
export interface QueryTimes {
  readonly defaultMs: number;
  readonly maxMs: number;
}

export interface BlockingDeps {
  readonly store: StoreSource;
  /** Absent: Consul's defaults. */
  readonly queryTimes?: QueryTimes;
  readonly clock: Clock;
  readonly random: Random;
}

/** Runs a query without waiting. Reports an index of 0 as 1, so that a client can wait on it. */
export function query<T>(reader: StoreReader, read: StoreQuery<T>): Indexed<T> {
  const { index, result } = read(reader);
  return { index: Math.max(index, 1), result };
}

/**
 * Runs a query. If its index is not above `minQueryIndex`, waits until something that it read has
 * changed, and runs it again. Returns the current result when time is over or the store was
 * replaced. Rejects when aborted, when too many queries wait (`RangeError`), and with any error of
 * `read`.
 */
export async function blockingQuery<T>(
  deps: BlockingDeps,
  options: BlockingOptions,
  read: StoreQuery<T>,
): Promise<Indexed<T>> {
  const { store } = deps;
  options.signal.throwIfAborted();
  if (options.minQueryIndex <= 0) return query(store.view(), read);
  const { restores } = store.view();
  const deadline = new Deadline(deps, options);
  const turns = findFairQueue(deps.clock);
  const job = turns.current;
  try {
    for (;;) {
      const found = newsOrWatches(store, options, read);
      if (!(found instanceof WatchSet)) return found;
      await deadline.wait((wake) => watchInTurn(deps, found, wake));
      // A query that was woken has its turn already. Many may also reach their deadline together.
      const turn = turns.awaitTurn(job);
      if (turn !== undefined) await turn;
      if (deadline.passed || store.view().restores !== restores) return query(store.view(), read);
    }
  } finally {
    deadline.clear();
  }
}

/**
 * A function of its own, because a waiting function keeps all its variables: with the view or the
 * result among them, each query would keep the rows that were replaced since it began.
 */
function newsOrWatches<T>(
  store: StoreSource,
  { minQueryIndex }: BlockingOptions,
  read: StoreQuery<T>,
): Indexed<T> | WatchSet {
  const watches = new WatchSet();
  const current = query(new WatchingReader(store.view(), watches), read);
  return current.index > minQueryIndex ? current : watches;
}

/** Returns the function that ends the watch, and leaves the queue. */
function watchInTurn({ store, clock }: BlockingDeps, watches: WatchSet, wake: () => void) {
  const queue = wakeQueue(clock);
  const job = findFairQueue(clock).current;
  const unwatch = store.watch(
    watches,
    () => queue.inTurn(wake, job),
    () => queue.rationed(wake, job),
  );
  return (): void => {
    unwatch();
    queue.cancel(wake);
  };
}

/** Ends a query's wait at its timeout or when it is aborted, whichever comes first. */
class Deadline {
  passed = false;
  #interrupt: ((error?: Error) => void) | null = null;
  #aborted: Error | null = null;
  readonly #clear: () => void;

  constructor(deps: BlockingDeps, options: BlockingOptions) {
    const pass = (): void => {
      this.passed = true;
      this.#interrupt?.();
    };
    const timer = deps.clock.setTimeout(pass, queryTimeMs(options.maxQueryTimeMs, deps));
    options.earlyEnds?.add(pass);
    const abort = (): void => {
      this.#aborted = abortError(options.signal);
      this.#interrupt?.(this.#aborted);
    };
    options.signal.addEventListener('abort', abort, { once: true });
    this.#clear = () => {
      deps.clock.clearTimeout(timer);
      options.earlyEnds?.delete(pass);
      options.signal.removeEventListener('abort', abort);
    };
  }

  clear(): void {
    this.#clear();
  }

  async wait(watch: (wake: () => void) => () => void): Promise<void> {
    if (this.#aborted !== null) throw this.#aborted;
    let unwatch = (): void => {};
    try {
      await new Promise<void>((resolve, reject) => {
        this.#interrupt = (error) => (error === undefined ? resolve() : reject(error));
        unwatch = watch(resolve);
      });
    } finally {
      this.#interrupt = null;
      unwatch();
    }
  }
}

const QUERY_TIMES: QueryTimes = { defaultMs: QUERY_TIME_DEFAULT_MS, maxMs: QUERY_TIME_MAX_MS };

/** How long a query waits: the requested time, within limits, plus a random part. */
export function queryTimeMs(
  desiredMs: number,
  { queryTimes = QUERY_TIMES, random }: Pick<BlockingDeps, 'queryTimes' | 'random'>,
): number {
  const timeMs = Math.min(desiredMs <= 0 ? queryTimes.defaultMs : desiredMs, queryTimes.maxMs);
  const steps = Math.floor((random.float() * timeMs) / QUERY_JITTER_FRACTION / JITTER_STEP_MS);
  return timeMs + steps * JITTER_STEP_MS;
}

function abortError(signal: AbortSignal): Error {
  const { reason } = signal;
  return reason instanceof Error ? reason : new Error('blocking query aborted', { cause: reason });
}
