/**
 * The agent's cache, for reads with `?cached`. The first read waits for the response; then a
 * blocking query keeps the entry fresh for as long as it is read from time to time.
 */

import { isRefusal } from '../../acl/errors.ts';
import { textOf } from '../../base/errors/text.ts';
import { isMemoizing, startMemoizing } from '../../base/memoize.ts';
import { ObjectNumbers } from '../../base/object-numbers.ts';
import { FetchLimit, type FetchTurn } from '../../rpc/fetch-limit.ts';
import { cacheBytesMax } from '../../world/cache-limits.ts';
import { followQuery } from '../../world/follow-query.ts';
import type { Clock } from '../../world/world.ts';
import type { CacheOptions } from './options.ts';
import { estimateReplyBytes } from './reply-size.ts';

/** Cached entries. When the cache is full, further responses are fetched but not cached. */
export const CACHE_ENTRIES_MAX = 1024;
/** The same for certificates: without an entry, each read creates a key and no read blocks. */
export const CERTIFICATE_ENTRIES_MAX = 16_384;
/**
 * An entry keeps its request, whose filter may take 50 times its length. Keys above the usual length
 * share a limit.
 */
const USUAL_KEY_LENGTH_MAX = 768;
const LONG_KEYS_LENGTH_MAX = 256 * 1024;
/** Answers above the usual size have a room of their own, so that they cannot crowd out the others. */
const USUAL_ANSWER_BYTES_MAX = 32 * 1024;
/** Their JSON is kept too, but only while they take less than this part of that room. */
const ROOM_FOR_JSON = 1 / 2;
/** What an entry and its refresh take, without key and answer. */
const ENTRY_BYTES = 4 * 1024;
/** Other answers leave certificates the rest of the room for answers of the usual size. */
const ROOM_BESIDE_CERTIFICATES = 3 / 4;
/** A full cache is searched for old entries at most this often. */
const SWEEP_MS = 1000;
/** An entry that was not read for this long is evicted, and its refresh stops. */
const CACHE_IDLE_MS = 10 * 60_000;
/** Pause after a failed refresh; it doubles each time, up to the maximum. */
const RETRY_MIN_MS = 1000;
const RETRY_MAX_MS = 60_000;
/** Age at which an entry that is not refreshed is fetched again. */
const UNREFRESHED_MAX_AGE_MS = 15_000;

/** Why an entry has ended whose token the servers have refused. */
const REFUSED = new Error('the token was refused');
/** Why an entry has ended, or has never been cached, for which there is no room. */
const NO_ROOM = new Error('the cache has no room for the answer');

export interface Fetched<T> {
  readonly value: T;
  /** Index for the next blocking query; 0 when the response has none. */
  readonly index: number;
}

/**
 * Fetches a response with an index above `minIndex`; with 0 it does not block. Without `waitMs` it
 * waits as long as it may.
 */
export type Fetch<T> = (
  minIndex: number,
  signal: AbortSignal,
  waitMs?: number,
) => Promise<Fetched<T>>;

export interface CacheRequest {
  /** Identifies the request: it must include everything that changes the response. */
  readonly key: string;
  readonly options: CacheOptions;
  /** The rights of the request's token. An entry that was fetched with others is fetched again. */
  readonly rights?: object;
  /** Wait for an answer above this index; 0 = any. */
  readonly minIndex: number;
  /** How long to wait for it, milliseconds. */
  readonly timeoutMs: number;
  /** Whether a blocking query keeps the entry fresh. */
  readonly refresh: 'blocking' | 'none';
  /** The answer is cached while the cache has fewer entries than this. Absent: `CACHE_ENTRIES_MAX`. */
  readonly entriesMax?: number;
  readonly signal: AbortSignal;
}

export interface Cached<T> extends Fetched<T> {
  readonly hit: boolean;
  /** Whole seconds since the answer was known to be current. */
  readonly ageSeconds: number;
}

interface Entry {
  latest: Fetched<unknown>;
  /** By `numberOfRights`. */
  rights: number;
  /** What it takes of the room for answers of the usual size. */
  bytes: number;
  fetchedAt: number;
  usedAt: number;
  /** When the entry was last current, while refreshes fail; else `null`. */
  failingSince: number | null;
  /** Stops the current refresh. */
  stop: AbortController;
  readonly waiters: Set<() => void>;
  readonly turn: FetchTurn;
}

const RIGHTS = new ObjectNumbers();

/** An entry does not keep the rights themselves, which may be large. */
function numberOfRights({ rights }: CacheRequest): number {
  return rights === undefined ? 0 : RIGHTS.of(rights);
}

/** Unlike a `Cache`, it evicts nothing for a new entry: requests wait for the entries that it has. */
export class AgentCache {
  readonly #clock: Clock;
  readonly #limit: FetchLimit;
  readonly #entries = new Map<string, Entry>();
  /** The first fetch of each entry, for which other requests with its key wait too. */
  readonly #fetching = new Map<string, Promise<Entry>>();
  /** May still have keys whose entries have ended. */
  readonly #longKeys = new Set<string>();
  /** The sizes of the large answers, by their keys. */
  readonly #largeAnswers = new Map<string, number>();
  readonly #largeBytesMax: number;
  readonly #usualBytesMax = cacheBytesMax('agentAnswers');
  #usualBytes = 0;
  #sweptAt = Number.NEGATIVE_INFINITY;

  /** `limit` applies to each entry. */
  constructor(
    clock: Clock,
    limit = new FetchLimit(clock, null),
    largeBytesMax = cacheBytesMax('largeAgentAnswers'),
  ) {
    this.#largeBytesMax = largeBytesMax;
    this.#clock = clock;
    this.#limit = limit;
  }

  /** Rejects with the error of the first fetch. */
  async get<T>(request: CacheRequest, fetch: Fetch<T>): Promise<Cached<T>> {
    const known = this.#entries.get(request.key);
    const hit =
      known !== undefined &&
      known.rights === numberOfRights(request) &&
      !this.#tooOld(known, request);
    const entry = hit ? known : await this.#fetchOnce(request, fetch);
    entry.usedAt = this.#clock.monotonic();
    const waits = this.#hasNews(entry, request) && entry.latest.index <= request.minIndex;
    if (waits) await this.#waitForChange(entry, request);
    if (entry.stop.signal.reason === NO_ROOM) return this.#getUncached(entry, request, fetch);
    // The token of the refresh was refused. This request may have another one.
    if (waits && entry.stop.signal.reason === REFUSED)
      return this.get({ ...request, minIndex: 0 }, fetch);
    return this.#answer<T>(entry, hit && !waits ? 'hit' : 'miss');
  }

  /** Stops all refreshes and clears the cache. */
  close(): void {
    for (const entry of this.#entries.values()) entry.stop.abort(new Error('cache closed'));
    this.#entries.clear();
    this.#usualBytes = 0;
  }

  /** Waits at the servers instead. Otherwise a client would fetch its answer in a busy loop. */
  async #getUncached<T>(entry: Entry, request: CacheRequest, fetch: Fetch<T>): Promise<Cached<T>> {
    const { minIndex, refresh, signal, timeoutMs } = request;
    const current = this.#answer<T>(entry, 'miss');
    if (refresh === 'none' || minIndex === 0 || current.index > minIndex) return current;
    try {
      return { ...current, ...(await fetch(minIndex, signal, timeoutMs)) };
    } catch (error) {
      if (signal.aborted) return current;
      throw error;
    }
  }

  /** Whether a change can be expected: an entry that is not refreshed never changes. */
  #hasNews(entry: Entry, { key, minIndex, refresh }: CacheRequest): boolean {
    return minIndex > 0 && refresh === 'blocking' && this.#entries.get(key) === entry;
  }

  #tooOld(entry: Entry, { options, refresh }: CacheRequest): boolean {
    const ageMs = this.#ageMs(entry);
    if (refresh === 'none' && ageMs > UNREFRESHED_MAX_AGE_MS) return true;
    if (options.maxAgeMs !== null && ageMs > options.maxAgeMs) return true;
    return options.mustRevalidate && options.maxAgeMs === 0;
  }

  #ageMs(entry: Entry): number {
    return this.#clock.monotonic() - (entry.failingSince ?? entry.fetchedAt);
  }

  #answer<T>(entry: Entry, kind: 'hit' | 'miss'): Cached<T> {
    const refreshed = entry.failingSince === null && !entry.stop.signal.aborted;
    return {
      ...(entry.latest as Fetched<T>),
      hit: kind === 'hit',
      ageSeconds: refreshed ? 0 : Math.trunc(this.#ageMs(entry) / 1000),
    };
  }

  #fetchOnce<T>(request: CacheRequest, fetch: Fetch<T>): Promise<Entry> {
    const under = this.#fetching.get(request.key);
    if (under !== undefined) return under;
    const started = this.#fetchFirst(request, fetch).finally(() =>
      this.#fetching.delete(request.key),
    );
    this.#fetching.set(request.key, started);
    return started;
  }

  async #fetchFirst<T>(request: CacheRequest, fetch: Fetch<T>): Promise<Entry> {
    const stop = new AbortController();
    const turn = this.#entries.get(request.key)?.turn ?? this.#limit.turns();
    const wait = turn();
    if (wait !== undefined) await wait;
    const latest = await fetch(0, stop.signal);
    const now = this.#clock.monotonic();
    const known = this.#entries.get(request.key);
    if (known !== undefined) {
      // The entry object is kept: other requests may wait for a change of it.
      known.stop.abort(new Error('fetched again'));
      known.stop = stop;
      known.rights = numberOfRights(request);
      this.#renew(known, latest);
    }
    const entry: Entry = known ?? {
      latest,
      rights: numberOfRights(request),
      bytes: 0,
      fetchedAt: now,
      usedAt: now,
      failingSince: null,
      stop,
      waiters: new Set(),
      turn,
    };
    if (known === undefined && !(this.#hasRoom(request) && this.#admitsKey(request.key))) {
      stop.abort(NO_ROOM);
      return entry;
    }
    this.#entries.set(request.key, entry);
    if (!this.#keepIfFitting(request.key, entry)) return entry;
    if (request.refresh === 'blocking') void this.#keepFresh(request.key, entry, fetch);
    else stop.abort(new Error('not refreshed'));
    return entry;
  }

  /** Whether a new entry fits. A full cache first evicts old entries that are not refreshed. */
  #hasRoom({ entriesMax = CACHE_ENTRIES_MAX }: CacheRequest): boolean {
    const share = entriesMax > CACHE_ENTRIES_MAX ? 1 : ROOM_BESIDE_CERTIFICATES;
    const fits = () =>
      this.#entries.size < entriesMax && this.#usualBytes < share * this.#usualBytesMax;
    if (fits()) return true;
    this.#evictOutdated();
    return fits();
  }

  /** Counts the latest answer of an entry. If there is no room for it, the entry ends. */
  #keepIfFitting(key: string, entry: Entry): boolean {
    this.#largeAnswers.delete(key);
    const ownBytes = estimateReplyBytes(entry.latest.value);
    const isUsual = ownBytes <= USUAL_ANSWER_BYTES_MAX;
    const bytes = ENTRY_BYTES + 2 * key.length + (isUsual ? ownBytes : 0);
    this.#usualBytes += bytes - entry.bytes;
    entry.bytes = bytes;
    if (this.#usualBytes > this.#usualBytesMax) {
      this.#end(key, entry, NO_ROOM);
      return false;
    }
    if (isUsual) return true;
    this.#largeAnswers.set(key, ownBytes);
    this.#evictOutdated();
    if (this.#countLargeBytes() > this.#largeBytesMax) {
      this.#end(key, entry, NO_ROOM);
      return false;
    }
    this.#shareJson(key, entry.latest);
    return true;
  }

  #countLargeBytes(): number {
    let allBytes = 0;
    for (const [key, bytes] of this.#largeAnswers) {
      if (this.#entries.has(key)) allBytes += bytes;
      else this.#largeAnswers.delete(key);
    }
    return allBytes;
  }

  /** A change may wake hundreds of readers. If each made its own JSON, they would use up the memory for requests. */
  #shareJson(key: string, latest: Fetched<unknown>): void {
    const grow = (bytes: number): boolean => {
      if (this.#entries.get(key)?.latest !== latest) return false;
      if (this.#countLargeBytes() + bytes > this.#largeBytesMax * ROOM_FOR_JSON) return false;
      this.#largeAnswers.set(key, (this.#largeAnswers.get(key) ?? 0) + bytes);
      return true;
    };
    for (const part of Object.values(latest.value ?? {})) {
      // On a server, a list may count toward the cache of its reads already.
      if (!isMemoizing(part)) startMemoizing(part, grow);
    }
  }

  #remove(key: string): void {
    const entry = this.#entries.get(key);
    if (entry === undefined) return;
    this.#entries.delete(key);
    this.#usualBytes -= entry.bytes;
    entry.bytes = 0;
  }

  #end(key: string, entry: Entry, reason: Error): void {
    this.#remove(key);
    entry.stop.abort(reason);
    for (const wake of [...entry.waiters]) wake();
  }

  #evictOutdated(): void {
    const now = this.#clock.monotonic();
    if (now - this.#sweptAt < SWEEP_MS) return;
    this.#sweptAt = now;
    for (const [key, entry] of this.#entries) {
      const refreshed = !entry.stop.signal.aborted;
      if (!refreshed && this.#ageMs(entry) > UNREFRESHED_MAX_AGE_MS) this.#remove(key);
    }
  }

  #admitsKey(key: string): boolean {
    if (key.length <= USUAL_KEY_LENGTH_MAX) return true;
    let length = key.length;
    for (const other of this.#longKeys) {
      if (this.#entries.has(other)) length += other.length;
      else this.#longKeys.delete(other);
    }
    if (length > LONG_KEYS_LENGTH_MAX) return false;
    this.#longKeys.add(key);
    return true;
  }

  #keepFresh<T>(key: string, entry: Entry, fetch: Fetch<T>): Promise<void> {
    const { stop } = entry;
    return followQuery<number>(this.#clock, stop.signal, {
      retryMs: [RETRY_MIN_MS, RETRY_MAX_MS],
      ask: async () => {
        if (this.#clock.monotonic() - entry.usedAt >= CACHE_IDLE_MS) {
          this.#remove(key);
          stop.abort(new Error('not read any more'));
        }
        const wait = entry.turn();
        if (wait !== undefined) await wait;
        stop.signal.throwIfAborted();
        const fetched = await fetch(Math.max(entry.latest.index, 1), stop.signal);
        if (!stop.signal.aborted) {
          this.#renew(entry, fetched);
          this.#keepIfFitting(key, entry);
        }
        return fetched.index;
      },
      // Readers see the failure by the age of the entry; no request waits for this error.
      failed: (error) => {
        entry.failingSince ??= entry.fetchedAt;
        if (isRefusal(textOf(error))) this.#end(key, entry, REFUSED);
      },
    });
  }

  #renew(entry: Entry, fetched: Fetched<unknown>): void {
    const changed = fetched.index !== entry.latest.index;
    entry.latest = fetched;
    entry.fetchedAt = this.#clock.monotonic();
    entry.failingSince = null;
    if (!changed) return;
    for (const wake of [...entry.waiters]) wake();
  }

  #waitForChange(entry: Entry, { timeoutMs, signal, minIndex }: CacheRequest): Promise<void> {
    const indexBefore = entry.latest.index;
    return new Promise((resolve) => {
      const end = (): void => {
        this.#clock.clearTimeout(timer);
        signal.removeEventListener('abort', end);
        entry.waiters.delete(wake);
        resolve();
      };
      const wake = (): void => {
        const { index } = entry.latest;
        // A lower index means that the store was restored, which is a change too.
        if (index > minIndex || index < indexBefore || entry.stop.signal.aborted) end();
      };
      const timer = this.#clock.setTimeout(end, timeoutMs);
      signal.addEventListener('abort', end, { once: true });
      entry.waiters.add(wake);
      if (signal.aborted) end();
    });
  }
}
