/** The buffers of joined streams. An idle connection has none. */

/**
 * With 256 KiB a byte takes a quarter more CPU time. It is also the most that is held for a slow
 * peer, as in Envoy.
 */
export const READ_BYTES = 1024 * 1024;

/** Smaller copies are allocated. */
const SPARE_FROM_BYTES = 16 * 1024;
/** Further returned buffers are left to the garbage collector. */
const SPARE_BYTES_MAX = 16 * READ_BYTES;

/** All direct streams read into this one. Its content is valid until the next read. */
export const READ_BUFFER = new Uint8Array(READ_BYTES);

/** By their size, a power of two: many slow peers must not each hold a whole buffer. */
const spares = new Map<number, ArrayBufferLike[]>();
let spareBytes = 0;
for (let size = SPARE_FROM_BYTES; size <= READ_BYTES; size *= 2) spares.set(size, []);

/** A copy for the time of a write. Pass it to `giveBack` afterwards. */
export function borrowCopy(bytes: Uint8Array): Uint8Array {
  if (bytes.length < SPARE_FROM_BYTES || bytes.length > READ_BYTES) return Buffer.from(bytes);
  const size = 2 ** Math.ceil(Math.log2(bytes.length));
  const spare = spares.get(size)?.pop();
  if (spare !== undefined) spareBytes -= size;
  const copy = new Uint8Array(spare ?? new ArrayBuffer(size), 0, bytes.length);
  copy.set(bytes);
  return copy;
}

export function giveBack({ buffer, length }: Uint8Array): void {
  // A short copy may be a part of the buffer that Node shares among all short ones.
  if (length < SPARE_FROM_BYTES || spareBytes + buffer.byteLength > SPARE_BYTES_MAX) return;
  if (spares.get(buffer.byteLength)?.push(buffer)) spareBytes += buffer.byteLength;
}
