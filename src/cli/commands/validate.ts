/** `validate`: checks whether an agent would start with these files. */

import { loadPlan, requestOfPaths } from '../../config/load.ts';
import type { World } from '../../world/world.ts';
import { type Command, CommandError, UsageError } from '../command.ts';
import { refusalText, settingsTable } from '../settings-table.ts';

export function validateCommand(
  world: Pick<World, 'disk' | 'network' | 'clock'>,
  hostname: string,
  introToken?: string,
): Command {
  return {
    path: ['validate'],
    does: 'reads',
    json: 'answers with its exit code',
    synopsis: 'Checks configuration files and directories',
    group: 'Start',
    explanation: `
Says whether an agent would start with these files. Certificates that do not
exist on this host cause only a warning.

With -plan it also prints each setting with its source, its effect, and
whether a change needs a restart. "mobius agent -plan" does that for a whole
command line.`,
    examples: ['/etc/mobius', '-plan server.hcl'],
    parameters: 'FILE_OR_DIRECTORY...',
    argumentKind: 'several',
    flags: [
      { name: 'quiet', kind: 'bool', help: 'Print nothing if the configuration is valid.' },
      { name: 'plan', kind: 'bool', help: 'Print what each setting does.' },
      { name: 'config-format', kind: 'string', help: '`hcl` or `json`: read every file as this.' },
    ],
    run: async (flags, terminal) => {
      const format = flags.string('config-format');
      if (format !== undefined && format !== 'hcl' && format !== 'json') {
        throw new CommandError("-config-format must be either 'hcl' or 'json'");
      }
      if (flags.rest.length === 0) {
        throw new UsageError('Must specify at least one config file or directory');
      }
      const request = { ...requestOfPaths(flags.rest, format), introToken };
      const loaded = await loadPlan(request, world, hostname);
      if (!loaded.ok) throw new CommandError(`Config validation failed: ${refusalText(loaded)}`);
      for (const text of loaded.warnings) terminal.err(`${text}\n`);
      if (!flags.bool('quiet')) terminal.out('Configuration is valid!\n');
      if (flags.bool('plan')) terminal.out(`\n${settingsTable(loaded.given)}`);
      return 0;
    },
  };
}
