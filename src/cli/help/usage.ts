/** The help of one command, and of a group such as `kv`. */

import { describeFlags } from '../../config/flag-syntax.ts';
import type { Command } from '../command.ts';
import { EXAMPLES } from './examples.ts';

export function usage(program: string, command: Command): string {
  const called = [program, ...command.path].join(' ');
  const examples = (EXAMPLES[command.path.join(' ')] ?? []).map((rest) =>
    `  ${called} ${rest}`.trimEnd(),
  );
  return [
    `Usage: ${called} [flags] ${command.parameters}`.trimEnd(),
    `  ${command.synopsis}`,
    ...(examples.length === 0 ? [] : ['Examples:', examples.join('\n')]),
    ...(command.flags.length === 0 ? [] : ['Flags:', describeFlags(command.flags)]),
  ].join('\n\n');
}

/** The commands that begin with `prefix`, each with its synopsis. */
export function listing(
  program: string,
  prefix: readonly string[],
  commands: readonly Command[],
): string {
  const rows = byName(commands).map(({ path, synopsis }) => ({
    name: path.slice(prefix.length).join(' '),
    synopsis,
  }));
  const width = Math.max(...rows.map(({ name }) => name.length));
  const lines = rows.map(({ name, synopsis }) => `    ${name.padEnd(width)}    ${synopsis}`);
  const called = [program, ...prefix].join(' ');
  return `Usage: ${called} <command> [flags] [arguments]\n\nCommands:\n${lines.join('\n')}`;
}

/** The help of every command, as one text to search in. */
export function reference(program: string, commands: readonly Command[]): string {
  return byName(commands)
    .map((command) => usage(program, command))
    .join('\n\n\n');
}

function byName(commands: readonly Command[]): readonly Command[] {
  return commands.toSorted((a, b) => (a.path.join(' ') < b.path.join(' ') ? -1 : 1));
}
