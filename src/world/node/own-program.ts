/** How a process starts this same program again: Node with a script, or the single executable. */

import { existsSync } from 'node:fs';
import { resolve } from 'node:path';

const OWN_EXECUTABLE = '/proc/self/exe';

/** Whether `packed-launcher.ts` has started this process. */
export function isSingleExecutable(): boolean {
  return process.argv[1] === process.execPath;
}

/** The arguments of `process.execPath` that come before a command of this program. */
export function ownScript(): readonly string[] {
  return isSingleExecutable() ? [] : [resolve(process.argv[1] ?? '')];
}

/**
 * The executable of this process. Linux has it in `/proc` also after an upgrade has replaced or
 * removed it. Other systems, and a chroot without `/proc`, have only its path.
 */
export function lastingExecutable(): string {
  return existsSync(OWN_EXECUTABLE) ? OWN_EXECUTABLE : process.execPath;
}

/** The file to run for a child that must be of the same release. */
export function runningExecutable(): string {
  return isSingleExecutable() ? lastingExecutable() : process.execPath;
}
