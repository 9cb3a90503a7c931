/** Opens TCP connections as sockets of Node. */

import { connect, isIP, type Socket, type TcpNetConnectOpts } from 'node:net';
import { type Attempt, dialName, sourceFor } from '../dial-name.ts';
import { dialError, systemError, systemErrorFrom } from '../errors.ts';
import type { ConnectOptions } from '../world.ts';
import { nodeClock } from './clock.ts';

export async function resolveHost(host: string): Promise<readonly string[]> {
  if (isIP(host) !== 0) return [host];
  // Loaded only when needed: most commands dial an IP address.
  const { lookup } = process.getBuiltinModule('node:dns/promises');
  try {
    return (await lookup(host, { all: true })).map((found) => found.address);
  } catch (error) {
    throw systemErrorFrom(error, `lookup ${host}`);
  }
}

/** Dials an IP address or a name. `attempt` dials one address. */
export function dialHost<Stream extends { destroy(): unknown }>(
  to: ConnectOptions,
  attempt: (to: ConnectOptions) => Attempt<Stream>,
): Attempt<Stream> {
  if (isIP(to.host) !== 0) return attempt(to);
  // As in Go, an address without a host, such as `:8080`, is of the local one.
  const resolve = (name: string) => resolveHost(name || 'localhost');
  return dialName({ clock: nodeClock, resolve, attempt }, to);
}

/** `to.host` must be an IP address. `take` gets the socket in the turn in which it connects. */
export function dialSocket<Stream>(
  to: ConnectOptions,
  settings: Partial<TcpNetConnectOpts>,
  take: (socket: Socket) => Stream,
): Attempt<Stream> {
  let giveUp: (() => void) | undefined;
  const opened = new Promise<Stream>((resolve, reject) => {
    const localAddress = sourceFor(to);
    const socket = connect({
      ...settings,
      host: to.host,
      port: to.port,
      ...(localAddress !== undefined && { localAddress }),
    });
    const timer = setTimeout(() => failed(systemError('ETIMEDOUT', 'connect')), to.timeoutMs);
    const failed = (error: Error): void => {
      giveUp?.();
      reject(dialError(error, to));
    };
    giveUp = () => {
      clearTimeout(timer);
      socket.destroy();
    };
    socket.once('error', failed);
    socket.once('connect', () => {
      giveUp = undefined;
      clearTimeout(timer);
      const stream = take(socket);
      socket.off('error', failed);
      resolve(stream);
    });
  });
  return { opened, cancel: () => giveUp?.() };
}
