/**
 * `operator restart -group`: plans and restarts the sites of a group of the fleet's file. It keeps no
 * record of a run. What is left follows from the release that each node runs.
 */

import { restartSites } from '../../actors/agent/group-restart.ts';
import { SITES_AT_A_TIME } from '../../machines/agent/group-restart.ts';
import { unhealthyServers } from '../../machines/agent/rolling-restart.ts';
import { textOf } from '../base/errors/text.ts';
import { blank, inSentence, mobius } from '../base/shell/command.ts';
import { counted } from '../base/text/counted.ts';
import { printable } from '../base/text/printable.ts';
import type { Flags } from '../config/flag-syntax.ts';
import type { RestartNode } from '../model/cluster/restart.ts';
import type { SiteStatus } from '../model/federation/site.ts';
import { CANNOT_PASS_ON } from '../model/federation/site-agent.ts';
import { INVENTORY_KEY, parseInventory } from '../model/fleet/keys.ts';
import { isAboutSite } from '../rpc/errors.ts';
import { UnexpectedStatusError } from '../wire/http/client.ts';
import { type AgentApi, attempt, unlessMissing } from './agent-api.ts';
import { columns } from './columns.ts';
import { CommandError } from './command.ts';
import { confirm } from './effect/question.ts';
import { inSite } from './in-site.ts';
import { jsonForm, printJson, wantsJson } from './json-output.ts';
import {
  inabilityOf,
  nodesOf,
  OWN_RELEASE,
  type Restarting,
  restartNodes,
  SOME_ARE_LEFT,
} from './restart-nodes.ts';

const FORBIDDEN = 403;
/** So many sites are asked at once for the plan. */
const ASKED_MAX = 16;

export const GROUP_PLAN = jsonForm(
  'With -plan and -group: a list with one object for each site, in the order of restarts.',
  {
    Site: 'Name of the site.',
    Releases: 'The releases that its nodes run; empty if that is not known.',
    Nodes: 'The nodes that the command would restart.',
    Obstacle: 'What the command leaves to you, such as `offline`; empty if nothing.',
  },
);

interface SitePlan {
  readonly Site: string;
  readonly Releases: readonly string[];
  readonly nodes: readonly RestartNode[];
  readonly Obstacle: string;
}

type Session = Restarting & { readonly flags: Flags };
type Listed = Pick<SiteStatus, 'Name' | 'State'> & { readonly Ports?: string };

export async function restartGroup(session: Session, group: string): Promise<number> {
  const { flags, terminal } = session;
  const plans = await planGroup(session, group);
  const due = plans.filter(({ nodes }) => nodes.length > 0);
  const shown = plans.map((one) => ({ ...one, Nodes: one.nodes.map(({ Node }) => Node) }));
  if (wantsJson(flags)) printJson(terminal, GROUP_PLAN, shown);
  else terminal.out(planText(plans, due));
  if (flags.bool('plan')) return 0;
  const left = plans.filter(({ Obstacle }) => Obstacle !== '').map(({ Site }) => Site);
  if (due.length > 0) await confirm(session, `Restart ${counted(due.length, 'site')}?`);
  const unchanged = await restartAll(session, due);
  if (unchanged.length > 0 && takesOnlyOutdated(flags)) {
    terminal.err(
      `This command is of ${OWN_RELEASE}, and another release is installed in ${unchanged.join(', ')}. The next run restarts them again.\n`,
    );
    left.push(...unchanged.filter((site) => !left.includes(site)));
  }
  if (left.length === 0) return 0;
  terminal.err(`Left for another run, or to you: ${left.sort().join(', ')}.\n`);
  return SOME_ARE_LEFT;
}

/** Resolves with the sites that are back with another release than that of the command. */
async function restartAll(session: Session, due: readonly SitePlan[]): Promise<readonly string[]> {
  const { api, flags, terminal } = session;
  const unchanged: string[] = [];
  const { returned, errors, pending } = await restartSites(
    due.map(({ Site }) => Site),
    async (site) => {
      const nodes = due.find(({ Site }) => Site === site)?.nodes ?? [];
      const { restarted, failure } = await restartNodes(
        { ...session, api: inSite(api, site) },
        nodes,
      );
      if (failure !== undefined) throw failure;
      if (restarted.some(({ Release }) => Release !== OWN_RELEASE)) unchanged.push(site);
      const isUpgraded = restarted.some(({ Node, Release }) =>
        nodes.some((before) => before.Node === Node && before.Release !== Release),
      );
      return { isProof: isUpgraded || !takesOnlyOutdated(flags) };
    },
  );
  terminal.out(
    returned.length === 0
      ? 'No site was restarted.\n'
      : `Restarted ${counted(returned.length, 'site')}.\n`,
  );
  if (errors.length === 0) return unchanged.sort();
  const untouched =
    pending.length === 0 ? [] : [`Sites that were not touched: ${pending.join(', ')}.`];
  throw new CommandError([...errors, ...untouched].join('\n'));
}

function takesOnlyOutdated(flags: Flags): boolean {
  return !flags.has('outdated') || flags.bool('outdated');
}

async function planGroup({ api, flags }: Session, group: string): Promise<readonly SitePlan[]> {
  const listed: readonly Listed[] = await attempt('Error listing the sites', () =>
    api.read('GET /v1/operator/federation/sites'),
  );
  const waiting = (await sitesOf(api, group)).entries();
  const plans: SitePlan[] = [];
  const work = async (): Promise<void> => {
    for (const [at, site] of waiting) {
      const status = listed.find(({ Name }) => Name === site);
      plans[at] = await planSite(api, site, status, flags);
    }
  };
  await Promise.all(Array.from({ length: ASKED_MAX }, work));
  return plans;
}

async function sitesOf(api: AgentApi, group: string): Promise<readonly string[]> {
  const stored = await attempt('Error reading the groups', () =>
    unlessMissing(() => api.get(`/v1/kv/${INVENTORY_KEY}`, { raw: true })),
  );
  const apply = inSentence(mobius('apply', {}, blank('FILE')));
  if (stored === undefined) {
    throw new CommandError(
      `No fleet's file was applied in this datacenter, so it has no groups. Run the command on a host of the hub, or run ${apply} first.`,
    );
  }
  const groups = parseInventory(stored.toString('utf8'))?.Groups;
  if (groups === undefined)
    throw new CommandError(
      `The key ${INVENTORY_KEY} is damaged. Run ${apply}, which says how to mend it.`,
    );
  const sites = groups.find(([name]) => name === group)?.[1];
  if (sites !== undefined) return sites;
  const names = groups.map(([name]) => name).join(', ') || 'none';
  throw new CommandError(
    `The applied file has no group ${JSON.stringify(group)}. Its groups: ${names}.`,
  );
}

async function planSite(
  api: AgentApi,
  Site: string,
  status: Listed | undefined,
  flags: Flags,
): Promise<SitePlan> {
  const unasked = (Obstacle: string) => ({ Site, Releases: [], nodes: [], Obstacle });
  if (status === undefined) return unasked('it has not joined, or was removed');
  if (status.State === 'offline') return unasked('offline');
  const all = await nodesOf(inSite(api, Site)).catch(obstacleOf);
  if (typeof all === 'string') return unasked(all);
  const Releases = [...new Set(all.map(({ Release }) => Release || 'unknown'))].sort();
  const chosen = all.filter(({ Release }) => !takesOnlyOutdated(flags) || Release !== OWN_RELEASE);
  const [unhealthy] = unhealthyServers(all);
  if (unhealthy !== undefined)
    return { ...unasked(`the server ${unhealthy} is not healthy, or does not vote`), Releases };
  // So that a site at which an earlier run has stopped does not pass for done.
  if (chosen.length === 0 && status.Ports === 'different')
    return { ...unasked('its ports are not as the file says'), Releases };
  const obstacles = chosen.flatMap((one) =>
    inabilityOf(one) ? `${one.Node}: ${inabilityOf(one)}` : [],
  );
  const nodes = chosen.filter((node) => inabilityOf(node) === '');
  return { Site, Releases, nodes, Obstacle: obstacles.join('; ') };
}

/** Why a site could not be asked. Throws if the reason is the same for all sites. */
function obstacleOf(error: unknown): string {
  const { status = 0, body = '' } = error instanceof UnexpectedStatusError ? error : {};
  const isOfHub = !isAboutSite(body) && (status === FORBIDDEN || body.includes(CANNOT_PASS_ON));
  if (isOfHub || error instanceof CommandError) throw error;
  return `it could not be asked: ${body || textOf(error)}`;
}

function planText(plans: readonly SitePlan[], due: readonly SitePlan[]): string {
  const stepOf = (plan: SitePlan): string => {
    const left = plan.Obstacle && `left: ${printable(plan.Obstacle)}`;
    if (!due.includes(plan)) return left || 'up to date';
    const step = `restart ${due.indexOf(plan) + 1} of ${due.length}`;
    return left ? `${step}; ${left}` : step;
  };
  const rows = plans.map((one) => [one.Site, one.Releases.join(', ') || 'unknown', stepOf(one)]);
  const notes = [
    due.length > 1 &&
      `${due[0]?.Site} restarts first, and then up to ${SITES_AT_A_TIME} sites at a time.`,
    due.length > 0 && 'The calls of a site with one server break while it restarts.',
    rows.some(([, , step]) => step === 'up to date') &&
      `Up to date is what runs ${OWN_RELEASE}, as this command does. -outdated=false restarts that too.`,
  ].filter(Boolean);
  return `${columns([['Site', 'Release', 'Plan'], ...rows])}\n\n${notes.map((one) => `${one}\n`).join('')}`;
}
