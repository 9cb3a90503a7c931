/** What both launchers do first, before the time that the program takes to compile. */

import { writeFileSync } from 'node:fs';

/** `word` is the first word of the command line. */
export function prepareProcess(word: string): void {
  // Without a handler, this signal opens Node's debugger to every user of the host.
  process.on('SIGUSR1', () => {});
  if (process.pid === 1) obeySignals();
  if (word === 'agent' || word === 'start') nameProcess();
}

/** The kernel drops each signal for which the first process of a container has no handler. */
function obeySignals(): void {
  for (const [signal, number] of [
    ['SIGINT', 2],
    ['SIGTERM', 15],
  ] as const) {
    process.on(signal, () => {
      if (process.listenerCount(signal) === 1) process.exit(128 + number);
    });
  }
}

/** Lets `pgrep -x mobius` find an agent. `process.title` would also replace its command line in `ps`. */
function nameProcess(): void {
  try {
    writeFileSync('/proc/self/comm', 'mobius');
  } catch {
    // Only Linux has this file.
  }
}
