/** `operator restart`: restarts the nodes of a datacenter onto the release that each has installed. */

import { restartInTurn } from '../../../actors/agent/rolling-restart.ts';
import { unhealthyServers } from '../../../machines/agent/rolling-restart.ts';
import { textOf } from '../../base/errors/text.ts';
import { parseGoDurationMs } from '../../base/go/duration.ts';
import { inSentence, mobius } from '../../base/shell/command.ts';
import { counted } from '../../base/text/counted.ts';
import { printable } from '../../base/text/printable.ts';
import type { Flags } from '../../config/flag-syntax.ts';
import { NEEDS_SNAPSHOT } from '../../model/cluster/comparison.ts';
import { OF_THE_LEADER } from '../../model/cluster/leader-checks.ts';
import { releaseOf, releaseTags } from '../../model/cluster/release.ts';
import { RESTART_REFUSED, type RestartNode } from '../../model/cluster/restart.ts';
import { UnexpectedStatusError } from '../../wire/http/client.ts';
import type { Clock, World } from '../../world/world.ts';
import { AGENT_FLAGS, type AgentApi, type Query, withAgentApi } from '../agent-api.ts';
import { columns } from '../columns.ts';
import { type Command, CommandError, type Terminal } from '../command.ts';
import { CannotCompareError, describeState, requestComparison } from '../data-comparison.ts';
import { confirm } from '../federation-change/session.ts';
import { firstUnreadable } from '../hidden-lists.ts';
import { jsonForm, printJson, wantsJson } from '../json-output.ts';

const PATH = '/v1/operator/restart';
const ANSWER_LIMIT_MS = 15_000;
const DEFAULT_LIMIT = '3m';
const LIMIT_MIN_MS = 10_000;
const LIMIT_MAX_MS = 86_400_000;
const SOME_ARE_LEFT = 2;
/** With fewer, the majority is gone while one server restarts. */
const SERVERS_WITHOUT_PAUSE = 3;
const ROLES_IN_ORDER = ['server', 'client', 'leader'];
const OWN_RELEASE = releaseOf(releaseTags(''));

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
    synonyms: ['upgrade'],
    synopsis: 'Restarts the nodes of a datacenter one at a time, for an upgrade',
    explanation: `
Install the new release on each host first. The command prints its plan and
asks. It then restarts the other servers, the client agents, and last the
leader. Each must be healthy again before the next one restarts; at the first
that is not, the command stops. It needs operator:write, and the right to read
all nodes and services, whose checks show whether a node is healthy.

After each server it compares the data of all servers, and stops if they
differ. Servers of an earlier release are compared only if the token has
acl:write.

Only a node of "mobius service install" can restart itself. The others are
named, and the exit code is then 2.`,
    examples: ['-plan', '', '-yes -outdated', '-node=east-2'],
    parameters: '',
    flags: [
      { name: 'plan', kind: 'bool', help: 'Only print the nodes, their releases and their order.' },
      { name: 'yes', kind: 'bool', help: 'Do not ask.' },
      { name: 'node', kind: 'list', help: 'Restart only this node. May be repeated.' },
      {
        name: 'outdated',
        kind: 'bool',
        help: 'Leave out the nodes that run the release of this command.',
      },
      {
        name: 'timeout',
        kind: 'duration',
        help: 'How long a node may take to be healthy again.',
        fallback: DEFAULT_LIMIT,
      },
      ...AGENT_FLAGS,
    ],
    json: PLAN,
    run: withAgentApi(disk, (api, flags, terminal) => restart({ api, clock, flags, terminal })),
  };
}

interface Session {
  readonly api: AgentApi;
  readonly clock: Clock;
  readonly flags: Flags;
  readonly terminal: Terminal;
}

async function restart(session: Session): Promise<number> {
  const { api, flags, terminal } = session;
  const limitMs = limitOf(flags);
  if (wantsJson(flags) && !flags.bool('plan'))
    throw new CommandError('-format=json requires -plan.');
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
  if (able.length > 0) refuseIfUnsafe(nodes);
  if (flags.bool('plan')) return 0;
  if (able.length > 0) {
    await refuseIfBlind(api);
    await confirm(session, `Restart ${counted(able.length, 'node')}?`);
    await restartAll(session, able, limitMs);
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

/** With a time limit, since the agent itself restarts meanwhile. */
async function request(api: AgentApi, method: 'GET' | 'PUT', path: string, query: Query = {}) {
  const { status, body } = await api.ask({ method, path, query, timeoutMs: ANSWER_LIMIT_MS });
  if (status !== 200) throw new UnexpectedStatusError(status, body.toString('utf8'));
  return body.toString('utf8');
}

async function nodesOf(api: AgentApi): Promise<readonly RestartNode[]> {
  const nodes: readonly RestartNode[] = JSON.parse(await request(api, 'GET', PATH));
  const rank = ({ Role }: RestartNode): number => ROLES_IN_ORDER.indexOf(Role);
  return nodes.toSorted((a, b) => rank(a) - rank(b) || (a.Node < b.Node ? -1 : 1));
}

function explained(cause: unknown): never {
  if (!(cause instanceof UnexpectedStatusError && cause.status === 404)) throw cause;
  throw new CommandError(
    'This agent runs Consul or an earlier release, which cannot restart nodes. Restart it by hand.',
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

/** Why a node cannot be ordered to restart; '' if it can. */
function inabilityOf({ Status, Release, Run }: RestartNode): string {
  if (Status !== 'alive') return `its status in gossip is ${Status}`;
  if (Release === '') return 'it runs Consul or an earlier release';
  return Run === '' ? 'no service manager would start it again' : '';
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

function refuseIfUnsafe(nodes: readonly RestartNode[]): void {
  const unhealthy = unhealthyServers(nodes).map(printable);
  if (unhealthy.length > 0) {
    throw new CommandError(
      `Nothing was changed: these servers are not healthy, or do not vote yet: ${unhealthy.join(', ')}. ` +
        '"mobius operator autopilot state" shows why.',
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
    `Nothing was changed: the leader ${printable(leader.Node)} runs Consul or an earlier release, which cannot pass the order on. ${remedy}`,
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

async function restartAll(
  { api, clock, terminal }: Session,
  nodes: readonly RestartNode[],
  limitMs: number,
): Promise<void> {
  const { ending, pending, waiting, restarted } = await restartInTurn(
    {
      clock,
      look: async (node) => ({ nodes: await nodesOf(api), passing: await passingOf(api, node) }),
      order: (node, run) => request(api, 'PUT', PATH, { node, run }),
      compare: () => findDifference(api, terminal),
      reportBeginning: (node) => terminal.out(`==> Restarting ${printable(node)}\n`),
      reportReturn: ({ Node, Release }) =>
        terminal.out(
          `    ${printable(Node)} is healthy, and runs ${Release || 'an unknown release'}\n`,
        ),
      reportWaiting: (clause) => terminal.status?.(printable(clause)),
    },
    { pending: nodes.map(({ Node }) => Node), limitMs },
  );
  terminal.out(`Restarted ${counted(restarted.length, 'node')}.\n`);
  const others = restarted.filter(({ Release }) => Release !== OWN_RELEASE);
  if (others.length > 0) {
    terminal.err(
      `Warning: this command is of ${OWN_RELEASE}, and another release is installed on ${namesOf(others)}.\n`,
    );
  }
  if (ending === 'done') return;
  if (ending === 'notEqual') {
    const records = inSentence(mobius('operator raft compare', { records: true }));
    const left =
      pending.length === 0 ? '' : `\nLeft as they were: ${printable(pending.join(', '))}.`;
    throw new CommandError(
      `Stopped: the servers are not known to hold the same data: ${printable(waiting)}. Run ${records}.${left}`,
    );
  }
  const [node, ...rest] = pending.map(printable);
  const what = ending === 'notBack' ? 'has not come back healthy' : 'was not restarted';
  const mend = waiting.startsWith(RESTART_REFUSED)
    ? ' It still runs. Mend its configuration, and run the command again.'
    : '';
  const next =
    ending === 'notBack' ? ' Read its log with "journalctl -u mobius" on its host.' : mend;
  const untouched = rest.length === 0 ? '' : `\nLeft as they were: ${rest.join(', ')}.`;
  throw new CommandError(`Stopped: ${node} ${what}: ${printable(waiting)}.${next}${untouched}`);
}

/** Resolves with '' if no server differs. What can never be compared in this run is only a warning. */
async function findDifference(api: AgentApi, terminal: Terminal): Promise<string> {
  const comparison = await requestComparison(api).catch((error: unknown) => {
    if (!(error instanceof CannotCompareError)) throw error;
    terminal.err(
      'Warning: the data were not compared, since the agent or its servers run an earlier release.\n',
    );
  });
  if (!comparison) return '';
  const open = comparison.Servers.filter(({ State }) => !['equal', 'reference'].includes(State));
  const clause = open.map((one) => `${printable(one.Node)} is ${describeState(one)}`).join('; ');
  if (comparison.Result === 'different') return clause;
  if (open.some(({ Reason }) => Reason !== NEEDS_SNAPSHOT)) throw new Error(clause);
  if (open.length > 0) terminal.err(`Warning: ${clause}.\n`);
  return '';
}

async function passingOf(api: AgentApi, node: string): Promise<readonly string[]> {
  const checks: readonly { readonly CheckID: string; readonly Status: string }[] = JSON.parse(
    await request(api, 'GET', `/v1/health/node/${encodeURIComponent(node)}`),
  );
  return checks
    .filter(({ Status }) => Status === 'passing')
    .map(({ CheckID }) => CheckID)
    .filter((id) => !OF_THE_LEADER.test(id));
}

function namesOf(nodes: readonly RestartNode[]): string {
  return nodes.map(({ Node }) => printable(Node)).join(', ');
}
