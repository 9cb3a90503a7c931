/** Reads `/proc`, which in the namespaces of a seed shows only the processes of that seed. */

import type { ChildProcess } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';

/** Linux counts processor time in hundredths of a second. */
const TICK_MS = 10;

type Signal = 'SIGKILL' | 'SIGSTOP' | 'SIGCONT';

interface Seen {
  readonly pid: number;
  readonly parent: number;
  /** Its own time, and that of its children that have ended. */
  readonly cpuMs: number;
}

function all(): readonly Seen[] {
  return readdirSync('/proc').flatMap((name) => {
    if (!/^\d+$/.test(name)) return [];
    try {
      const line = readFileSync(`/proc/${name}/stat`, 'utf8');
      // The fields from the third on, as proc(5) numbers them.
      const fields = line.slice(line.lastIndexOf(')') + 2).split(' ');
      const ticks = fields.slice(11, 15).reduce((sum, field) => sum + Number(field), 0);
      return [{ pid: Number(name), parent: Number(fields[1]), cpuMs: ticks * TICK_MS }];
    } catch {
      // It has ended meanwhile.
      return [];
    }
  });
}

export function cpuMsOfAll(): number {
  return all().reduce((sum, { cpuMs }) => sum + cpuMs, 0);
}

/** Sends a signal to a process and to all below it, such as the gateway and the sidecars of a node. */
export function signalAll({ pid, exitCode, signalCode }: ChildProcess, signal: Signal): void {
  if (pid !== undefined && exitCode === null && signalCode === null) signalTree(pid, signal);
}

function signalTree(pid: number, signal: Signal): void {
  // A stopped process starts no further child, and a killed one would no longer be their parent.
  if (signal !== 'SIGCONT') send(pid, 'SIGSTOP');
  for (const child of all().filter(({ parent }) => parent === pid)) signalTree(child.pid, signal);
  send(pid, signal);
}

function send(pid: number, signal: Signal): void {
  try {
    process.kill(pid, signal);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}
