/** `operator raft …` and `operator autopilot …` */

import type { FlagSpec, Flags } from '../../config/flag-syntax.ts';
import { ABSENT } from '../../model/absence.ts';
import { obstacleText } from '../../state/obstacles.ts';
import type { ReplyOf } from '../../wire/http/api.ts';
import type { Disk } from '../../world/world.ts';
import {
  AGENT_FLAGS,
  type AgentApi,
  attempt,
  DATACENTER_FLAGS,
  withAgentApi,
} from '../agent-api.ts';
import {
  ALL_DATACENTERS_FLAGS,
  jsonOfReads,
  mapReads,
  printListing,
  readInDatacenters,
  reportUnanswered,
  sectionsOf,
  tableOf,
} from '../all-datacenters.ts';
import { difference, removeUnless } from '../changes.ts';
import {
  type Change,
  type Command,
  CommandError,
  type Run,
  type Terminal,
  UsageError,
} from '../command.ts';
import { jsonForm, printJson, wantsJson } from '../json-output.ts';
import { judged, look } from '../look.ts';
import { usageCommand } from './operator-usage.ts';

type AutopilotConfig = Readonly<Record<string, string | number | boolean>>;

const WITHOUT_EFFECT = 'Without effect: Consul Enterprise only.';

/** Flags, and the field that each one sets. */
const CONFIG_FLAGS: readonly (readonly [FlagSpec, string])[] = [
  [flag('cleanup-dead-servers', 'bool', 'Remove dead servers.'), 'CleanupDeadServers'],
  [
    flag(
      'last-contact-threshold',
      'string',
      'A server without contact to the leader for this time is unhealthy.',
    ),
    'LastContactThreshold',
  ],
  [
    flag('max-trailing-logs', 'int', 'A server that lags by more log entries is unhealthy.'),
    'MaxTrailingLogs',
  ],
  [
    flag('min-quorum', 'int', 'Dead servers are not removed below this number of voters.'),
    'MinQuorum',
  ],
  [
    flag(
      'server-stabilization-time',
      'string',
      'How long a new server must be healthy before it becomes a voter.',
    ),
    'ServerStabilizationTime',
  ],
  [
    { ...flag('redundancy-zone-tag', 'string', WITHOUT_EFFECT), mayBeEmpty: true },
    'RedundancyZoneTag',
  ],
  [flag('disable-upgrade-migration', 'bool', WITHOUT_EFFECT), 'DisableUpgradeMigration'],
  [
    { ...flag('upgrade-version-tag', 'string', WITHOUT_EFFECT), mayBeEmpty: true },
    'UpgradeVersionTag',
  ],
];

function flag(name: string, kind: FlagSpec['kind'], help: string): FlagSpec {
  return { name, kind, help };
}

type WithApi = (
  work: (api: AgentApi, flags: Flags, terminal: Terminal) => Promise<unknown>,
) => Run<number>;

const FLAGS = [...AGENT_FLAGS, ...DATACENTER_FLAGS];
const LISTING = [...AGENT_FLAGS, ...ALL_DATACENTERS_FLAGS];

const PEERS = jsonForm('A list with one object for each server.', {
  Node: 'Name of the server.',
  ID: 'Its ID in raft.',
  Address: 'Its address and port.',
  Leader: 'Whether it is the leader.',
  Voter: 'Whether it votes.',
  ProtocolVersion: 'Its version of the raft protocol.',
});

const CONFIG = jsonForm(
  'One object.',
  Object.fromEntries(CONFIG_FLAGS.map(([{ help }, field]) => [field, help])),
);

const STATE = jsonForm('One object.', {
  Healthy: 'Whether all servers are healthy.',
  FailureTolerance: 'How many servers may fail.',
  OptimisticFailureTolerance: 'Used by Consul Enterprise only.',
  Servers: 'Name, address, health, role and position of each server, by its ID.',
  Leader: 'ID of the leader.',
  Voters: 'IDs of the servers that vote.',
});

/** The commands for operators of servers. */
export function operatorCommands(disk: Disk): readonly Command[] {
  const withApi: WithApi = (work) =>
    withAgentApi(disk, async (...call) => {
      const code = await work(...call);
      return typeof code === 'number' ? code : 0;
    });
  return [...raftCommands(disk, withApi), usageCommand(disk), ...autopilotCommands(disk, withApi)];
}

function raftCommands(disk: Disk, withApi: WithApi): readonly Command[] {
  return [
    {
      path: ['operator', 'raft', 'list-peers'],
      does: 'reads',
      synonyms: ['leader'],
      synopsis: 'Lists the servers of the raft configuration',
      group: 'Operate',
      examples: ['-stale'],
      parameters: '',
      flags: LISTING,
      json: PEERS,
      run: withApi(listPeers),
    },
    {
      path: ['operator', 'raft', 'remove-peer'],
      does: 'removes',
      undo: { needless: 'a server that still runs is added again' },
      synopsis: 'Takes a dead server out of the raft configuration',
      examples: ['-address=10.1.0.13:8300'],
      parameters: '',
      flags: [
        ...FLAGS,
        flag('address', 'string', 'IP:port of the server.'),
        flag('id', 'string', 'ID of the server.'),
      ],
      run: withAgentApi(disk, removePeer),
    },
    {
      path: ['operator', 'raft', 'transfer-leader'],
      does: 'acts',
      undo: { by: 'operator raft transfer-leader', how: 'with the ID of the former leader' },
      json: 'answers with its exit code',
      synopsis: 'Transfers leadership to another server',
      examples: [''],
      parameters: '',
      flags: [
        ...FLAGS,
        flag('id', 'string', 'ID of the next leader; by default the most up-to-date server.'),
      ],
      run: withApi(async (api, given, terminal) => {
        await attempt('Error transfering leadership: Failed to transfer leadership', () =>
          api.send('POST /v1/operator/raft/transfer-leader', { id: given.string('id') }),
        );
        terminal.out('Success\n');
      }),
    },
  ];
}

function autopilotCommands(disk: Disk, withApi: WithApi): readonly Command[] {
  return [
    {
      path: ['operator', 'autopilot', 'get-config'],
      does: 'reads',
      synopsis: 'Prints the settings of autopilot',
      examples: [''],
      parameters: '',
      flags: [...FLAGS],
      json: CONFIG,
      run: withApi(async (api, flags, terminal) => {
        if (wantsJson(flags)) return printJson(terminal, CONFIG, await config(api));
        for (const [name, value] of Object.entries(await config(api))) {
          if (name.endsWith('Index')) continue;
          const quoted = name.endsWith('Tag') ? JSON.stringify(value) : value;
          terminal.out(`${name} = ${quoted}\n`);
        }
      }),
    },
    {
      path: ['operator', 'autopilot', 'set-config'],
      does: 'sets',
      undo: {
        by: 'operator autopilot set-config',
        how: 'with the earlier values, which it prints',
      },
      synopsis: 'Changes the settings of autopilot',
      examples: ['-min-quorum=3'],
      parameters: '',
      flags: [...FLAGS, ...CONFIG_FLAGS.map(([spec]) => spec)],
      run: withAgentApi(disk, setConfig),
    },
    {
      path: ['operator', 'autopilot', 'state'],
      does: 'reads',
      synopsis: 'Prints the health and role of each server',
      examples: [''],
      parameters: '',
      flags: LISTING,
      json: STATE,
      run: withApi(state),
    },
  ];
}

async function listPeers(api: AgentApi, flags: Flags, terminal: Terminal): Promise<number> {
  type Configuration = ReplyOf<'GET /v1/operator/raft/configuration'>;
  const found = await attempt('Error getting peers: Failed to retrieve raft configuration', () =>
    readInDatacenters<Configuration>(api, flags, 'operator/raft/configuration', {}),
  );
  const read = mapReads(found, ({ Servers }) => Servers ?? []);
  const head = ['Node', 'ID', 'Address', 'State', 'Voter', 'RaftProtocol'];
  const table = tableOf(read, head, (peer) => [
    peer.Node,
    peer.ID,
    peer.Address,
    peer.Leader ? 'leader' : 'follower',
    String(peer.Voter),
    peer.ProtocolVersion || '<=1',
  ]);
  return printListing({ flags, terminal }, read, PEERS, table);
}

async function removePeer(api: AgentApi, flags: Flags, terminal: Terminal): Promise<Change> {
  const address = flags.string('address') ?? '';
  const id = flags.string('id') ?? '';
  if (address === '' && id === '') {
    throw new UsageError(
      'Error removing peer: an address or id is required for the peer to remove',
    );
  }
  if (address !== '' && id !== '') {
    throw new CommandError('Error removing peer: cannot give both an address and id');
  }
  const by = address === '' ? { id } : { address };
  return removeUnless(flags, ABSENT.raftPeer, async () => {
    await attempt('Error removing peer', () => api.send('DELETE /v1/operator/raft/peer', by));
    const [[name, value] = []] = Object.entries(by);
    terminal.out(`Removed peer with ${name} ${JSON.stringify(value)}\n`);
  });
}

async function config(api: AgentApi): Promise<AutopilotConfig> {
  const body = await attempt('Error querying Autopilot configuration', () =>
    api.send('GET /v1/operator/autopilot/configuration'),
  );
  return JSON.parse(body.toString('utf8')) as AutopilotConfig;
}

/** Changes the given fields, with check-and-set against concurrent changes. */
async function setConfig(api: AgentApi, flags: Flags, terminal: Terminal): Promise<Change> {
  const { CreateIndex: _created, ModifyIndex, ...before } = await config(api);
  const changes = CONFIG_FLAGS.filter(([{ name }]) => flags.has(name)).map(
    ([{ name, kind }, field]) => [
      field,
      kind === 'bool' ? flags.bool(name) : kind === 'int' ? flags.int(name) : flags.string(name),
    ],
  );
  const text = JSON.stringify({ ...before, ...Object.fromEntries(changes) });
  const answer = await attempt('Error setting Autopilot configuration', () =>
    api.send('PUT /v1/operator/autopilot/configuration', { cas: Number(ModifyIndex) }, text),
  );
  if (answer.toString('utf8').trim() !== 'true') {
    throw new CommandError('Configuration could not be atomically updated, please try again');
  }
  terminal.out('Configuration updated!\n');
  for (const [{ name, help }] of CONFIG_FLAGS) {
    if (help !== WITHOUT_EFFECT || !flags.isOn(name)) continue;
    terminal.err(`Warning: -${name} is stored, but has an effect only in Consul Enterprise.\n`);
  }
  // The servers spell durations in their own way.
  const after = await look(api, '/v1/operator/autopilot/configuration');
  return judged(after, (now = {}) => difference(before, now));
}

interface ServerState {
  readonly Name: string;
  readonly Address: string;
  readonly Version: string;
  readonly Status: string;
  readonly NodeType: string;
  readonly NodeStatus: string;
  readonly Healthy: boolean;
  readonly Obstacle?: string;
  readonly LastContact: string;
  readonly LastTerm: number;
  readonly LastIndex: number;
  readonly Meta: Readonly<Record<string, string>> | null;
}

interface State {
  readonly Healthy: boolean;
  readonly FailureTolerance: number;
  readonly OptimisticFailureTolerance: number;
  readonly Servers: Readonly<Record<string, ServerState>>;
  readonly Leader: string;
  readonly Voters: readonly string[];
}

async function state(api: AgentApi, flags: Flags, terminal: Terminal): Promise<number> {
  const read = await attempt('Error querying Autopilot state', () =>
    readInDatacenters<State>(api, flags, 'operator/autopilot/state', {}),
  );
  terminal.out(
    wantsJson(flags)
      ? `${JSON.stringify(jsonOfReads(read), null, 4)}\n`
      : sectionsOf(mapReads(read, (known) => `${prettyState(known)}\n`)),
  );
  return reportUnanswered(read, terminal);
}

function prettyState(known: State): string {
  const servers = Object.entries(known.Servers).sort(([a], [b]) => (a < b ? -1 : 1));
  const lines = [
    `Healthy:                      ${known.Healthy}`,
    `Failure Tolerance:            ${known.FailureTolerance}`,
    `Optimistic Failure Tolerance: ${known.OptimisticFailureTolerance}`,
    `Leader:                       ${known.Leader}`,
    'Voters:',
    ...known.Voters.map((id) => `   ${id}`),
    'Servers:',
    ...servers.flatMap(([id, server]) => [`   ${id}`, ...serverLines(server)]),
  ];
  return `${lines.join('\n')}\n`;
}

function serverLines(server: ServerState): readonly string[] {
  const meta = Object.entries(server.Meta ?? {}).sort(([a], [b]) => (a < b ? -1 : 1));
  return [
    `      Name:            ${server.Name}`,
    `      Address:         ${server.Address}`,
    `      Version:         ${server.Version}`,
    `      Status:          ${server.Status}`,
    `      Node Type:       ${server.NodeType}`,
    `      Node Status:     ${server.NodeStatus}`,
    `      Healthy:         ${server.Healthy}`,
    ...(server.Obstacle ? [`      Cannot Vote:     ${obstacleText(server.Obstacle)}`] : []),
    `      Last Contact:    ${server.LastContact}`,
    `      Last Term:       ${server.LastTerm}`,
    `      Last Index:      ${server.LastIndex}`,
    ...(meta.length === 0 ? [] : ['      Meta']),
    ...meta.map(([key, value]) => `         ${JSON.stringify(key)}: ${JSON.stringify(value)}`),
  ];
}
