/**
 * Connects a call to an untrusted site, or from a site to its hub or a partner. The gateway tries its
 * own tunnels, or without one those of its siblings. If no tunnel delivers the call, the servers carry
 * it through the site's link, as they do for an earlier release, and it ends with the next election.
 */

import { discard } from '../../world/join.ts';
import { pauseUnless } from '../../world/pause.ts';
import type { ByteStream } from '../../world/world.ts';
import type { Tunnel } from '../paths/tunnel.ts';
import type { SiteArrival, SiteCall } from '../sites/tunnels/rules.ts';
import type { ClientHello } from './client-hello.ts';
import type { FailingHops } from './failing-hops.ts';
import { raceHello } from './hello-race.ts';
import {
  connectOnward,
  hopsOf,
  type OnwardOptions,
  type Origin,
  openHop,
  type Waiting,
} from './onward.ts';
import type { Route } from './routes.ts';

/** The pause between two looks for a tunnel. */
const RETRY_MS = 200;

export interface SiteHop {
  /** The ID of the gateway at the other end. */
  readonly gateway: string;
  readonly tunnel: Tunnel;
}

/** What the proxy needs for the calls of sites. `actors/gateway/site-tunnels.ts` implements it. */
export interface SitePaths {
  readonly failing: FailingHops<SiteHop>;
  /** Takes over a connection that asks for a tunnel. Its ClientHello must still be unread. */
  acceptTunnel(stream: ByteStream, from: string, protocols: readonly string[]): void;
  /** The call of a local sidecar, if its route leads to a place behind a link. */
  findCall(route: Route, hello: ClientHello): SiteCall | undefined;
  /** The call that the servers bring through a link, if the name is that of an export to such a place. */
  findLinkCall(serverName: string): SiteCall | undefined;
  mayGoOn(call: SiteCall): boolean;
  /** Where a connection from a tunnel goes, or why it is refused. */
  judge(arrival: SiteArrival, hello: ClientHello): SiteCall | string;
  /** Counts a call that is passed on. Returns what ends the count, or `undefined` above the limits. */
  countRelayed(call: SiteCall): (() => void) | undefined;
  hopsFor(call: SiteCall): readonly SiteHop[];
  /** `answered` aborts when the stream no longer waits for its first answer. */
  openStream(hop: SiteHop, call: SiteCall, answered: AbortSignal): ByteStream | Error;
  /** How long the call may wait for a tunnel; 0 if none is expected, or one was waited for in vain. */
  patienceMs(call: SiteCall): number;
  noteCarrier(call: SiteCall, carrier: 'tunnel' | 'servers'): void;
}

interface WaitingCall extends Origin, Pick<Waiting, 'hello' | 'signal'> {
  /** Takes over the stream to a hop, which has already got the first `sentBytes` of the client. */
  join(far: ByteStream, sentBytes: number): void;
}

type Options = OnwardOptions & { readonly sites?: SitePaths };

/** Resolves with whether the call was joined to a hop. Only a local caller has a route `toServers`. */
export async function connectSiteCall(
  options: Options,
  call: SiteCall,
  toServers: Route | undefined,
  waiting: WaitingCall,
): Promise<boolean> {
  const { sites, clock } = options;
  const { signal } = waiting;
  if (await joinTunnel(options, call, waiting)) return true;
  if (toServers === undefined || signal.aborted) return false;
  const hops = hopsOf(options, toServers, waiting, 'carry');
  if (typeof hops === 'string') return false;
  const join: Waiting['join'] = (far, _, sentBytes) => waiting.join(far, sentBytes);
  const viaServers: Waiting = { ...waiting, hops, use: 'resumable', join };
  // After a start or an outage, the link works a moment before the tunnels do. Programs open their
  // lasting connections just then, and those should not end at the next election.
  const patienceMs = sites?.patienceMs(call) ?? 0;
  if (patienceMs > 0) {
    // If the link does not deliver either, the site or its service is down, and the call fails at once.
    if (!(await isAnswered(options, toServers, viaServers))) return false;
    for (const endMs = clock.monotonic() + patienceMs; clock.monotonic() < endMs; ) {
      if (await joinTunnel(options, call, waiting)) return true;
      await pauseUnless(signal, clock, RETRY_MS);
      if (signal.aborted) return false;
    }
    sites?.noteCarrier(call, 'servers');
  }
  return connectOnward(options, toServers, viaServers);
}

async function joinTunnel({ sites, clock }: Options, call: SiteCall, waiting: WaitingCall) {
  const hops = sites?.hopsFor(call) ?? [];
  if (sites === undefined || hops.length === 0) return false;
  const { serverName, hello, signal } = waiting;
  const errors = await raceHello({
    ...{ clock, serverName, hello, signal },
    failing: sites.failing,
    hops: sites.failing.order(serverName, hops),
    open: async (hop, over) => sites.openStream(hop, call, over),
    join: ({ stream }) => waiting.join(stream, hello.length),
  });
  if (errors === undefined) sites.noteCarrier(call, 'tunnel');
  return errors === undefined;
}

/** Whether the service's sidecar answers the ClientHello on this route. No handshake is completed. */
async function isAnswered(options: Options, route: Route, waiting: Waiting): Promise<boolean> {
  const { serverName, hello, hops, signal } = waiting;
  const errors = await raceHello({
    ...{ serverName, hello, hops, signal },
    clock: options.clock,
    failing: options.failing,
    open: (hop) => openHop(options, route, waiting, hop),
    join: ({ stream }) => discard(stream),
  });
  return errors === undefined;
}
