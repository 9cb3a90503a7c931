/**
 * `-format=json`: the output of a command for scripts. A command describes its fields once, as a
 * `JsonForm`. Its help and the manual show that description, and only the described fields are
 * printed, so the two cannot drift apart.
 */

import type { FlagSpec, Flags, ParsedFlags } from '../config/flag-syntax.ts';
import { CommandError, type JsonForm, type Terminal } from './command.ts';

export const FORMAT: FlagSpec = {
  name: 'format',
  kind: 'string',
  help: 'Output format: pretty or json.',
  fallback: 'pretty',
};

export const SHORT_JSON: FlagSpec = { name: 'json', kind: 'bool', help: 'Short for -format=json.' };

type FormatFlags = Pick<Flags, 'string'>;

/** The flags with `-json` as `-format=json`, which is all that commands look at. */
export function withLongFormat(parsed: ParsedFlags): ParsedFlags {
  if (parsed.values.get(SHORT_JSON.name) !== true) return parsed;
  const format = parsed.values.get(FORMAT.name) ?? 'json';
  if (format !== 'json') {
    throw new CommandError(`Only one of -json and -format=${format} can be given.`);
  }
  return { ...parsed, values: new Map([...parsed.values, [FORMAT.name, format]]) };
}

/** `says` is a sentence on the whole output, such as "A list with one object for each node." */
export function jsonForm<Name extends string>(
  says: string,
  fields: Readonly<Record<Name, string>>,
): JsonForm<Name> {
  return { says, fields };
}

/** Throws for an unknown format. `runCommandLine` asks before a command with `FORMAT` runs. */
export function wantsJson(flags: FormatFlags): boolean {
  const format = flags.string('format') ?? 'pretty';
  if (format !== 'pretty' && format !== 'json') throw new CommandError(`Unknown format: ${format}`);

  return format === 'json';
}

/** The described fields of an object, or of each object of a list. An absent field is `null`. */
export function describedPart<Value extends object, Name extends keyof Value & string>(
  { fields }: JsonForm<Name>,
  value: Value | readonly Value[],
): unknown {
  const names = Object.keys(fields) as Name[];
  const part = (one: Value): unknown =>
    names.length === 0 ? one : Object.fromEntries(names.map((name) => [name, one[name] ?? null]));
  return Array.isArray(value) ? value.map(part) : part(value as Value);
}

export function jsonText(value: unknown): string {
  return JSON.stringify(value, null, 2);
}

export function printJson<Value extends object, Name extends keyof Value & string>(
  terminal: Terminal,
  form: JsonForm<Name>,
  value: Value | readonly Value[],
): void {
  terminal.out(`${jsonText(describedPart(form, value))}\n`);
}

/** The output that the flags ask for, without the last line break: `value` as JSON, or `text`. */
export function formatted<Value extends object, Name extends keyof Value & string>(
  flags: FormatFlags,
  form: JsonForm<Name>,
  value: Value | readonly Value[],
  text: string,
): string {
  return wantsJson(flags) ? jsonText(describedPart(form, value)) : text;
}

/**
 * The terminal for the plans, progress and advice of a command. With `-format=json` they go to
 * standard error, so that standard output has nothing but the JSON.
 */
export function proseTerminal(flags: FormatFlags, terminal: Terminal): Terminal {
  if (!wantsJson(flags)) return terminal;
  return { ...terminal, out: (text) => terminal.err(text.toString()) };
}
