/** `federation sites`: lists the untrusted sites of a hub, or shows a site its own link. */

import { printable } from '../../base/text/printable.ts';
import type { Disk } from '../../world/world.ts';
import { AGENT_FLAGS, attempt, withAgentApi } from '../agent-api.ts';
import { columns } from '../columns.ts';
import type { Command } from '../command.ts';
import { formatted, jsonForm } from '../json-output.ts';

const SITES = jsonForm('A list with one object for each site.', {
  Name: 'Name of the site.',
  Hub: 'The datacenter that it dials.',
  State: 'online, offline, or unknown if its hub does not answer.',
  Since: 'Since when the leader of the hub has seen that state, in RFC 3339.',
  Healthy: 'Whether it is online and has reported, and neither it nor its hub finds a problem.',
  Cause: 'What is wrong with its link.',
  Remedy: 'What to do about that.',
  Servers: 'The number of its servers, as the site reports it; 0 while that is not known.',
  Problems: 'What the site reports as wrong with itself.',
});

export function federationSitesCommand(disk: Disk): Command {
  return {
    path: ['federation', 'sites'],
    does: 'reads',
    synonyms: ['shops'],
    synopsis: 'Lists the untrusted sites, and whether they are online',
    explanation: `
A site joins with "mobius federation invite -untrusted". On a host of a site,
the command shows the link to its hub, and why that fails.`,
    examples: [''],
    parameters: '',
    flags: AGENT_FLAGS,
    json: SITES,
    run: withAgentApi(disk, async (api, flags, terminal) => {
      const sites = await attempt('Error listing the sites', () =>
        api.read('GET /v1/operator/federation/sites'),
      );
      const rows = sites.map(({ Name, Hub, State, Since, Servers }) =>
        [Name, Hub, State, Since || '-', `${Servers || '-'}`].map(printable),
      );
      const notes = sites.flatMap(({ Name, Cause, Remedy, Problems }) => [
        ...(Cause ? [`${Cause} ${Remedy}`.trim()] : []),
        ...(Problems ?? []).map((text) => `${Name} reports: ${text}`),
      ]);
      const table = columns([['Site', 'Hub', 'State', 'Since', 'Servers'], ...rows]);
      const text = [
        sites.length === 0 ? 'There are no untrusted sites.' : table,
        ...notes.map(printable),
      ];
      terminal.out(`${formatted(flags, SITES, sites, text.join('\n\n'))}\n`);
      return 0;
    }),
  };
}
