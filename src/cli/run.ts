/**
 * Finds the command for the arguments, parses its flags and runs it. Exit codes are as in Consul: 0
 * success, 1 error, 127 missing or unknown command.
 */

import { textOf } from '../base/errors/text.ts';
import { describeFlags, Flags, parseFlags } from '../config/flag-syntax.ts';
import { tinted } from './colours.ts';
import { type Command, CommandError, type Terminal, UsageError } from './command.ts';
import { nearest } from './suggest.ts';

const UNKNOWN_COMMAND = 127;

/** Runs `args` (without node and script) against `commands`. Never rejects. */
export async function runCommandLine(
  program: string,
  commands: readonly Command[],
  args: readonly string[],
  terminal: Terminal,
): Promise<number> {
  const found = findCommand(commands, normalised(args));
  if (found === undefined) return answerWithoutCommand(program, commands, args, terminal);
  const { command, rest } = found;
  const outcome = parseFlags(command.flags, rest);
  if (!outcome.ok) {
    if (!outcome.help) terminal.err(`${flagHint(command, outcome.text)}\n`);
    (outcome.help ? terminal.out : terminal.err)(`${usage(program, command)}\n`);
    return outcome.help ? 0 : (command.badFlagsCode ?? 1);
  }
  try {
    return await command.run(new Flags(outcome.flags), terminal);
  } catch (error) {
    terminal.err(`${tinted(terminal, 'red', textOf(error))}\n`);
    if (error instanceof UsageError) terminal.err(`\n${usage(program, command)}\n`);
    else if (!(error instanceof CommandError) && terminal.environment['MOBIUS_TRACE'])
      terminal.err(`${error instanceof Error ? error.stack : ''}\n`);
    return 1;
  }
}

/** Flags that stand for a command, as in Consul. */
const INSTEAD: Readonly<Record<string, readonly string[]>> = {
  '-v': ['version'],
  '-version': ['version'],
  '--version': ['version'],
  '-autocomplete-install': ['completion', '-install'],
  '-autocomplete-uninstall': ['completion', '-uninstall'],
};

function normalised(args: readonly string[]): readonly string[] {
  return INSTEAD[args[0] ?? ''] ?? args;
}

interface FoundCommand {
  readonly command: Command;
  readonly rest: readonly string[];
}

function findCommand(
  commands: readonly Command[],
  args: readonly string[],
): FoundCommand | undefined {
  let best: Command | undefined;
  for (const command of commands) {
    const matches = command.path.every((word, position) => args[position] === word);
    if (matches && (best === undefined || command.path.length > best.path.length)) best = command;
  }
  return best === undefined ? undefined : { command: best, rest: args.slice(best.path.length) };
}

const HELP = new Set(['-h', '-help', '--help', 'help']);

/** Lists all commands, or those of the group that the first words name. */
function answerWithoutCommand(
  program: string,
  commands: readonly Command[],
  args: readonly string[],
  terminal: Terminal,
): number {
  const prefix = groupOf(commands, args);
  const group = commands.filter(({ path }) => prefix.every((word, at) => path[at] === word));
  const text = listing(program, prefix, group);
  const next = args[prefix.length];
  if (next !== undefined && HELP.has(next)) {
    terminal.out(`${text}\n`);
    return 0;
  }
  if (next !== undefined) {
    const known = group.flatMap(({ path }) => path[prefix.length] ?? []);
    const meant = nearest(next, known);
    const hint =
      meant === undefined ? '' : `\nDid you mean: ${[program, ...prefix, meant].join(' ')}`;
    terminal.err(`Unknown command: ${[...prefix, next].join(' ')}${hint}\n\n`);
  }
  terminal.err(`${text}\n`);
  return prefix.length === 0 ? UNKNOWN_COMMAND : 1;
}

/** The longest prefix of `args` with which some command begins. */
function groupOf(commands: readonly Command[], args: readonly string[]): readonly string[] {
  const known = (length: number): boolean =>
    commands.some(({ path }) => args.slice(0, length).every((word, at) => path[at] === word));
  let length = 0;
  while (length < args.length && known(length + 1)) length += 1;
  return args.slice(0, length);
}

function listing(program: string, prefix: readonly string[], commands: readonly Command[]): string {
  const names = commands.map(({ path }) => path.slice(prefix.length).join(' '));
  const width = Math.max(...names.map((name) => name.length));
  const lines = commands
    .map((command, position) => ({ name: names[position] as string, text: command.synopsis }))
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .map(({ name, text }) => `    ${name.padEnd(width)}    ${text}`);
  const line = [program, ...prefix].join(' ');
  return `Usage: ${line} <command> [flags] [arguments]\n\nCommands:\n${lines.join('\n')}`;
}

/** Go's error text, with a similar flag as a suggestion. */
function flagHint(command: Command, text: string): string {
  const unknown = /^flag provided but not defined: -(.*)$/.exec(text)?.[1];
  if (unknown === undefined) return text;
  const meant = nearest(
    unknown,
    command.flags.map(({ name }) => name),
  );
  return meant === undefined ? text : `${text}\nDid you mean: -${meant}`;
}

function usage(program: string, command: Command): string {
  const line = [program, ...command.path, '[flags]', command.parameters].filter(Boolean).join(' ');
  const flags = command.flags.length === 0 ? '' : `\n\nFlags:\n\n${describeFlags(command.flags)}`;
  return `Usage: ${line}\n\n  ${command.synopsis}${flags}`;
}
