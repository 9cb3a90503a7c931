/** Random numbers from the system's cryptographic generator, read in blocks. */

import type { Random } from '../world.ts';

/** One system call serves this many bytes of small requests. */
const BLOCK_BYTES = 4096;
const SMALL_BYTES = 64;

/**
 * Loaded on the first call: this takes long, and a command that only queries an agent does not need
 * it.
 */
let crypto: typeof import('node:crypto') | undefined;

function fill(bytes: Uint8Array): Uint8Array {
  crypto ??= process.getBuiltinModule('node:crypto');
  return crypto.randomFillSync(bytes);
}

export function createNodeRandom(): Random {
  const block = new Uint8Array(BLOCK_BYTES);
  const view = new DataView(block.buffer);
  let used = BLOCK_BYTES;
  /** The place of `n` unused bytes in the block. */
  const take = (n: number): number => {
    if (used + n > BLOCK_BYTES) {
      fill(block);
      used = 0;
    }
    used += n;
    return used - n;
  };
  const uint32 = (): number => view.getUint32(take(4));
  return {
    bytes: (n) => {
      if (n > SMALL_BYTES) return fill(new Uint8Array(n));
      const at = take(n);
      const bytes = block.slice(at, at + n);
      // They may become a key.
      block.fill(0, at, at + n);
      return bytes;
    },
    uint32,
    // 53 random bits, as in Math.random.
    float: () => (uint32() * 2 ** 21 + (uint32() >>> 11)) / 2 ** 53,
  };
}
