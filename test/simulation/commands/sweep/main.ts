/**
 * `npm run sim:sweep -- [PATTERN …]`: sweeps the command lines that match one of these regular
 * expressions, or else all lines. The README beside this file has the rules.
 *
 *     --steps PATTERN   only the failures whose descriptions match, such as "lost answer"
 *     --exhaustive      fail every step in every way
 *     --jobs N          processes (default: cores)
 *     --dry-run         list the failures, and try none
 */

import { type ChildProcess, fork } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { bundleProgram, COLLECTION } from '../../../support/bundle.ts';
import type { SweepOrder, SweepResult } from './worker.ts';

/** A process is replaced beyond this size, since ended simulations can stay in its memory. */
const HEAP_BYTES_MAX = 2 * 1024 ** 3;
const HEAP = ['--max-old-space-size=4096', '--initial-old-space-size=1000', '--no-flush-bytecode'];

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    steps: { type: 'string', default: '' },
    exhaustive: { type: 'boolean', default: false },
    jobs: { type: 'string', default: String(availableParallelism()) },
    'dry-run': { type: 'boolean', default: false },
  },
});
if (!/^[1-9]\d*$/.test(options.jobs)) throw new Error('--jobs takes a whole number from 1 on');

const chosen = new RegExp(positionals.join('|'));
const depth = options.exhaustive ? 'exhaustive' : 'usual';
const mode = options['dry-run'] ? 'dry run' : 'run';
const bundle = bundleProgram('test/simulation/commands/sweep/worker.ts');
const taken = new Set<string>();
const results: SweepResult[] = [];

function receiveMessage<Message>(child: ChildProcess, task: string): Promise<Message> {
  return new Promise((resolve, reject) => {
    const ended = (code: unknown) => reject(new Error(`${task} has ended its process: ${code}`));
    child.once('exit', ended);
    child.once('message', (message) => {
      child.off('exit', ended);
      resolve(message as Message);
    });
  });
}

function describeCounts(counted: readonly SweepResult[]): string {
  const sum = (count: (result: SweepResult) => number): number =>
    Math.round(counted.reduce((total, result) => total + count(result), 0));
  return [
    `${sum(({ steps }) => steps)} steps`,
    `${sum(({ faults }) => faults.length)} failures`,
    `${sum(({ findings }) => findings.length)} findings`,
    `${sum(({ cpuMs }) => cpuMs / 1000)} s of CPU`,
  ].join(', ');
}

/** Lets one process sweep lines until none is left. */
async function runJob(): Promise<void> {
  const child = fork(bundle.path, { execArgv: [...COLLECTION, ...HEAP] });
  try {
    for (const title of await receiveMessage<readonly string[]>(child, 'the start')) {
      if (taken.has(title) || !chosen.test(title)) continue;
      taken.add(title);
      child.send({ title, steps: options.steps, depth, mode } satisfies SweepOrder);
      const result = await receiveMessage<SweepResult>(child, title);
      results.push(result);
      const details = [...(mode === 'dry run' ? result.faults : []), ...result.findings];
      const indented = details.map((text) => `  ${text.trim().replaceAll('\n', '\n    ')}\n`);
      process.stdout.write(`${title}: ${describeCounts([result])}\n${indented.join('')}`);
      if (result.heapBytes > HEAP_BYTES_MAX) return runJob();
    }
  } finally {
    child.kill();
  }
}

await Promise.all(Array.from({ length: Number(options.jobs) }, runJob)).finally(bundle.remove);
process.stdout.write(`${results.length} lines: ${describeCounts(results)}\n`);
if (results.some(({ findings }) => findings.length > 0)) process.exitCode = 1;
else if (results.every(({ faults }) => faults.length === 0)) {
  throw new Error('No failure matches the patterns. --dry-run lists the lines and their failures.');
}
