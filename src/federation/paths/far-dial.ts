/**
 * Wraps the network for dials to other datacenters. The wrappers send connections through the HTTP
 * proxy that `HTTPS_PROXY` and `NO_PROXY` select, or check where a DNS name has led.
 */

import { textOf } from '../../base/errors/text.ts';
import { joinHostPort } from '../../base/text/host-port.ts';
import { proxyFor } from '../../wire/http/proxy-choice.ts';
import { openRoute } from '../../wire/http/route.ts';
import { discard } from '../../world/join.ts';
import { pause } from '../../world/pause.ts';
import type { ByteStream, ConnectOptions, ProxyLogin, TimerId, World } from '../../world/world.ts';
import type { Destinations } from './destinations.ts';

/** A server dials directly for this long before it also tries the HTTP proxy. */
const DIRECT_FIRST_MS = 300;

type FarWorld = Pick<World, 'network' | 'clock' | 'disk' | 'proxies'>;

/** Returns a world whose TCP connections go through the HTTP proxy, if one is set. */
export function withProxy<Given extends FarWorld>(world: Given, login: ProxyLogin): Given {
  if (!world.proxies?.https) return world;
  const connectTcp = (to: ConnectOptions) => dialByProxy(world, login, to);
  return { ...world, network: { ...world.network, connectTcp } };
}

/** The login for one step of a command, such as a join. After a refusal it is never sent again. */
export function createCommandLogin(): ProxyLogin {
  let first: string | null = null;
  return {
    findRefusal: async () => first,
    reportAccepted: () => {},
    reportRefused(refusal) {
      first ??= refusal;
    },
  };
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
export function withSpareProxy(
  world: World,
  login: ProxyLogin,
  isFar: (address: string) => boolean,
): World {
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
        winner ??
        (proxyOf(world, to) === undefined ? first : dialByProxy(world, login, to).then(take)),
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

async function dialByProxy(world: FarWorld, login: ProxyLogin, to: ConnectOptions) {
  const { network, clock, proxies } = world;
  const { timeoutMs, ifResolverFails } = to;
  const withLogin = proxies ? { ...world, proxies: { ...proxies, login } } : world;
  let timer: TimerId | undefined;
  try {
    const { stream } = await openRoute(withLogin, urlOf(to), {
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
