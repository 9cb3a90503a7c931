/** `config write`, `config read`, `config list` and `config delete`, with Consul's texts. */

import { fileErrorText } from '../../base/errors/file.ts';
import { textOf } from '../../base/errors/text.ts';
import { parseJson } from '../../base/json/parse.ts';
import { textOfFile } from '../../base/text/file.ts';
import { htmlSafe } from '../../base/text/json-escape.ts';
import { printable } from '../../base/text/printable.ts';
import type { FlagSpec, Flags } from '../../config/flag-syntax.ts';
import { mayHaveSecretKeys } from '../../model/config-entry/secret-kinds.ts';
import { decidesOnCalls } from '../../model/federation/declared-calls.ts';
import type { SourceIntention } from '../../model/intention/intention.ts';
import {
  configEntryOf,
  type DecodedEntry,
  entryTextAsJson,
} from '../../model/json/config-entry-input.ts';
import type { Disk } from '../../world/world.ts';
import { watchAccess } from '../access-effect.ts';
import { AGENT_FLAGS, attempt, DATACENTER_FLAGS, withAgentApi } from '../agent-api.ts';
import {
  ALL_DATACENTERS_FLAGS,
  mapReads,
  printListing,
  readInDatacenters,
  sectionsOf,
} from '../all-datacenters.ts';
import { cutOffWarnings } from '../call-problems.ts';
import { difference, nothingToRemove } from '../changes.ts';
import { type Command, CommandError, type Terminal, UsageError } from '../command.ts';
import { AHEAD, foreseeDenials } from '../effect/denials.ts';
import { UNDO_BY_HISTORY } from '../effect/undo.ts';
import { watchWithdrawal } from '../effect/withdrawal.ts';
import { warnOfHiddenLists } from '../hidden-lists.ts';
import type { Intention } from '../intention-fields.ts';
import { jsonForm } from '../json-output.ts';
import { withLastingPipes } from '../lasting-pipes.ts';
import { announcesRemoval, judged, lookAtEntry, partOf } from '../look.ts';

/** Every token may read these. */
const OPEN_KINDS = ['proxy-defaults', 'mesh'];

const KIND: FlagSpec = { name: 'kind', kind: 'string', help: 'Kind of the entry.' };
const NAME: FlagSpec = { name: 'name', kind: 'string', help: 'Name of the entry.' };
const INDENT = 4;

const READS_ENTRIES = {
  usually: 'reads',
  readsSecrets: (flags: Flags) => mayHaveSecretKeys(flags.string('kind') ?? ''),
} as const;

const ENTRIES = jsonForm(
  'A list of the whole entries, with the fields that "config write" takes.',
  {},
);

export function configEntryCommands(disk: Disk): readonly Command[] {
  const flags = [...AGENT_FLAGS, ...DATACENTER_FLAGS];
  return [
    writeCommand(disk, flags),
    {
      path: ['config', 'read'],
      does: READS_ENTRIES,
      synopsis: 'Prints a config entry as JSON',
      group: 'Services',
      examples: ['-kind=service-defaults -name=web'],
      parameters: '',
      flags: [...flags, KIND, NAME],
      json: jsonForm(
        'As without the flag: the entry, with the fields that "config write" takes.',
        {},
      ),
      run: withAgentApi(disk, async (api, given, terminal) => {
        const entry = namedEntry(given);
        const name = `${entry.kind}/${entry.name}`;
        const body = await attempt(`Error reading config entry ${name}`, () =>
          api.send('GET /v1/config/{kind}/{name}', entry),
        );
        terminal.out(`${shownEntry(body.toString('utf8'))}\n`);
        return 0;
      }),
    },
    {
      path: ['config', 'list'],
      does: READS_ENTRIES,
      synopsis: 'Lists the names of the config entries of a kind',
      examples: ['-kind=service-defaults'],
      parameters: '',
      flags: [
        ...AGENT_FLAGS,
        ...ALL_DATACENTERS_FLAGS,
        KIND,
        { name: 'filter', kind: 'string', help: 'Filter over the entries of service-defaults.' },
      ],
      json: ENTRIES,
      run: withAgentApi(disk, async (api, given, terminal) => {
        const kind = required(given, 'kind');
        const text = `Error listing config entries for kind ${JSON.stringify(kind)}`;
        const [route, filter] = [`config/${encodeURIComponent(kind)}`, given.string('filter')];
        const read = await attempt(text, () =>
          readInDatacenters<readonly { readonly Name: string }[]>(api, given, route, { filter }),
        );
        if (!OPEN_KINDS.includes(kind)) {
          await warnOfHiddenLists(api, terminal, read, [
            kind === 'service-intentions' ? 'intention' : 'service',
          ]);
        }
        const names = mapReads(read, (all) =>
          all.map(({ Name }) => `${printable(Name)}\n`).join(''),
        );
        return printListing({ flags: given, terminal }, read, ENTRIES, sectionsOf(names));
      }),
    },
    {
      path: ['config', 'delete'],
      does: 'removes',
      withdraws: (given) =>
        decidesOnCalls({ Kind: given.string('kind') ?? '', Name: given.string('name') ?? '' }),
      undo: UNDO_BY_HISTORY,
      synopsis: 'Deletes a config entry',
      examples: ['-kind=service-defaults -name=web'],
      parameters: '',
      flags: [
        ...flags,
        KIND,
        NAME,
        { name: 'cas', kind: 'bool', help: 'Delete only if the entry is at -modify-index.' },
        { name: 'modify-index', kind: 'int', help: 'Index for -cas.' },
      ],
      run: withAgentApi(disk, async (api, given, terminal) => {
        const entry = namedEntry(given);
        const name = `${entry.kind}/${entry.name}`;
        const cas = deletionIndex(given);
        const before = await lookAtEntry(
          api,
          JSON.stringify({ Kind: entry.kind, Name: entry.name }),
        );
        const describeEffect = await watchAccess(api, { Kind: entry.kind, Name: entry.name });
        const answer = await attempt(`Error deleting config entry ${name}`, () =>
          api.send('DELETE /v1/config/{kind}/{name}', { ...entry, cas }),
        );
        if (cas !== undefined && !answer.toString('utf8').includes('true')) {
          const refusal = new CommandError(`Config entry not deleted: ${name}`);
          if (!('found' in before) || before.found.current) throw refusal;
          return nothingToRemove(given, refusal);
        }
        const current = partOf(before, (found) => found.current);
        if (announcesRemoval(current)) terminal.out(`Config entry deleted: ${name}\n`);
        terminal.err(await describeEffect());
        terminal.err(await cutOffWarnings(api, { Kind: entry.kind, Name: entry.name }));
        return judged(before, (found) => ({ changed: found?.current !== undefined }));
      }),
    },
  ];
}

function writeCommand(files: Disk, flags: readonly FlagSpec[]): Command {
  // The file is read before the change, and for it.
  const disk = withLastingPipes(files);
  return {
    path: ['config', 'write'],
    does: 'sets',
    undo: UNDO_BY_HISTORY,
    synopsis: 'Creates or changes a config entry from HCL or JSON',
    explanation: `
Replaces the whole entry with this Kind and Name, in all datacenters. To
change one field, edit what "mobius config read" prints, and write that.
A new denial for a name that nothing has is refused, unless -ahead is given.

The defaults, router, splitter and resolver of a service need "write" for that
service, and its intentions need intentions = "write" in that rule. Entries
for the whole mesh and for gateways need mesh = "write".`,
    examples: ['web-defaults.hcl'],
    parameters: '<file, or - for standard input>',
    flags: [
      ...flags,
      AHEAD,
      { name: 'cas', kind: 'bool', help: 'Write only if the entry is at -modify-index.' },
      {
        name: 'modify-index',
        kind: 'int',
        help: 'Index for -cas; 0 if the entry must not exist yet.',
      },
    ],
    async foresee(api, given, terminal) {
      const { entry } = await readEntry(given, disk, terminal);
      return given.bool(AHEAD.name) ? {} : foreseeDenials(api, intentionsIn(entry), []);
    },
    run: withAgentApi(disk, async (api, given, terminal) => {
      const { json, entry } = await readEntry(given, disk, terminal);
      const name = `${entry.Kind}/${entry.Name}`;
      const cas = given.bool('cas') ? (given.int('modify-index') ?? 0) : undefined;
      const before = await lookAtEntry(api, json);
      const written = { Kind: `${entry.Kind}`, Name: `${entry.Name}` };
      // Only the file says whether this run can take a right away.
      const describeEnd = decidesOnCalls(written) && (await watchWithdrawal(api));
      const describeEffect = await watchAccess(api, written);
      const answer = await attempt(`Error writing config entry ${name}`, () =>
        api.send('PUT /v1/config', { cas }, json),
      );
      if (!answer.toString('utf8').includes('true')) {
        throw new CommandError(`Config entry not updated: ${name}`);
      }
      terminal.out(`Config entry written: ${name}\n`);
      terminal.err(await describeEffect());
      terminal.err(await cutOffWarnings(api, written));
      if (describeEnd) terminal.err(await describeEnd());
      return judged(before, (found) => difference(found?.current, found?.wanted ?? {}));
    }),
  };
}

async function readEntry({ rest }: Flags, disk: Disk, terminal: Terminal) {
  const [source, ...others] = rest;
  if (source === undefined || others.length > 0) {
    throw new UsageError(
      'Must provide exactly one positional argument to specify the config entry to write',
    );
  }
  return decoded(await readSource(source, disk, terminal));
}

function intentionsIn(entry: DecodedEntry): readonly Intention[] {
  if (entry.Kind !== 'service-intentions') return [];
  const sources = (entry['Sources'] ?? []) as readonly SourceIntention[];
  return sources.map(({ Name, Peer, Action, Permissions }) => ({
    SourceName: Name,
    ...(Peer && { SourcePeer: Peer }),
    DestinationName: entry.Name,
    Action,
    Permissions,
  }));
}

function deletionIndex(flags: Flags): number | undefined {
  const index = flags.int('modify-index') ?? 0;
  if (flags.bool('cas') && index === 0) {
    throw new CommandError('Must specify a -modify-index greater than 0 with -cas');
  }
  if (!flags.bool('cas') && index !== 0) {
    throw new CommandError('Cannot specify -modify-index without -cas');
  }
  return index === 0 ? undefined : index;
}

function required(flags: Flags, name: 'kind' | 'name'): string {
  const value = flags.string(name) ?? '';
  if (value === '') throw new UsageError(`Must specify the -${name} parameter`);
  return value;
}

/** `<kind>/<name>`. */
function namedEntry(flags: Flags): { readonly kind: string; readonly name: string } {
  return { kind: required(flags, 'kind'), name: required(flags, 'name') };
}

async function readSource(source: string, disk: Disk, terminal: Terminal): Promise<string> {
  const bytes = source === '-' ? await terminal.readInput() : await readFile(source, disk);
  const read = textOfFile(bytes);
  if (read.ok) return read.text;
  const place = `line ${read.line}, column ${read.column}`;
  throw new CommandError(`Failed to load data: neither UTF-8 nor UTF-16 at ${place}`);
}

function readFile(path: string, disk: Disk): Promise<Uint8Array> {
  return disk.readFile(path).catch((cause: unknown) => {
    const reason = fileErrorText('open', path, cause);
    throw new CommandError(`Failed to load data: Failed to read file: ${reason}`, { cause });
  });
}

/** Checks that the text is a valid entry. `json` has the fields as written. */
function decoded(text: string): { readonly json: string; readonly entry: DecodedEntry } {
  try {
    const json = entryTextAsJson(text);
    return { json, entry: configEntryOf(parseJson(json)) };
  } catch (cause) {
    throw new CommandError(`Failed to decode config entry input: ${textOf(cause)}`, { cause });
  }
}

/** Fields that the API returns even if they are empty. Consul's command omits them. */
const LEFT_OUT = new Set(['Config', 'Protocol', 'Routes', 'Splits']);

function shownEntry(body: string): string {
  const fields = Object.entries(JSON.parse(body) as Readonly<Record<string, unknown>>);
  const said = fields.filter(([name, value]) => !LEFT_OUT.has(name) || !isEmpty(value));
  return htmlSafe(JSON.stringify(Object.fromEntries(said), null, INDENT));
}

function isEmpty(value: unknown): boolean {
  return !value || (typeof value === 'object' && Object.keys(value).length === 0);
}
