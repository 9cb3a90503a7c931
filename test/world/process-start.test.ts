/** Goal: calls that hang at every place outside the data directory leave an agent threads for the rest. */

import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { buildSync } from 'esbuild';
import { expect, it, onTestFinished } from 'vitest';

const HUNG_CALLS = 10;
const LIMIT_MS = 30_000;

/** Opening a pipe without a writer keeps a thread. A process with such a thread cannot exit. */
const PROGRAM = `
  require('./process-start.ts').prepareProcess('agent');
  const fs = require('node:fs');
  for (let count = 0; count < ${HUNG_CALLS}; count++) fs.open(process.argv[1], 'r', () => {});
  require('node:zlib').gzip('text', () => {
    fs.writeSync(1, 'compressed, and children inherit ' + process.env.UV_THREADPOOL_SIZE);
    process.kill(process.pid, 'SIGKILL');
  });
`;

it('an agent compresses while ten calls of files hang', { timeout: 2 * LIMIT_MS }, () => {
  const folder = mkdtempSync(join(tmpdir(), 'mobius-pool-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const pipe = join(folder, 'pipe');
  execFileSync('mkfifo', [pipe]);
  // A loader of TypeScript would use the pool before the program has set its size.
  const resolveDir = fileURLToPath(new URL('../../src/world/node', import.meta.url));
  const { outputFiles } = buildSync({
    stdin: { contents: PROGRAM, resolveDir },
    bundle: true,
    platform: 'node',
    write: false,
  });
  const { stdout } = spawnSync(process.execPath, ['-e', outputFiles[0]?.text ?? '', pipe], {
    env: {},
    encoding: 'utf8',
    timeout: LIMIT_MS,
    killSignal: 'SIGKILL',
  });
  expect(stdout).toBe('compressed, and children inherit undefined');
});
