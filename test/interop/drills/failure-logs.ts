// Prints the end of the log of each node and sidecar when a test fails. A drill takes too long to repeat it only for that.

import { beforeEach } from 'vitest';
import { type Program, programEvents } from '../program.ts';

const NODES_MAX = 12;
const LINES_MAX = 60;
const LINE_LENGTH_MAX = 400;

const nodes: Program[] = [];

programEvents.on('started', (program) => {
  if (/ (start|agent|connect proxy)\b/.test(program.child.spawnargs.join(' '))) nodes.push(program);
  if (nodes.length > NODES_MAX) nodes.shift();
});

beforeEach(({ onTestFailed }) => {
  onTestFailed(() => {
    for (const { child, lines } of nodes) {
      const state = child.signalCode ?? child.exitCode ?? 'running';
      const title = `The end of the log (${state}) of ${child.spawnargs.join(' ')}`;
      for (const line of [title, ...lines.slice(-LINES_MAX)]) {
        process.stdout.write(`${line.slice(0, LINE_LENGTH_MAX)}\n`);
      }
    }
  });
});
