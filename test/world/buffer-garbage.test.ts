/** Goal: the flags that spare a server its full collections are known to V8, and garbage stays bounded. */

import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';

const KEPT_MIB = 100;
/** The growth that the manual states, and as much again for what is replaced while a collection runs. */
const PEAK_MIB_MAX = KEPT_MIB + 2 * 256;

it('a process that keeps replacing large values frees the old ones', () => {
  const script = `
    import { tuneForRequests, tuneForStart } from '${new URL('../../src/world/node/engine.ts', import.meta.url)}';
    tuneForStart();
    tuneForRequests();
    const values = [];
    let peakBytes = 0;
    for (let at = 0; at < ${3 * PEAK_MIB_MAX}; at++) {
      values[at % ${KEPT_MIB}] = Buffer.allocUnsafeSlow(2 ** 20);
      await new Promise(setImmediate);
      peakBytes = Math.max(peakBytes, process.memoryUsage().arrayBuffers);
    }
    console.log(String(peakBytes / 2 ** 20));`;
  const words = ['--no-deprecation', '--import=tsx', '--input-type=module', '--eval', script];
  const { stdout, stderr } = spawnSync(process.execPath, words, { encoding: 'utf8' });
  expect(stderr).not.toMatch(/flag|error/i);
  expect(Number(stdout)).toBeGreaterThan(KEPT_MIB);
  expect(Number(stdout)).toBeLessThan(PEAK_MIB_MAX);
}, 60_000);
