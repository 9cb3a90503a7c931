/**
 * Compresses bodies with gzip. Most clients accept it, and many send the same request or wait for
 * the same change: each body is compressed once for all of them.
 */

import { promisify } from 'node:util';
import { gzip, gzipSync, type ZlibOptions } from 'node:zlib';
import { Cache } from '../../world/cache.ts';

/** A longer body, in characters or bytes, is not cached: it would evict too many others. */
const BODY_MAX = 1024 * 1024;
/** What a buffer takes besides its bytes. */
export const BUFFER_BYTES = 200;
/** Bodies below this are not worth compressing. */
const PACKED_BYTES_MIN = 1400;

/** A third of the time of zlib's default (6), for an eighth more bytes of JSON. */
export const GZIP_LEVEL = 2;

/** Up to this length, handing a body to another thread costs more than compressing it. */
const SHORT_BODY_MAX = 8 * 1024;
/** zlib clears its tables for each body. These are an eighth of the default, and enough. */
const SHORT_OPTIONS = { level: GZIP_LEVEL, windowBits: 13, memLevel: 5, chunkSize: 2048 };

const gzipAsync = promisify<string | Uint8Array, ZlibOptions, Buffer>(gzip);

export function isWorthPacking(body: string | Uint8Array): boolean {
  return body.length >= PACKED_BYTES_MIN || Buffer.byteLength(body) >= PACKED_BYTES_MIN;
}

export function isQuickToPack(body: string | Uint8Array): boolean {
  return body.length <= SHORT_BODY_MAX;
}

/** For a body that `isQuickToPack`. */
export function packNow(body: string | Uint8Array): Buffer {
  return gzipSync(body, SHORT_OPTIONS);
}

export class PackedBodies {
  /** Texts are keys by value, byte arrays by identity. */
  readonly #packed = new Cache<string | Uint8Array, { bytes: Buffer | Promise<Buffer> }>(
    'compressed',
  );

  /** Returns without a promise if the body is short, or has been compressed before. */
  pack(body: string | Uint8Array): Buffer | Promise<Buffer> {
    const known = this.#packed.get(body);
    if (known !== undefined) return known.bytes;
    const packed = isQuickToPack(body) ? packNow(body) : gzipAsync(body, { level: GZIP_LEVEL });
    if (body.length > BODY_MAX || !isWhole(body)) return packed;
    const trimmed = packed instanceof Promise ? packed.then(trimBuffer) : trimBuffer(packed);
    this.#keep(body, trimmed);
    return trimmed;
  }

  #keep(body: string | Uint8Array, packed: Buffer | Promise<Buffer>): void {
    const kept = { bytes: packed };
    this.#packed.set(body, kept, typeof body === 'string' ? 0 : BUFFER_BYTES + body.length);
    const done = (bytes: Buffer): void => {
      kept.bytes = bytes;
      if (this.#packed.peek(body) !== kept) return;
      this.#packed.grow(body, BUFFER_BYTES + bytes.length);
    };
    // An error goes to the callers of `pack`.
    if (packed instanceof Promise) packed.then(done, () => {});
    else done(packed);
  }
}

/** zlib's result is a view of a much larger buffer, which would take most of the cache's room. */
export function trimBuffer(view: Buffer): Buffer {
  return Buffer.from(new Uint8Array(view).buffer);
}

/** A view of a larger buffer is not cached, because it would keep the whole buffer in memory. */
function isWhole(body: string | Uint8Array): boolean {
  return typeof body === 'string' || body.length === body.buffer.byteLength;
}
