/**
 * Replaces the parts of Node that would make two runs of one seed differ, for one test file. Unlike
 * a mocked module, this needs no process of its own, which would load and optimize all code again.
 */

import crypto from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import zlib from 'node:zlib';
import { afterAll, beforeAll } from 'vitest';
import { deterministicSign } from './deterministic-sign.ts';
import { synchronousZlib } from './synchronous-zlib.ts';

export function useRepeatableSignatures(): void {
  replace(crypto, { sign: deterministicSign });
}

export function useSynchronousZlib(): void {
  replace(zlib, synchronousZlib);
}

function replace(exports: object, parts: object): void {
  const real = Object.getOwnPropertyDescriptors(exports);
  beforeAll(() => {
    for (const [name, value] of Object.entries(parts)) {
      Object.defineProperty(exports, name, { value });
    }
    syncBuiltinESMExports();
  });
  afterAll(() => {
    Object.defineProperties(exports, real);
    syncBuiltinESMExports();
  });
}
