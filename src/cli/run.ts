/**
 * Finds the command for the arguments, parses its flags and runs it. Exit codes are as in Consul: 0
 * success, 1 error, 127 missing or unknown command.
 */

import { textOf } from '../base/errors/text.ts';
import { Flags, parseFlags } from '../config/flag-syntax.ts';
import { IF_EXISTS, runChange } from './changes.ts';
import { tinted } from './colours.ts';
import {
  argumentKindOf,
  type Command,
  CommandError,
  type Terminal,
  UsageError,
} from './command.ts';
import { allFlagsOf, effectOf, isChanging, removalFlagOf } from './derived.ts';
import { guardChange } from './effect/guard.ts';
import { findStray } from './effect/line.ts';
import { makeRefusalError } from './effect/refusal.ts';
import { manPage } from './help/man.ts';
import { markdown } from './help/markdown.ts';
import { overview } from './help/overview.ts';
import { argumentSuggestions, meantFlag, suggestions, suggestionText } from './help/suggestions.ts';
import { listing, reference, shortUsage, usage } from './help/usage.ts';
import { FORMAT, wantsJson, withLongFormat } from './json-output.ts';
import { lackingCommand, lackingFlag, otherScope, scopeFlags } from './lacking.ts';
import { strayWarning } from './stray-arguments.ts';

const UNKNOWN_COMMAND = 127;

/** Runs `args` (without node and script) against `commands`. Never rejects. */
export async function runCommandLine(
  program: string,
  commands: readonly Command[],
  args: readonly string[],
  terminal: Terminal,
): Promise<number> {
  const lacking = lackingCommand(args);
  if (lacking !== undefined) {
    terminal.err(`${tinted(terminal, 'red', lacking)}\n`);
    return 1;
  }
  const found = findCommand(commands, normalised(args));
  if (found === undefined) return answerWithoutCommand(program, commands, args, terminal);
  const { command, rest } = found;
  const kind = argumentKindOf(command);
  const outcome = parseFlags([...allFlagsOf(command), ...scopeFlags(command)], rest, kind);
  if (!outcome.ok) {
    if (outcome.help) terminal.out(`${usage(program, command, commands)}\n`);
    else terminal.err(`${flagHint(command, outcome.text)}\n${shortUsage(program, command)}\n`);
    return outcome.help ? 0 : (command.badFlagsCode ?? 1);
  }
  let flags: Flags;
  try {
    flags = new Flags(withLongFormat(outcome.flags));
    // Before the command changes anything.
    if (allFlagsOf(command).includes(FORMAT)) wantsJson(flags);
  } catch (error) {
    terminal.err(`${tinted(terminal, 'red', textOf(error))}\n`);
    return command.badFlagsCode ?? 1;
  }
  try {
    const scope = otherScope(command, outcome.flags);
    if (scope !== undefined) throw new CommandError(scope);
    const hasEnd = rest.includes('--');
    const effect = effectOf(command, flags);
    const changes = effect === 'sets' || effect === 'removes' || effect === 'acts';
    warnOfIdleFlags(command, flags, terminal, changes);
    if (flags.bool(IF_EXISTS.name) && effect !== 'removes') {
      throw new UsageError(`-${IF_EXISTS.name} requires -${removalFlagOf(command)}.`);
    }
    if (!changes) return await runUnchanging(command, flags, terminal, hasEnd);
    const guarded = guardChange(command, flags, terminal, hasEnd);
    if (effect === 'acts' || !isChanging(command)) return await runPlainly(command, flags, guarded);
    return await runChange(command, effect, flags, guarded);
  } catch (error) {
    terminal.err(`${tinted(terminal, 'red', textOf(error))}\n`);
    terminal.err(suggestionText(program, argumentSuggestions(commands, command, flags.rest[0])));
    if (error instanceof UsageError) {
      terminal.err(`\n${shortUsage(program, command)}\n`);
      return error.exitCode;
    }
    if (!(error instanceof CommandError) && terminal.environment['MOBIUS_TRACE'])
      terminal.err(`${error instanceof Error ? error.stack : ''}\n`);
    return 1;
  }
}

async function runPlainly(command: Command, flags: Flags, terminal: Terminal): Promise<number> {
  const result = await command.run(flags, terminal);
  return typeof result === 'number' ? result : (result.exitCode ?? 0);
}

/** Runs a command that reads, or that runs a program. One that reads only warns of a mistake in its line. */
async function runUnchanging(
  command: Command,
  flags: Flags,
  terminal: Terminal,
  hasEnd: boolean,
): Promise<number> {
  const stray = command.refusesStrays && findStray(command, flags);
  if (stray) throw makeRefusalError(command, flags, stray);
  if (command.argumentKind === 'pair' && !hasEnd) warnOfFlag(command, flags.rest[1], terminal);
  const cutOff = command.parameters === '' ? ignoredFlagsWarning(command, flags.rest) : '';
  if (cutOff !== '') terminal.err(cutOff);
  // Most warn afterwards, because some commands refuse such arguments.
  const warnsFirst = command.flagOfStrays !== undefined;
  if (cutOff === '' && warnsFirst) warnOfStrays(command, flags, terminal);
  const effect = effectOf(command, flags);
  // Files and programs are the point of the others, which go on without a reader.
  if (effect !== 'runs' && command.json !== 'writes files') terminal.endWithReader?.();
  const own = effect === 'reads' ? { ...terminal, onlyReads: true } : terminal;
  const exitCode = await runPlainly(command, flags, own);
  if (cutOff === '' && !warnsFirst) warnOfStrays(command, flags, terminal);
  return exitCode;
}

/** Whether a word of `args` is neither a command nor a request for help. Its suggestions need all commands. */
export function hasUnknownWord(commands: readonly Command[], args: readonly string[]): boolean {
  if (findCommand(commands, normalised(args)) !== undefined) return false;
  const next = args[groupOf(commands, args).length];
  return next !== undefined && !HELP.has(next);
}

/** The command's flag that `word` looks like. Warnings print only this: a value may be a token. */
function flagIn(command: Command, word = ''): string | undefined {
  const name = /^--?([^=]+)/.exec(word)?.[1];
  return allFlagsOf(command).some((flag) => flag.name === name) ? `-${name}` : undefined;
}

function warnOfFlag(command: Command, second: string | undefined, terminal: Terminal): void {
  const flag = flagIn(command, second);
  if (flag === undefined) return;
  terminal.err(`Warning: ${flag} is the second argument here. As a flag, put it first.\n`);
}

/** In a command without arguments, a stray word ends the flags, as in Go: `-stale true -token=…`. */
function ignoredFlagsWarning(command: Command, rest: readonly string[]): string {
  const ignored = rest.flatMap((word) => flagIn(command, word) ?? []);
  if (ignored.length === 0) return '';
  return (
    `Warning: this command takes no arguments, and ignores the flags after one: ${ignored.join(', ')}. ` +
    'Remove the argument, or join it to its flag with "=".\n'
  );
}

/** Before a change, the guard judges an idle `-datacenter`. */
function warnOfIdleFlags(command: Command, flags: Flags, terminal: Terminal, changes: boolean) {
  for (const { name, help, isIgnored } of command.flags) {
    if (changes && name === 'datacenter') continue;
    if (isIgnored && flags.has(name)) terminal.err(`Warning: -${name} is ignored here. ${help}\n`);
  }
}

/** A command that runs until it is stopped refuses stray arguments. */
function warnOfStrays(command: Command, flags: Flags, terminal: Terminal): void {
  if (command.does === 'runs' || (command.argumentKind ?? 'one') !== 'one') return;
  const warning = strayWarning(flags, command.parameters === '' ? 0 : 1, command.flagOfStrays);
  if (warning !== '') terminal.err(warning);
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
  if (best === undefined) return undefined;
  const rest = args.slice(best.path.length);
  return {
    command: best,
    rest: best.optionalWords?.includes(rest[0] ?? '') ? rest.slice(1) : rest,
  };
}

const HELP = new Set(['-h', '-help', '--help', 'help']);

/** Lists all commands, or those of the group that the first words name; `help kv` is `kv -h`. */
async function answerWithoutCommand(
  program: string,
  commands: readonly Command[],
  args: readonly string[],
  terminal: Terminal,
): Promise<number> {
  const prefix = groupOf(commands, args);
  const group = commands.filter(({ path }) => prefix.every((word, at) => path[at] === word));
  const text = prefix.length === 0 ? overview(program, group) : listing(program, prefix, group);
  const next = args[prefix.length];
  if (next !== undefined && HELP.has(next)) {
    const topic = args.slice(prefix.length + 1);
    if (topic[0] === '-all' || topic[0] === '--all') terminal.out(`${reference(program, group)}\n`);
    else if (topic[0] === '-markdown') terminal.out(`${markdown(program, group)}\n`);
    else if (topic[0] === '-man') terminal.out(`${manPage(program, group)}\n`);
    else if (topic.length === 0 || HELP.has(topic[0] ?? '')) terminal.out(`${text}\n`);
    else {
      // Without the arguments: after them, `-h` could be one more, and the command would run.
      const words = [...prefix, ...topic];
      const path = findCommand(commands, words)?.command.path ?? words;
      return runCommandLine(program, commands, [...path, '-h'], terminal);
    }
    return 0;
  }
  if (next === undefined) terminal.err(`${text}\n`);
  else {
    const meant = suggestions(commands, prefix, next, args[prefix.length + 1]);
    const called = [program, ...prefix].join(' ');
    terminal.err(
      `Unknown command: ${[...prefix, next].join(' ')}\n${suggestionText(program, meant)}\n` +
        `Usage: ${called} <command> [flags] [arguments]\n"${called} --help" lists the commands.\n`,
    );
  }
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

/** Go's error text, with a similar flag as a suggestion. */
function flagHint(command: Command, text: string): string {
  const unknown = /^flag provided but not defined: -(.*)$/.exec(text)?.[1];
  if (unknown === undefined) return text;
  const lacks = lackingFlag(command, unknown);
  if (lacks !== undefined) return `The flag -${unknown} is not supported: ${lacks}`;
  const meant = meantFlag(command, unknown);
  return meant === undefined ? text : `${text}\nDid you mean: -${meant}`;
}
