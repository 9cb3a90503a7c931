/** `mobius --help`: three examples, then the first words of all commands by subject. */

import type { Command } from '../command.ts';

const FIRST_STEPS: readonly (readonly [line: string, effect: string])[] = [
  ['start', 'Start one server on this machine'],
  ['demo', 'Start two federated datacenters'],
  ['kv put greeting hello', 'Write a key to the running server'],
];

const SUBJECTS: Readonly<Record<string, string>> = {
  Start: 'start demo ui agent validate version completion',
  Federation: 'federation members join leave force-leave rtt',
  Services: 'catalog services maint connect intention config troubleshoot',
  Data: 'kv lock watch event snapshot',
  Security: 'acl login logout tls keygen keyring',
  Operate: 'operator reload info monitor debug exec routes machines',
};

/** Fits a terminal of 24 lines and 80 columns. */
export function overview(program: string, commands: readonly Command[]): string {
  const examples = FIRST_STEPS.map(([line, effect]) => `  ${program} ${line.padEnd(24)}${effect}`);
  const groups = bySubject(commands).map(
    ([subject, words]) => `  ${subject.padEnd(12)}${words.join(', ')}`,
  );
  return [
    `Usage: ${program} <command> [flags] [arguments]`,
    `Examples:\n${examples.join('\n')}`,
    `Commands:\n${groups.join('\n')}`,
    `\`${program} <command> -h\` explains a command, \`${program} help -all\` all of them.`,
  ].join('\n\n');
}

/** A word that is missing from the table is still shown, under "Other". */
function bySubject(commands: readonly Command[]): readonly (readonly [string, string[]])[] {
  const left = new Set(commands.flatMap(({ path }) => path[0] ?? []));
  const listed = Object.entries(SUBJECTS).map(([subject, words]): [string, string[]] => [
    subject,
    words.split(' ').filter((word) => left.delete(word)),
  ]);
  return [...listed, ['Other', [...left]] as [string, string[]]].filter(
    ([, words]) => words.length > 0,
  );
}
