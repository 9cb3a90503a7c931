/** `intention …`: which service may connect to which, with Consul's texts. */

import { fileErrorText } from '../../base/errors/file.ts';
import { textOf } from '../../base/errors/text.ts';
import { counted } from '../../base/text/counted.ts';
import type { Flags } from '../../config/flag-syntax.ts';
import { ABSENT } from '../../model/absence.ts';
import { intentionsOf } from '../../model/federation/declared-calls.ts';
import {
  callerOf,
  callerText,
  consulCallerText,
  parseCaller,
} from '../../model/intention/caller.ts';
import type { Disk } from '../../world/world.ts';
import { watchAccess } from '../access-effect.ts';
import {
  AGENT_FLAGS,
  type AgentApi,
  attempt,
  DATACENTER_FLAGS,
  unlessMissing,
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
import { CHANGED, difference, removeUnless, together } from '../changes.ts';
import { columns } from '../columns.ts';
import { type Change, type Command, CommandError, type Terminal, UsageError } from '../command.ts';
import { UNDO_BY_HISTORY } from '../effect/undo.ts';
import { warnOfHiddenLists } from '../hidden-lists.ts';
import { INTENTION_FIELDS, type Intention } from '../intention-fields.ts';
import { formatted, jsonForm, printJson, wantsJson } from '../json-output.ts';
import { lookalikeWarnings, mistakeIn } from '../misspelled-services.ts';
import { deletePeerIntention, unexportedNote } from '../peer-intentions.ts';
import { weekdayAndTime } from '../weekday-time.ts';

/** Exit code if the check itself failed, since 1 means `Denied`. */
const NO_ANSWER = 2;
const DEFAULT_NAMESPACE = 'default';

const ONE = jsonForm('The intention.', INTENTION_FIELDS);
const LIST = jsonForm('A list of the intentions, the highest precedence first.', INTENTION_FIELDS);
const CHECKED = jsonForm('One object.', { Allowed: 'Whether the connection is allowed.' });

export function intentionCommands(disk: Disk): readonly Command[] {
  const flags = [...AGENT_FLAGS, ...DATACENTER_FLAGS];
  const listing = [...AGENT_FLAGS, ...ALL_DATACENTERS_FLAGS];
  return [
    createCommand(disk),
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

function createCommand(disk: Disk): Command {
  return {
    path: ['intention', 'create'],
    does: 'sets',
    withdraws: (given) => given.bool('deny') || given.bool('replace'),
    undo: UNDO_BY_HISTORY,
    everyday: { typed: 'FROM TO', to: 'Allow or deny the calls of one service to another' },
    synonyms: ['allow', 'deny', 'block', 'grant'],
    twin: { name: 'permit', which: 'lets a client agent use the name of a service' },
    synopsis: 'Allows or denies connections from one service to another',
    explanation: `
SOURCE and DESTINATION are names of services, or * for all. An exact name has
precedence over *. Name a caller in an untrusted site or a peer as
CALLER@PEER, and all of them as '*@PEER': a plain * covers none of those. For
the destination db, the token needs this rule, which a service identity lacks:

    service "db" { policy = "read" intentions = "write" }

To change an existing intention, add -replace. "mobius intention delete"
removes one, and leaves the decision to one with * or to the default.`,
    examples: ['web db', "-deny '*' db", '-replace -deny web db', '-deny till@shop db'],
    parameters: 'SOURCE DESTINATION | -file FILE...',
    argumentKind: 'pair',
    flags: [
      ...AGENT_FLAGS,
      ...DATACENTER_FLAGS,
      { name: 'allow', kind: 'bool', help: 'Allow the connections (default).' },
      { name: 'deny', kind: 'bool', help: 'Deny the connections.' },
      { name: 'file', kind: 'bool', help: 'Read intentions as JSON from files; - is the input.' },
      { name: 'replace', kind: 'bool', help: 'Replace the intention of these services.' },
      {
        name: 'meta',
        kind: 'list',
        help: 'Metadata of the intention, as key=value; may be repeated.',
      },
    ],
    run: withAgentApi(disk, async (api, flags, terminal) => {
      if (flags.bool('allow') && flags.bool('deny')) {
        throw new CommandError('Only one of -allow or -deny may be specified.');
      }
      if (!flags.bool('file') && flags.rest.length !== 2) {
        throw new UsageError('Error: Must specify two arguments: source and destination');
      }
      const intentions = await attempt('Error', () => wanted(flags, terminal, disk));
      const mistake = flags.bool('file') ? '' : await mistakeIn(api, flags.rest);
      // A useless permission shows at the first call. A useless denial would never show.
      if (mistake !== '' && flags.bool('deny')) throw new CommandError(mistake);
      if (mistake !== '') terminal.err(`${mistake}\n`);
      const changes: [string, Change][] = [];
      for (const intention of intentions) {
        const describeEffect = await watchAccess(api, intentionsOf(intention.DestinationName));
        const replaced = flags.bool('replace') ? await replace(api, intention) : undefined;
        changes.push([sidesOf(intention).join(' => '), replaced ?? CHANGED]);
        if (replaced === undefined) {
          const text = described(intention);
          await attempt(`Error creating intention ${JSON.stringify(text)}`, () =>
            create(api, intention),
          );
          terminal.out(`Created: ${text}\n`);
        }
        terminal.err(await describeEffect());
        terminal.err(await unexportedNote(api, callerOf(intention), intention.DestinationName));
        if (intention.Action !== 'deny') continue;
        const { DestinationName: to } = intention;
        if (!replaced) terminal.err(await lookalikeWarnings(api, callerOf(intention), to));
        terminal.err(await cutOffWarnings(api, intentionsOf(to)));
      }
      return together(changes);
    }),
  };
}

/**
 * An intention gets an ID where it can. Once `expose`, the web page or `config write` has written
 * those of its destination, it can only be added by its names, as that of a caller in a peer always is.
 */
async function create(api: AgentApi, intention: Intention): Promise<void> {
  try {
    if (!intention.SourcePeer) {
      await api.send('POST /v1/connect/intentions', {}, JSON.stringify(intention));
      return;
    }
  } catch (cause) {
    if (!textOf(cause).includes('use legacy intention API')) throw cause;
  }
  const [source, destination] = sidesOf(intention);
  if ((await found(api, { source, destination })) !== undefined) {
    throw new Error('these services have an intention already; add -replace');
  }
  await writeByNames(api, intention);
}

function writeByNames(api: AgentApi, intention: Intention): Promise<unknown> {
  const [source, destination] = sidesOf(intention);
  const { SourcePeer: _, ...body } = intention;
  const names = { source: sentSource(source), destination };
  return api.send('PUT /v1/connect/intentions/exact', names, JSON.stringify(body));
}

/** An agent of Consul would take `till@shop` for a local service, and refuses this form. */
function sentSource(source: string): string {
  const caller = parseCaller(source);
  return caller.Peer === '' ? source : consulCallerText(caller);
}

/** The intentions given by arguments or files. */
async function wanted(flags: Flags, terminal: Terminal, disk: Disk): Promise<readonly Intention[]> {
  if (flags.bool('file')) {
    return Promise.all(flags.rest.map((path) => intentionIn(path, terminal, disk)));
  }
  const [source = '', destination = ''] = flags.rest;
  const meta = flags.list('meta').map((pair) => {
    const at = pair.indexOf('=');
    return at < 0 ? [pair, ''] : [pair.slice(0, at), pair.slice(at + 1)];
  });
  const { Name, Peer: SourcePeer } = parseCaller(source);
  const [SourceNS, SourceName] = nameIn('source', SourcePeer === '' ? source : Name);
  const [DestinationNS, DestinationName] = nameIn('destination', destination);
  return [
    {
      ...(SourceNS && { SourceNS }),
      SourceName,
      ...(SourcePeer && { SourcePeer }),
      ...(DestinationNS && { DestinationNS }),
      DestinationName,
      Action: flags.bool('deny') ? 'deny' : 'allow',
      ...(meta.length > 0 && { Meta: Object.fromEntries(meta) }),
    },
  ];
}

/** Splits into namespace (`''` if absent) and name. */
function nameIn(side: string, text: string): readonly [string, string] {
  const parts = text.split('/');
  if (parts.length > 2) {
    throw new Error(`Invalid intention ${side}: input can contain at most one '/'`);
  }
  return [parts.length === 2 ? (parts[0] as string) : '', parts.at(-1) as string];
}

async function intentionIn(path: string, terminal: Terminal, disk: Disk): Promise<Intention> {
  const bytes = await (path === '-' ? terminal.readInput() : disk.readFile(path)).catch(
    (cause: unknown) => {
      throw new Error(fileErrorText('open', path, cause), { cause });
    },
  );
  const intention = JSON.parse(Buffer.from(bytes).toString('utf8')) as Intention;
  if ((intention.Permissions ?? []).length > 0) {
    const file = JSON.stringify(path);
    throw new Error(
      `cannot create L7 intention from file ${file} using this CLI; use 'config write' instead`,
    );
  }
  return intention;
}

/** Resolves to `undefined` if no such intention exists. */
async function replace(api: AgentApi, intention: Intention): Promise<Change | undefined> {
  const [source, destination] = sidesOf(intention);
  const names = `intention with source ${JSON.stringify(source)} and destination ${JSON.stringify(destination)}`;
  const old = await attempt(
    `Error looking up ${names.replace('intention', 'intention for replacement')}`,
    () => found(api, { source, destination }),
  );
  if (old === undefined) return undefined;
  await attempt(`Error replacing ${names}`, () =>
    old.ID && !intention.SourcePeer
      ? api.send('PUT /v1/connect/intentions/{id}', { id: old.ID }, JSON.stringify(intention))
      : writeByNames(api, intention),
  );
  return difference(settingsOf(old), settingsOf(intention));
}

function settingsOf({ Action, Permissions, Description, Meta }: Intention) {
  return { Action, Permissions, Description: Description || undefined, Meta };
}

/** Finds an intention by its two services or by ID; `undefined` if there is none. */
async function found(
  api: AgentApi,
  options: { readonly source: string; readonly destination: string } | { readonly id: string },
): Promise<Intention | undefined> {
  const body = await unlessMissing(() =>
    'id' in options
      ? api.send('GET /v1/connect/intentions/{id}', { id: options.id })
      : api.send('GET /v1/connect/intentions/exact', options),
  );
  return body === undefined ? undefined : (JSON.parse(body.toString('utf8')) as Intention);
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
  if (Allowed) terminal.err(await unexportedNote(api, parseCaller(source), destination));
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
  const intention = await attempt('Error reading the intention', () => found(api, options));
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
  const texts = mapReads(read, (all) => all.map((one) => `${described(one)}\n`).join(''));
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
    one.Action ?? '',
    one.DestinationName,
    String(one.Precedence ?? 0),
  ]);
  return printListing({ flags, terminal }, read, LIST, table);
}

async function remove(api: AgentApi, flags: Flags, terminal: Terminal): Promise<Change> {
  const [first, destination, ...more] = flags.rest;
  if (first === undefined || more.length > 0) throw new UsageError(ONE_OR_TWO);
  const describeEffect = await watchAccess(
    api,
    intentionsOf(destination?.split('/').at(-1) ?? '*'),
  );
  const change = await removeUnless(flags, ABSENT.intention, () =>
    attempt('Error deleting the intention', () =>
      destination === undefined
        ? api.send('DELETE /v1/connect/intentions/{id}', { id: first })
        : removeByNames(api, first, destination),
    ),
  );
  if (!change.changed) return change;
  terminal.out('Intention deleted.\n');
  terminal.err(await describeEffect());
  terminal.err(await cutOffWarnings(api, intentionsOf(destination ?? '*')));
  return change;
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

/** Source and destination, with the namespace unless it is the default one. */
function sidesOf(intention: Intention): readonly [string, string] {
  const side = (namespace: string | undefined, name: string): string =>
    namespace && namespace !== DEFAULT_NAMESPACE ? `${namespace}/${name}` : name;
  return [
    callerText({ ...callerOf(intention), Name: side(intention.SourceNS, intention.SourceName) }),
    side(intention.DestinationNS, intention.DestinationName),
  ];
}

/** `web => db (allow)` */
function described(intention: Intention): string {
  const permissions = (intention.Permissions ?? []).length;
  const detail = permissions === 0 ? (intention.Action ?? '') : counted(permissions, 'permission');
  return `${sidesOf(intention).join(' => ')} (${detail})`;
}
