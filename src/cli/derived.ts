/** What follows from the description of a command: its effect in one run, and its further flags. */

import type { FlagSpec, Flags } from '../config/flag-syntax.ts';
import { changeForm, IF_EXISTS } from './changes.ts';
import type { ChangingCommand, Command, Effect, JsonForm } from './command.ts';
import { FORMAT, SHORT_JSON } from './json-output.ts';

export function effectOf({ does }: Command, flags: Flags): Effect {
  if (typeof does === 'string') return does;
  if (does.removesWith !== undefined && flags.isOn(does.removesWith)) return 'removes';
  if (does.readsSecrets?.(flags)) return 'reads secrets';
  return does.reads?.(flags) ? 'reads' : does.usually;
}

/** The flag with which a command removes: '' if it always does, `undefined` if it never does. */
export function removalFlagOf({ does }: Command): string | undefined {
  if (typeof does !== 'string') return does.removesWith;
  return does === 'removes' ? '' : undefined;
}

export function isChanging(command: Command): command is ChangingCommand {
  const { does } = command;
  return ['sets', 'removes'].includes(typeof does === 'string' ? does : does.usually);
}

export function jsonFormsOf(command: Command): readonly JsonForm[] {
  if (isChanging(command)) return [command.json ?? [], changeForm(command)].flat();
  return typeof command.json === 'string' ? [] : [command.json].flat();
}

/**
 * The command's own flags and the derived ones. A command with further formats declares `-format`
 * itself.
 */
export function allFlagsOf(command: Command): readonly FlagSpec[] {
  const derived = [
    ...(jsonFormsOf(command).length > 0 ? [FORMAT, SHORT_JSON] : []),
    ...(removalFlagOf(command) === undefined ? [] : [IF_EXISTS]),
  ];
  const isFree = ({ name }: FlagSpec): boolean => !command.flags.some((own) => own.name === name);
  return [...command.flags, ...derived.filter(isFree)];
}
