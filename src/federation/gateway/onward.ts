/**
 * Connects an accepted connection to its next hop: an address of its route, or a tunnel. Among several
 * hops it takes the first through which the destination answers, and remembers those that have failed.
 */

import { toError } from '../../base/errors/text.ts';
import type { StreamUse } from '../../wire/tunnel/session.ts';
import { addressTag, type GatewayNote, type PathOutcome } from '../../wire/wanfed/inquiry.ts';
import { isIpv4Loopback } from '../../world/addresses.ts';
import { discard } from '../../world/join.ts';
import type { ByteStream, Clock, Network } from '../../world/world.ts';
import type { LineCounter } from '../lines/beside-tunnels.ts';
import type { RelaySlot } from '../paths/relay-limits.ts';
import type { Candidates } from './candidates.ts';
import { connectResultOf } from './connect-result.ts';
import type { MutableCounters } from './counters.ts';
import type { FailingHops } from './failing-hops.ts';
import { raceHello, UnansweredError } from './hello-race.ts';
import type { Address } from './instances.ts';
import type { GatewayLimits } from './limits.ts';
import type { RouteOutages } from './route-outages.ts';
import { addressText, type Route } from './routes.ts';

/** The gateways that a connection has passed; empty unless it has come through a tunnel. */
export type Visited = readonly string[];

interface TunnelHop {
  /** Whether the tunnel ends in the wanted datacenter, or at a relay. Inquiries report this. */
  readonly way: 'tunnel' | 'relayed';
  /** The number of the tunnel. */
  readonly tunnel: number;
}

/** A next hop as a connection uses it: an address to dial, or a tunnel to open a stream in. */
export type Hop = Address | TunnelHop;
export type PathRefusal = Exclude<PathOutcome, TunnelHop['way']>;

export function hopText(hop: Hop): string {
  return 'tunnel' in hop ? `tunnel ${hop.tunnel}` : addressText(hop);
}

/** An open connection to another datacenter, with the next hop that it has taken. */
export interface ForwardedConnection {
  readonly to: string;
  readonly visited: Visited;
  readonly hop: Hop;
  /** `resumable` for a service, also if its hop is no tunnel. */
  readonly use: StreamUse;
  /** The stream to that hop. A resumable one may since have moved to another tunnel. */
  readonly far: ByteStream;
}

/**
 * What the proxy needs to forward through tunnels and relays. `actors/gateway/paths.ts` implements
 * it.
 */
export interface PathFinder {
  /** The network on which other datacenters are dialed. It may lead through an HTTP proxy. */
  readonly network: Pick<Network, 'connectTcp'>;
  /**
   * The next hops that a connection tries, or why it is refused. `addresses` are those of the
   * route, best first.
   */
  hopsTo(
    to: string,
    visited: Visited,
    addresses: readonly Address[],
    use: 'carry' | 'ask',
  ): readonly Hop[] | PathRefusal;
  /** A stream to the datacenter `to`. It is resumable only if the tunnel's other end supports that. */
  openStream(tunnel: number, to: string, visited: Visited, use: StreamUse): ByteStream | Error;
  /** The tunnel of this stream overloads the gateway, which may use so many cores. */
  overloaded(stream: ByteStream, cores: number): void;
  /** What counts the bytes of this stream for its line, if it is in a lane. A tunnel counts its own. */
  findLaneCounter?(stream: ByteStream): LineCounter | undefined;
  /** The same for a connection that a server of another datacenter has dialed from this address. */
  createDirectCounter?(from: string): LineCounter;
  /** Whether a client without a tunnel may be forwarded to this address of another datacenter. */
  mayCall(from: string, address: Address): boolean;
  /**
   * Counts a relayed connection against the limits of its datacenter; `undefined` for one that
   * began in the local datacenter.
   */
  slotFor(visited: Visited): RelaySlot | undefined;
  /** Whether the rules still allow a connection that has waited for its next hop. */
  isAllowed(forwarded: ForwardedConnection): boolean;
  dialFailed(to: string, address: Address, error: Error): void;
  /**
   * Takes over a connection that asks for a tunnel or a lane. Its ClientHello, which offers these
   * `protocols`, must still be unread. `from` is the address of the client.
   */
  acceptTunnel(stream: ByteStream, from: string, protocols: readonly string[]): void;
}

export interface OnwardOptions {
  readonly network: Pick<Network, 'connectTcp'>;
  readonly clock: Clock;
  readonly limits: GatewayLimits;
  readonly counters: MutableCounters;
  readonly candidates: Candidates;
  readonly failing: FailingHops<Hop>;
  readonly outages: RouteOutages;
  readonly loopback?: string;
  readonly paths?: PathFinder;
}

const PATH_REFUSALS: Readonly<Record<PathRefusal, string>> = {
  none: 'no tunnel or relay leads there',
  apart: 'the shape of the federation keeps the two datacenters apart',
  'no-relay': 'the shape of the federation does not let this datacenter relay that',
  'relay-full': 'the calling datacenter has reached its limit of relayed connections',
};

/** Where a connection comes from. `from` is the address of its client, or of the last gateway. */
export interface Origin {
  readonly from: string;
  readonly visited: Visited;
  /** The name that the client has asked for. */
  readonly serverName: string;
}

/** What to try, best first, or why there is no path. */
export function hopsOf(
  { candidates, failing, clock, limits, paths }: OnwardOptions,
  route: Route,
  { from, visited, serverName }: Origin,
  use: 'carry' | 'ask',
): readonly Hop[] | PathRefusal {
  const { datacenter: to } = route;
  const ordered = candidates.order(route, clock.monotonic());
  const isChecked = to !== undefined && paths !== undefined && visited.length === 0;
  const addresses = isChecked ? ordered.filter((one) => paths.mayCall(from, one)) : ordered;
  const possible =
    to === undefined || paths === undefined ? addresses : paths.hopsTo(to, visited, addresses, use);
  if (typeof possible === 'string') return possible;
  const hops = failing.order(serverName, possible);
  if (hops.length <= limits.attemptsMax) return hops;
  // Only so many hops are tried. If the last is a tunnel, it stays in the list, as the fallback for
  // all addresses.
  const last = hops.at(-1) as Hop;
  if (!('tunnel' in last)) return hops.slice(0, limits.attemptsMax);
  return [...hops.slice(0, limits.attemptsMax - 1), last];
}

/**
 * The connections of servers, which name their protocols, do not wait for a tunnel to come back. RPC
 * and gossip must notice an outage, and try another path.
 */
export function streamUseOf(alpn: readonly string[]): StreamUse {
  return alpn.some((protocol) => /^(consul|mobius)\b/.test(protocol)) ? 'plain' : 'resumable';
}

export function pathRefusalText(refusal: PathRefusal): string {
  return PATH_REFUSALS[refusal];
}

/** An accepted connection that waits for its next hop. */
export interface Waiting extends Omit<Origin, 'from'> {
  readonly hops: readonly Hop[];
  readonly use: StreamUse;
  /** The records of its ClientHello. */
  readonly hello: Uint8Array;
  /** Aborts when the connection has ended. */
  readonly signal: AbortSignal;
  /** Takes over the stream to a hop, which has already got the first `sentBytes` of the client. */
  join(far: ByteStream, hop: Hop, sentBytes: number): void;
}

/** Resolves with whether the connection was joined to a hop. */
export async function connectOnward(
  options: OnwardOptions,
  route: Route,
  waiting: Waiting,
): Promise<boolean> {
  const [first, second] = waiting.hops;
  const errors =
    first !== undefined && second === undefined
      ? await joinOnlyHop(options, route, waiting, first)
      : await joinAnsweringHop(options, route, waiting);
  if (errors === undefined) options.outages.connected(route.name);
  else if (!waiting.signal.aborted && isOutageOf(route, errors)) {
    const reason = errors.map(({ message }) => message).join('; ') || 'no address is known';
    options.outages.failed(route.name, { reason, leads: route.leads });
  }
  return errors === undefined;
}

/**
 * A route to gateways or servers serves many names, and works if one of its hops has taken the
 * connection. Only the route to a service has failed when nothing answers.
 */
function isOutageOf({ leads }: Route, errors: readonly Error[]): boolean {
  return leads === 'to a service' || !errors.some((error) => error instanceof UnansweredError);
}

/** Without a choice, there is no need to wait for an answer. */
async function joinOnlyHop(options: OnwardOptions, route: Route, waiting: Waiting, hop: Hop) {
  const far = await openHop(options, route, waiting, hop);
  if (far instanceof Error) return [far];
  if (waiting.signal.aborted) {
    discard(far);
    return [];
  }
  waiting.join(far, hop, 0);
  return undefined;
}

function joinAnsweringHop(options: OnwardOptions, route: Route, waiting: Waiting) {
  const { clock, failing, counters } = options;
  const { serverName, hello, hops, signal } = waiting;
  return raceHello({
    clock,
    failing,
    serverName,
    hello,
    hops,
    signal,
    open: (hop) => openHop(options, route, waiting, hop),
    join: ({ stream, hop, overtaken }) => {
      if (overtaken.length > 0) counters.failovers += 1;
      waiting.join(stream, hop, hello.length);
    },
  });
}

/** An address that cannot be dialed is avoided for all names. */
export async function openHop(
  options: OnwardOptions,
  route: Route,
  { hops, visited, use }: Waiting,
  hop: Hop,
): Promise<ByteStream | Error> {
  const { candidates, clock, counters, limits, paths } = options;
  const isLast = hop === hops.at(-1);
  const timeoutMs = isLast ? limits.connectLastTimeoutMs : limits.connectFirstTimeoutMs;
  const far =
    'tunnel' in hop
      ? openStream(options, route, hop, visited, use)
      : await dial(options, route, hop, timeoutMs);
  if (far instanceof Error) counters.connectFailures += 1;
  if ('tunnel' in hop) return far;
  if (far instanceof Error) {
    candidates.failed(hop, clock.monotonic());
    if (route.datacenter !== undefined) paths?.dialFailed(route.datacenter, hop, far);
  } else candidates.succeeded(hop);
  return far;
}

/**
 * Tries a route for an inquiry: all its addresses at once, or the first tunnel. `open` has the
 * streams that have connected, best first.
 */
export async function tryOnward(
  options: OnwardOptions,
  route: Route,
  origin: Origin,
): Promise<{ readonly found: Pick<GatewayNote, 'attempts' | 'way'>; readonly open: ByteStream[] }> {
  const hops = hopsOf(options, route, origin, 'ask');
  if (typeof hops === 'string') return { found: { attempts: [], way: hops }, open: [] };
  const [first] = hops;
  if (first !== undefined && 'tunnel' in first) {
    const far = openStream(options, route, first, origin.visited, 'plain');
    if (far instanceof Error) return { found: { attempts: [], way: 'none' }, open: [] };
    return { found: { attempts: [{ tag: 0, result: 'connected' }], way: first.way }, open: [far] };
  }
  const addresses = hops.filter((hop): hop is Address => !('tunnel' in hop));
  const ends = await Promise.all(
    addresses.map((one) => dial(options, route, one, options.limits.connectFirstTimeoutMs)),
  );
  const attempts = addresses.map((address, at) => ({
    tag: addressTag(addressText(address)),
    result: ends[at] instanceof Error ? connectResultOf(ends[at]) : ('connected' as const),
  }));
  return {
    found: { attempts },
    open: ends.filter((end): end is ByteStream => !(end instanceof Error)),
  };
}

function openStream(
  { paths }: OnwardOptions,
  { datacenter: to = '' }: Route,
  hop: TunnelHop,
  visited: Visited,
  use: StreamUse,
): ByteStream | Error {
  return paths?.openStream(hop.tunnel, to, visited, use) ?? new Error('the gateway has no tunnels');
}

async function dial(
  options: OnwardOptions,
  route: Route,
  { host, port }: Address,
  timeoutMs: number,
): Promise<ByteStream | Error> {
  try {
    const { loopback, paths } = options;
    const { network } = route.datacenter !== undefined && paths !== undefined ? paths : options;
    const from = loopback !== undefined && isIpv4Loopback(host) ? { sourceAddress: loopback } : {};
    return await network.connectTcp({
      host,
      port,
      timeoutMs,
      use: 'join',
      ifResolverFails: 'last-addresses',
      ...from,
    });
  } catch (error) {
    return toError(error);
  }
}
