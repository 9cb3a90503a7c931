/**
 * Lets the commands that ask one agent take the name of an untrusted site. Their requests to that agent
 * then go to a server of the site, as `model/federation/site-agent.ts` describes. All others name the
 * site as their datacenter.
 */

import { unescape as decodeUrlText } from 'node:querystring';
import { printable } from '../base/text/printable.ts';
import { SECOND_MS } from '../base/time.ts';
import type { FlagSpec } from '../config/flag-syntax.ts';
import {
  CANNOT_PASS_ON,
  SITE_AGENT_PATH,
  SITE_NODE_HEADER,
  SITE_TAIL_HEADER,
  useOf,
} from '../model/federation/site-agent.ts';
import { type HttpRequest, UnexpectedStatusError } from '../wire/http/client.ts';
import type { Disk } from '../world/world.ts';
import { type AgentApi, type ApiWork, usingAgent } from './agent-api.ts';
import { type CommandClient, CommandError, type Run, UsageError } from './command.ts';
import type { Invocation } from './connection.ts';

const OK = 200;
const NOT_FOUND = 404;
/** Above the time that a hub waits for a site. */
const ANSWER_MS = 70 * SECOND_MS;
/** Statuses of members. */
const ALIVE = 1;
const LEFT = 3;
/** A site decides how many servers it lists, and each costs a call. */
export const SITE_SERVERS_MAX = 16;

export const SITE_FLAG: FlagSpec = {
  name: 'datacenter',
  kind: 'string',
  help: 'Untrusted site to ask in place of the agent. It needs "write" for operator and acl.',
};

export function serverFlag(byDefault: string): FlagSpec {
  return {
    name: 'node',
    kind: 'string',
    help: `With -datacenter: one of its servers; by default ${byDefault}.`,
  };
}

/** The site that a command names. An empty name is refused: a script's mistake must not act on the hub. */
export function siteOf({ flags }: Pick<Invocation, 'flags'>): string | undefined {
  const site = flags.string('datacenter');
  if (site === '') throw new UsageError('-datacenter needs the name of an untrusted site.');
  return site?.toLowerCase();
}

/** As `usingAgent`. With `-datacenter`, the API is that of the site's server `-node`. */
export function usingAgentOrSite<T>(invocation: Invocation, work: (api: AgentApi) => Promise<T>) {
  const [site, node] = [siteOf(invocation), invocation.flags.string('node')];
  if (site === undefined && node !== undefined)
    throw new UsageError('-node names a server of a site, so it needs -datacenter.');
  return usingAgent(invocation, (api) => work(site === undefined ? api : inSite(api, site, node)));
}

export function withAgentOrSite<Result>(disk: Disk, work: ApiWork<Result>): Run<Result> {
  return (flags, terminal) =>
    usingAgentOrSite({ flags, terminal, disk }, (api) => work(api, flags, terminal));
}

/** The API of a server of the site; without `node`, of the one that leads at each request. */
export function inSite(api: AgentApi, site: string, node = ''): AgentApi {
  return api.via(site, (client) => siteClient(client, site, node));
}

/** The names of the site's nodes that have not left. Only the servers that are alive can be asked. */
export async function listSiteNodes(api: AgentApi) {
  const members = await api.read('GET /v1/agent/members');
  const isServer = ({ Tags }: (typeof members)[number]) => Tags?.['role'] === 'consul';
  const names = (some: typeof members) => some.map(({ Name }) => Name).sort();
  const servers = members.filter((one) => isServer(one) && one.Status === ALIVE);
  if (servers.length === 0 || servers.length > SITE_SERVERS_MAX)
    throw new CommandError(`The site lists ${servers.length} servers. Name one with -node.`);
  const others = members.filter((one) => !servers.includes(one) && one.Status !== LEFT);
  return { servers: names(servers), others: names(others) };
}

/** Says that client agents and servers that are down were not asked; '' if there are none. */
export function describeUnasked(what: string, others: readonly string[]): string {
  if (others.length === 0) return '';
  return `${what}: ${printable(others.join(', '))}. The hub reaches only the running servers of a site, so run the command on those hosts.\n`;
}

function siteClient(client: CommandClient, site: string, node: string): CommandClient {
  const ask = async ({ method, path, ...rest }: HttpRequest, to: string, tail = '') => {
    const query = new URLSearchParams({ dc: site, node: to, verb: method, target: path, tail });
    const request = { timeoutMs: ANSWER_MS, ...rest, path: `${SITE_AGENT_PATH}?${query}` };
    const answer = await client.request({ ...request, method: 'PUT' });
    if (answer.status !== NOT_FOUND) return answer;
    throw new CommandError(`this agent runs Consul, which ${CANNOT_PASS_ON}. Upgrade it first`);
  };
  return {
    request(request) {
      const isForAgent = useOf({ Verb: request.method, Target: request.path }) !== undefined;
      if (isForAgent) return ask(request, node);
      // Such a route ignores the name of a datacenter, and would answer for the hub's agent.
      if (/^\/(v1\/agent\/(?!recording)|debug\/)/.test(request.path))
        return Promise.reject(new CommandError('this request is not sent to an untrusted site'));
      return client.request(request);
    },
    async stream(request, take) {
      let [to, tail] = [node, ''];
      do {
        const { status, headers, body } = await ask(request, to, tail);
        if (status !== OK) throw new UnexpectedStatusError(status, body.toString('utf8'));
        await take(body);
        const header = (name: string) => decodeUrlText(headers[name.toLowerCase()] ?? '');
        // After an election, the log is still that of the same server.
        [to, tail] = [header(SITE_NODE_HEADER), header(SITE_TAIL_HEADER)];
      } while (tail !== '');
    },
    upload: (request, body) => client.upload(request, body),
    close: () => {},
  };
}
