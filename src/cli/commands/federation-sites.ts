/** `federation sites`: lists the untrusted sites of a hub, or shows a site its own link, with the bytes on the lines. */

import { describeUnchecked, type Look } from '../../base/look.ts';
import { printable } from '../../base/text/printable.ts';
import {
  describeLineCell,
  LINE_METHOD,
  LINE_TITLES,
  listLineGaps,
} from '../../model/federation/line-text.ts';
import type { ReplyOf } from '../../wire/http/api.ts';
import type { Disk } from '../../world/world.ts';
import { AGENT_FLAGS, attempt, withAgentApi } from '../agent-api.ts';
import { columns } from '../columns.ts';
import type { Command } from '../command.ts';
import { formatted, jsonForm } from '../json-output.ts';
import { look } from '../look.ts';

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
  Line: 'Its bytes on the line: Counted has Calls, Backups, Upkeep and Since, and Gaps says what they lack. Either Line or Counted is null if nothing is known.',
});

type Lines = ReplyOf<'GET /v1/operator/federation/lines'>;

/** A server waits six seconds for the counts of another datacenter. */
const LINES_LIMIT_MS = 10_000;

/** The paragraphs about the lines; none if there is no site and no spoke. */
function describeLines(seen: Look<Lines>, siteCount: number): readonly string[] {
  const question = 'the bytes on the lines';
  if ('unknown' in seen) return [describeUnchecked(question, seen.unknown)];
  const lines = seen.found;
  if (lines === undefined)
    return siteCount > 0 ? [describeUnchecked(question, 'the agent runs Consul')] : [];
  if (lines.length === 0) return [];
  const rows = lines.map((line) => [
    ...[line.Name, line.Kind],
    ...LINE_TITLES.map((title) => describeLineCell(line, title)),
    line.Counted?.Since ?? '-',
  ]);
  return [
    columns([['Line of', 'Kind', ...LINE_TITLES, 'Counted since'], ...rows]),
    [LINE_METHOD, ...listLineGaps(lines)].map(printable).join('\n'),
  ];
}

export function federationSitesCommand(disk: Disk): Command {
  return {
    path: ['federation', 'sites'],
    does: 'reads',
    synonyms: ['shops'],
    synopsis: 'Lists the untrusted sites, and the bytes on their lines',
    explanation: `
A site joins with "mobius federation invite -untrusted". On a host of a site,
the command shows the link to its hub, and why that fails.

A second table has the bytes on the line of each site and spoke since the
servers have started: calls of services, backups, and upkeep, which is all
else. The hub reads them without sending anything over these lines.`,
    examples: [''],
    parameters: '',
    flags: AGENT_FLAGS,
    json: SITES,
    run: withAgentApi(disk, async (api, flags, terminal) => {
      const sites = await attempt('Error listing the sites', () =>
        api.read('GET /v1/operator/federation/sites'),
      );
      const seen = await look<Lines>(api, '/v1/operator/federation/lines', {
        timeoutMs: LINES_LIMIT_MS,
      });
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
        ...describeLines(seen, sites.length),
      ];
      const lines = new Map(
        ('found' in seen ? (seen.found ?? []) : []).map(({ Name, Counted, Gaps }) => [
          Name,
          { Counted, Gaps },
        ]),
      );
      const listed = sites.map((site) => ({ ...site, Line: lines.get(site.Name) }));
      terminal.out(`${formatted(flags, SITES, listed, text.join('\n\n'))}\n`);
      return 0;
    }),
  };
}
