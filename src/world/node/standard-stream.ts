/** The standard input and output of this process as one stream of bytes, each half of which can end. */

import { closeSync, fstatSync, openSync, readFileSync } from 'node:fs';
import { constants, devNull } from 'node:os';
import type { StandardStream } from '../stream-types.ts';

type OwnProcess = Pick<NodeJS.Process, 'stdin' | 'stdout' | 'on' | 'ppid'>;

export function openStandardStream(own: OwnProcess): StandardStream {
  const { stdin, stdout } = own;
  const ignored = findIgnoredSignals(own);
  for (const signal of ignored) own.on(signal, () => {});
  return {
    isTerminal: stdin.isTTY === true,
    ignoresHangUp: ignored.includes('SIGHUP'),
    listen({ data, end, drain, closed }, hungUp) {
      own.on('SIGHUP', hungUp);
      stdout.on('drain', drain).on('error', closed);
      stdin.on('data', data).on('end', end).on('error', closed);
    },
    write: (chunk) => stdout.write(chunk),
    end: () =>
      new Promise((resolve) => {
        stdout.write('', (error) => {
          if (!error) endOutput(stdout);
          resolve();
        });
      }),
    pause: () => void stdin.pause(),
    resume: () => void stdin.resume(),
  };
}

/**
 * A terminal signals ssh and its `ProxyCommand` alike. Under `nohup` or `sftp`, ssh ignores that, and its
 * child inherits the setting. Node resets it at its start, so it is read from the parent, which only Linux
 * shows. That is done only between two pipes, since `time` and the like ignore signals just for themselves.
 */
function findIgnoredSignals({ stdin, stdout, ppid }: OwnProcess): readonly NodeJS.Signals[] {
  try {
    const ends = [stdin, stdout].map(({ fd }) => fstatSync(fd));
    if (!ends.every((one) => one.isFIFO() || one.isSocket())) return [];
    const status = readFileSync(`/proc/${ppid}/status`, 'latin1');
    const lowBits = Number.parseInt(/^SigIgn:\s*\w*(\w)$/m.exec(status)?.[1] ?? '0', 16);
    return (['SIGHUP', 'SIGINT'] as const).filter(
      (signal) => lowBits & (1 << (constants.signals[signal] - 1)),
    );
  } catch {
    return [];
  }
}

/**
 * Lets the reader see the end of the output while the process goes on. A socket may be the standard
 * input too, so it is half-closed. A pipe ends only with its descriptor, which Node never closes.
 */
function endOutput(stdout: OwnProcess['stdout']): void {
  const status = fstatSync(stdout.fd);
  if (status.isSocket()) stdout.end();
  if (!status.isFIFO()) return;
  closeSync(stdout.fd);
  // This takes the free number, so that no later socket or file becomes the standard output.
  openSync(devNull, 'w');
}
