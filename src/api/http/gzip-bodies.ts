/**
 * Compresses bodies with gzip. Most clients accept it, and many send the same request or wait for
 * the same change: each body is compressed once for all of them.
 */

import { promisify } from 'node:util';
import { gzip, gzipSync, type ZlibOptions } from 'node:zlib';

/** Total length of the bodies in the cache before compression, in characters or bytes. */
const KEPT_MAX = 8 * 1024 * 1024;
/** A larger body is not cached: it would evict too many others. */
const BODY_MAX = KEPT_MAX / 8;

/** A third of the time of zlib's default (6), for an eighth more bytes of JSON. */
export const GZIP_LEVEL = 2;

/** Up to this length, handing a body to another thread costs more than compressing it. */
const SHORT_BODY_MAX = 8 * 1024;
/** zlib clears its tables for each body. These are an eighth of the default, and enough. */
const SHORT_OPTIONS = { level: GZIP_LEVEL, windowBits: 13, memLevel: 5, chunkSize: 2048 };

const gzipAsync = promisify<string | Uint8Array, ZlibOptions, Buffer>(gzip);

export class PackedBodies {
  /** Texts are keys by value, byte arrays by identity. The most recently used entry is last. */
  readonly #packed = new Map<string | Uint8Array, Buffer | Promise<Buffer>>();
  #kept = 0;

  /** Returns without a promise if the body is short, or has been compressed before. */
  pack(body: string | Uint8Array): Buffer | Promise<Buffer> {
    const known = this.#packed.get(body);
    if (known !== undefined) {
      this.#packed.delete(body);
      this.#packed.set(body, known);
      return known;
    }
    const packed =
      body.length <= SHORT_BODY_MAX
        ? gzipSync(body, SHORT_OPTIONS)
        : gzipAsync(body, { level: GZIP_LEVEL });
    if (body.length <= BODY_MAX && isWhole(body)) this.#keep(body, packed);
    return packed;
  }

  #keep(body: string | Uint8Array, packed: Buffer | Promise<Buffer>): void {
    this.#packed.set(body, packed);
    this.#kept += body.length;
    const done = (bytes: Buffer): void => {
      if (this.#packed.get(body) === packed) this.#packed.set(body, bytes);
    };
    // An error goes to the callers of `pack`.
    if (packed instanceof Promise) packed.then(done, () => {});
    for (const oldest of this.#packed.keys()) {
      if (this.#kept <= KEPT_MAX) return;
      this.#packed.delete(oldest);
      this.#kept -= oldest.length;
    }
  }
}

/** A view of a larger buffer is not cached, because it would keep the whole buffer in memory. */
function isWhole(body: string | Uint8Array): boolean {
  return typeof body === 'string' || body.length === body.buffer.byteLength;
}
