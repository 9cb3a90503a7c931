/** `operator restart`: restarts the nodes of a datacenter onto the release that each has installed. */

import { unhealthyServers } from '../../../machines/agent/rolling-restart.ts';
import { textOf } from '../../base/errors/text.ts';
import { parseGoDurationMs } from '../../base/go/duration.ts';
import { inSentence, mobius } from '../../base/shell/command.ts';
import { counted } from '../../base/text/counted.ts';
import { printable } from '../../base/text/printable.ts';
import type { Flags } from '../../config/flag-syntax.ts';
import type { RestartNode } from '../../model/cluster/restart.ts';
import { UnexpectedStatusError } from '../../wire/http/client.ts';
import type { World } from '../../world/world.ts';
import { AGENT_FLAGS, type AgentApi, withAgentApi } from '../agent-api.ts';
import { columns } from '../columns.ts';
import { type Command, CommandError, UsageError } from '../command.ts';
import { confirm } from '../effect/question.ts';
import { firstUnreadable } from '../hidden-lists.ts';
import { inSite, SITE_FLAG, siteOf } from '../in-site.ts';
import { jsonForm, printJson, wantsJson } from '../json-output.ts';
import { GROUP_PLAN, restartGroup } from '../restart-group.ts';
import {
  inabilityOf,
  namesOf,
  nodesOf,
  OWN_RELEASE,
  type Restarting,
  restartNodes,
  SOME_ARE_LEFT,
} from '../restart-nodes.ts';

const DEFAULT_LIMIT = '3m';
const LIMIT_MIN_MS = 10_000;
const LIMIT_MAX_MS = 86_400_000;
/** With fewer, the majority is gone while one server restarts. */
const SERVERS_WITHOUT_PAUSE = 3;
/** To ignore the name of a site or a node would restart the whole datacenter of the agent. */

const PLAN = jsonForm(
  'With -plan: a list with one object for each node, in the order of restarts.',
  {
    Node: 'Name of the node.',
    Role: 'server, client or leader.',
    Release: 'The release that it runs; empty if that is not known.',
    Restarts: 'Whether the command would restart it.',
    Obstacle: 'Why it cannot be ordered to restart; empty if it can.',
  },
);

export function restartCommand({ disk, clock }: Pick<World, 'disk' | 'clock'>): Command {
  return {
    path: ['operator', 'restart'],
    does: 'acts',
    undo: { needless: 'it changes no data' },
    synonyms: ['upgrade'],
    synopsis: 'Restarts the nodes of a datacenter one at a time, for an upgrade',
    explanation: `
Install the new release on each host first. The command prints its plan and
asks. It then restarts the other servers, the client agents, and last the
leader. Each must be healthy again before the next one restarts; at the first
that is not, the command stops. It needs operator:write, and the right to read
all nodes and services, whose checks show whether a node is healthy.

After each server it compares the data of all servers, and stops if they
differ. Servers of Consul are compared only if the token has
acl:write.

Only a node of "mobius service install" can restart itself. The others are
named, and the exit code is then 2. Before a node stops, it checks that the
installed program starts and accepts its files. If not, it goes on running.

At a hub, -datacenter restarts an untrusted site, and -group the sites of a
group of the fleet's file: one first, and then four at a time, up to the first
that does not return with its ports. A group is restarted with -outdated, so
upgrade the hub first. A second run then takes only what is left, such as the
sites that were offline.`,
    examples: ['-plan', '', '-yes -outdated', '-node=east-2', '-datacenter=shop', '-group=shops'],
    parameters: '',
    strayAdvice:
      'Name a site with -datacenter, a group of sites with -group, or a node with -node.',
    flags: [
      { name: 'plan', kind: 'bool', help: 'Only print the nodes, their releases and their order.' },
      { name: 'yes', kind: 'bool', help: 'Do not ask.' },
      { name: 'node', kind: 'list', help: 'Restart only this node. May be repeated.' },
      { ...SITE_FLAG, help: 'Restart the nodes of this untrusted site.' },
      {
        name: 'group',
        kind: 'string',
        help: "Restart the sites of this group of the fleet's file.",
      },
      {
        name: 'outdated',
        kind: 'bool',
        help: 'Leave out the nodes that run the release of this command. The default with -group.',
      },
      {
        name: 'timeout',
        kind: 'duration',
        help: 'How long a node may take to be healthy again.',
        fallback: DEFAULT_LIMIT,
      },
      ...AGENT_FLAGS,
    ],
    json: [PLAN, GROUP_PLAN],
    run: withAgentApi(disk, (own, flags, terminal) => {
      const [site, group] = [siteOf({ flags }), flags.string('group')];
      const api = site === undefined ? own : inSite(own, site);
      const session = { api, clock, flags, terminal, limitMs: limitOf(flags) };
      if (wantsJson(flags) && !flags.bool('plan'))
        throw new CommandError('-format=json requires -plan.');
      if (group === undefined) return restart(session);
      if (site !== undefined || flags.has('node'))
        throw new UsageError(
          '-group names whole sites, so it takes neither -datacenter nor -node.',
        );
      return restartGroup(session, group);
    }),
  };
}

interface Session extends Restarting {
  readonly flags: Flags;
}

async function restart(session: Session): Promise<number> {
  const { api, flags, terminal } = session;
  const nodes = await nodesOf(api).catch(explained);
  const chosen = chosenOf(nodes, flags);
  const able = chosen.filter((node) => inabilityOf(node) === '');
  const left = chosen.filter((node) => !able.includes(node));
  const planned = nodes.map((node) => ({
    ...node,
    Restarts: able.includes(node),
    Obstacle: inabilityOf(node),
  }));
  if (wantsJson(flags)) printJson(terminal, PLAN, planned);
  else terminal.out(planText(nodes, chosen, able));
  if (able.length > 0) refuseIfUnsafe(nodes, api.datacenter ?? false);
  if (flags.bool('plan')) return 0;
  if (able.length > 0) {
    // A site answers with a token of its own, which reads everything.
    if (api.datacenter === undefined) await refuseIfBlind(api);
    await confirm(session, `Restart ${counted(able.length, 'node')}?`);
    await restartAll(session, able);
  } else terminal.out('No node was restarted.\n');
  if (left.length === 0) return 0;
  terminal.err(`Not restarted, and left to you: ${namesOf(left)}.\n`);
  return SOME_ARE_LEFT;
}

function limitOf(flags: Flags): number {
  const text = flags.string('timeout') ?? DEFAULT_LIMIT;
  const ms = parseGoDurationMs(text) ?? 0;
  if (ms >= LIMIT_MIN_MS && ms <= LIMIT_MAX_MS) return ms;
  throw new CommandError(`-timeout must be between 10s and 24h, got ${printable(text)}`);
}

function explained(cause: unknown): never {
  if (!(cause instanceof UnexpectedStatusError && cause.status === 404)) throw cause;
  throw new CommandError(
    'This agent runs Consul, which cannot restart nodes. Restart it by hand.',
    { cause },
  );
}

function chosenOf(nodes: readonly RestartNode[], flags: Flags): readonly RestartNode[] {
  const named = flags.list('node').map((name) => name.toLowerCase());
  const stray = named.find((name) => !nodes.some(({ Node }) => Node.toLowerCase() === name));
  if (stray !== undefined) {
    throw new CommandError(`This datacenter has no node ${JSON.stringify(stray)}.`);
  }
  return nodes
    .filter(({ Node }) => named.length === 0 || named.includes(Node.toLowerCase()))
    .filter(({ Release }) => !flags.bool('outdated') || Release !== OWN_RELEASE);
}

function planText(
  nodes: readonly RestartNode[],
  chosen: readonly RestartNode[],
  able: readonly RestartNode[],
): string {
  const stepOf = (node: RestartNode): string => {
    if (able.includes(node)) return `restart ${able.indexOf(node) + 1} of ${able.length}`;
    return chosen.includes(node) ? `by hand: ${inabilityOf(node)}` : 'left out';
  };
  const rows = nodes.map((node) => [
    ...[printable(node.Node), node.Role, node.Release || 'unknown', stepOf(node)],
  ]);
  const servers = nodes.filter(({ Role }) => Role !== 'client').length;
  const pauses = servers < SERVERS_WITHOUT_PAUSE && able.some(({ Role }) => Role !== 'client');
  const warning =
    'With fewer than three servers, the datacenter is down while a server restarts.\n';
  return `${columns([['Node', 'Role', 'Release', 'Plan'], ...rows])}\n\n${pauses ? warning : ''}`;
}

function refuseIfUnsafe(nodes: readonly RestartNode[], datacenter: string | false): void {
  const unhealthy = unhealthyServers(nodes).map(printable);
  if (unhealthy.length > 0) {
    throw new CommandError(
      `Nothing was changed: these servers are not healthy, or do not vote yet: ${unhealthy.join(', ')}. ` +
        `${inSentence(mobius('operator autopilot state', { datacenter }))} shows why.`,
    );
  }
  const leader = nodes.find(({ Role }) => Role === 'leader');
  if (leader?.Release !== '') return;
  const successor = nodes.find(({ Role, Release }) => Role === 'server' && Release !== '');
  const remedy =
    successor === undefined
      ? 'Upgrade it by hand first.'
      : `Restart it by hand first, or run ${inSentence(mobius('operator raft transfer-leader', { id: successor.ID }))} on its host.`;
  throw new CommandError(
    `Nothing was changed: the leader ${printable(leader.Node)} runs Consul, which cannot pass the order on. ${remedy}`,
  );
}

/** Checks that the token may not read are left out of the answer, so a broken node would look healthy. */
async function refuseIfBlind(api: AgentApi): Promise<void> {
  const hidden = await firstUnreadable(api, ['node', 'service'], '').catch((cause: unknown) => {
    throw new CommandError(
      `Nothing was changed: the rights of the token could not be checked: ${printable(textOf(cause))}. Run the command again.`,
      { cause },
    );
  });
  if (hidden === undefined) return;
  throw new CommandError(
    `Nothing was changed: the token may not read all ${hidden}s, so the command could not tell whether a node is healthy again. ` +
      'Give it "read" for node_prefix "" and service_prefix "", or use the management token.',
  );
}

async function restartAll(session: Session, nodes: readonly RestartNode[]): Promise<void> {
  const { terminal } = session;
  const { restarted, failure } = await restartNodes(session, nodes);
  terminal.out(`Restarted ${counted(restarted.length, 'node')}.\n`);
  const others = restarted.filter(({ Release }) => Release !== OWN_RELEASE);
  if (others.length > 0) {
    terminal.err(
      `Warning: this command is of ${OWN_RELEASE}, and another release is installed on ${namesOf(others)}.\n`,
    );
  }
  if (failure !== undefined) throw failure;
}
