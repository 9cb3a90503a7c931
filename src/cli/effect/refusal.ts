/** Refuses a command whose line has several readings, and prints the exact command for each. */

import { blank, type CommandFlags, commandLine, mobius } from '../../base/shell/command.ts';
import { printable } from '../../base/text/printable.ts';
import type { FlagSpec, Flags } from '../../config/flag-syntax.ts';
import { type Command, CommandError } from '../command.ts';
import type { Doubt, Reading } from './foresight.ts';

const NOTHING_CHANGED = 'Nothing was changed.';

export function makeRefusalError(
  command: Command,
  flags: Flags,
  { says, readings }: Doubt,
): CommandError {
  const lines = readings.map(
    (reading) => `  ${retyped(command, flags, reading)}  # ${reading.means}`,
  );
  const advice = lines.length === 0 ? '' : lines.length === 1 ? ' Run:' : ' Run one of these:';
  const text = [`${says} ${NOTHING_CHANGED}${advice}`, ...lines].map(printable).join('\n');
  return new CommandError(text);
}

function retyped(command: Command, flags: Flags, reading: Reading): string {
  const given = command.flags.filter(({ name }) => flags.has(name));
  const typed = Object.fromEntries(given.map((spec) => [spec.name, typedValue(spec, flags)]));
  // These two are derived from the declaration, and so are not among its flags.
  const derived = { format: flags.string('format'), 'if-exists': flags.bool('if-exists') };
  const all = { ...typed, ...derived, ...reading.flags };
  return commandLine(mobius(command.path.join(' '), all, ...(reading.args ?? flags.rest)));
}

function typedValue({ name, kind, isSecret }: FlagSpec, flags: Flags): CommandFlags[string] {
  if (kind === 'bool') return flags.bool(name) || 'false';
  if (kind === 'int') return flags.int(name);
  if (kind === 'list') return flags.list(name);
  const value = flags.string(name) ?? '';
  // In a list, an empty value is kept.
  return isSecret && value !== '' ? blank(name.toUpperCase()) : [value];
}
