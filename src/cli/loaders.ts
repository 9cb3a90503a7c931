/** Commands are loaded on demand. */

import type { Command } from './command.ts';

export interface CommandLoader {
  /** The first words of its commands. */
  readonly words: readonly string[];
  load(): Promise<readonly Command[]>;
}

/** Loads the commands that begin with `word`. If there are none, loads all, to list them. */
export async function commandsFor(
  loaders: readonly CommandLoader[],
  word: string | undefined,
): Promise<readonly Command[]> {
  const named = loaders.filter(({ words }) => word !== undefined && words.includes(word));
  const loaded = await Promise.all((named.length > 0 ? named : loaders).map(({ load }) => load()));
  return loaded.flat();
}
