/** The standard input and output of this process as one stream of bytes, each half of which can end. */

import { closeSync, fstatSync, openSync } from 'node:fs';
import { devNull } from 'node:os';
import type { StandardStream } from '../stream-types.ts';

type OwnProcess = Pick<NodeJS.Process, 'stdin' | 'stdout' | 'on'>;

export function openStandardStream(own: OwnProcess): StandardStream {
  const { stdin, stdout } = own;
  return {
    isTerminal: stdin.isTTY === true,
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
