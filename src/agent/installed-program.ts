/**
 * Tries the program that a service manager would start next, before a node stops for a restart. Nobody
 * may be near the host to mend a start that fails. The program gets the arguments of this process and
 * `-plan`, with which it reads the node's files, prints its settings, and changes nothing.
 */

import { textOf } from '../base/errors/text.ts';
import { SECOND_MS } from '../base/time.ts';
import type { World } from '../world/world.ts';

/** A small computer with a slow card needs some seconds. */
const TRIAL_MS = 60 * SECOND_MS;
const OUTPUT_BYTES_MAX = 1024 * 1024;
const QUOTED_LENGTH_MAX = 600;
/** The head of `settingsTable`. An empty file is a program too, and exits with 0. */
const SETTINGS = /^Setting +Value +From /m;

/**
 * `untried`: this world has no such program. Rejects with the reason if the next start would fail.
 */
export async function tryInstalledProgram({
  programs,
  nextStart,
}: Pick<World, 'programs' | 'nextStart'>): Promise<'accepted' | 'untried'> {
  if (nextStart === undefined) return 'untried';
  const { program, args, environment = {}, removed = [] } = await nextStart();
  const unset = removed.length === 0 ? [] : ['env', ...removed.flatMap((name) => ['-u', name])];
  // Flags end at the first other word, so this one comes first.
  const [command = 'start', ...flags] = args;
  const request = { outputBytesMax: OUTPUT_BYTES_MAX, timeoutMs: TRIAL_MS, environment };
  const end = await programs
    .run({ args: [...unset, ...program, command, '-plan', ...flags], ...request })
    .catch((cause: unknown) => {
      throw new Error(`the installed program cannot be run: ${textOf(cause)}`, { cause });
    });
  const output = Buffer.from(end.output).toString('utf8').trim();
  if (end.code === 0 && SETTINGS.test(output)) return 'accepted';
  if (end.timedOut)
    throw new Error(`the installed program has not ended within ${TRIAL_MS / SECOND_MS} s`);
  if (end.code === 0) throw new Error('the installed program exits without reading its files');
  const how = end.code === null ? 'is killed' : `exits with ${end.code}`;
  throw new Error(`the installed program ${how}${output === '' ? '' : `: ${excerptOf(output)}`}`);
}

/** Node prints the faulty line of a script before its error, and a stack after it. */
function excerptOf(output: string): string {
  const text = /^\w{0,20}Error\b.*/m.exec(output)?.[0] ?? output;
  return text.slice(0, QUOTED_LENGTH_MAX);
}
