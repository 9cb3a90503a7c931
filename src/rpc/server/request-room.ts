/**
 * The memory that the streams, requests and gRPC calls of the server port may take together. A blocking query
 * holds its part for minutes, and any client of any agent can send one. So when the room is full, queries
 * without a token are ended for requests that have one, and large queries for smaller requests.
 */

import { heapBytesMax } from '../../world/heap.ts';
import { SERVER_RATE_EXCEEDED } from '../errors.ts';

/** The open requests of the HTTP API may take as much again. */
const PART_OF_HEAP = 1 / 4;
const SMALL_BYTES_MAX = 16 * 1024;
/** What a request takes besides its fields while it waits. Measured with blocking queries. */
const REQUEST_BYTES = 8 * 1024;
/** A blocking query also keeps its filter, and the keys that it watches. */
const LONG_QUERY = { lengthMin: 1_024, bytesEach: 48 };
/** A yamux stream with its conversation. */
export const STREAM_BYTES = 2 * 1024;
/** As many as a client keeps open while it has no calls. */
const USUAL_STREAMS_MAX = 64;

/**
 * By what part each use may exceed the limit. Calls that wait for a change thus leave room for a
 * stream, and the streams of a few sessions leave room for the short calls of all others.
 */
const EXCESS = { lasting: 0, stream: 1 / 8, short: 1 / 4 } as const;

/** Agents, also Consul's, repeat a call at another server if its error has this beginning. */
export const NO_ROOM = `${SERVER_RATE_EXCEEDED}: the open requests of this server have reached their memory limit, which a larger heap (--max-old-space-size) raises`;

/** Sizes have the ranks below this one, which is added for a request without a valid token. */
const ANONYMOUS_RANK = 32;

export interface RoomRequest {
  readonly decodedBytes: number;
  /** The encoded length of a blocking query; 0 for other requests. */
  readonly queryLength: number;
  readonly hasToken: boolean;
  /** Ends the blocking query, because its room has gone to another request. */
  readonly evict: () => void;
}

/** What one request holds. Only the room changes it. */
export interface RoomShare {
  bytes: number;
  /** A blocking query gives way to all requests of a lower rank. */
  readonly rank: number;
  readonly evict: () => void;
}

export class RequestRoom {
  readonly #bytesMax: number;
  #left: number;
  /** The blocking queries that may have to give way, by rank; in each set the oldest is first. */
  readonly #evictable = new Map<number, Set<RoomShare>>();
  #evictableBytes = 0;

  constructor(bytesMax = Math.floor(heapBytesMax() * PART_OF_HEAP)) {
    this.#bytesMax = bytesMax;
    this.#left = bytesMax;
  }

  /** The most that the next request may take. */
  get bytes(): number {
    return Math.max(this.#left + this.#evictableBytes, SMALL_BYTES_MAX);
  }

  /** Returns the share for `release`, or `null` if there is no room. */
  take({ decodedBytes, queryLength, hasToken, evict }: RoomRequest): RoomShare | null {
    const { lengthMin, bytesEach } = LONG_QUERY;
    const own = decodedBytes + Math.max(queryLength - lengthMin, 0) * bytesEach;
    const use = queryLength === 0 && own <= SMALL_BYTES_MAX ? 'short' : 'lasting';
    const sizeRank = queryLength > 0 && own > SMALL_BYTES_MAX ? Math.floor(Math.log2(own)) : 0;
    const rank = sizeRank + (hasToken ? 0 : ANONYMOUS_RANK);
    const share = { bytes: own + REQUEST_BYTES, rank, evict };
    if (!this.#take(share.bytes, use, rank)) return null;
    if (queryLength > 0 && rank > 0) {
      this.#evictable.set(rank, (this.#evictable.get(rank) ?? new Set<RoomShare>()).add(share));
      this.#evictableBytes += share.bytes;
    }
    return share;
  }

  /** Does nothing for a share that was evicted. */
  release(share: RoomShare): void {
    const sameRank = this.#evictable.get(share.rank);
    if (sameRank?.delete(share)) this.#evictableBytes -= share.bytes;
    if (sameRank?.size === 0) this.#evictable.delete(share.rank);
    this.free(share.bytes);
    share.bytes = 0;
  }

  /** Takes `STREAM_BYTES` for a session that has `open` streams already. */
  takeStream(open: number): boolean {
    return this.#take(STREAM_BYTES, open < USUAL_STREAMS_MAX ? 'short' : 'stream');
  }

  /** For a gRPC call. Nearly all are subscriptions. */
  takeLasting(bytes: number): boolean {
    return this.#take(bytes, 'lasting');
  }

  free(bytes: number): void {
    this.#left += bytes;
  }

  #take(bytes: number, use: keyof typeof EXCESS, rank = ANONYMOUS_RANK): boolean {
    while (bytes > this.#left + this.#bytesMax * EXCESS[use]) {
      const highest = Math.max(...this.#evictable.keys());
      const [oldest] = this.#evictable.get(highest) ?? [];
      if (oldest === undefined || highest <= rank) return false;
      this.release(oldest);
      oldest.evict();
    }
    this.#left -= bytes;
    return true;
  }
}
