/** The lines of standard input, for a command that goes on running. */

import { createInterface } from 'node:readline';
import type { Programs } from '../world/world.ts';

/** Reads nothing in a background job, which the system would stop for reading its terminal. */
export async function onTypedLine(
  { stdin, pid }: Pick<NodeJS.Process, 'stdin' | 'pid'>,
  programs: Programs,
  typed: (line: string) => void,
): Promise<void> {
  if (stdin.isTTY && !(await isInForeground(pid, programs))) return;
  createInterface({ input: stdin, terminal: false })
    .on('line', typed)
    // The terminal is gone; the signal for that ends the command.
    .on('error', () => {});
}

/** `ps` marks the foreground with `+`. Without an answer, that is the likelier case. */
async function isInForeground(pid: number, programs: Programs): Promise<boolean> {
  const args = ['ps', '-o', 'stat=', '-p', String(pid)];
  const end = await programs.run({ args, outputBytesMax: 64, timeoutMs: 5_000 }).catch(() => null);
  return end?.code !== 0 || Buffer.from(end.output).includes('+');
}
