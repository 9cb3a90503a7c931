/** Asks the user of a terminal before a change. */

import type { FlagSpec, Flags } from '../../config/flag-syntax.ts';
import { CommandError, type Terminal } from '../command.ts';

export const DO_NOT_ASK: FlagSpec = { name: 'yes', kind: 'bool', help: 'Do not ask.' };

/** For a change without a way back: a script must agree with `-yes`. */
export async function confirm(
  { flags, terminal }: { readonly flags: Pick<Flags, 'bool'>; readonly terminal: Terminal },
  question: string,
): Promise<void> {
  if (flags.bool('yes')) return;
  if (terminal.ask === undefined) {
    throw new CommandError(
      'Nothing was changed: there is no terminal to ask on. Add -yes to agree.',
    );
  }
  if (!(await agrees(terminal, question))) throw new CommandError('Nothing was changed.');
}

export async function agrees(terminal: Terminal, question: string): Promise<boolean> {
  return /^y(es)?$/i.test((await terminal.ask?.(`${question} [y/N] `))?.trim() ?? '');
}
