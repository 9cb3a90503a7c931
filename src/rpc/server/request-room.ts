/** The memory that the streams, requests and gRPC calls of the server port may take together. */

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

export class RequestRoom {
  readonly #bytesMax: number;
  #left: number;

  constructor(bytesMax = Math.floor(heapBytesMax() * PART_OF_HEAP)) {
    this.#bytesMax = bytesMax;
    this.#left = bytesMax;
  }

  /** The most that the next request may take. */
  get bytes(): number {
    return Math.max(this.#left, SMALL_BYTES_MAX);
  }

  /**
   * Returns the amount for `free`, or `null` if there is no room. `queryLength` is 0 unless the
   * request is a blocking query.
   */
  take(decodedBytes: number, queryLength: number): number | null {
    const { lengthMin, bytesEach } = LONG_QUERY;
    const own = decodedBytes + Math.max(queryLength - lengthMin, 0) * bytesEach;
    const use = queryLength === 0 && own <= SMALL_BYTES_MAX ? 'short' : 'lasting';
    return this.#take(own + REQUEST_BYTES, use) ? own + REQUEST_BYTES : null;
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

  #take(bytes: number, use: keyof typeof EXCESS): boolean {
    if (bytes > this.#left + this.#bytesMax * EXCESS[use]) return false;
    this.#left -= bytes;
    return true;
  }
}
