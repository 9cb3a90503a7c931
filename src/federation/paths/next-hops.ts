/**
 * Computes the next hops by which a gateway can reach another datacenter, and says why if there are
 * none. A next hop is an endpoint that the gateway dials directly, or a tunnel. Paths through relays
 * are found as routers find them in BGP: each gateway offers its best path to the gateways that it
 * has tunnels to, and none takes a path that already contains it.
 */

import { areApart, mayConnect } from '../../model/federation/shape.ts';
import { datacenterOf } from '../../wire/tunnel/gateway-id.ts';
import { PATH_GATEWAYS_MAX } from '../../wire/tunnel/limits.ts';
import type { PathReport } from '../../wire/tunnel/messages.ts';
import { found } from '../problems/found.ts';
import type { GivenFor } from '../problems/table.ts';
import type { OpenTunnel } from './open-tunnels.ts';
import { type GatewayEndpoint, isRelay, mayBeRelayed, type Topology } from './topology.ts';

/** Whether an endpoint that this gateway dials answers. */
export interface EndpointStatus {
  readonly endpoint: GatewayEndpoint;
  readonly isUp: boolean;
  /** The endpoint has stopped answering without closing anything, so its open connections hang. */
  readonly isSilent: boolean;
  /** Why the endpoint is down; '' while it is up, and before the first dial has ended. */
  readonly error: string;
  /** Set if the endpoint is down because this host is taken for a clone. */
  readonly refusedAs?: NonNullable<PathReport['refusedAs']>;
}

export interface NextHop {
  /**
   * The number of a tunnel, or the `host:port` of an endpoint, which is dialed for each connection.
   */
  readonly via: number | string;
  /** The IDs of the gateways between this one and the datacenter. */
  readonly path: readonly string[];
  /** The datacenters of those gateways, other than the local one. */
  readonly relays: readonly string[];
  /** Nothing has arrived through the tunnel for some seconds. */
  readonly isSilent: boolean;
}

/**
 * What a gateway knows when it computes next hops: the topology, and its dialed endpoints and open
 * tunnels, which can be looked up by datacenter.
 */
export interface Surroundings {
  readonly topology: Topology;
  /** The ID of this gateway. */
  readonly id: string;
  /** This gateway only dials out. Its connections take a tunnel even where they could be dialed. */
  readonly dialsOut: boolean;
  /** This host has been found to be a clone, and refuses its own tunnels. */
  readonly isCopy?: boolean;
  endpointsOf(datacenter: string): readonly EndpointStatus[];
  tunnelsTo(datacenter: string): readonly OpenTunnel[];
  /** The tunnels whose other end has announced that it can forward to further datacenters. */
  readonly offering: readonly OpenTunnel[];
}

/** The next hops to a datacenter, best first: the fewest relays, then the fewest gateways. */
export function nextHopsTo(around: Surroundings, to: string): readonly NextHop[] {
  const { topology, id, dialsOut } = around;
  const nextHops: NextHop[] = [];
  const add = (tunnel: OpenTunnel, path: readonly string[], relays: readonly string[]): void => {
    const { number: via, isSilent, isLeaving } = tunnel;
    if (!isLeaving) nextHops.push({ via, path, relays, isSilent });
  };
  const leaving = around.tunnelsTo(to).filter(({ isLeaving }) => isLeaving);
  for (const { endpoint, isUp } of around.endpointsOf(to)) {
    const isClosing = leaving.some((tunnel) => tunnel.endpoint?.text === endpoint.text);
    if (!isUp || isClosing || (dialsOut && endpoint.takesTunnels)) continue;
    nextHops.push({ via: endpoint.text, path: [], relays: [], isSilent: false });
  }
  for (const tunnel of around.tunnelsTo(to)) add(tunnel, [], []);
  for (const tunnel of around.offering) {
    const path = tunnel.offers.get(to);
    if (path === undefined || path.includes(id) || path.length >= PATH_GATEWAYS_MAX) continue;
    const relays = [...new Set(path.map(datacenterOf))].filter(
      (one) => one !== topology.datacenter,
    );
    if (relays.every((one) => one !== to && isRelay(topology, one))) add(tunnel, path, relays);
  }
  // Any program can accept a TCP connection, but the other end of a tunnel has proved its
  // datacenter. So while a tunnel works, endpoints that take no tunnels are not used.
  const isSpoke = topology.sites.get(to)?.dialsOut === true;
  const hasTunnel = nextHops.some(
    ({ via, path, isSilent }) =>
      typeof via !== 'string' && !isSilent && (path.length === 0 || isSpoke),
  );
  const unproved = around
    .endpointsOf(to)
    .flatMap(({ endpoint }) => (endpoint.takesTunnels ? [] : endpoint.text));
  return nextHops
    .filter(({ via }) => !hasTunnel || typeof via !== 'string' || !unproved.includes(via))
    .sort((a, b) => rankOf(a) - rankOf(b));
}

/**
 * A lower rank is better, and next hops of equal rank are used in rotation. On paths of equal
 * length, a plain connection ranks before a tunnel, because it is faster.
 */
export function rankOf({ via, path, relays }: NextHop): number {
  return (relays.length * PATH_GATEWAYS_MAX + path.length) * 2 + (typeof via === 'string' ? 0 : 1);
}

/** The working paths to one datacenter, between which the chart `path` chooses. */
export interface PathOptions
  extends Pick<PathReport, 'problem' | 'problemAt' | 'endsAtRelay' | 'refusedAs'> {
  /** Whether the federation's rules (its shape) forbid all traffic to the datacenter. */
  readonly isApart: boolean;
  /** Whether the best path without a relay is dialed or is a tunnel; `null` if none works. */
  readonly direct: 'direct' | 'tunnel' | null;
  /** The relays of the best path that has relays; `null` if none works. */
  readonly relays: readonly string[] | null;
}

const NO_PROBLEM = { problem: '', problemAt: '' };

export function optionsOf(
  around: Surroundings,
  to: string,
  nextHops: readonly NextHop[],
): PathOptions {
  const { topology } = around;
  const { datacenter: from, shape } = topology;
  if (areApart(shape, from, to))
    return { isApart: true, direct: null, relays: null, ...NO_PROBLEM };
  const heard = nextHops.filter(({ isSilent }) => !isSilent);
  const near = heard.find(({ relays }) => relays.length === 0);
  const far = heard.find(({ relays }) => relays.length > 0 && mayBeRelayed(topology, from, to));
  const direct = near === undefined ? null : typeof near.via === 'string' ? 'direct' : 'tunnel';
  const relays = far?.relays ?? null;
  const problem =
    direct !== null
      ? undefined
      : (directProblem(around, to) ?? (far ? undefined : relayProblem(around, to)));
  return { isApart: false, direct, relays, ...(problem ?? NO_PROBLEM) };
}

type Problem = Pick<PathReport, 'problem' | 'problemAt' | 'endsAtRelay' | 'refusedAs'>;

/** `datacenter` is the one in which the path has failed. */
function lost(fields: GivenFor<'way.none'>): Problem {
  return { problem: found('way.none', fields).cause.slice(0, 1024), problemAt: fields.datacenter };
}

/** Explains why there is no direct connection to `to`; `undefined` if none is expected to exist. */
function directProblem(around: Surroundings, to: string): Problem | undefined {
  const { datacenter: from, shape, sites } = around.topology;
  if (!mayConnect(shape, from, to)) return undefined;
  const site = sites.get(to);
  // If a datacenter only dials out, an address of it that takes no tunnels is a stray registration.
  // The operator should then look at the missing tunnel, not at that address.
  const first = around
    .endpointsOf(to)
    .find(({ endpoint }) => endpoint.takesTunnels || !site?.dialsOut);
  if (first !== undefined) {
    const { endpoint, error } = first;
    const why = error === '' ? 'connecting' : 'failed';
    const refusedAs = first.refusedAs ?? (around.isCopy && 'copy');
    const problem = lost({ datacenter: to, from, to, why, address: endpoint.text, error });
    return { ...problem, ...(refusedAs && { refusedAs }) };
  }
  const [refused] = site?.dialsOut ? [] : (site?.refused?.values() ?? []);
  if (refused !== undefined) {
    return lost({ datacenter: to, from, to, why: 'refused', error: refused });
  }
  if (sites.get(from)?.endpoints.length === 0) return undefined;
  return lost({ datacenter: to, from, to, why: 'offline' });
}

/** Why no relay leads to the datacenter. */
function relayProblem(around: Surroundings, to: string): Problem {
  const { topology } = around;
  const { datacenter: from, sites } = topology;
  const relays = [...sites.keys()].filter(
    (name) => name !== from && name !== to && isRelay(topology, name),
  );
  if (relays.length === 0 || !mayBeRelayed(topology, from, to)) {
    return lost({ datacenter: from, from, to, why: 'no-relay' });
  }
  const reached = relays.filter((name) => around.tunnelsTo(name).some(({ isSilent }) => !isSilent));
  if (reached.length > 0) {
    const names = reached.sort().slice(0, 5);
    const problem = lost({ datacenter: to, from, to, why: 'beyond-relay', relays: names });
    return { ...problem, endsAtRelay: true };
  }
  const [first] = relays.sort().flatMap((name) => directProblem(around, name) ?? []);
  return first ?? lost({ datacenter: from, from, to, why: 'no-tunnel' });
}
