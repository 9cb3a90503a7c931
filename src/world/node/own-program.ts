/** How a process starts this same program again: Node with a script, or the single executable. */

import { existsSync } from 'node:fs';
import { isAbsolute, join, resolve } from 'node:path';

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
 * removed it. Other systems, and a chroot without `/proc`, have only its path. Once an upgrade of Node
 * has removed that, as Homebrew does, the Node on the `PATH` takes its place.
 */
export function lastingExecutable(): string {
  const directories = isSingleExecutable() ? [] : (process.env['PATH'] ?? '').split(':');
  const others = directories.filter(isAbsolute).map((directory) => join(directory, 'node'));
  return [OWN_EXECUTABLE, process.execPath, ...others].find(existsSync) ?? process.execPath;
}

/** The file to run for a child that must be of the same release. */
export function runningExecutable(): string {
  return isSingleExecutable() ? lastingExecutable() : process.execPath;
}

/**
 * The command line of this process, by the names with which it was started. `process.execPath` has its
 * links resolved, and so may still be the former release.
 */
export function nextStart() {
  const { argv0, execPath, execArgv, argv, env } = process;
  const directories = (env['PATH'] ?? '').split(':').filter(isAbsolute);
  const named = argv0.includes('/')
    ? resolve(argv0)
    : (directories.map((directory) => join(directory, argv0)).find(existsSync) ?? execPath);
  const script = isSingleExecutable() ? [] : [...execArgv, ...ownScript()];
  return { program: [named, ...script], args: argv.slice(2) };
}
