/**
 * Chooses which file of the build runs a command line. Both entry points use it: `launcher.ts` for
 * the files in `dist`, and `packed-launcher.ts` for the single executable.
 */

import { unsupported } from './supported.ts';

/** First words of the commands that keep a data directory. */
const KEEP_DATA = ['agent', 'start', 'demo'];

/**
 * The first word of the command line. For completion, shells pass the line in the environment. A
 * word without a space after it is then still incomplete, and not a command.
 */
export function firstWord(): string {
  const line = process.env['COMP_LINE'];
  if (line !== undefined) return /^\s*\S+\s+([a-z-]+)\s/.exec(line)?.[1] ?? 'completion';
  return /^[a-z-]+$/.exec(process.argv[2] ?? 'start')?.[0] ?? 'other';
}

/** The small file for the commands of this word. If the build has none, the whole bundle runs them. */
export function shortFileOf(word: string): string {
  const isGateway = word === 'connect' && process.argv[3] === 'gateway';
  return `commands/${isGateway ? 'connect-gateway' : word}.cjs`;
}

/** Why the commands of this word cannot run on this system; `undefined` if they can. */
export function findSystemRefusal(word: string): string | undefined {
  return unsupported(process, KEEP_DATA.includes(word) ? 'agent' : 'other');
}
