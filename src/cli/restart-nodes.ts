/** The restart of the nodes of one datacenter or site, for `operator restart`. */

import { restartInTurn } from '../../actors/agent/rolling-restart.ts';
import { LOOK_MS, type Look } from '../../machines/agent/rolling-restart.ts';
import { inSentence, mobius } from '../base/shell/command.ts';
import { printable } from '../base/text/printable.ts';
import { placeOf } from '../model/catalog/own-sidecar.ts';
import { NEEDS_SNAPSHOT } from '../model/cluster/comparison.ts';
import { OF_THE_LEADER } from '../model/cluster/leader-checks.ts';
import { releaseOf, releaseTags } from '../model/cluster/release.ts';
import { RESTART_REFUSED, type RestartNode } from '../model/cluster/restart.ts';
import { UnexpectedStatusError } from '../wire/http/client.ts';
import type { Clock } from '../world/world.ts';
import type { AgentApi, Query } from './agent-api.ts';
import { CommandError, type Terminal } from './command.ts';
import { CannotCompareError, describeState, requestComparison } from './data-comparison.ts';
import { inSite } from './in-site.ts';

export const OWN_RELEASE = releaseOf(releaseTags(''));
export const SOME_ARE_LEFT = 2;

const PATH = '/v1/operator/restart';
const ANSWER_LIMIT_MS = 15_000;
const ROLES_IN_ORDER = ['server', 'client', 'leader'];
/** Each look at a site crosses its line, which may be metered. */
const LOOK_AT_SITE_MS = 2_500;

export interface Restarting {
  /** Its `datacenter` is set for a site. */
  readonly api: AgentApi;
  readonly clock: Clock;
  readonly terminal: Terminal;
  /** For each phase of each node. */
  readonly limitMs: number;
}

/** With a time limit, since the agent itself restarts meanwhile. */
async function request(api: AgentApi, method: 'GET' | 'PUT', path: string, query: Query = {}) {
  const { status, body } = await api.ask({ method, path, query, timeoutMs: ANSWER_LIMIT_MS });
  if (status !== 200) throw new UnexpectedStatusError(status, body.toString('utf8'));
  return body.toString('utf8');
}

/** In the order of restarts. */
export async function nodesOf(api: AgentApi): Promise<readonly RestartNode[]> {
  const nodes: readonly RestartNode[] = JSON.parse(await request(api, 'GET', PATH));
  const rank = ({ Role }: RestartNode): number => ROLES_IN_ORDER.indexOf(Role);
  return nodes.toSorted((a, b) => rank(a) - rank(b) || (a.Node < b.Node ? -1 : 1));
}

/** Why a node cannot be ordered to restart; '' if it can. */
export function inabilityOf({ Status, Release, Run }: RestartNode): string {
  if (Status !== 'alive') return `its status in gossip is ${Status}`;
  if (Release === '') return 'it runs Consul';
  return Run === '' ? 'no service manager would start it again' : '';
}

export function namesOf(nodes: readonly RestartNode[]): string {
  return nodes.map(({ Node }) => printable(Node)).join(', ');
}

/** Resolves with the nodes that are back, and with the error that has stopped the others, if any. */
export async function restartNodes(
  { api, clock, terminal, limitMs }: Restarting,
  nodes: readonly RestartNode[],
) {
  const site = api.datacenter;
  const named = (node: string) => printable(site === undefined ? node : `${node} in ${site}`);
  const outcome = await restartInTurn(
    {
      clock,
      look: (node) => lookAt(api, node),
      order: (node, run) => request(api, 'PUT', PATH, { node, run }),
      compare: () => findDifference(api, terminal),
      reportBeginning: (node) => terminal.out(`==> Restarting ${named(node)}\n`),
      reportReturn: ({ Node, Release }) =>
        terminal.out(
          `    ${named(Node)} is healthy, and runs ${Release || 'an unknown release'}\n`,
        ),
      reportWaiting: (clause) => terminal.status?.(printable(clause)),
    },
    {
      pending: nodes.map(({ Node }) => Node),
      limitMs,
      lookMs: site === undefined ? LOOK_MS : LOOK_AT_SITE_MS,
    },
  );
  const isDone = outcome.ending === 'done';
  const failure = isDone ? undefined : new CommandError(stopText(outcome, site, named));
  return { restarted: outcome.restarted, failure };
}

function stopText(
  { ending, pending, waiting }: Awaited<ReturnType<typeof restartInTurn>>,
  site: string | undefined,
  named: (node: string) => string,
): string {
  const untouched = (nodes: readonly string[]) =>
    nodes.length === 0 ? '' : `\nLeft as they were: ${nodes.map(named).join(', ')}.`;
  const datacenter = site ?? false;
  if (ending === 'notEqual') {
    const records = inSentence(mobius('operator raft compare', { records: true }));
    const where = site === undefined ? '' : ` on a host of ${site}`;
    return `Stopped: the servers are not known to hold the same data: ${printable(waiting)}. Run ${records}${where}.${untouched(pending)}`;
  }
  const [node = '', ...rest] = pending;
  const what = ending === 'notBack' ? 'has not come back healthy' : 'was not restarted';
  const mend = waiting.startsWith(RESTART_REFUSED)
    ? ' It still runs. Mend its program or its configuration, and run the command again.'
    : '';
  const debug =
    site && `${inSentence(mobius('debug', { datacenter }))} while the site is online, or `;
  const next =
    ending === 'notBack'
      ? ` Read its log with ${debug ?? ''}"journalctl -u mobius" on its host.`
      : mend;
  const why = printable(waiting).replace(/\.$/, '');
  return `Stopped: ${named(node)} ${what}: ${why}.${next}${untouched(rest)}`;
}

async function lookAt(api: AgentApi, node: string): Promise<Look> {
  const nodes = await nodesOf(api);
  const { Role, Status } = nodes.find(({ Node }) => Node === node) ?? {};
  const site = Status === 'alive' && Role !== 'client' ? api.datacenter : undefined;
  const checks = await passingOf(api, node);
  return {
    nodes,
    passing: site ? [...checks, ...(await portsOf(inSite(api, site, node)))] : checks,
  };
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

/** The ports that listen, from the server itself: the catalog may still describe its earlier process. */
async function portsOf(server: AgentApi): Promise<readonly string[]> {
  const sidecars = (await server.read('GET /v1/agent/sidecars')) ?? [];
  return sidecars
    .filter(({ State }) => State === 'listening')
    .map((one) => (one.Kind === 'reach' ? `port ${placeOf(one)}` : `sidecar of ${one.Service}`));
}

/** Resolves with '' if no server differs. What can never be compared in this run is only a warning. */
async function findDifference(api: AgentApi, terminal: Terminal): Promise<string> {
  const comparison = await requestComparison(api).catch((error: unknown) => {
    if (!(error instanceof CannotCompareError)) throw error;
    terminal.err(
      'Warning: the data were not compared, since the agent or its servers run Consul.\n',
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
