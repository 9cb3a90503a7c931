/** `members`, `join`, `leave`, `reload`, `force-leave`, `event`, `info`: an agent and its pools. */

import { textOf } from '../../base/errors/text.ts';
import { joinHostPort } from '../../base/text/host-port.ts';
import { printable } from '../../base/text/printable.ts';
import type { FlagSpec, Flags } from '../../config/flag-syntax.ts';
import { ABSENT } from '../../model/absence.ts';
import { releaseOf } from '../../model/cluster/release.ts';
import type { Disk } from '../../world/world.ts';
import {
  AGENT_FLAGS,
  type AgentApi,
  type ApiWork,
  attempt,
  attemptWithAgent,
  DATACENTER_FLAGS,
  withAgentApi,
} from '../agent-api.ts';
import { removeUnless } from '../changes.ts';
import { type Colour, tinted } from '../colours.ts';
import { columns } from '../columns.ts';
import {
  type Change,
  type Command,
  CommandError,
  type Run,
  type Terminal,
  UsageError,
} from '../command.ts';
import { warnIfHidden } from '../hidden-lists.ts';
import {
  describeUnasked,
  inSite,
  listSiteNodes,
  SITE_FLAG,
  serverFlag,
  withAgentOrSite,
} from '../in-site.ts';
import { jsonForm, jsonText, printJson, wantsJson } from '../json-output.ts';
import { judged, look } from '../look.ts';
import { UNSEEN, unseenMembers } from '../unseen-nodes.ts';

/** Exit code of `members` when no member matches the wanted status. */
const NO_MATCH = 2;
/** Exit code of `reload` when a node of a site was not reached. */
const SOME_ARE_LEFT = 2;

const STATUS_NAMES = ['none', 'alive', 'leaving', 'left', 'failed'];

interface Member {
  readonly Name: string;
  readonly Addr: string;
  readonly Port: number;
  readonly Tags: Readonly<Record<string, string>> | null;
  readonly Status: number;
  readonly ProtocolCur: number;
  readonly DelegateCur: number;
}

const MEMBERS_FLAGS: readonly FlagSpec[] = [
  ...AGENT_FLAGS,
  SITE_FLAG,
  serverFlag('its leader'),
  { name: 'detailed', kind: 'bool', help: 'Print all tags.' },
  { name: 'filter', kind: 'string', help: 'List only members that match this filter expression.' },
  { name: 'segment', kind: 'string', help: 'Only this segment.', fallback: '_all' },
  {
    name: 'status',
    kind: 'string',
    help: 'Regular expression on the status.',
    fallback: '.*',
  },
  { name: 'wan', kind: 'bool', help: 'List the servers of all datacenters.' },
];

const MEMBERS = jsonForm('A list with one object for each member.', {
  Node: 'Name of the member.',
  Address: 'Its address and port in gossip.',
  Status: 'alive, leaving, left or failed.',
  Type: 'server, client or unknown.',
  Datacenter: 'Its datacenter.',
  Release: 'Its release of mobius; empty if it announces none.',
  Tags: 'All its gossip tags, by name.',
});

/** The commands for the agent's membership in its pools. */
export function clusterCommands(disk: Disk): readonly Command[] {
  const withApi: WithApi = (work) => withAgentApi(disk, work);
  const orSite: WithApi = (work) => withAgentOrSite(disk, work);
  return [...poolCommands(withApi, orSite), ...agentCommands(withApi, orSite)];
}

type WithApi = <Result>(work: ApiWork<Result>) => Run<Result>;

function poolCommands(withApi: WithApi, orSite: WithApi): readonly Command[] {
  return [
    {
      path: ['members'],
      does: 'reads',
      synonyms: ['hosts', 'nodes', 'servers'],
      twin: { name: 'federation members', which: 'also lists the expelled nodes' },
      synopsis: 'Lists the members of the LAN or WAN pool',
      group: 'Federation',
      examples: ['', '-wan', '-datacenter=shop'],
      parameters: '',
      flagOfStrays: SITE_FLAG.name,
      flags: MEMBERS_FLAGS,
      json: MEMBERS,
      run: orSite(members),
    },
    {
      path: ['join'],
      does: 'acts',
      undo: { by: 'leave', how: 'on the agent that has joined' },
      twin: { name: 'start', which: 'joins a federation with -join=INVITATION' },
      json: 'answers with its exit code',
      synopsis: 'Joins the agent to the cluster of another agent',
      group: 'Federation',
      examples: ['10.1.0.11'],
      parameters: 'ADDRESS...',
      argumentKind: 'several',
      flags: [...AGENT_FLAGS, { name: 'wan', kind: 'bool', help: 'Join the WAN pool.' }],
      run: (flags, terminal) => {
        if (flags.rest.length === 0) {
          throw new UsageError('At least one address to join must be specified.');
        }
        return withApi(join)(flags, terminal);
      },
    },
    {
      path: ['leave'],
      does: 'acts',
      undo: { never: 'the agent must be started again on its host' },
      synonyms: ['stop', 'shutdown', 'down', 'quit'],
      json: 'answers with its exit code',
      synopsis: 'Makes the agent leave its cluster and stop',
      group: 'Federation',
      examples: [''],
      parameters: '',
      strayAdvice:
        'It stops the agent that it asks. Name another with -http-addr, or use force-leave for one that has failed.',
      flags: AGENT_FLAGS,
      run: withApi(async (api, _flags, terminal) => {
        await attempt('Error leaving', () => api.send('PUT /v1/agent/leave'));
        terminal.out('Graceful leave complete\n');
        return 0;
      }),
    },
    {
      path: ['force-leave'],
      does: 'removes',
      undo: { needless: 'a node that still runs joins again' },
      synopsis: 'Marks a failed member as left',
      group: 'Federation',
      examples: ['web-3', '-wan -prune west-1.west'],
      parameters: 'NODE',
      flags: [
        ...AGENT_FLAGS,
        { name: 'prune', kind: 'bool', help: 'Also remove the node from the list of members.' },
        { name: 'wan', kind: 'bool', help: 'Act on the WAN pool only.' },
      ],
      run: (flags, terminal) => {
        if (flags.rest.length !== 1) {
          throw new UsageError('A single node name must be specified to force leave.');
        }
        return withApi(forceLeave)(flags, terminal);
      },
    },
  ];
}

function agentCommands(withApi: WithApi, orSite: WithApi): readonly Command[] {
  return [
    {
      path: ['reload'],
      does: 'acts',
      undo: { by: 'reload', how: 'after you have put the earlier files back' },
      json: 'answers with its exit code',
      synopsis: 'Makes the agent read its configuration and certificates again',
      group: 'Operate',
      explanation: `
With -datacenter, the servers of that untrusted site reload, one after the
other, up to the first that fails. Its client agents cannot be reached from
the hub: they are named, and the exit code is then 2.`,
      examples: ['', '-datacenter=shop'],
      parameters: '',
      flagOfStrays: SITE_FLAG.name,
      flags: [...AGENT_FLAGS, SITE_FLAG, serverFlag('all')],
      run: orSite(reload),
    },
    {
      path: ['event'],
      does: 'acts',
      undo: { never: 'the watches have run' },
      json: 'answers with its exit code',
      synopsis: 'Fires a user event',
      group: 'Data',
      explanation: `
An event is a short message to the agents of a datacenter. It travels by
gossip, so an agent that is down may miss it. Receive it with "mobius watch
-type=event -name=deploy PROGRAM". That also runs the program at its start,
with the earlier events that the agent remembers, or with an empty list.

The token needs a rule such as event "deploy" { policy = "write" }.`,
      examples: ['-name=deploy -service=web v2'],
      parameters: '[PAYLOAD]',
      emptyArgument: 0,
      flags: [
        ...AGENT_FLAGS,
        ...DATACENTER_FLAGS,
        { name: 'name', kind: 'string', help: 'Name of the event (required).' },
        { name: 'node', kind: 'string', help: 'Regular expression on node names.' },
        { name: 'service', kind: 'string', help: 'Regular expression on service names.' },
        { name: 'tag', kind: 'string', help: 'Regular expression on tags; needs -service.' },
      ],
      run: (flags, terminal) => {
        if (!flags.string('name')) throw new UsageError('Event name must be specified');
        return withApi(fireEvent)(flags, terminal);
      },
    },
    {
      path: ['info'],
      does: 'reads',
      synopsis: 'Prints statistics of the agent, its gossip pools and raft',
      group: 'Operate',
      examples: [''],
      parameters: '',
      flags: AGENT_FLAGS,
      json: jsonForm(
        'An object with the sections of the text, each with its figures as texts.',
        {},
      ),
      run: withApi(info),
    },
  ];
}

async function reload(api: AgentApi, flags: Flags, terminal: Terminal): Promise<number> {
  const site = api.datacenter;
  if (site === undefined || flags.has('node')) {
    await attempt('Error reloading', () => api.send('PUT /v1/agent/reload'));
    terminal.out('Configuration reload triggered\n');
    return 0;
  }
  const { servers, others } = await attempt('Error reloading', () => listSiteNodes(api));
  for (const node of servers) {
    await attempt(`Error reloading ${node}`, () =>
      inSite(api, site, node).send('PUT /v1/agent/reload'),
    );
    terminal.out(`Configuration reload triggered on ${node}\n`);
  }
  terminal.err(describeUnasked('Not reloaded', others));
  return others.length === 0 ? 0 : SOME_ARE_LEFT;
}

async function members(api: AgentApi, flags: Flags, terminal: Terminal): Promise<number> {
  const pattern = statusPattern(flags.string('status') ?? '.*');
  const all = await attempt('Error retrieving members', () =>
    api.read('GET /v1/agent/members', {
      segment: flags.string('segment') ?? '_all',
      filter: flags.string('filter') || undefined,
      wan: flags.bool('wan') ? '1' : undefined,
    }),
  );
  const shown = all
    .filter((member) => pattern.test(STATUS_NAMES[member.Status] ?? 'none'))
    .sort((a, b) => compareMembers(a, b));
  if (all.length === 0 && api.datacenter === undefined) await warnIfHidden(api, terminal, ['node']);
  const unseen = flags.bool('wan') ? [] : ((await unseenMembers(api, api.datacenter)) ?? []);
  for (const node of unseen) terminal.err(`Not listed: ${printable(node)} was ${UNSEEN}.\n`);
  if (wantsJson(flags)) printJson(terminal, MEMBERS, shown.map(memberJson));
  if (shown.length === 0) return NO_MATCH;
  if (wantsJson(flags)) return 0;
  const rows = flags.bool('detailed')
    ? [['Node', 'Address', 'Status', 'Tags'], ...shown.map(detailedRow)]
    : [
        ['Node', 'Address', 'Status', 'Type', 'Build', 'Protocol', 'DC', 'Segment'],
        ...shown.map(memberRow),
      ];
  terminal.out(`${columns(rows, (cell, column) => paintStatus(terminal, cell, column))}\n`);
  return 0;
}

const STATUS_COLUMN = 2;
const STATUS_COLOURS: Readonly<Record<string, Colour>> = {
  alive: 'green',
  leaving: 'yellow',
  failed: 'red',
};

function paintStatus(terminal: Terminal, cell: string, column: number): string {
  const colour = column === STATUS_COLUMN ? STATUS_COLOURS[cell.trim()] : undefined;
  return colour === undefined ? cell : tinted(terminal, colour, cell);
}

function statusPattern(text: string): RegExp {
  try {
    // Short input: the words for the status of a member. The user of the command wrote the pattern.
    return new RegExp(`^(?:${text})$`);
  } catch (error) {
    throw new CommandError(
      `Failed to compile status regexp: ${error instanceof Error ? error.message : ''}`,
    );
  }
}

/** Servers before clients, then by name, as `consul members` orders them. */
function compareMembers(a: Member, b: Member): number {
  const segments = segmentOf(a).localeCompare(segmentOf(b));
  if (segments !== 0) return segments;
  return a.Name < b.Name ? -1 : 1;
}

function segmentOf(member: Member): string {
  const tags = member.Tags ?? {};
  return tags['role'] === 'consul' ? '<all>' : tags['segment'] || '<default>';
}

function addressOf(member: Member): string {
  return joinHostPort(member.Addr, member.Port);
}

function typeOf({ Tags }: Member): string {
  const role = Tags?.['role'];
  return role === 'consul' ? 'server' : role === 'node' ? 'client' : 'unknown';
}

function memberJson(member: Member) {
  const Tags = member.Tags ?? {};
  return {
    Node: member.Name,
    Address: addressOf(member),
    Status: STATUS_NAMES[member.Status] ?? 'none',
    Type: typeOf(member),
    Datacenter: Tags['dc'] ?? '',
    Release: releaseOf(Tags),
    Tags,
  };
}

function memberRow(member: Member): readonly string[] {
  const tags = member.Tags ?? {};
  const protocol = tags['vsn'] ?? '';
  const build = (tags['build'] ?? 'unknown').split(':')[0] ?? '';
  return [
    member.Name,
    addressOf(member),
    STATUS_NAMES[member.Status] ?? 'none',
    typeOf(member),
    build,
    protocol,
    tags['dc'] ?? '',
    segmentOf(member),
  ];
}

function detailedRow(member: Member): readonly string[] {
  const tags = Object.entries({ ...member.Tags, segment: segmentOf(member) })
    .map(([key, value]) => `${key}=${value}`)
    .sort();
  return [member.Name, addressOf(member), STATUS_NAMES[member.Status] ?? 'none', tags.join(',')];
}

async function join(api: AgentApi, flags: Flags, terminal: Terminal): Promise<number> {
  let joined = 0;
  for (const address of flags.rest) {
    try {
      await api.send('PUT /v1/agent/join/{address}', {
        address,
        wan: flags.bool('wan') ? '1' : undefined,
      });
      joined += 1;
    } catch (error) {
      const text = textOf(error);
      terminal.err(`Error joining address '${address}': ${text}\n`);
    }
  }
  if (joined === 0) throw new CommandError('Failed to join any nodes.');
  terminal.out(`Successfully joined cluster by contacting ${joined} nodes.\n`);
  return 0;
}

async function forceLeave(api: AgentApi, flags: Flags): Promise<Change> {
  const [node = ''] = flags.rest;
  const [prune, wan] = [flags.bool('prune'), flags.bool('wan')];
  // Only the WAN pool has names with the datacenter.
  const query = { wan: wan || node.includes('.') ? '1' : undefined };
  const before = await look<readonly Member[]>(api, '/v1/agent/members', { query });
  const change = await removeUnless(flags, ABSENT.member, () =>
    attempt('Error force leaving', () =>
      api.send('PUT /v1/agent/force-leave/{node}', { node, prune, wan }),
    ),
  );
  if (prune || !change.changed) return change;
  return judged(before, (all) => {
    const member = all?.find(({ Name }) => Name === node);
    return { changed: member && STATUS_NAMES[member.Status] !== 'left', wasSo: true };
  });
}

async function fireEvent(api: AgentApi, flags: Flags, terminal: Terminal): Promise<number> {
  const event = await attemptWithAgent('Error firing event', () =>
    api.read(
      'PUT /v1/event/fire/{name}',
      {
        name: flags.string('name') ?? '',
        node: flags.string('node'),
        service: flags.string('service'),
        tag: flags.string('tag'),
      },
      flags.rest[0] ?? '',
    ),
  );
  terminal.out(`Event ID: ${event.ID}\n`);
  return 0;
}

async function info(api: AgentApi, flags: Flags, terminal: Terminal): Promise<number> {
  const self = await attempt('Error querying agent', () => api.read('GET /v1/agent/self'));
  if (wantsJson(flags)) {
    terminal.out(`${jsonText(self.Stats ?? {})}\n`);
    return 0;
  }
  // The section `build` has the version of Consul that is spoken, as scripts for Consul expect.
  const release = releaseOf(self.Member?.Tags ?? {});
  if (api.connection.isStarted && release !== '') terminal.out(`mobius:\n\trelease = ${release}\n`);
  for (const section of Object.keys(self.Stats ?? {}).sort()) {
    terminal.out(`${section}:\n`);
    const figures = self.Stats?.[section] ?? {};
    for (const key of Object.keys(figures).sort()) {
      terminal.out(`\t${key} = ${figures[key]}\n`);
    }
  }
  return 0;
}
