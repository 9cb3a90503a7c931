/** `validate`: checks whether an agent would start with these files. */

import { describeUnchecked } from '../../base/look.ts';
import { inSentence, mobius } from '../../base/shell/command.ts';
import { counted } from '../../base/text/counted.ts';
import { textOfFile } from '../../base/text/file.ts';
import type { Flags } from '../../config/flag-syntax.ts';
import { loadPlan, requestOfPaths } from '../../config/load.ts';
import type { Disk, World } from '../../world/world.ts';
import { type Command, CommandError, type Terminal, UsageError } from '../command.ts';
import {
  checkWithoutServer,
  type FleetSource,
  looksLikeFleet,
  parseFleetSource,
} from '../fleet/source.ts';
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
command line.

A fleet's file for "mobius apply" is recognized by its field "hub". Its names,
ports and tests are checked, and no server is asked.`,
    examples: ['/etc/mobius', '-plan server.hcl', 'fleet.hcl'],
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
      const paths: string[] = [];
      for (const path of flags.rest) {
        const bytes = await readIfFile(world.disk, path);
        // Beside other files, an empty one is a valid part of a configuration.
        if (bytes && flags.rest.length === 1) refuseEmptyFile(path, bytes);
        if (bytes && looksLikeFleet(bytes))
          validateFleet(parseFleetSource(path, bytes), flags, terminal);
        else paths.push(path);
      }
      if (paths.length === 0) return 0;
      const request = { ...requestOfPaths(paths, format), introToken };
      const loaded = await loadPlan(request, world, hostname);
      if (!loaded.ok) throw new CommandError(`Config validation failed: ${refusalText(loaded)}`);
      for (const text of loaded.warnings) terminal.err(`${text}\n`);
      if (!flags.bool('quiet')) terminal.out('Configuration is valid!\n');
      if (flags.bool('plan')) terminal.out(`\n${settingsTable(loaded.given)}`);
      return 0;
    },
  };
}

/** A pipe can be read only once. It is left to the reader of configurations, as all errors are. */
async function readIfFile(disk: Disk, path: string): Promise<Uint8Array | undefined> {
  try {
    return (await disk.inspect(path)).kind === 'file' ? await disk.readFile(path) : undefined;
  } catch {
    return undefined;
  }
}

function refuseEmptyFile(path: string, bytes: Uint8Array): void {
  const read = textOfFile(bytes);
  if (!read.ok || read.text.trim() !== '') return;
  throw new CommandError(
    `Config validation failed: ${path} is empty. A fleet's file needs at least "hub", and an agent's configuration "data_dir".`,
  );
}

function validateFleet(source: FleetSource, flags: Flags, terminal: Terminal): void {
  if (flags.bool('plan'))
    throw new UsageError(
      `For the plan of a fleet's file, run ${inSentence(mobius('apply', { plan: true }, source.path))}.`,
    );
  for (const service of checkWithoutServer(source)) {
    terminal.err(
      `${describeUnchecked(`who may call ${service}`, 'the file has no such service')}\n`,
    );
  }
  if (flags.bool('quiet')) return;
  const { sites, services, tests } = source.fleet;
  terminal.out(
    `The fleet's file is valid: ${counted(sites.size, 'site')}, ${counted(services.length, 'service')} and ${counted(tests.length, 'test')}.\n`,
  );
}
