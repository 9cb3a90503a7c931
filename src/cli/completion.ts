/**
 * Completes a command line. Shells run the program with the line in `COMP_LINE` (`complete -C`), as
 * they do with Consul.
 */

import type { Command } from './command.ts';
import { allFlagsOf } from './derived.ts';
import { type CommandLoader, commandsFor } from './loaders.ts';

export interface CompletionRequest {
  readonly line: string;
  /** Position of the cursor. */
  readonly point: number;
}

/** The completion request in a process's environment, if there is one. */
export function completionRequest(
  environment: Readonly<Record<string, string | undefined>>,
): CompletionRequest | undefined {
  const line = environment['COMP_LINE'];
  if (line === undefined) return undefined;
  const point = Number(environment['COMP_POINT'] ?? line.length);
  return { line, point: Number.isInteger(point) ? point : line.length };
}

/** The words that can stand at the cursor, sorted. */
export async function completions(
  loaders: readonly CommandLoader[],
  { line, point }: CompletionRequest,
): Promise<readonly string[]> {
  const [, ...words] = line.slice(0, point).trimStart().split(/\s+/);
  const begun = words.pop() ?? '';
  const [first] = words;
  // Only the commands that begin with this word are loaded: the shell waits for each completion.
  const found =
    first === undefined
      ? loaders.flatMap((loader) => loader.words)
      : loaders.some((loader) => loader.words.includes(first))
        ? following(await commandsFor(loaders, first), words, begun)
        : [];
  return [...new Set(found)].filter((word) => word.startsWith(begun)).sort();
}

function following(
  commands: readonly Command[],
  words: readonly string[],
  begun: string,
): readonly string[] {
  const named = words.filter((word) => !word.startsWith('-'));
  const command = commands.find(({ path }) => path.every((word, at) => named[at] === word));
  if (command !== undefined) {
    return begun.startsWith('-') ? allFlagsOf(command).map(({ name }) => `-${name}`) : [];
  }
  return commands
    .filter(({ path }) => named.every((word, at) => path[at] === word))
    .flatMap(({ path }) => path[named.length] ?? []);
}
