/**
 * The path table of a gateway: its tunnels, the endpoints that it dials, and for each other
 * datacenter the next hops that follow from them. The chart `paths` owns the table and replaces it
 * with each change. Connections read the latest version, without a message.
 */

import { PATH_GATEWAYS_MAX } from '../../wire/tunnel/limits.ts';
import type { PathReport } from '../../wire/tunnel/messages.ts';
import type { NameMap } from './name-map.ts';
import type { EndpointStatus, NextHop, PathOptions, Surroundings } from './next-hops.ts';
import type { OpenTunnel, OpenTunnels } from './open-tunnels.ts';
import { type GatewayEndpoint, isRelay, type Topology } from './topology.ts';

export interface PathTable {
  /** The ID of this gateway. */
  readonly id: string;
  /** This gateway accepts no connections from other datacenters. */
  readonly dialsOut: boolean;
  /**
   * Whether this host is a clone of another host of its datacenter, and so must not talk to other
   * datacenters.
   */
  readonly isCopy: boolean;
  readonly topology: Topology;
  /** The admitted tunnels to other gateways, by their numbers. */
  readonly tunnels: OpenTunnels;
  /** The endpoints that this gateway dials, by their datacenter. */
  readonly endpoints: ReadonlyMap<string, readonly EndpointStatus[]>;
  /**
   * The next hops and the chosen path for each other datacenter; empty if the federation uses no
   * tunnels.
   */
  readonly paths: NameMap<PathEntry>;
}

export interface PathEntry {
  /** The next hops with the shortest path first. */
  readonly shortestFirst: readonly NextHop[];
  /** The same next hops in the order in which connections try them. */
  readonly nextHops: readonly NextHop[];
  /**
   * The working direct and relayed paths, as they were last sent to the state machine `path`, which
   * chooses between them for this datacenter.
   */
  readonly options: PathOptions;
  /** The path that the state machine `path` has chosen; `undefined` until its first answer. */
  readonly report: PathReport | undefined;
}

export function entryOf(
  shortestFirst: readonly NextHop[],
  options: PathOptions,
  report: PathReport | undefined,
): PathEntry {
  // While the relayed path is still the chosen one, a direct path that has just come back is tried
  // last, until it has proved stable.
  const isOnTrial = ({ relays }: NextHop) => Number(report?.kind === 'relayed' && !relays.length);
  const nextHops = shortestFirst.toSorted((a, b) => isOnTrial(a) - isOnTrial(b));
  return { shortestFirst, nextHops, options, report };
}

/** Indexes the tunnels of the table, for computing the next hops of many datacenters. */
export function surroundingsOf(table: PathTable): Surroundings {
  const { id, dialsOut, topology, tunnels, endpoints } = table;
  const byDatacenter = new Map<string, readonly OpenTunnel[]>();
  for (const tunnel of tunnels.values()) {
    byDatacenter.set(tunnel.datacenter, [...(byDatacenter.get(tunnel.datacenter) ?? []), tunnel]);
  }
  return {
    id,
    dialsOut,
    topology,
    isCopy: table.isCopy,
    endpointsOf: (datacenter) => endpoints.get(datacenter) ?? [],
    tunnelsTo: (datacenter) => byDatacenter.get(datacenter) ?? [],
    offering: [...tunnels.values()].filter(({ offers }) => offers.size > 0),
  };
}

/**
 * The path that the gateway `id` offers to others: its best one that works, with itself in front.
 */
export function offerOf(id: string, { nextHops }: PathEntry): readonly string[] | undefined {
  const best = nextHops.find(
    ({ isSilent, path }) => !isSilent && path.length < PATH_GATEWAYS_MAX - 1,
  );
  return best && [id, ...best.path];
}

/**
 * Whether this gateway announces its paths to gateways of `datacenter`. It always does within its
 * own datacenter, and to others only if its datacenter is a relay.
 */
export function getsOffers({ topology }: PathTable, datacenter: string): boolean {
  return datacenter === topology.datacenter || isRelay(topology, topology.datacenter);
}

function isSameEndpoint(a: GatewayEndpoint, b: GatewayEndpoint): boolean {
  return a.datacenter === b.datacenter && a.text === b.text && a.takesTunnels === b.takesTunnels;
}

/** The status of an endpoint; `undefined` if the gateway does not dial it. */
export function statusOf(
  { endpoints }: Pick<PathTable, 'endpoints'>,
  endpoint: GatewayEndpoint,
): EndpointStatus | undefined {
  return endpoints.get(endpoint.datacenter)?.find((one) => isSameEndpoint(one.endpoint, endpoint));
}

/**
 * The numbers of the tunnels that this gateway has dialed to endpoints which it no longer dials.
 */
export function obsoleteTunnels(table: PathTable): readonly number[] {
  return [...table.tunnels.values()]
    .filter(({ endpoint }) => endpoint !== undefined && statusOf(table, endpoint) === undefined)
    .map(({ number }) => number);
}

/**
 * The relay whose address a gateway that only dials out publishes as its own, for Consul and Envoy.
 * The primary is preferred, since every datacenter can connect to it. The `current` choice is kept
 * while it works, and also while no relay works, unless its datacenter has stopped being a relay.
 */
export function relayToPublish(
  { dialsOut, topology, endpoints }: PathTable,
  current: GatewayEndpoint | undefined,
): GatewayEndpoint | undefined {
  if (!dialsOut) return undefined;
  const { datacenter: own, primary, sites } = topology;
  const up = [...endpoints]
    .filter(([name]) => name !== own && isRelay(topology, name))
    .flatMap(([, all]) => all.filter(({ isUp, endpoint }) => isUp && endpoint.takesTunnels))
    .map(({ endpoint }) => endpoint);
  const ofPrimary = up.filter(({ datacenter }) => datacenter === primary);
  const choices = ofPrimary.length > 0 ? ofPrimary : up;
  const isGone =
    current !== undefined &&
    sites.has(current.datacenter) &&
    !isRelay(topology, current.datacenter);
  return (
    choices.find(({ text }) => text === current?.text) ??
    choices[0] ??
    (isGone ? undefined : current)
  );
}
