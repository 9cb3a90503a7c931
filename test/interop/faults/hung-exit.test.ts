// A process must end although one of raft's threads is in a call that never returns. Opening a named
// pipe without a writer is such a call.

import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { killProgram, startCommand, temporaryFolder } from '../program.ts';

const source = (name: string): string =>
  JSON.stringify(new URL(`../../../src/world/node/${name}.ts`, import.meta.url).href);

const SCRIPT = `
import { nodeDisk } from ${source('disk')};
import { startThreadDisk } from ${source('disk-threads')};
import { processEnd } from ${source('process-end')};
const [pipe, way, code] = process.argv.slice(1);
const disk = startThreadDisk();
await disk.exists(pipe);
void disk.open(pipe, 'read');
// This takes a second thread, which is started only while the first one is in its call.
await disk.exists(pipe);
processEnd(nodeDisk)[way](Number(code));
`;

test.concurrent.for([
  ['afterOutput', '0', 'SIGTERM'],
  ['now', '1', 'SIGKILL'],
] as const)("a process ends by %s while raft's disk hangs", async ([way, code, signal], t) => {
  const folder = temporaryFolder();
  const pipe = join(folder.path, 'pipe');
  execFileSync('mkfifo', [pipe]);
  const words = ['--import=tsx', '--input-type=module', '--eval', SCRIPT, pipe, way, code];
  const program = startCommand(process.execPath, words);
  t.onTestFinished(() => killProgram(program).then(folder.remove));
  expect(await program.ended, program.lines.join('\n')).toEqual({ code: null, signal });
});
