/**
 * The buffer that joined streams read into, and how much of it one read may fill. An idle connection has
 * no buffer of its own. But what a slow peer does not take of a read must be kept, so reads become
 * smaller as more such bytes wait in the process.
 */

/** With 256 KiB a byte takes a quarter more CPU time. */
export const READ_BYTES = 1024 * 1024;
const READ_BYTES_MIN = 4 * 1024;
/** The bytes that may wait for slow sockets before reads are at their smallest, and that size. */
const WAITING_BYTES_MAX = 16 * READ_BYTES;
const CROWDED_READ_BYTES = 16 * 1024;
/** One read may take this part of what is left of them. */
const READ_SHARE = 1 / 8;

/** All direct streams read into this one. Its content is valid until the next read. */
export const READ_BUFFER = new Uint8Array(READ_BYTES);

/** The beginnings of the buffer, by the binary logarithm of their length. */
const BEGINNINGS = Array.from({ length: Math.log2(READ_BYTES) + 1 }, (_, bits) =>
  READ_BUFFER.subarray(0, Math.max(2 ** bits, READ_BYTES_MIN)),
);

let waitingBytes = 0;

/** Counts bytes that a socket has not taken yet. The negative number gives them back. */
export function countWaiting(delta: number): void {
  waitingBytes += delta;
}

/** The most that one read should take now. */
export function readLimit(): number {
  const share = (WAITING_BYTES_MAX - waitingBytes) * READ_SHARE;
  return Math.min(Math.max(share, CROWDED_READ_BYTES), READ_BYTES);
}

/** The part of the buffer for a read of at most `bytes`, or of 4 KiB if that is more. */
export function readBufferOf(bytes: number): Uint8Array {
  return BEGINNINGS[31 - Math.clz32(Math.max(Math.min(bytes, readLimit()), 1))] ?? READ_BUFFER;
}
