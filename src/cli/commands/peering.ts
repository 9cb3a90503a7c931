/** The commands that begin with `peering`, with Consul's texts. */

import ipaddr from 'ipaddr.js';
import { textOfFile } from '../../base/text/file.ts';
import { splitHostPort } from '../../base/text/host-port.ts';
import { listNames } from '../../base/text/name-list.ts';
import { printable } from '../../base/text/printable.ts';
import type { FlagSpec, Flags } from '../../config/flag-syntax.ts';
import { decodePeeringToken } from '../../model/peering/peering-token.ts';
import type { ReplyOf } from '../../wire/http/api.ts';
import { UnexpectedStatusError } from '../../wire/http/client.ts';
import type { Disk } from '../../world/world.ts';
import { AGENT_FLAGS, type AgentApi, attempt, withAgentApi } from '../agent-api.ts';
import { columns } from '../columns.ts';
import {
  type Change,
  type Command,
  CommandError,
  type PlainCommand,
  type PlainEffect,
  type Terminal,
  UsageError,
} from '../command.ts';
import { FORMAT as ANY_FORMAT, jsonForm } from '../json-output.ts';
import { announcesRemoval, look, partOf, removeLookedAt } from '../look.ts';
import type { Exports } from '../peer-intentions.ts';

type Peering = ReplyOf<'GET /v1/peering/{name}'>;

const NOT_FOUND = 404;

const NAME: FlagSpec = {
  name: 'name',
  kind: 'string',
  help: 'The name that this cluster has for the peer.',
};
const META: FlagSpec = {
  name: 'meta',
  kind: 'list',
  help: 'Metadata as `key=value`; may be repeated.',
};
const INHERIT: FlagSpec = {
  name: 'inherit',
  kind: 'bool',
  help: 'Give a new peer the exports of its deleted namesake.',
};
/** A copy, so that an unknown format gets Consul's error from `wantsJson` below. */
const FORMAT: FlagSpec = { ...ANY_FORMAT };

const FIELDS = {
  ID: 'ID of the peering.',
  Name: 'The local name of the peer.',
  State: 'PENDING, ESTABLISHING, ACTIVE, FAILING, DELETING or TERMINATED.',
  Meta: 'Its metadata, by key; absent if it has none.',
  StreamStatus: 'Its imported and exported services, last messages, and any Fault.',
  Remote: 'Where the peer is, with its Datacenter.',
};
const MORE = 'Further fields are those of GET /v1/peerings.';

export function peeringCommands(disk: Disk): readonly Command[] {
  const command = (
    name: string,
    about: Pick<PlainCommand, 'synopsis' | 'examples' | 'group' | 'synonyms' | 'json'> &
      PlainEffect,
    flags: readonly FlagSpec[],
    work: (api: AgentApi, flags: Flags, terminal: Terminal) => Promise<string>,
  ): Command => ({
    path: ['peering', name],
    ...about,
    parameters: '',
    flags: [...flags, ...AGENT_FLAGS],
    run: withAgentApi(disk, async (api, given, terminal) => {
      terminal.out(`${await work(api, given, terminal)}\n`);
      return 0;
    }),
  });
  const addresses: FlagSpec = {
    name: 'server-external-addresses',
    kind: 'list',
    help: 'HOST:PORT at which the peer reaches the servers here, if not at their own; with commas. A mesh gateway needs PeerThroughMeshGateways.',
  };
  const token: FlagSpec = {
    name: 'peering-token',
    kind: 'string',
    help: 'The token of the other cluster; `-` reads it from standard input.',
  };
  return [
    command(
      'generate-token',
      {
        does: 'acts',
        undo: { by: 'peering delete' },
        synopsis: 'Makes the token with which another cluster becomes a peer',
        group: 'Federation',
        examples: ['-name=partner'],
        json: jsonForm('One object.', { PeeringToken: 'The secret for "peering establish".' }),
      },
      [NAME, addresses, META, INHERIT, FORMAT],
      generateToken,
    ),
    command(
      'establish',
      {
        does: 'acts',
        undo: { by: 'peering delete' },
        json: 'answers with its exit code',
        synopsis: 'Becomes the peer of the cluster that has made a token',
        examples: ['-name=shop -peering-token=-'],
      },
      [NAME, token, META, INHERIT],
      establish,
    ),
    command(
      'list',
      {
        does: 'reads',
        synonyms: ['peers'],
        synopsis: 'Lists the peerings, and why they fail',
        examples: [''],
        json: jsonForm(`A list with one object for each peering. ${MORE}`, FIELDS),
      },
      [FORMAT],
      list,
    ),
    command(
      'read',
      {
        does: 'reads',
        synopsis: 'Shows a peering',
        examples: ['-name=shop'],
        json: jsonForm(`The peering. ${MORE}`, FIELDS),
      },
      [NAME, FORMAT],
      read,
    ),
    {
      path: ['peering', 'delete'],
      does: 'removes',
      undo: { never: 'the two clusters must be peered again, with a new token' },
      synopsis: 'Ends a peering, and removes its imports on both sides',
      examples: ['-name=shop'],
      parameters: '',
      flags: [NAME, ...AGENT_FLAGS],
      run: withAgentApi(disk, remove),
    },
  ];
}

function required(flags: Flags, name: string): string {
  const value = flags.string(name) ?? '';
  if (value === '') throw new UsageError(`Missing the required -${name} flag`);
  return value;
}

function wantsJson(flags: Flags): boolean {
  const format = flags.string('format') ?? 'pretty';
  if (format === 'pretty' || format === 'json') return format === 'json';
  throw new CommandError('Invalid format, valid formats are {pretty|json}');
}

function metaOf(flags: Flags): Readonly<Record<string, string>> {
  return Object.fromEntries(
    flags.list('meta').map((pair) => {
      const at = pair.indexOf('=');
      if (at < 0) throw new CommandError(`Missing "=" value in argument: ${pair}`);
      return [pair.slice(0, at), pair.slice(at + 1)];
    }),
  );
}

/**
 * Exports and intentions outlive a peering, so those of a deleted peer need `-inherit`. Others may have been written
 * for the new peer, and are only named. Servers of Consul note no deletions.
 */
async function checkInheritance(api: AgentApi, flags: Flags, name: string, terminal: Terminal) {
  if (flags.bool(INHERIT.name)) return;
  const seen = await look<Peering>(api, `/v1/peering/${encodeURIComponent(name)}`);
  if ('unknown' in seen || (seen.found !== undefined && seen.found.State !== 'DELETING')) return;
  const [exports, left] = await Promise.all([
    look<Exports>(api, '/v1/config/exported-services/default'),
    look<boolean>(api, '/v1/internal/peering/inheritance', { query: { name } }),
  ]);
  const services = ('found' in exports ? (exports.found?.Services ?? []) : [])
    .filter(({ Consumers }) =>
      Consumers?.some(({ Peer }) => Peer?.toLowerCase() === name.toLowerCase()),
    )
    .map(({ Name }) => Name);
  // A token for peerings may lack the right to read the exports.
  const exported = printable(
    `${services.length > 0 ? listNames(services) : 'services'} to ${name}`,
  );
  if ('found' in left && left.found === true)
    throw new CommandError(
      `Nothing was changed: this datacenter still exports ${exported}, which was deleted. ` +
        'If the new peer may have that, and the intentions of that name, add -inherit. Otherwise choose another name.',
    );
  if (services.length > 0) terminal.err(`This datacenter exports ${exported} already.\n`);
}

async function generateToken(api: AgentApi, flags: Flags, terminal: Terminal): Promise<string> {
  const PeerName = required(flags, 'name');
  const asJson = wantsJson(flags);
  const ServerExternalAddresses = flags
    .list('server-external-addresses')
    .flatMap((given) => given.split(','))
    .map((address) => address.trim());
  const body = JSON.stringify({ PeerName, Meta: metaOf(flags), ServerExternalAddresses });
  await checkInheritance(api, flags, PeerName, terminal);
  const made = await attempt(`Error generating peering token for ${PeerName}`, () =>
    api.read('POST /v1/peering/token', {}, body),
  );
  const { ServerAddresses } = decodePeeringToken(made.PeeringToken);
  if (ServerExternalAddresses.length === 0 && ServerAddresses.every(isPrivate)) {
    terminal.err(
      `The token has only private addresses (${ServerAddresses.join(', ')}). If the peer cannot reach them, use -server-external-addresses.\n`,
    );
  }
  return asJson ? JSON.stringify(made) : made.PeeringToken;
}

function isPrivate(address: string): boolean {
  const { host } = splitHostPort(address);
  return ipaddr.isValid(host) && ipaddr.process(host).range() !== 'unicast';
}

async function establish(api: AgentApi, flags: Flags, terminal: Terminal): Promise<string> {
  const PeerName = required(flags, 'name');
  const given = required(flags, 'peering-token');
  await checkInheritance(api, flags, PeerName, terminal);
  const read = given === '-' ? textOfFile(await terminal.readInput()) : undefined;
  const PeeringToken = read?.ok ? read.text.trim() : given;
  const body = JSON.stringify({ PeerName, PeeringToken, Meta: metaOf(flags) });
  await attempt(`Error establishing peering for ${PeerName}`, () =>
    api.send('POST /v1/peering/establish', {}, body),
  );
  return `Successfully established peering connection with ${PeerName}`;
}

async function remove(api: AgentApi, flags: Flags, terminal: Terminal): Promise<Change> {
  const name = required(flags, 'name');
  const seen = await look<Peering>(api, `/v1/peering/${encodeURIComponent(name)}`);
  const before = partOf(seen, (peering) => (peering.State === 'DELETING' ? undefined : peering));
  return removeLookedAt(flags, before, async () => {
    await attempt(`Error deleting peering for ${name}`, () =>
      api.send('DELETE /v1/peering/{name}', { name }),
    );
    if (!announcesRemoval(before)) return;
    terminal.out(`Successfully submitted peering connection, ${name}, for deletion\n`);
  });
}

const pairsOf = ({ Meta }: Peering): readonly string[] =>
  Object.entries(Meta ?? {}).map(([key, value]) => `${key}=${value}`);

const count = (names: readonly string[] | null): string => String(names?.length ?? 0);

function faultLines({ StreamStatus: { Fault } }: Peering): readonly string[] {
  if (!Fault) return [];
  const next = Fault.NextAttempt ? [`Next:   a dial at ${Fault.NextAttempt}`] : [];
  return ['', `Cause:  ${Fault.Cause}`, `Remedy: ${Fault.Remedy}`, ...next].map(printable);
}

async function list(api: AgentApi, flags: Flags): Promise<string> {
  const asJson = wantsJson(flags);
  const all = await attempt('Error listing peerings', () => api.read('GET /v1/peerings'));
  if (asJson) return JSON.stringify(all);
  if (all.length === 0) return 'There are no peering connections.';
  const rows = all.map((one) => {
    const { ImportedServices, ExportedServices } = one.StreamStatus;
    return [
      one.Name,
      one.State,
      count(ImportedServices),
      count(ExportedServices),
      pairsOf(one).join(','),
    ];
  });
  const table = columns([['Name', 'State', 'Imported Svcs', 'Exported Svcs', 'Meta'], ...rows]);
  return [table, ...all.flatMap(faultLines)].join('\n');
}

async function read(api: AgentApi, flags: Flags): Promise<string> {
  const name = required(flags, 'name');
  const asJson = wantsJson(flags);
  const found = await attempt('Error reading peering', () =>
    api.read('GET /v1/peering/{name}', { name }).catch((error: unknown) => {
      if (error instanceof UnexpectedStatusError && error.status === NOT_FOUND) return null;
      throw error;
    }),
  );
  if (found === null) throw new CommandError(`No peering with name ${name} found.`);
  return asJson ? JSON.stringify(found) : described(found);
}

function described(peering: Peering): string {
  const { StreamStatus: status, DeletedAt } = peering;
  const indented = (title: string, lines: readonly string[]) =>
    lines.length === 0 ? [] : [title, ...lines.map((line) => `    ${line}`)];
  const time = (text: string | null | undefined): string =>
    text?.replace('T', ' ').replace('Z', ' +0000 UTC') ?? '<nil>';
  const lines = [
    `Name:         ${peering.Name}`,
    `ID:           ${peering.ID}`,
    ...(DeletedAt ? [`DeletedAt:    ${time(DeletedAt)}`] : []),
    `State:        ${peering.State}`,
    ...indented('Meta:', pairsOf(peering)),
    '',
    `Peer ID:               ${peering.PeerID ?? ''}`,
    `Peer Server Name:      ${peering.PeerServerName ?? ''}`,
    `Peer CA Pems:          ${peering.PeerCAPems?.length ?? 0}`,
    ...indented(
      'Peer Server Addresses:',
      peering.ManualServerAddresses ?? peering.PeerServerAddresses ?? [],
    ),
    `Imported Services: ${count(status.ImportedServices)}`,
    `Exported Services: ${count(status.ExportedServices)}`,
    '',
    `Last Heartbeat:    ${time(status.LastHeartbeat)}`,
    `Last Send:         ${time(status.LastSend)}`,
    `Last Receive:      ${time(status.LastReceive)}`,
    '',
    `Create Index: ${peering.CreateIndex}`,
    `Modify Index: ${peering.ModifyIndex}`,
  ];
  return [...lines.map(printable), ...faultLines(peering), ''].join('\n');
}
