/**
 * Decides what a process does when its output can no longer be written, as after `| head`. A command that
 * changes something goes on to its end. One that only prints ends at once, and quietly.
 */

import { codeOf } from '../world/errors.ts';

/** What a shell reports for a program that SIGPIPE has ended. Node ignores that signal. */
const BROKEN_PIPE = 141;

type Outputs = Record<'stdout' | 'stderr', Pick<NodeJS.WriteStream, 'on'>>;

/** Returns the function that says whether the process ends with its reader. At first it does not. */
export function watchOutputs(
  { stdout, stderr }: Outputs,
  end: (code: number, failure?: Error) => void,
): (endsWithReader: boolean) => void {
  let ends = false;
  stdout.on('error', (error: Error) => {
    if (!ends) return;
    const isClosed = ['EPIPE', 'ECONNRESET'].includes(codeOf(error) ?? '');
    if (isClosed) end(BROKEN_PIPE);
    else end(1, error);
  });
  // Nobody is left to whom this error could be reported.
  stderr.on('error', () => {});
  return (endsWithReader) => {
    ends = endsWithReader;
  };
}
