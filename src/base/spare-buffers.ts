/**
 * Buffers for bytes that wait a short time, such as those behind a slow peer. They are used again,
 * because V8 collects its whole heap after every few dozen megabytes of new buffers. A borrowed
 * buffer has the bytes of its former user, so it is handed out only as a view that has been filled.
 */

/** The smallest and the largest size. Those between are the powers of two; other copies are allocated. */
const SIZE_MIN = 16 * 1024;
const SIZE_MAX = 1024 * 1024;
/** Each buffer is this much larger than its size, so that a head fits before data of a round size. */
const HEAD_BYTES_MAX = 16;
/** The most that is spare: enough for all the frames that one tunnel may keep. The rest is collected. */
const SPARE_BYTES_MAX = 64 * (SIZE_MAX + HEAD_BYTES_MAX);

const NO_HEAD = new Uint8Array(0);

interface Spares {
  /** Many slow peers must not each hold a buffer of the largest size. */
  readonly byLength: Map<number, ArrayBufferLike[]>;
  bytes: number;
}

/** The buffers that nobody uses. The reference is weak, so that an idle process frees them. */
let spareBuffers: WeakRef<Spares> | undefined;
/** How many users each borrowed buffer has. */
const userCounts = new WeakMap<ArrayBufferLike, number>();

/**
 * A copy of `head` followed by `bytes`, in at most twice their memory. It is never a part
 * of Node's shared pool, all of which it would keep alive.
 */
export function borrowCopy(bytes: Uint8Array, head: Uint8Array = NO_HEAD): Uint8Array {
  const length = head.length + bytes.length;
  const hasSize = length >= SIZE_MIN && length <= SIZE_MAX + HEAD_BYTES_MAX;
  const copy = hasSize ? new Uint8Array(bufferFor(length), 0, length) : new Uint8Array(length);
  copy.set(head);
  copy.set(bytes, head.length);
  return copy;
}

/**
 * Keeps a borrowed buffer from being reused until `giveBack` has been called once more. Pass either
 * what `borrowCopy` has returned, or a subarray that ends where that ends.
 */
export function share(tail: Uint8Array): Uint8Array {
  const count = usersOf(tail);
  if (count > 0) userCounts.set(tail.buffer, count + 1);
  return tail;
}

/**
 * Ends one use of the whole copy that ends with `tail`; the caller must not read it afterwards. Memory
 * that was not borrowed is ignored, and a copy that is never given back is collected as usual.
 */
export function giveBack(tail: Uint8Array): void {
  const count = usersOf(tail);
  if (count === 0) return;
  const { buffer } = tail;
  userCounts.set(buffer, count - 1);
  const spares = currentSpares();
  if (count > 1 || spares.bytes + buffer.byteLength > SPARE_BYTES_MAX) return;
  spares.byLength.get(buffer.byteLength)?.push(buffer);
  spares.bytes += buffer.byteLength;
}

function usersOf(tail: Uint8Array): number {
  // V8 keeps a short array in its heap, and would have to make a buffer for it.
  return tail.byteOffset + tail.length < SIZE_MIN ? 0 : (userCounts.get(tail.buffer) ?? 0);
}

function currentSpares(): Spares {
  const known = spareBuffers?.deref();
  if (known !== undefined) return known;
  const spares: Spares = { byLength: new Map(), bytes: 0 };
  for (let size = SIZE_MIN; size <= SIZE_MAX; size *= 2) {
    spares.byLength.set(size + HEAD_BYTES_MAX, []);
  }
  spareBuffers = new WeakRef(spares);
  return spares;
}

function bufferFor(length: number): ArrayBufferLike {
  const bytes = 2 ** Math.ceil(Math.log2(length - HEAD_BYTES_MAX)) + HEAD_BYTES_MAX;
  const spares = currentSpares();
  const spare = spares.byLength.get(bytes)?.pop();
  if (spare === undefined) makeRoom(spares, bytes);
  else spares.bytes -= bytes;
  const buffer = spare ?? Buffer.allocUnsafeSlow(bytes).buffer;
  userCounts.set(buffer, 1);
  return buffer;
}

/** Spares of sizes that were needed earlier must not keep out those that are needed now. */
function makeRoom(spares: Spares, bytes: number): void {
  for (const [length, buffers] of spares.byLength) {
    while (spares.bytes + bytes > SPARE_BYTES_MAX && buffers.pop() !== undefined) {
      spares.bytes -= length;
    }
  }
}
