/**
 * How events change the state of the RPC router: servers by datacenter, their order, the health of
 * datacenters, and the resulting view. Pure.
 */

import { splitHostPort } from '../../src/base/text/host-port.ts';
import { timeText } from '../../src/federation/links/faults.ts';
import type { LinksView } from '../../src/federation/links/view.ts';
import { type Member, serverMembers } from '../../src/model/cluster/member.ts';
import type { DatacenterView, RouterView, RpcServerEntry } from '../../src/rpc/router-view.ts';
import { endpointText } from '../../src/world/errors.ts';
import { nextRandom } from '../../src/world/mulberry32.ts';
import type { DatacenterHealth, PingTarget, RouterContext, RouterEvent } from './router.types.ts';

/** The Consul server described by a member's tags, if it belongs to `datacenter`; '' = any. */
export function serverOf(member: Member, datacenter: string): RpcServerEntry | undefined {
  const { role, dc, port } = member.tags;
  const number = Number(port);
  if (role !== 'consul' || dc === undefined || !(number > 0 && number < 65_536)) return undefined;
  if (datacenter !== '' && dc !== datacenter) return undefined;
  const suffix = `.${dc}`;
  const node = member.name.endsWith(suffix) ? member.name.slice(0, -suffix.length) : member.name;
  return { node, datacenter: dc, address: { address: member.address, port: number } };
}

interface Servers {
  readonly alive: readonly RpcServerEntry[];
  /** Servers that gossip reports as failed or leaving. */
  readonly unavailable: readonly RpcServerEntry[];
}

/** Servers by datacenter: the local ones from the LAN pool, the remote ones from the WAN pool. */
function serversByDatacenter(context: RouterContext): ReadonlyMap<string, Servers> {
  const all = new Map<string, { alive: RpcServerEntry[]; unavailable: RpcServerEntry[] }>();
  const add = (member: Member, datacenter: string): void => {
    const server = serverOf(member, datacenter);
    if (server === undefined || member.status === 'left') return;
    const own = server.datacenter === context.datacenter;
    if (own !== (datacenter !== '')) return;
    const servers = all.get(server.datacenter) ?? { alive: [], unavailable: [] };
    all.set(server.datacenter, servers);
    (member.status === 'alive' ? servers.alive : servers.unavailable).push(server);
  };
  for (const member of serverMembers(context.lan)) add(member, context.datacenter);
  for (const member of context.wan?.members.values() ?? []) add(member, '');
  return all;
}

function shuffled(
  nodes: readonly string[],
  state: number,
): { readonly nodes: readonly string[]; readonly random: number } {
  const result = [...nodes];
  let random = state;
  for (let at = result.length - 1; at > 0; at--) {
    random = nextRandom(random);
    const other = random % (at + 1);
    [result[at], result[other]] = [result[other] as string, result[at] as string];
  }
  return { nodes: result, random };
}

/**
 * A client agent leaves a server that answers only for another one that has answered. Gossip
 * reaches a server through others, so it lists as alive one that a firewall hides from this agent.
 */
function keepsServer({ role, healths }: RouterContext, datacenter: string): boolean {
  return role === 'client' && healths[datacenter]?.health === 'reachable';
}

/** Keeps the order of known servers and inserts new ones at random positions. */
function mergeOrder(
  known: readonly string[],
  present: readonly string[],
  state: number,
  keepsFirst: boolean,
): { readonly nodes: readonly string[]; readonly random: number } {
  const nodes = known.filter((node) => present.includes(node));
  const from = keepsFirst && nodes.length > 0 ? 1 : 0;
  let random = state;
  for (const node of present) {
    if (nodes.includes(node)) continue;
    random = nextRandom(random);
    nodes.splice(from + (random % (nodes.length + 1 - from)), 0, node);
  }
  return { nodes, random };
}

interface Leader {
  readonly server: RpcServerEntry;
  /** Whether gossip lists it as alive. */
  readonly alive: boolean;
}

/** The leader that raft names. If gossip does not know it, its address serves as its name. */
function leaderOf({ raft, lan, datacenter }: RouterContext): Leader | undefined {
  if (raft?.leader === undefined) return undefined;
  const { id, address } = raft.leader;
  const byAddress: Leader[] = [];
  const byId: Leader[] = [];
  for (const member of serverMembers(lan)) {
    const server = serverOf(member, datacenter);
    if (server === undefined) continue;
    const found = { server, alive: member.status === 'alive' };
    if (endpointText(server.address) === address) byAddress.push(found);
    else if (id !== '' && member.tags['id'] === id) byId.push(found);
  }
  const listed = [...byAddress, ...byId].find(({ alive }) => alive) ?? byAddress[0];
  if (listed !== undefined) return listed;
  try {
    const { host, port } = splitHostPort(address);
    const server = { node: address, datacenter, address: { address: host, port } };
    return { server, alive: false };
  } catch {
    // The address is what another server has sent. Without a port it cannot be called.
    return undefined;
  }
}

/**
 * Raft and gossip may disagree about the leader. After a partition, gossip may need longer to list
 * it as alive again. After its host has failed, raft may notice that later than gossip, and a write
 * sent there would have an unknown outcome. A ping tells the two cases apart. (Consul refuses calls
 * until gossip agrees.)
 */
function callableLeader(context: RouterContext): {
  readonly leader: RpcServerEntry | null;
  readonly answeringLeader: string | null;
} {
  const found = leaderOf(context);
  if (found?.alive) return { leader: found.server, answeringLeader: null };
  const { answeringLeader } = context;
  if (found?.server.node === answeringLeader) return { leader: found.server, answeringLeader };
  return { leader: null, answeringLeader: null };
}

/** The leader to ping: raft follows it, but calls do not go there yet. */
function doubtfulLeader(context: RouterContext): readonly PingTarget[] {
  if (context.view.leading || context.view.leader !== null) return [];
  const found = leaderOf(context);
  return found === undefined ? [] : [{ datacenter: context.datacenter, servers: [found.server] }];
}

/**
 * Remote servers that gossip reports as failed are tried too, after the others: gossip and calls
 * take different paths, and one may work while the other does not. Local servers are used only
 * while they are alive. Both as in Consul.
 */
function candidates(context: RouterContext, name: string, servers: Servers): Servers['alive'] {
  if (name === context.datacenter) return servers.alive;
  return [...servers.alive, ...servers.unavailable];
}

const namesOf = (servers: readonly RpcServerEntry[]): readonly string[] =>
  servers.map(({ node }) => node).sort();

/** Whether gossip reports the same status for each server of a datacenter as before. */
function sameStatuses(before: DatacenterView | undefined, servers: Servers): boolean {
  if (before === undefined) return false;
  const unavailable = namesOf(before.unavailable);
  const alive = namesOf(before.servers).filter((node) => !unavailable.includes(node));
  return (
    alive.join() === namesOf(servers.alive).join() &&
    unavailable.join() === namesOf(servers.unavailable).join()
  );
}

function aliveFirst(nodes: readonly string[], servers: Servers): readonly string[] {
  const alive = namesOf(servers.alive);
  return [
    ...nodes.filter((node) => alive.includes(node)),
    ...nodes.filter((node) => !alive.includes(node)),
  ];
}

export function viewOf(
  context: RouterContext,
): Pick<RouterContext, 'orders' | 'random' | 'answeringLeader' | 'view'> {
  const byDatacenter = serversByDatacenter(context);
  const orders: Record<string, readonly string[]> = {};
  let { random } = context;
  const names = [...byDatacenter.keys()].sort();
  const datacenters: DatacenterView[] = [];
  for (const name of names) {
    const servers = byDatacenter.get(name) as Servers;
    const present = candidates(context, name, servers);
    const known = context.orders[name] ?? [];
    const merged = mergeOrder(known, namesOf(present), random, keepsServer(context, name));
    random = merged.random;
    const before = context.view.datacenters.find((earlier) => earlier.name === name);
    // While the statuses are unchanged, failed calls decide the order: an alive server may be
    // unreachable.
    const order = sameStatuses(before, servers) ? merged.nodes : aliveFirst(merged.nodes, servers);
    orders[name] = order;
    const ordered = order.flatMap((node) => present.find((server) => server.node === node) ?? []);
    const health: DatacenterHealth = context.healths[name] ?? { health: 'unknown' };
    datacenters.push({ name, servers: ordered, unavailable: servers.unavailable, ...health });
  }
  const own = (view: DatacenterView): number => (view.name === context.datacenter ? 0 : 1);
  const { leader, answeringLeader } = callableLeader(context);
  const view: RouterView = {
    datacenter: context.datacenter,
    datacenters: datacenters.sort((a, b) => own(a) - own(b)),
    down: context.down,
    leader,
    leading: context.raft?.role === 'leader',
    heardFromLeader: context.raft?.role === 'leader' || context.raft?.lastContactMs !== undefined,
  };
  return { orders, random, answeringLeader, view };
}

function withHealth(
  context: RouterContext,
  datacenter: string,
  health: DatacenterHealth,
): RouterContext['healths'] {
  return datacenter === context.datacenter ? { [datacenter]: health } : context.healths;
}

/** Moves the failed server to the end if it is still first: another call may have moved it. */
function rotated(context: RouterContext, datacenter: string, node: string): readonly string[] {
  const [head, ...rest] = context.orders[datacenter] ?? [];
  if (head === undefined) return [];
  return head === node ? [...rest, head] : [head, ...rest];
}

function finishPings(
  context: RouterContext,
  event: Extract<RouterEvent, { type: 'pings.finished' }>,
): RouterContext {
  const orders = { ...context.orders };
  const healths = { ...context.healths };
  const asked = event.results.map(({ datacenter }) => datacenter);
  let { answeringLeader } = context;
  for (const { datacenter, alive, error } of event.results) {
    // The only local server that a server pings is its leader.
    if (context.role === 'server' && datacenter === context.datacenter) {
      answeringLeader = alive;
      continue;
    }
    const order = orders[datacenter];
    if (order === undefined) continue;
    const lastError = error === undefined ? {} : { lastError: error };
    if (alive !== null) {
      healths[datacenter] = { health: 'reachable' };
      orders[datacenter] = [alive, ...order.filter((node) => node !== alive)];
    } else if (event.round === 'rebalance') {
      healths[datacenter] = { health: 'offline', ...lastError };
    } else if (healths[datacenter]?.health !== 'offline') {
      healths[datacenter] = { health: 'failing', ...lastError };
    }
  }
  if (event.round === 'rebalance') return { ...context, orders, healths };
  const underWay = context.underWay.filter((name) => !asked.includes(name));
  return { ...context, orders, healths, answeringLeader, underWay };
}

/** A remote datacenter keeps its order: another first server would need a new connection. */
function shuffleLocal(context: RouterContext): RouterContext {
  const { datacenter, orders } = context;
  const { nodes, random } = shuffled(orders[datacenter] ?? [], context.random);
  const changed = {
    ...context,
    orders: { ...orders, [datacenter]: nodes },
    random: nextRandom(random),
  };
  return { ...changed, ...viewOf(changed) };
}

/** The servers that a client agent pings in search of its next one, in a random order. */
export function rebalanceTargets(context: RouterContext): readonly PingTarget[] {
  return pingTargets(shuffleLocal(context));
}

/** A client agent keeps its order for now: the answer to its pings decides where it moves. */
export function rebalanced(context: RouterContext): RouterContext {
  const changed = shuffleLocal(context);
  return context.role === 'client' ? { ...context, random: changed.random } : changed;
}

/** The time comes last: callers would retry an error that ends with `EOF`. */
function causesOf(links: LinksView): ReadonlyMap<string, string> {
  const causes = new Map<string, string>();
  for (const { datacenter, state, fault, sinceMs } of links.values()) {
    if (state === 'apart') causes.set(datacenter, `${fault?.cause}`);
    if (state === 'down')
      causes.set(datacenter, `${fault?.cause} Down since ${timeText(sinceMs)}.`);
  }
  return causes;
}

export function reduce(context: RouterContext, event: RouterEvent): RouterContext {
  switch (event.type) {
    case 'lan-members.changed':
      return { ...context, lan: event.view };
    case 'wan-members.changed':
      return { ...context, wan: event.view };
    case 'raft.changed':
      return { ...context, raft: event.view };
    case 'links.changed':
      return { ...context, down: causesOf(event.links) };
    case 'link.answered': {
      const others = (context.orders[event.datacenter] ?? []).filter((node) => node !== event.node);
      return {
        ...context,
        orders: { ...context.orders, [event.datacenter]: [event.node, ...others] },
      };
    }
    case 'call.outdated': {
      const order = rotated(context, event.datacenter, event.node);
      return { ...context, orders: { ...context.orders, [event.datacenter]: order } };
    }
    case 'call.failed':
      return {
        ...context,
        // Without a gateway no server is reachable, so the order of servers stays.
        ...(event.fault === 'server' && {
          orders: {
            ...context.orders,
            [event.datacenter]: rotated(context, event.datacenter, event.node),
          },
        }),
        healths: withHealth(context, event.datacenter, {
          health: 'failing',
          lastError: event.error,
        }),
      };
    case 'call.succeeded':
      return {
        ...context,
        healths: withHealth(context, event.datacenter, { health: 'reachable' }),
      };
    case 'pings.finished':
      return finishPings(context, event);
    default:
      event satisfies never;
      return context;
  }
}

/** The servers to ping: a client agent pings the local ones. */
function pingTargets(context: RouterContext): readonly PingTarget[] {
  return context.view.datacenters
    .filter(({ name }) => name === context.datacenter && context.role === 'client')
    .filter(({ servers }) => servers.length > 0)
    .map(({ name, servers }) => ({ datacenter: name, servers }));
}

/**
 * Whether it is unknown if the datacenter is reachable: a call failed, or gossip reports all its
 * servers as unavailable, and no call has succeeded since.
 */
function isDoubtful({ health, servers, unavailable }: DatacenterView): boolean {
  if (health === 'unknown') return servers.every((server) => unavailable.includes(server));
  return health !== 'reachable';
}

function doubts(context: RouterContext): readonly PingTarget[] {
  const doubtful = context.view.datacenters.filter(isDoubtful).map(({ name }) => name);
  const datacenters = pingTargets(context).filter(({ datacenter }) =>
    doubtful.includes(datacenter),
  );
  return [...doubtfulLeader(context), ...datacenters];
}

/** What is in doubt and has no ping under way. */
export function doubtfulTargets(context: RouterContext): readonly PingTarget[] {
  return doubts(context).filter(({ datacenter }) => !context.underWay.includes(datacenter));
}

export function hasDoubts(context: RouterContext): boolean {
  return doubts(context).length > 0;
}

export function sameLeadership(context: RouterContext, event: RouterEvent): boolean {
  if (event.type !== 'raft.changed' || context.raft === null) return false;
  const { role, leader, lastContactMs } = event.view;
  return (
    (role === 'leader') === (context.raft.role === 'leader') &&
    leader?.id === context.raft.leader?.id &&
    leader?.address === context.raft.leader?.address &&
    (lastContactMs === undefined) === (context.raft.lastContactMs === undefined)
  );
}
