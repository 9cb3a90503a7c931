/** The help of one command, and of a group such as `kv`. */

import { describeFlags, type FlagSpec } from '../../config/flag-syntax.ts';
import { columns } from '../columns.ts';
import type { Command, JsonForm, Twin } from '../command.ts';
import { allFlagsOf, jsonFormsOf } from '../derived.ts';
import type { Undo } from '../effect/foresight.ts';

/** The flags with which a command reaches its agent. They are listed after its own. */
const CONNECTION_FLAGS = new Set([
  'http-addr',
  'data-dir',
  'token',
  'token-file',
  'ca-file',
  'ca-path',
  'client-cert',
  'client-key',
  'tls-server-name',
]);

export const JSON_TITLE = 'Output of -format=json';

/** The subcommands among `others` are listed too. */
export function usage(program: string, command: Command, others: readonly Command[] = []): string {
  const subcommands = describeSubcommands(program, command, others);
  const explanation = command.explanation?.trim();
  const examples = examplesOf(program, command);
  const { own, connection } = flagsOf(command);
  return [
    usageLine(program, command),
    indented(command.synopsis),
    ...(explanation === undefined ? [] : [indented(explanation)]),
    ...(command.undo ? [indented(wrapped(undoText(program, command.undo)))] : []),
    ...twinsOf(program, command).map(indented),
    ...(subcommands === '' ? [] : ['Subcommands:', indented(subcommands)]),
    ...(examples.length === 0 ? [] : ['Examples:', indented(examples.join('\n'))]),
    ...(own.length === 0 ? [] : ['Flags:', describeFlags(own)]),
    ...(jsonFormsOf(command).length === 0 ? [] : [`${JSON_TITLE}:`]),
    ...jsonFormsOf(command).map((form) => indented(formText(form))),
    ...(connection.length === 0 ? [] : ['Flags of the connection:', describeFlags(connection)]),
  ].join('\n\n');
}

function describeSubcommands(program: string, { path }: Command, all: readonly Command[]): string {
  const below = all.filter(
    (one) => one.path.length > path.length && path.every((word, at) => one.path[at] === word),
  );
  return columns(byName(below).map((one) => [[program, ...one.path].join(' '), one.synopsis]));
}

export function examplesOf(program: string, { path, examples }: Command): readonly string[] {
  return examples.map((rest) => `${program} ${path.join(' ')} ${rest}`.trimEnd());
}

export function undoText(program: string, undo: Undo): string {
  if ('never' in undo) return `It cannot be undone: ${undo.never}.`;
  if ('needless' in undo) return `It needs no undo: ${undo.needless}.`;
  return `To undo it, run "${program} ${undo.by}"${undo.how ? `, ${undo.how}` : ''}.`;
}

function twinText(program: string, { name, which }: Twin): string {
  return `See also "${program} ${name}", which ${which}.`;
}

export function twinsOf(program: string, { twin, groupTwin }: Command): readonly string[] {
  return [twin, groupTwin].flatMap((one) => (one === undefined ? [] : twinText(program, one)));
}

/** What follows an error in a command line. The whole help would push the error off the screen. */
export function shortUsage(program: string, command: Command): string {
  const example = examplesOf(program, command).find((_, at) => command.examples[at] !== '');
  return [
    usageLine(program, command),
    ...(example === undefined ? [] : [`Example: ${example}`]),
    `"${program} ${command.path.join(' ')} -h" explains the command and its flags.`,
    ...twinsOf(program, command),
  ].join('\n');
}

function usageLine(program: string, { path, parameters }: Command): string {
  return `Usage: ${program} ${path.join(' ')} [flags] ${parameters}`.trimEnd();
}

function formText({ says, fields }: JsonForm): string {
  const width = Math.max(0, ...Object.keys(fields).map(({ length }) => length));
  const rows = Object.entries(fields).map(([name, text]) => `  ${name.padEnd(width)}  ${text}`);
  return [says, ...rows].join('\n');
}

export function flagsOf(command: Command): Record<'own' | 'connection', readonly FlagSpec[]> {
  const flags = allFlagsOf(command);
  const connects = flags.some(({ name }) => name === 'http-addr');
  const connection = flags.filter(({ name }) => connects && CONNECTION_FLAGS.has(name));
  return { own: flags.filter((flag) => !connection.includes(flag)), connection };
}

/** Breaks a sentence into lines as wide as those of an explanation. */
function wrapped(sentence: string): string {
  // Short input: a sentence of a declaration.
  return sentence.replace(/(.{1,76})(?: |$)/g, '$1\n').trimEnd();
}

function indented(text: string): string {
  return text.replace(/^(?=.)/gm, '  ');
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
  return [
    `Usage: ${called} <command> [flags] [arguments]`,
    `Commands:\n${lines.join('\n')}`,
    ...commands.flatMap(({ groupTwin }) => (groupTwin ? twinText(program, groupTwin) : [])),
  ].join('\n\n');
}

/** The help of every command, as one text to search in. */
export function reference(program: string, commands: readonly Command[]): string {
  return byName(commands)
    .map((command) => usage(program, command))
    .join('\n\n\n');
}

export function byName(commands: readonly Command[]): readonly Command[] {
  return commands.toSorted((a, b) => (a.path.join(' ') < b.path.join(' ') ? -1 : 1));
}
