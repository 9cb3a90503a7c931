/**
 * The memory of the frames that resumable connections keep until they are acknowledged. A new buffer
 * for each frame would make the garbage collector take a fifth of a busy gateway's time, so large
 * frames lie in slabs that are used again. A slab holds one frame, which overwrites all of it that can
 * be read, so no byte of a connection can appear in another.
 */

/** Slabs come in multiples of this size. A smaller frame is cheap, and has memory of its own. */
const STEP_BYTES = 4 * 1024;
/** Room for a frame's head, so that data of a round size needs no further step. */
const SPARE_BYTES = 16;
const STEPS_MAX = 64;
/** As much as one connection may keep. Slabs beyond it are left to the garbage collector. */
const FREE_BYTES_MAX = 8 * 1024 * 1024;

interface FreeSlabs {
  readonly bySteps: ArrayBufferLike[][];
  bytes: number;
}

/** All connections of a thread share them. The reference is weak, so an idle gateway gives them back. */
let freeSlabs: WeakRef<FreeSlabs> | undefined;

const stepsFor = (bytes: number): number => Math.ceil((bytes - SPARE_BYTES) / STEP_BYTES);

/** Memory with old content. It is never from Node's pool, of which a kept frame would hold 8 KiB. */
export function takeMemory(bytes: number): Buffer {
  const steps = stepsFor(bytes);
  if (bytes < STEP_BYTES || steps > STEPS_MAX) return Buffer.allocUnsafeSlow(bytes);
  const slabs = freeSlabs?.deref();
  const slab = slabs?.bySteps[steps]?.pop();
  if (slabs === undefined || slab === undefined) {
    return Buffer.allocUnsafeSlow(steps * STEP_BYTES + SPARE_BYTES).subarray(0, bytes);
  }
  slabs.bytes -= slab.byteLength;
  return Buffer.from(slab, 0, bytes);
}

/** Takes back what `takeMemory` has given, or a part of it. Nobody may read any of it afterwards. */
export function releaseMemory({ buffer: slab }: Buffer): void {
  const steps = stepsFor(slab.byteLength);
  if (slab.byteLength < STEP_BYTES || steps > STEPS_MAX) return;
  let slabs = freeSlabs?.deref();
  if (slabs === undefined) {
    slabs = { bySteps: Array.from({ length: STEPS_MAX + 1 }, () => []), bytes: 0 };
    freeSlabs = new WeakRef(slabs);
  }
  if (slabs.bytes + slab.byteLength > FREE_BYTES_MAX) return;
  slabs.bySteps[steps]?.push(slab);
  slabs.bytes += slab.byteLength;
}
