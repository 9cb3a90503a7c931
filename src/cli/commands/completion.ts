/** `completion`: installs shell completion for commands and flags. */

import { fileErrorText } from '../../base/errors/file.ts';
import { quoted } from '../../base/shell/words.ts';
import type { Flags } from '../../config/flag-syntax.ts';
import type { Disk } from '../../world/world.ts';
import { nothingToRemove, ONLY_SHOWN } from '../changes.ts';
import { type Change, type Command, CommandError, type Terminal, UsageError } from '../command.ts';
import { wantsJson } from '../json-output.ts';

/** The startup file of each shell, and the line that it needs. */
const SHELLS: Readonly<Record<string, { readonly file: string; readonly line: Line }>> = {
  bash: { file: '.bashrc', line: (call) => bashLine(call) },
  zsh: {
    file: '.zshrc',
    line: (call) => `autoload -U +X bashcompinit && bashcompinit; ${bashLine(call)}`,
  },
  fish: {
    file: '.config/fish/config.fish',
    line: (call) =>
      `complete -f -c mobius -a ${fishWord(`(env COMP_LINE=(commandline -cp) ${call.map(fishWord).join(' ')})`)}`,
  },
};
type Line = (call: readonly string[]) => string;

/** The shell reads the call a second time, for each completion. */
function bashLine(call: readonly string[]): string {
  // In quotes also if it needs none, so that `-uninstall` always finds the same line.
  return `complete -o default -C '${call.map(quoted).join(' ').replaceAll("'", "'\\''")}' mobius`;
}

/** fish has no POSIX quoting: a backslash escapes within single quotes. */
function fishWord(word: string): string {
  return /^[\w@+:,./-]+$/.test(word) ? word : `'${word.replace(/['\\]/g, '\\$&')}'`;
}

/** `call`: the words with which a shell runs this program. */
export function completionCommand(disk: Disk, call: readonly string[]): Command {
  return {
    path: ['completion'],
    does: { usually: 'sets', removesWith: 'uninstall', reads: (flags) => !flags.bool('install') },
    undo: { by: 'completion', how: 'with the other of -install and -uninstall' },
    synonyms: ['autocomplete'],
    synopsis: 'Prints or installs shell completion',
    group: 'Start',
    explanation: `
With -install, adds completion to those startup files of bash, zsh and fish
that exist. With the name of a shell, prints the line for its startup file.`,
    examples: ['-install', 'bash'],
    parameters: 'bash | zsh | fish',
    flags: [
      {
        name: 'install',
        kind: 'bool',
        help: 'Add completion to the startup files of your shells.',
      },
      {
        name: 'uninstall',
        kind: 'bool',
        help: 'Remove completion from the startup files of your shells.',
      },
    ],
    async run(flags, terminal) {
      if (flags.bool('install') && flags.bool('uninstall')) {
        throw new UsageError('Only one of -install and -uninstall can be given.');
      }
      if (flags.bool('install') || flags.bool('uninstall')) {
        return change(flags, disk, call, terminal);
      }
      const shell = SHELLS[flags.rest[0] ?? ''];
      if (shell === undefined) {
        throw new UsageError(`Must name one shell: ${Object.keys(SHELLS).join(', ')}`);
      }
      if (wantsJson(flags)) throw new UsageError('-format=json requires -install or -uninstall.');
      terminal.out(`${shell.line(call)}\n`);
      return ONLY_SHOWN;
    },
  };
}

/** Adds the line to the startup files or removes it. A shell without such a file is skipped. */
async function change(
  flags: Flags,
  disk: Disk,
  call: readonly string[],
  terminal: Terminal,
): Promise<Change> {
  const how = flags.bool('uninstall') ? 'uninstall' : 'install';
  const home = terminal.environment['HOME'];
  if (!home) throw new CommandError('HOME is not set: there is nowhere to look for settings');
  let [found, changed] = [0, false];
  for (const { file, line } of Object.values(SHELLS)) {
    const path = `${home}/${file}`;
    if (!(await disk.exists(path))) continue;
    found += 1;
    const text = Buffer.from(await disk.readFile(path)).toString('utf8');
    const lines = text.split('\n').filter((one) => one !== line(call));
    const rest = lines.join('\n');
    const wanted =
      how === 'uninstall' ? rest : `${rest.replace(/([^\n])$/, '$1\n')}${line(call)}\n`;
    if (wanted === text) continue;
    await disk.writeFileAtomic(path, Buffer.from(wanted)).catch((error: unknown) => {
      throw new CommandError(fileErrorText('open', path, error), { cause: error });
    });
    changed = true;
    terminal.out(`${how === 'install' ? 'Added to' : 'Removed from'} ${path}\n`);
  }
  if (found > 0) return { changed };
  return nothingToRemove(flags, new CommandError(`No settings of bash, zsh or fish in ${home}`));
}
