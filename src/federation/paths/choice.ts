/**
 * Chooses how a gateway forwards one connection to another datacenter: by a dial, through a tunnel,
 * or through a relay. It also says which open connections must end after a change. All functions
 * only read the path table.
 */

import { areApart, mayConnect } from '../../model/federation/shape.ts';
import { datacenterOf } from '../../wire/tunnel/gateway-id.ts';
import { PATH_GATEWAYS_MAX } from '../../wire/tunnel/limits.ts';
import type { Address } from '../gateway/instances.ts';
import type { ForwardedConnection, Hop, PathRefusal, Visited } from '../gateway/onward.ts';
import { addressText } from '../gateway/routes.ts';
import { type NextHop, rankOf } from './next-hops.ts';
import type { PathTable } from './table.ts';
import { isRelay, mayBeRelayed, openAddresses, type Topology } from './topology.ts';

/**
 * Returns the datacenter in which a connection began: that of the first gateway it has passed, or
 * the local one if it has come through no tunnel.
 */
export function originOf({ datacenter }: Topology, [first]: Visited): string {
  return first === undefined ? datacenter : datacenterOf(first);
}

/**
 * Says why the federation's rules for traffic (its shape) forbid this gateway to forward the
 * connection to `to`; `undefined` if they allow it.
 */
function shapeRefusal(topology: Topology, to: string, visited: Visited): PathRefusal | undefined {
  const from = originOf(topology, visited);
  if (areApart(topology.shape, from, to)) return 'apart';
  if (from === topology.datacenter) return undefined;
  const isKnown = from !== to && topology.sites.has(from);
  const relays =
    isKnown && isRelay(topology, topology.datacenter) && mayBeRelayed(topology, from, to);
  return relays ? undefined : 'no-relay';
}

/**
 * Whether the gateway takes a connection that a tunnel brings. It must come from an admitted
 * gateway, must not have been here before, and must have passed no third datacenter that is not a
 * relay.
 */
export function mayArrive(table: PathTable, tunnel: number, visited: Visited): boolean {
  const { topology, id } = table;
  if (!table.tunnels.has(tunnel)) return false;
  const from = originOf(topology, visited);
  const others = visited
    .map(datacenterOf)
    .filter((one) => one !== from && one !== topology.datacenter);
  return !visited.includes(id) && others.every((one) => isRelay(topology, one));
}

/**
 * Returns the next hops that this connection may take: those that use relays only if the
 * federation's rules allow it, and make neither a loop nor too long a path.
 */
function allowed(
  topology: Topology,
  to: string,
  visited: Visited,
  nextHops: readonly NextHop[],
): readonly NextHop[] {
  const isRelayable = mayBeRelayed(topology, originOf(topology, visited), to);
  return nextHops.filter(
    ({ via, path, relays }) =>
      (relays.length === 0 || isRelayable) &&
      (typeof via === 'string' || visited.length + path.length < PATH_GATEWAYS_MAX) &&
      !path.some((gateway) => visited.includes(gateway)),
  );
}

export interface HopRequest {
  readonly to: string;
  readonly visited: Visited;
  /** The addresses that the datacenter publishes, best first. */
  readonly addresses: readonly Address[];
  /**
   * `carry` forwards a real connection. `ask` is a probe of `federation explain`, which must not
   * wait, and so never takes a tunnel that has stopped answering.
   */
  readonly use: 'carry' | 'ask';
  /** Counts the connections to the datacenter, and selects among equally good tunnels. */
  readonly rotation: number;
  /** The datacenter in which the connection began has reached its limit of relayed connections. */
  readonly isRelayFull: boolean;
}

/**
 * Returns the addresses and tunnels that a connection should try, best first, or why it is refused.
 */
export function chooseHops(table: PathTable, request: HopRequest): readonly Hop[] | PathRefusal {
  const { topology } = table;
  const { to, visited, use, rotation } = request;
  const addresses = openAddresses(topology, to, request.addresses);
  if (table.isCopy) return 'none';
  if (!topology.usesTunnels && visited.length === 0) return addresses;
  const refusal = shapeRefusal(topology, to, visited);
  if (refusal !== undefined) return refusal;
  if (request.isRelayFull) return 'relay-full';
  const possible = allowed(topology, to, visited, table.paths.get(to)?.nextHops ?? []);
  const heard = possible.filter(({ isSilent }) => !isSilent);
  const up = addresses.filter((address) => heard.some(({ via }) => via === addressText(address)));
  const tunnels = bestTunnels(heard, rotation);
  const hops = typeof heard[0]?.via === 'number' ? tunnels : [...up, ...tunnels.slice(0, 1)];
  if (hops.length > 0) return hops;
  // No next hop is known to work, perhaps only because this gateway has just started. Try anyway.
  if (addresses.length > 0 && mayConnect(topology.shape, topology.datacenter, to)) return addresses;
  const last = use === 'carry' ? bestTunnels(possible, rotation) : [];
  return last.length > 0 ? last : 'none';
}

/**
 * The tunnels with the shortest path among these next hops, in rotation. Longer ones are left out:
 * a connection to a dead service would otherwise be tried on every path through the federation.
 */
function bestTunnels(nextHops: readonly NextHop[], rotation: number): readonly Hop[] {
  const tunnels = nextHops.filter(({ via }) => typeof via === 'number');
  const best = tunnels.filter((one) => rankOf(one) === rankOf(tunnels[0] as NextHop));
  const first = rotation % best.length;
  return [...best.slice(first), ...best.slice(0, first)].map(({ via, relays }) => ({
    way: relays.length > 0 ? 'relayed' : 'tunnel',
    tunnel: Number(via),
  }));
}

type Ends = Pick<ForwardedConnection, 'to' | 'visited'>;

/** Whether the federation's rules forbid an open connection now. */
export function isForbidden({ topology }: PathTable, { to, visited }: Ends): boolean {
  return shapeRefusal(topology, to, visited) !== undefined;
}

/** Whether a connection may still take the hop that `chooseHops` has given it from an earlier table. */
export function isStillAllowed(table: PathTable, forwarded: ForwardedConnection): boolean {
  const { shape, datacenter } = table.topology;
  if (table.isCopy || isForbidden(table, forwarded)) return false;
  return 'tunnel' in forwarded.hop || mayConnect(shape, datacenter, forwarded.to);
}

/** The next hops that answer, among those that a connection may take. */
export function workingHops(table: PathTable, { to, visited }: Ends): readonly NextHop[] {
  const possible = allowed(table.topology, to, visited, table.paths.get(to)?.nextHops ?? []);
  return possible.filter(({ isSilent }) => !isSilent);
}

/**
 * Whether an open connection must be closed: the federation's rules forbid it now, or its path has
 * stopped answering while another path works. Its caller would otherwise wait for minutes, although
 * a new connection would succeed.
 */
export function mustEnd(
  table: PathTable,
  forwarded: Omit<ForwardedConnection, 'far' | 'use'>,
): boolean {
  const { topology } = table;
  const { to, hop } = forwarded;
  if (isForbidden(table, forwarded)) return true;
  const heard = workingHops(table, forwarded);
  if ('tunnel' in hop) {
    const isDraining = table.tunnels.get(hop.tunnel)?.isLeaving === true;
    return heard.length > 0 && !isDraining && !heard.some(({ via }) => via === hop.tunnel);
  }
  if (!mayConnect(topology.shape, topology.datacenter, to)) return true;
  const text = addressText(hop);
  const endpoints = table.endpoints.get(to) ?? [];
  return heard.length > 0 && endpoints.some((one) => one.isSilent && one.endpoint.text === text);
}
