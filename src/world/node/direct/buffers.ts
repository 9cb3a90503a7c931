/** The buffers of joined streams. An idle connection has none. */

/** With 64 KiB, as in Node's sockets, a byte takes a third more CPU time. */
export const READ_BYTES = 256 * 1024;

/** Smaller copies are allocated: many slow peers must not each hold a whole buffer. */
const SPARE_FROM_BYTES = 16 * 1024;
/** Further returned buffers are left to the garbage collector. */
const SPARES_MAX = 32;

/** All direct streams read into this one. Its content is valid until the next read. */
export const READ_BUFFER = new Uint8Array(READ_BYTES);

const spares: ArrayBufferLike[] = [];

/** A copy for the time of a write. Pass it to `giveBack` afterwards. */
export function borrowCopy(bytes: Uint8Array): Uint8Array {
  if (bytes.length < SPARE_FROM_BYTES || bytes.length > READ_BYTES) return Buffer.from(bytes);
  const copy = new Uint8Array(spares.pop() ?? new ArrayBuffer(READ_BYTES), 0, bytes.length);
  copy.set(bytes);
  return copy;
}

export function giveBack({ buffer }: Uint8Array): void {
  if (buffer.byteLength === READ_BYTES && spares.length < SPARES_MAX) spares.push(buffer);
}
