/** What both launchers do first, before the time that the program takes to compile. */

import { access, writeFileSync } from 'node:fs';

/**
 * The threads in an agent's pool, which all files share with gzip. Each place of `guardedDisk` keeps
 * one while its mount hangs, and look-ups of names keep two. With Node's four, one lost share could stop
 * registrations, snapshots and compressed answers.
 */
const POOL_THREADS = 12;
const POOL_VARIABLE = 'UV_THREADPOOL_SIZE';

/** `word` is the first word of the command line. */
export function prepareProcess(word: string): void {
  // Without a handler, this signal opens Node's debugger to every user of the host.
  process.on('SIGUSR1', () => {});
  if (process.pid === 1) obeySignals();
  if (word !== 'agent' && word !== 'start') return;
  nameProcess();
  startPool();
}

/** libuv reads the variable at the first use of the pool. Child processes must not inherit it. */
function startPool(): void {
  if (process.env[POOL_VARIABLE] !== undefined) return;
  process.env[POOL_VARIABLE] = String(POOL_THREADS);
  access('/', () => {});
  delete process.env[POOL_VARIABLE];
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
