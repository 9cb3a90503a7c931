/** `operator raft …` and `operator autopilot …` */

import type { FlagSpec, Flags } from '../../config/flag-syntax.ts';
import { obstacleText } from '../../state/obstacles.ts';
import type { Disk } from '../../world/world.ts';
import {
  AGENT_FLAGS,
  type AgentApi,
  attempt,
  DATACENTER_FLAGS,
  withAgentApi,
} from '../agent-api.ts';
import { columns } from '../columns.ts';
import { type Command, CommandError, type Terminal } from '../command.ts';
import { usageCommand } from './operator-usage.ts';

type AutopilotConfig = Readonly<Record<string, string | number | boolean>>;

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
    flag('redundancy-zone-tag', 'string', 'Without effect: Consul Enterprise only.'),
    'RedundancyZoneTag',
  ],
  [
    flag('disable-upgrade-migration', 'bool', 'Without effect: Consul Enterprise only.'),
    'DisableUpgradeMigration',
  ],
  [
    flag('upgrade-version-tag', 'string', 'Without effect: Consul Enterprise only.'),
    'UpgradeVersionTag',
  ],
];

function flag(name: string, kind: FlagSpec['kind'], help: string): FlagSpec {
  return { name, kind, help };
}

type WithApi = (
  work: (api: AgentApi, flags: Flags, terminal: Terminal) => Promise<void>,
) => Command['run'];

const FLAGS = [...AGENT_FLAGS, ...DATACENTER_FLAGS];
const COMMON = { parameters: '', flags: FLAGS } as const;

/** The commands for operators of servers. */
export function operatorCommands(disk: Disk): readonly Command[] {
  const withApi: WithApi = (work) =>
    withAgentApi(disk, async (...call) => {
      await work(...call);
      return 0;
    });
  return [...raftCommands(withApi), usageCommand(disk), ...autopilotCommands(withApi)];
}

function raftCommands(withApi: WithApi): readonly Command[] {
  return [
    {
      ...COMMON,
      path: ['operator', 'raft', 'list-peers'],
      synopsis: 'Lists the servers of the raft configuration',
      group: 'Operate',
      examples: ['-stale'],
      run: withApi(listPeers),
    },
    {
      path: ['operator', 'raft', 'remove-peer'],
      synopsis: 'Takes a dead server out of the raft configuration',
      examples: ['-address=10.1.0.13:8300'],
      parameters: '',
      flags: [
        ...FLAGS,
        flag('address', 'string', 'IP:port of the server.'),
        flag('id', 'string', 'ID of the server.'),
      ],
      run: withApi(removePeer),
    },
    {
      path: ['operator', 'raft', 'transfer-leader'],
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

function autopilotCommands(withApi: WithApi): readonly Command[] {
  return [
    {
      ...COMMON,
      path: ['operator', 'autopilot', 'get-config'],
      synopsis: 'Prints the settings of autopilot',
      examples: [''],
      run: withApi(async (api, _flags, terminal) => {
        for (const [name, value] of Object.entries(await config(api))) {
          if (name.endsWith('Index')) continue;
          const quoted = name.endsWith('Tag') ? JSON.stringify(value) : value;
          terminal.out(`${name} = ${quoted}\n`);
        }
      }),
    },
    {
      path: ['operator', 'autopilot', 'set-config'],
      synopsis: 'Changes the settings of autopilot',
      examples: ['-min-quorum=3'],
      parameters: '',
      flags: [...FLAGS, ...CONFIG_FLAGS.map(([spec]) => spec)],
      run: withApi(setConfig),
    },
    {
      path: ['operator', 'autopilot', 'state'],
      synopsis: 'Prints the health and role of each server',
      examples: [''],
      parameters: '',
      flags: [
        ...FLAGS,
        { ...flag('format', 'string', 'Output format: pretty or json.'), fallback: 'pretty' },
      ],
      run: withApi(state),
    },
  ];
}

async function listPeers(api: AgentApi, _flags: Flags, terminal: Terminal): Promise<void> {
  const { Servers } = await attempt(
    'Error getting peers: Failed to retrieve raft configuration',
    () => api.read('GET /v1/operator/raft/configuration'),
  );
  const rows = (Servers ?? []).map((peer) => [
    peer.Node,
    peer.ID,
    peer.Address,
    peer.Leader ? 'leader' : 'follower',
    String(peer.Voter),
    peer.ProtocolVersion || '<=1',
  ]);
  const head = ['Node', 'ID', 'Address', 'State', 'Voter', 'RaftProtocol'];
  terminal.out(`${columns([head, ...rows])}\n`);
}

async function removePeer(api: AgentApi, flags: Flags, terminal: Terminal): Promise<void> {
  const address = flags.string('address') ?? '';
  const id = flags.string('id') ?? '';
  if (address === '' && id === '') {
    throw new CommandError(
      'Error removing peer: an address or id is required for the peer to remove',
    );
  }
  if (address !== '' && id !== '') {
    throw new CommandError('Error removing peer: cannot give both an address and id');
  }
  const by = address === '' ? { id } : { address };
  await attempt('Error removing peer', () => api.send('DELETE /v1/operator/raft/peer', by));
  const [[name, value] = []] = Object.entries(by);
  terminal.out(`Removed peer with ${name} ${JSON.stringify(value)}\n`);
}

async function config(api: AgentApi): Promise<AutopilotConfig> {
  const body = await attempt('Error querying Autopilot configuration', () =>
    api.send('GET /v1/operator/autopilot/configuration'),
  );
  return JSON.parse(body.toString('utf8')) as AutopilotConfig;
}

/** Changes the given fields, with check-and-set against concurrent changes. */
async function setConfig(api: AgentApi, flags: Flags, terminal: Terminal): Promise<void> {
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

async function state(api: AgentApi, flags: Flags, terminal: Terminal): Promise<void> {
  const format = flags.string('format') ?? 'pretty';
  if (format !== 'pretty' && format !== 'json') {
    throw new CommandError(`Unknown format: ${format}`);
  }
  const known = (await attempt('Error querying Autopilot state', () =>
    api.read('GET /v1/operator/autopilot/state'),
  )) as State;
  terminal.out(
    format === 'json' ? `${JSON.stringify(known, null, 4)}\n` : `${prettyState(known)}\n`,
  );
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
