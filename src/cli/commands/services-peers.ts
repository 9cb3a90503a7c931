/** `services export`, and the lists of exported and imported services. */

import type { Flags } from '../../config/flag-syntax.ts';
import type { Disk } from '../../world/world.ts';
import { watchAccess } from '../access-effect.ts';
import {
  AGENT_FLAGS,
  type AgentApi,
  attempt,
  DATACENTER_FLAGS,
  otherDatacenters,
  withAgentApi,
} from '../agent-api.ts';
import { columns } from '../columns.ts';
import { type Change, type Command, type Terminal, UsageError } from '../command.ts';
import { changeConfigEntry } from '../config-entry-change.ts';
import { UNDO_BY_HISTORY } from '../effect/undo.ts';
import { warnIfHidden } from '../hidden-lists.ts';
import { jsonForm, wantsJson } from '../json-output.ts';

const ENTRY = { kind: 'exported-services', name: 'default' } as const;

interface Entry {
  readonly Services?: readonly {
    readonly Name: string;
    readonly Consumers?: readonly { readonly Peer?: string }[];
  }[];
}

export function peerServiceCommands(disk: Disk): readonly Command[] {
  return [
    {
      path: ['services', 'export'],
      does: 'sets',
      undo: UNDO_BY_HISTORY,
      synopsis: 'Lets peers find and call a service',
      examples: ['-name=db -consumer-peers=partner'],
      parameters: '',
      flags: [
        { name: 'name', kind: 'string', help: 'Name of the service; `*` for all.' },
        { name: 'consumer-peers', kind: 'string', help: 'Names of the peers, with commas.' },
        ...AGENT_FLAGS,
        ...DATACENTER_FLAGS,
      ],
      run: withAgentApi(disk, exportService),
    },
    listCommand(disk, 'exported'),
    listCommand(disk, 'imported'),
  ];
}

async function exportService(api: AgentApi, flags: Flags, terminal: Terminal): Promise<Change> {
  const [name = '', given = ''] = [flags.string('name'), flags.string('consumer-peers')];
  if (name === '') throw new UsageError('Missing the required -name flag');
  if (given === '') throw new UsageError('Missing the required -consumer-peers flag');
  const peers = given.split(',').map((peer) => peer.trim());
  let changed = true;
  const describeEffect = await watchAccess(api, { Kind: ENTRY.kind, Name: ENTRY.name });
  await changeConfigEntry<Entry>(api, ENTRY, (stored = {}) => {
    const known = stored.Services?.find(({ Name }) => Name === name)?.Consumers ?? [];
    changed = peers.some((peer) => !known.some(({ Peer }) => Peer === peer));
    return withExport(stored, name, peers);
  });
  terminal.out(
    `Successfully exported service ${JSON.stringify(name)} to cluster peers ${JSON.stringify(given)}\n`,
  );
  terminal.err(await describeEffect());
  for (const peer of flags.string('datacenter') ? [] : await unknownPeers(api, peers)) {
    terminal.err(`There is no peering named ${JSON.stringify(peer)} yet.\n`);
  }
  return { changed };
}

async function unknownPeers(api: AgentApi, names: readonly string[]): Promise<readonly string[]> {
  // An export does not need the right to read peerings.
  const known = await api.read('GET /v1/peerings').catch(() => null);
  return known === null ? [] : names.filter((name) => !known.some(({ Name }) => Name === name));
}

function withExport(entry: Entry, Name: string, peers: readonly string[]): Entry {
  const services = entry.Services ?? [];
  const known = services.find((one) => one.Name === Name);
  const before = (known?.Consumers ?? []).map(({ Peer = '' }) => Peer);
  const row = { Name, Consumers: [...new Set([...before, ...peers])].map((Peer) => ({ Peer })) };
  return {
    ...entry,
    Services: known ? services.map((one) => (one === known ? row : one)) : [...services, row],
  };
}

function listCommand(disk: Disk, way: 'exported' | 'imported'): Command {
  return {
    path: ['services', `${way}-services`],
    does: 'reads',
    examples: [''],
    synopsis: `Lists the services that are ${way === 'exported' ? 'exported to' : 'imported from'} peers`,
    parameters: '',
    flags: [
      ...AGENT_FLAGS,
      ...otherDatacenters('refused', DATACENTER_FLAGS),
      { name: 'filter', kind: 'string', help: 'Filter over the services.' },
    ],
    json: jsonForm<string>('A list with one object for each service.', {
      Service: 'Name of the service.',
      ...(way === 'exported'
        ? { Consumers: 'An object whose field Peers lists the peers that get it.' }
        : { SourcePeer: 'The peer that offers it.' }),
    }),
    run: withAgentApi(disk, async (api, flags, terminal) => {
      const found = await attempt(`Error reading ${way} services`, () =>
        api.read(`GET /v1/${way}-services`, { filter: flags.string('filter') }),
      );
      const rows = found.map((one) => [
        one.Service,
        'Consumers' in one ? (one.Consumers.Peers ?? []).join(', ') : one.SourcePeer,
      ]);
      if (rows.length === 0) await warnIfHidden(api, terminal, ['service']);
      const head = ['Service', way === 'exported' ? 'Consumer Peers' : 'Source Peer'];
      const table = rows.length === 0 ? `No ${way} services found` : columns([head, ...rows]);
      terminal.out(`${wantsJson(flags) ? JSON.stringify(found, null, 4) : table}\n`);
      return 0;
    }),
  };
}
