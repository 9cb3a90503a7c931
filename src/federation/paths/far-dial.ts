/**
 * Wraps the network for dials to other datacenters. The wrappers send connections through the HTTP
 * proxy that `HTTPS_PROXY` and `NO_PROXY` select, or check where a DNS name has led.
 */

import { textOf } from '../../base/errors/text.ts';
import { joinHostPort } from '../../base/text/host-port.ts';
import { doubledPauseMs, MINUTE_MS } from '../../base/time.ts';
import { proxyFor } from '../../wire/http/proxy-choice.ts';
import { openRoute, ProxyLoginRefused } from '../../wire/http/route.ts';
import { discard } from '../../world/join.ts';
import { pause } from '../../world/pause.ts';
import type { ByteStream, ConnectOptions, TimerId, World } from '../../world/world.ts';
import type { Destinations } from './destinations.ts';

/** A server dials directly for this long before it also tries the HTTP proxy. */
const DIRECT_FIRST_MS = 300;

/** Directories lock an account after a few wrong logins, and many shops may share one. */
const LOGIN_PAUSE = { firstMs: 2 * MINUTE_MS, longestMs: 30 * MINUTE_MS };

interface RefusedLogin {
  readonly error: ProxyLoginRefused;
  /** The refusals in a row. */
  readonly count: number;
  readonly untilMs: number;
}

/** By the proxy settings of a process, since all its dials use the same login. */
const REFUSED_LOGINS = new WeakMap<object, RefusedLogin>();

type FarWorld = Pick<World, 'network' | 'clock' | 'disk' | 'proxies'>;

/** Returns a world whose TCP connections go through the HTTP proxy, if one is set. */
export function withProxy<Given extends FarWorld>(world: Given): Given {
  if (!world.proxies?.https) return world;
  return { ...world, network: { ...world.network, connectTcp: (to) => dialByProxy(world, to) } };
}

/**
 * Returns a world that drops a connection, before anything is sent, if its DNS name has led to a
 * forbidden address.
 */
export function withCheckedNames<Given extends FarWorld>(
  world: Given,
  destinations: () => Destinations,
): Given {
  const connectTcp = async (to: ConnectOptions): Promise<ByteStream> => {
    const stream = await world.network.connectTcp(to);
    const { address } = stream.remote;
    const violation = destinations().resolvedViolation(to.host, address);
    if (violation === undefined) return stream;
    discard(stream);
    throw new Error(`${to.host} leads to ${address}, which ${violation}`);
  };
  return { ...world, network: { ...world.network, connectTcp } };
}

/**
 * Returns a world that uses the HTTP proxy only as a fallback. It is for servers, which dial the
 * primary themselves until their gateway can. `HTTPS_PROXY` may be meant for their health checks,
 * so the proxy is not tried at all while direct dials work: a proxy that inspects TLS answers at
 * once, and would win every race against a distant primary.
 */
export function withSpareProxy(world: World, isFar: (address: string) => boolean): World {
  if (!world.proxies?.https) return world;
  const { network, clock } = world;
  const reached = new Set<string>();
  const connectTcp = (to: ConnectOptions): Promise<ByteStream> => {
    const direct = network.connectTcp(to);
    const address = joinHostPort(to.host, to.port);
    if (!isFar(address)) return direct;
    void direct.then(
      () => reached.add(address),
      () => reached.delete(address),
    );
    if (reached.has(address)) return direct;
    let winner: ByteStream | undefined;
    const take = (stream: ByteStream): ByteStream => {
      winner ??= stream;
      if (winner !== stream) discard(stream);
      return winner;
    };
    const first = direct.then(take);
    const second = Promise.race([first.catch(() => {}), pause(clock, DIRECT_FIRST_MS)]).then(
      () =>
        winner ?? (proxyOf(world, to) === undefined ? first : dialByProxy(world, to).then(take)),
    );
    return Promise.any([first, second]).catch(({ errors: [error, other] }: AggregateError) => {
      if (error !== other) error.message += `; ${textOf(other)}`;
      throw error;
    });
  };
  return { ...world, network: { ...network, connectTcp } };
}

function urlOf({ host, port }: ConnectOptions): URL {
  return new URL(`https://${joinHostPort(host, port)}`);
}

function proxyOf({ proxies }: FarWorld, to: ConnectOptions): URL | undefined {
  return proxyFor(urlOf(to), proxies);
}

/** After the proxy has refused the login, dials fail with that refusal for a while, and do not ask it. */
async function dialByProxy(world: FarWorld, to: ConnectOptions): Promise<ByteStream> {
  const { proxies, clock } = world;
  if (proxies === undefined || proxyOf(world, to) === undefined) return openWay(world, to);
  const last = REFUSED_LOGINS.get(proxies);
  if (last !== undefined && clock.monotonic() < last.untilMs) throw last.error;
  try {
    const stream = await openWay(world, to);
    REFUSED_LOGINS.delete(proxies);
    return stream;
  } catch (error) {
    if (error instanceof ProxyLoginRefused) {
      const count = (last?.count ?? 0) + 1;
      const pauseMs = doubledPauseMs(count, LOGIN_PAUSE.firstMs, LOGIN_PAUSE.longestMs);
      REFUSED_LOGINS.set(proxies, { error, count, untilMs: clock.monotonic() + pauseMs });
    }
    throw error;
  }
}

async function openWay(world: FarWorld, to: ConnectOptions): Promise<ByteStream> {
  const { network, clock } = world;
  const { timeoutMs, ifResolverFails } = to;
  let timer: TimerId | undefined;
  try {
    const { stream } = await openRoute(world, urlOf(to), {
      timeoutMs,
      dial: async (host, port) => {
        const opened = await network.connectTcp({
          host,
          port,
          timeoutMs,
          hasHeartbeat: to.hasHeartbeat,
          ...(ifResolverFails && { ifResolverFails }),
        });
        const late = (): void => opened.destroy(new Error(`no answer in ${timeoutMs} ms`));
        timer = clock.setTimeout(late, timeoutMs);
        return opened;
      },
      secure: async (plain) => plain,
    });
    return stream;
  } finally {
    if (timer !== undefined) clock.clearTimeout(timer);
  }
}
