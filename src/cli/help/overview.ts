/** `mobius --help`: three examples, then the first words of all commands by group. */

import { type Command, GROUPS } from '../command.ts';

const FIRST_STEPS: readonly (readonly [line: string, effect: string])[] = [
  ['start', 'Start one server on this machine'],
  ['demo', 'Start two federated datacenters'],
  ['kv put greeting hello', 'Write a key to the running server'],
];

/** Fits a terminal of 24 lines and 80 columns. */
export function overview(program: string, commands: readonly Command[]): string {
  const examples = FIRST_STEPS.map(([line, effect]) => `  ${program} ${line.padEnd(24)}${effect}`);
  const groups = byGroup(commands).map(
    ([group, words]) => `  ${group.padEnd(12)}${words.join(', ')}`,
  );
  return [
    `Usage: ${program} <command> [flags] [arguments]`,
    `Examples:\n${examples.join('\n')}`,
    `Commands:\n${groups.join('\n')}`,
    `\`${program} <command> -h\` explains a command, \`${program} help -all\` all of them.`,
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
