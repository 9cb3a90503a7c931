/** The memory that the large requests of all connections may take until they are answered. */

import { heapBytesMax } from '../../world/heap.ts';

/** The open requests of the HTTP API may take as much again. */
const PART_OF_HEAP = 1 / 4;
/** Smaller requests are not counted, so that they are always served. */
const SMALL_BYTES_MAX = 16 * 1024;
/** A blocking query also keeps its filter, and the keys that it watches. */
const LONG_QUERY = { lengthMin: 1_024, bytesEach: 48 };

export const NO_ROOM =
  'the open requests of this server have reached their memory limit: send this one again later, or give the server a larger heap (--max-old-space-size)';

export class RequestRoom {
  #left: number;

  constructor(bytesMax = Math.floor(heapBytesMax() * PART_OF_HEAP)) {
    this.#left = bytesMax;
  }

  /** The most that the next request may take. */
  get bytes(): number {
    return Math.max(this.#left, SMALL_BYTES_MAX);
  }

  /** Returns the amount for `free`, or `null` if there is no room. */
  take(decodedBytes: number, queryLength: number): number | null {
    const { lengthMin, bytesEach } = LONG_QUERY;
    const bytes = decodedBytes + Math.max(queryLength - lengthMin, 0) * bytesEach;
    if (bytes <= SMALL_BYTES_MAX) return 0;
    if (bytes > this.#left) return null;
    this.#left -= bytes;
    return bytes;
  }

  free(bytes: number): void {
    this.#left += bytes;
  }
}
