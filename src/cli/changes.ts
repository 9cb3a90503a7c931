/**
 * Lets scripts repeat themselves. A command that sets or removes resolves to a `Change`, and this file
 * reports it: in a sentence on standard error, since scripts rely on the standard output of Consul's
 * commands, and in the fields `Changed` and `Replaced` of the JSON.
 */

import { textOf } from '../base/errors/text.ts';
import { sameValue } from '../base/same-value.ts';
import { printable } from '../base/text/printable.ts';
import type { FlagSpec, Flags } from '../config/flag-syntax.ts';
import type { Change, ChangingCommand, JsonForm, Terminal } from './command.ts';
import { jsonForm, proseTerminal, wantsJson } from './json-output.ts';

export const IF_EXISTS: FlagSpec = {
  name: 'if-exists',
  kind: 'bool',
  help: 'Succeed also if there is nothing to remove.',
};

export const CHANGE_FIELDS = {
  Changed: 'Whether the command has changed anything; null if that is not known.',
  Replaced: 'The earlier values of the fields that it has overwritten; null if there are none.',
};

export function changeForm({ json }: ChangingCommand): JsonForm {
  const added = 'After it has set or removed something, each object also has these fields.';
  return jsonForm(json === undefined ? 'One object.' : added, CHANGE_FIELDS);
}

export const CHANGED: Change = { changed: true };
export const UNCHANGED: Change = { changed: false };
/** The result of a run that has only listed or planned. */
export const ONLY_SHOWN: Change = { changed: false, note: '' };

/** For a command whose own output says whether it has changed anything. */
export function said(changed: boolean): Change {
  return { changed, note: '' };
}

/** The end of a removal that has found nothing to remove: `error`, unless `-if-exists` is given. */
export function nothingToRemove(flags: Pick<Flags, 'bool'>, error: unknown): Change {
  if (flags.bool(IF_EXISTS.name)) return UNCHANGED;
  throw error;
}

/** Runs a removal that the agent refuses with the words `absent` if there is nothing to remove. */
export async function removeUnless(
  flags: Pick<Flags, 'bool'>,
  absent: string,
  remove: () => Promise<unknown>,
): Promise<Change> {
  try {
    await remove();
    return CHANGED;
  } catch (error) {
    if (!textOf(error).includes(absent)) throw error;
    return nothingToRemove(flags, error);
  }
}

/** Fields that change with every write. */
const CHANGED_BY_EACH_WRITE = ['CreateIndex', 'ModifyIndex', 'Hash', 'ContentHash'];

/** The change from the object `before`, which is `undefined` if there was none, to `after`. */
export function difference(before: object | undefined, after: object): Change {
  if (before === undefined) return CHANGED;
  const [old, now] = [new Map(Object.entries(before)), new Map(Object.entries(after))];
  const names = [...new Set([...old.keys(), ...now.keys()])].filter(
    (name) => !CHANGED_BY_EACH_WRITE.includes(name) && !sameValue(old.get(name), now.get(name)),
  );
  if (names.length === 0) return UNCHANGED;
  const replaced = Object.fromEntries(names.map((name) => [name, old.get(name) ?? null]));
  return { changed: true, replaced };
}

/** One change for a command that works on several objects, each under its name. */
export function together(parts: readonly (readonly [name: string, change: Change])[]): Change {
  const changes = parts.map(([, change]) => change);
  const [only] = changes;
  if (only !== undefined && changes.length === 1) return only;
  const replaced = parts.flatMap(([name, one]) => (one.replaced ? [[name, one.replaced]] : []));
  if (replaced.length > 0) return { changed: true, replaced: Object.fromEntries(replaced) };
  if (changes.some(({ changed }) => changed)) return CHANGED;
  return changes.find(({ changed }) => changed === undefined) ?? UNCHANGED;
}

/** Runs a command that sets or removes, reports its change, and resolves to the exit code. */
export async function runChange(
  command: ChangingCommand,
  effect: 'sets' | 'removes',
  flags: Flags,
  terminal: Terminal,
): Promise<number> {
  const isJson = wantsJson(flags);
  let own = '';
  const holding: Terminal = { ...terminal, out: (text) => (own += text.toString()) };
  const output = isJson && command.json ? holding : proseTerminal(flags, terminal);
  const change = await command.run(flags, output).catch((error: unknown) => {
    // The outcome of a refused change.
    if (own !== '') terminal.out(own);
    throw error;
  });
  const isMissed = effect === 'removes' && hasMissed(change, flags);
  const usual = change.note ?? usualNote(change, effect);
  const note = isMissed ? `${usual} Check the name, or add -${IF_EXISTS.name}.` : usual;
  if (note !== '') terminal.err(`${printable(note)}\n`);
  if (isJson) terminal.out(`${withChange(own || '{}', change)}\n`);
  return isMissed ? 1 : (change.exitCode ?? 0);
}

/** A removal of a mistyped name leaves in place what the user wants to be gone. */
function hasMissed({ changed, note, wasSo }: Change, flags: Flags): boolean {
  return changed === false && note !== '' && !wasSo && !flags.bool(IF_EXISTS.name);
}

/** The JSON of a command with the fields of its change, indented as it was. */
function withChange(json: string, { changed, replaced }: Change): string {
  const fields = { Changed: changed ?? null, Replaced: replaced ?? null };
  const value: object | readonly object[] = JSON.parse(json);
  const added = (one: object): object => ({ ...one, ...fields });
  const indent = /^[[{]\n( +)/.exec(json)?.[1] ?? 2;
  return JSON.stringify(Array.isArray(value) ? value.map(added) : added(value), null, indent);
}

const NAMED_MAX = 5;
const SHOWN_LENGTH_MAX = 60;

function usualNote({ changed, replaced = {} }: Change, effect: 'sets' | 'removes'): string {
  if (changed === false) {
    return `Nothing was changed: ${effect === 'sets' ? 'it was already so' : 'there was nothing to remove'}.`;
  }
  const fields = Object.entries(replaced);
  if (fields.length === 0) return '';
  const more = fields.length > NAMED_MAX ? ` and ${fields.length - NAMED_MAX} more` : '';
  return `Replaced: ${fields.slice(0, NAMED_MAX).map(fieldText).join(', ')}${more}.`;
}

/** Objects may hold secrets, and standard error often ends in a log, so only short plain values are shown. */
function fieldText([name, value]: readonly [string, unknown]): string {
  if (value === null) return `${name} (was not set)`;
  const text = JSON.stringify(value);
  const isPlain = [value].flat().every((one) => typeof one !== 'object');
  return isPlain && text.length <= SHOWN_LENGTH_MAX ? `${name} (was ${text})` : name;
}
