/** Goal: a small buffer that a server keeps does not keep a large block of Node's pool alive. */

import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';

it('a started process cuts buffers from blocks of 8 KiB, whatever size Node has chosen', () => {
  const script = `
    import { tuneForStart } from '${new URL('../../src/world/node/engine.ts', import.meta.url)}';
    Buffer.poolSize = 64 * 1024;
    tuneForStart();
    const blockOf = (bytes) => Array.from({ length: 100 }, () => Buffer.allocUnsafe(bytes)).at(-1).buffer;
    console.log(JSON.stringify([1_000, 8_000].map((bytes) => blockOf(bytes).byteLength)));`;
  const words = ['--import=tsx', '--input-type=module', '--eval', script];
  const [ofSmall, ofLarge] = JSON.parse(
    execFileSync(process.execPath, words, { encoding: 'utf8' }),
  );
  expect(ofSmall).toBeLessThan(9 * 1024);
  expect(ofLarge).toBe(8_000);
});
