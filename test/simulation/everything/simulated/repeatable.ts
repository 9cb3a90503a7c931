/**
 * Replaces the parts of Node that would make two plays of one seed differ, for the rest of the
 * process. `test/support/world/repeatable.ts` does the same for one file of vitest.
 */

import crypto from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import zlib from 'node:zlib';
// It draws random bytes while it is loaded, which must not be those of the first seed.
import 'age-encryption';
import { createSeededRandom } from '../../../../src/world/simulated/random.ts';
import { deterministicSign } from '../../../support/world/deterministic-sign.ts';
import { synchronousZlib } from '../../../support/world/synchronous-zlib.ts';

export function makeRepeatable(seed: number): void {
  const random = createSeededRandom(`${seed} of age`);
  replace(crypto, { sign: deterministicSign });
  replace(zlib, synchronousZlib);
  // The library of age draws its keys here. Without WebCrypto's other threads, it computes at once.
  replace(globalThis.crypto, {
    getRandomValues: (bytes: Uint8Array) => {
      bytes.set(random.bytes(bytes.length));
      return bytes;
    },
  });
  replace(globalThis.crypto.subtle, {
    importKey: () => Promise.reject(new DOMException('needs real time', 'NotSupportedError')),
  });
  syncBuiltinESMExports();
}

export function replace(exports: object, parts: object): void {
  for (const [name, value] of Object.entries(parts)) {
    Object.defineProperty(exports, name, { value, configurable: true });
  }
}
