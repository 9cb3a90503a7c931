/** The changes of config entries as commands. Servers of any datacenter pass them to the primary. */

import { command, withInput } from '../../editor/command.ts';
import { type ConfigEntry, nameOf } from './entry-text.ts';

export function writeEntryCommand(text: string, index: number): string {
  return withInput(command('config write', { cas: true, 'modify-index': index }, '-'), text);
}

export function deleteEntryCommand(entry: ConfigEntry): string {
  const { Kind, ModifyIndex } = entry;
  return command('config delete', {
    kind: Kind,
    name: nameOf(entry),
    cas: true,
    'modify-index': ModifyIndex,
  });
}
