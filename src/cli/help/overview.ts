/** `mobius --help`: the everyday commands, and then the first words of all commands by group. */

import { type Command, GROUPS } from '../command.ts';

/** The text of `--help`, in lines of at most 80 columns. */
export function overview(program: string, commands: readonly Command[]): string {
  const groups = byGroup(commands);
  const everyday = groups
    .flatMap(([, words]) => words)
    .flatMap((word) => commands.filter(({ path }) => path[0] === word))
    .flatMap(({ path, everyday: one }) =>
      one ? { line: [...path, ...(one.typed ? [one.typed] : [])].join(' '), to: one.to } : [],
    );
  const width = Math.max(0, ...everyday.map(({ line }) => line.length));
  const taught = everyday.map(({ line, to }) => `  ${line.padEnd(width)}  ${to}`);
  const listed = groups.map(([group, words]) => `  ${group.padEnd(12)}${words.join(', ')}`);
  return [
    `Usage: ${program} <command> [flags] [arguments]`,
    ['Everyday commands:', ...taught].join('\n'),
    ['All commands:', ...listed].join('\n'),
    `"${program} <command> -h" explains a command, or lists its subcommands.`,
  ].join('\n\n');
}

/** A word without a group is still shown, under "Other". */
function byGroup(commands: readonly Command[]): readonly (readonly [string, string[]])[] {
  const groups = new Map<string, string | undefined>();
  for (const { path, group } of commands) {
    const [word = ''] = path;
    groups.set(word, group ?? groups.get(word));
  }
  const wordsOf = (name: string) =>
    [...groups.keys()].filter((word) => (groups.get(word) ?? 'Other') === name);
  return [...GROUPS, 'Other']
    .map((name) => [name, wordsOf(name)] as const)
    .filter(([, words]) => words.length > 0);
}
