/**
 * The memory that the streams, requests and gRPC calls of the server port may take together. A blocking query
 * or a subscription holds its part for minutes, and any client of any agent can send one. So when the room is
 * full, those without a token are ended for requests that have one, and large ones for smaller requests.
 * Among small blocking queries with a token, the token that holds the most gives way to the others.
 */

import { FairShare } from '../../base/fair-share.ts';
import type { CallerKind, CallRoom } from '../../wire/grpc/budget.ts';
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
/** What has not shown its token yet may have a valid one, so its equals without a token give way to it. */
const UNCHECKED_LEAD = 1;

export interface RoomRequest {
  readonly decodedBytes: number;
  /** The encoded length of a blocking query; 0 for other requests. */
  readonly queryLength: number;
  /** The request's token, or '' without ACLs; `undefined` if it has no valid one. */
  readonly caller: string | undefined;
  /** Ends the blocking query, because its room has gone to another request. */
  readonly evict: () => void;
}

/** What one request holds. Only the room changes it. */
export interface RoomShare {
  bytes: number;
  /** A blocking query gives way to all requests of a lower rank. */
  readonly rank: number;
  /** Set for a small blocking query with a token. */
  readonly owner?: string | undefined;
  readonly evict: () => void;
}

export class RequestRoom implements CallRoom {
  readonly #bytesMax: number;
  #left: number;
  /** The blocking queries and gRPC calls that may have to give way, by rank; in each set the oldest is first. */
  readonly #evictable = new Map<number, Set<RoomShare>>();
  #evictableBytes = 0;
  readonly #smallQueries = new FairShare<RoomShare>();

  constructor(bytesMax = Math.floor(heapBytesMax() * PART_OF_HEAP)) {
    this.#bytesMax = bytesMax;
    this.#left = bytesMax;
  }

  /** The most that the next request may take. */
  get bytes(): number {
    return Math.max(this.#left + this.#evictableBytes, SMALL_BYTES_MAX);
  }

  /** Returns the share for `release`, or `null` if there is no room. */
  take({ decodedBytes, queryLength, caller, evict }: RoomRequest): RoomShare | null {
    const { lengthMin, bytesEach } = LONG_QUERY;
    const own = decodedBytes + Math.max(queryLength - lengthMin, 0) * bytesEach;
    const use = queryLength === 0 && own <= SMALL_BYTES_MAX ? 'short' : 'lasting';
    const rank = computeRank(queryLength > 0 ? own : 0, caller !== undefined);
    const owner = queryLength > 0 && rank === 0 ? caller : undefined;
    const share = { bytes: own + REQUEST_BYTES, rank, owner, evict };
    if (!this.#take(share.bytes, use, rank, rank === 0 ? caller : undefined)) return null;
    if (owner !== undefined) this.#smallQueries.add(owner, share, share.bytes);
    else if (queryLength > 0) this.#noteEvictable(share);
    return share;
  }

  /** Does nothing for a share that was evicted. */
  release(share: RoomShare): void {
    const sameRank = this.#evictable.get(share.rank);
    if (sameRank?.delete(share)) this.#evictableBytes -= share.bytes;
    if (sameRank?.size === 0) this.#evictable.delete(share.rank);
    if (share.owner !== undefined) this.#smallQueries.remove(share.owner, share);
    this.free(share.bytes);
    share.bytes = 0;
  }

  /** Takes `STREAM_BYTES` for a session that has `open` streams already. */
  takeStream(open: number): boolean {
    const use = open < USUAL_STREAMS_MAX ? 'short' : 'stream';
    return this.#take(STREAM_BYTES, use, ANONYMOUS_RANK - UNCHECKED_LEAD);
  }

  /** Nearly all gRPC calls are subscriptions. Until its token is read, a call is like a new stream. */
  takeCall(bytes: number, caller: CallerKind, evict: () => void): (() => void) | null {
    const rank = computeRank(bytes, caller === 'known');
    const fits =
      caller === 'unchecked'
        ? this.#take(bytes, 'stream', rank - UNCHECKED_LEAD)
        : this.#take(bytes, 'lasting', rank);
    if (!fits) return null;
    const share = { bytes, rank, evict };
    this.#noteEvictable(share);
    return () => this.release(share);
  }

  free(bytes: number): void {
    this.#left += bytes;
  }

  #noteEvictable(share: RoomShare): void {
    const { rank, bytes } = share;
    if (rank === 0) return;
    this.#evictable.set(rank, (this.#evictable.get(rank) ?? new Set<RoomShare>()).add(share));
    this.#evictableBytes += bytes;
  }

  #take(bytes: number, use: keyof typeof EXCESS, rank: number, caller?: string): boolean {
    while (bytes > this.#left + this.#bytesMax * EXCESS[use]) {
      const highest = Math.max(...this.#evictable.keys());
      const [oldest = this.#findGreedy(caller, bytes)] =
        highest > rank ? (this.#evictable.get(highest) ?? []) : [];
      if (oldest === undefined) return false;
      this.release(oldest);
      oldest.evict();
    }
    this.#left -= bytes;
    return true;
  }

  /** The oldest small query of a token that holds more than `caller` would with `bytes`. */
  #findGreedy(caller: string | undefined, bytes: number): RoomShare | undefined {
    if (caller === undefined) return undefined;
    return this.#smallQueries.findYielding(this.#smallQueries.sizeOf(caller) + bytes)?.[1];
  }
}

function computeRank(lastingBytes: number, hasToken: boolean): number {
  const sizeRank = lastingBytes > SMALL_BYTES_MAX ? Math.floor(Math.log2(lastingBytes)) : 0;
  return sizeRank + (hasToken ? 0 : ANONYMOUS_RANK);
}
