/** The standard streams of this process as the `Terminal` of a command. */

import { printableLines } from '../base/text/printable.ts';
import { withColours } from './colours.ts';
import type { Terminal } from './command.ts';

/** Returns to the start of the line and erases it (ECMA-48). */
const ERASE_LINE = '\r\u001b[K';

const COLUMNS_DEFAULT = 80;

type Streams = Pick<NodeJS.Process, 'stdin' | 'stdout' | 'stderr' | 'env'>;

/** Node opens standard input when `streams.stdin` is first read, so only its readers do that. */
export function createProcessTerminal(streams: Streams): Terminal {
  const { stdout, stderr, env } = streams;
  let statusIsShown = false;
  const eraseStatus = (): void => {
    if (statusIsShown) stderr.write(ERASE_LINE);
    statusIsShown = false;
  };
  /**
   * Control characters in a text are escaped wherever it goes, since a pipe often ends on a terminal too.
   * A raw value is escaped only there.
   */
  const write = (stream: NodeJS.WriteStream, text: string | Buffer): void => {
    eraseStatus();
    if (stream.isTTY) stream.write(withColours(printableOutput(text.toString())));
    else stream.write(typeof text === 'string' ? printableOutput(text) : text);
  };
  // A restore reads its invitation before the start does, and the stream can be read only once.
  let input: Promise<Buffer> | undefined;
  return {
    out: (text) => write(stdout, text),
    err: (text) => write(stderr, text),
    environment: env,
    // Output and errors may go to different places: colours are used only if both are terminals.
    colours: Boolean(stdout.isTTY && stderr.isTTY) && !env['NO_COLOR'],
    status: (text) => {
      if (!stderr.isTTY) return;
      eraseStatus();
      // A longer line would wrap, and only its last part could be erased.
      stderr.write(printableLines(text).slice(0, (stderr.columns || COLUMNS_DEFAULT) - 1));
      statusIsShown = text !== '';
    },
    get ask() {
      if (!stderr.isTTY || !streams.stdin.isTTY) return undefined;
      return (question: string) => {
        write(stderr, question);
        return nextLine(streams.stdin);
      };
    },
    readInput() {
      input ??= readAll(streams.stdin);
      return input;
    },
  };
}

async function readAll(stream: AsyncIterable<unknown>): Promise<Buffer> {
  const chunks: Buffer[] = [];
  for await (const chunk of stream) chunks.push(chunk as Buffer);
  return Buffer.concat(chunks);
}

/** Lines may end as they do on Windows: a return before a line feed hides nothing. */
function printableOutput(text: string): string {
  return text.split('\r\n').map(printableLines).join('\r\n');
}

/** A terminal delivers whole lines. Resolves with `''` at the end of the input. */
function nextLine(stdin: Streams['stdin']): Promise<string> {
  if (stdin.readableEnded) return Promise.resolve('');
  return new Promise((resolve) => {
    const take = (line?: Buffer): void => {
      stdin.off('data', take).off('end', take).pause();
      resolve(line?.toString() ?? '');
    };
    stdin.on('data', take).on('end', take).resume();
  });
}
