/** `intention …`: which service may connect to which, with Consul's texts. */

import { textOf } from '../../base/errors/text.ts';
import type { Flags } from '../../config/flag-syntax.ts';
import { ABSENT } from '../../model/absence.ts';
import { intentionsOf } from '../../model/federation/declared-calls.ts';
import { callerOf, callerText, parseCaller } from '../../model/intention/caller.ts';
import type { Disk } from '../../world/world.ts';
import { watchAccess } from '../access-effect.ts';
import {
  AGENT_FLAGS,
  type AgentApi,
  attempt,
  DATACENTER_FLAGS,
  withAgentApi,
} from '../agent-api.ts';
import {
  ALL_DATACENTERS_FLAGS,
  isEmpty,
  mapReads,
  printListing,
  readInDatacenters,
  sectionsOf,
  tableOf,
} from '../all-datacenters.ts';
import { cutOffWarnings } from '../call-problems.ts';
import { removeUnless } from '../changes.ts';
import { columns } from '../columns.ts';
import { type Change, type Command, CommandError, type Terminal, UsageError } from '../command.ts';
import { UNDO_BY_HISTORY } from '../effect/undo.ts';
import { warnOfHiddenLists } from '../hidden-lists.ts';
import { INTENTION_FIELDS, type Intention } from '../intention-fields.ts';
import { formatted, jsonForm, printJson, wantsJson } from '../json-output.ts';
import {
  lookalikeWarnings,
  misspelledCallerNote,
  misspelledDestinationNote,
  mistakeIn,
} from '../misspelled-services.ts';
import { deletePeerIntention, shutOutNote, suspendedNote } from '../peer-intentions.ts';
import { weekdayAndTime } from '../weekday-time.ts';
import { intentionCreateCommand } from './intention-create.ts';
import { describeIntention, findIntention, sentSource, sidesOf } from './intention-names.ts';

/** Exit code if the check itself failed, since 1 means `Denied`. */
const NO_ANSWER = 2;

const ONE = jsonForm('The intention.', INTENTION_FIELDS);
const LIST = jsonForm('A list of the intentions, the highest precedence first.', INTENTION_FIELDS);
const CHECKED = jsonForm('One object.', { Allowed: 'Whether the connection is allowed.' });

export function intentionCommands(disk: Disk): readonly Command[] {
  const flags = [...AGENT_FLAGS, ...DATACENTER_FLAGS];
  const listing = [...AGENT_FLAGS, ...ALL_DATACENTERS_FLAGS];
  return [
    intentionCreateCommand(disk),
    {
      path: ['intention', 'check'],
      does: 'reads',
      synopsis: 'Says whether one service may connect to another',
      group: 'Services',
      examples: ['web db', 'till@shop db'],
      parameters: 'SOURCE DESTINATION',
      argumentKind: 'pair',
      flags: [...flags],
      json: CHECKED,
      badFlagsCode: NO_ANSWER,
      run: (given, terminal) => answerOrFail(disk, check, given, terminal),
    },
    {
      path: ['intention', 'get'],
      does: 'reads',
      synopsis: 'Shows an intention',
      examples: ['web db'],
      parameters: 'SOURCE DESTINATION | ID',
      argumentKind: 'several',
      flags: [...flags],
      json: ONE,
      run: withAgentApi(disk, get),
    },
    {
      path: ['intention', 'match'],
      does: 'reads',
      synopsis: 'Lists the intentions that apply to a service',
      examples: ['db'],
      parameters: 'SERVICE',
      flags: [
        ...listing,
        { name: 'source', kind: 'bool', help: 'The service is the source.' },
        { name: 'destination', kind: 'bool', help: 'The service is the destination (default).' },
      ],
      json: LIST,
      badFlagsCode: NO_ANSWER,
      run: withAgentApi(disk, match),
    },
    {
      path: ['intention', 'list'],
      does: 'reads',
      synonyms: ['intentions', 'rules'],
      synopsis: 'Lists all intentions',
      examples: [''],
      parameters: '',
      flags: listing,
      json: LIST,
      run: withAgentApi(disk, list),
    },
    {
      path: ['intention', 'delete'],
      does: 'removes',
      withdraws: ({ rest }) => rest.length > 0,
      undo: UNDO_BY_HISTORY,
      synopsis: 'Deletes an intention',
      explanation: `
Name a caller in an untrusted site or a peer as CALLER@PEER.`,
      examples: ['web db', 'till@shop stock'],
      parameters: 'SOURCE DESTINATION | ID',
      argumentKind: 'several',
      flags,
      run: withAgentApi(disk, remove),
    },
  ];
}

async function check(api: AgentApi, flags: Flags, terminal: Terminal): Promise<number> {
  const [source, destination, ...more] = flags.rest;
  if (source === undefined || destination === undefined || more.length > 0) {
    throw new UsageError('Error: command requires exactly two arguments: src and dst', NO_ANSWER);
  }
  const body = await attempt('Error checking the connection', () =>
    api.send('GET /v1/connect/intentions/check', {
      source: sentSource(source),
      destination,
      'source-type': 'consul',
    }),
  );
  const { Allowed } = JSON.parse(body.toString('utf8')) as { readonly Allowed: boolean };
  terminal.out(`${formatted(flags, CHECKED, { Allowed }, Allowed ? 'Allowed' : 'Denied')}\n`);
  const caller = parseCaller(source);
  terminal.err(
    await (Allowed ? shutOutNote(api, caller, destination) : suspendedNote(api, caller)),
  );
  const mistake = await mistakeIn(api, flags.rest);
  if (mistake !== '') terminal.err(`${mistake}\n`);
  return Allowed ? 0 : 1;
}

/** Runs a command that uses exit code 1 as a result; errors exit with 2. */
async function answerOrFail(
  disk: Disk,
  work: typeof check,
  flags: Flags,
  terminal: Terminal,
): Promise<number> {
  try {
    return await withAgentApi(disk, work)(flags, terminal);
  } catch (error) {
    if (error instanceof UsageError) throw error;
    terminal.err(`${textOf(error)}\n`);
    return NO_ANSWER;
  }
}

async function get(api: AgentApi, flags: Flags, terminal: Terminal): Promise<number> {
  const [first, destination, ...more] = flags.rest;
  if (first === undefined || more.length > 0) throw new UsageError(ONE_OR_TWO);
  const options = destination === undefined ? { id: first } : { source: first, destination };
  const intention = await attempt('Error reading the intention', () => findIntention(api, options));
  if (intention === undefined) {
    const which =
      destination === undefined
        ? `ID ${JSON.stringify(first)}`
        : `source ${JSON.stringify(first)} and destination ${JSON.stringify(destination)}`;
    throw new CommandError(`Intention not found with ${which}`);
  }
  if (wantsJson(flags)) {
    printJson(terminal, ONE, intention);
    return 0;
  }
  terminal.out(`${columns(rowsOf(intention))}\n`);
  if ((intention.Permissions ?? []).length > 0) {
    terminal.out(`Permissions:\n${JSON.stringify(intention.Permissions, null, 2)}\n`);
  }
  return 0;
}

const ONE_OR_TWO = 'command requires exactly 1 or 2 arguments';

function rowsOf(intention: Intention): readonly (readonly string[])[] {
  const [source, destination] = sidesOf(intention);
  const { Action, ID, Description, Meta, CreatedAt } = intention;
  const meta = Object.entries(Meta ?? {}).sort(([a], [b]) => (a < b ? -1 : 1));
  return [
    ['Source:', source],
    ['Destination:', destination],
    ...(Action ? [['Action:', Action]] : []),
    ...(intention.ExpiresAt ? [['Expires At:', intention.ExpiresAt]] : []),
    ...(ID ? [['ID:', ID]] : []),
    ...(Description ? [['Description:', Description]] : []),
    ...meta.map(([key, value]) => [`Meta[${key}]:`, value]),
    ...(CreatedAt && CreatedAt !== NEVER ? [['Created At:', weekdayAndTime(CreatedAt)]] : []),
  ];
}

/** Go's text for a time that is not set. Intentions from config entries have no creation time. */
const NEVER = '0001-01-01T00:00:00Z';

async function match(api: AgentApi, flags: Flags, terminal: Terminal): Promise<number> {
  const [name, ...more] = flags.rest;
  if (name === undefined || more.length > 0) {
    throw new UsageError('Error: command requires exactly one argument: src or dst');
  }
  if (flags.bool('source') && flags.bool('destination')) {
    throw new CommandError('Error: only one of -source or -destination may be specified');
  }
  const by = flags.bool('source') ? 'source' : 'destination';
  type Matches = Readonly<Record<string, readonly Intention[] | null>>;
  const matches = await attempt('Error matching the connection', () =>
    readInDatacenters<Matches>(api, flags, 'connect/intentions/match', { by, name }),
  );
  const read = mapReads(matches, (byName) => byName[name] ?? []);
  const texts = mapReads(read, (all) => all.map((one) => `${describeIntention(one)}\n`).join(''));
  await warnOfHiddenLists(api, terminal, read, ['intention'], name);
  return printListing({ flags, terminal }, read, LIST, sectionsOf(texts));
}

async function list(api: AgentApi, flags: Flags, terminal: Terminal): Promise<number> {
  const read = await attempt('Failed to retrieve the intentions list', () =>
    readInDatacenters<readonly Intention[]>(api, flags, 'connect/intentions', {}),
  );
  const isHidden = await warnOfHiddenLists(api, terminal, read, ['intention']);
  if (isEmpty(read)) {
    if (!isHidden) terminal.err('There are no intentions.\n');
    printListing({ flags, terminal }, read, LIST, '');
    return NO_ANSWER;
  }
  const table = tableOf(read, ['ID', 'Source', 'Action', 'Destination', 'Precedence'], (one) => [
    one.ID ?? '',
    callerText(callerOf(one)),
    `${one.Action ?? ''}${one.ExpiresAt ? ` until ${one.ExpiresAt}` : ''}`,
    one.DestinationName,
    String(one.Precedence ?? 0),
  ]);
  return printListing({ flags, terminal }, read, LIST, table);
}

async function remove(api: AgentApi, flags: Flags, terminal: Terminal): Promise<Change> {
  const [first, destination, ...more] = flags.rest;
  if (first === undefined || more.length > 0) throw new UsageError(ONE_OR_TWO);
  const describeEffect = await watchAccess(api, intentionsOf(serviceOf(destination ?? '*')));
  const change = await removeUnless(flags, ABSENT.intention, () =>
    attempt('Error deleting the intention', () =>
      destination === undefined
        ? api.send('DELETE /v1/connect/intentions/{id}', { id: first })
        : removeByNames(api, first, destination),
    ),
  );
  if (!change.changed) {
    if (destination === undefined) return change;
    await refuseMistake(api, first, destination);
    terminal.err(await lookalikeWarnings(api, parseCaller(first), serviceOf(destination)));
    return change;
  }
  terminal.out('Intention deleted.\n');
  terminal.err(await describeEffect());
  terminal.err(await cutOffWarnings(api, intentionsOf(destination ?? '*')));
  return change;
}

/** Without the namespace, as in `default/db`. */
function serviceOf(destination: string): string {
  return destination.slice(destination.lastIndexOf('/') + 1);
}

/** To find nothing under a misspelled name would pass for the withdrawal of the intention that was meant. */
async function refuseMistake(api: AgentApi, source: string, destination: string): Promise<void> {
  const mistake =
    (await mistakeIn(api, [source, destination])) ||
    (await misspelledDestinationNote(api, destination)) ||
    (await misspelledCallerNote(api, source, serviceOf(destination)));
  if (mistake !== '') throw new CommandError(`Nothing was deleted. ${mistake}`);
  const { Peer } = parseCaller(source);
  if (Peer === '' || source.startsWith('peer:')) return;
  const datacenters = await api.read('GET /v1/catalog/datacenters');
  // In a site, the callers of its hub do have that ending.
  if (![Peer, api.datacenter ?? Peer].every((place) => datacenters.includes(place))) return;
  throw new CommandError(
    `Nothing was deleted. An intention applies to callers in all datacenters: leave out @${Peer}. For the service of a site, keep it and add -datacenter=SITE.`,
  );
}

async function removeByNames(api: AgentApi, source: string, destination: string): Promise<unknown> {
  const caller = parseCaller(source);
  if (caller.Peer !== '' && (await deletePeerIntention(api, caller, destination))) return;
  if (caller.Peer !== '' && source.startsWith('peer:')) {
    throw new Error(`${ABSENT.intention}: there is none from ${source} to ${destination}`);
  }
  // Older formats may have `till@shop` as the name of a local service.
  return api.send('DELETE /v1/connect/intentions/exact', { source, destination });
}
