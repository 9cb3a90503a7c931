/** Chooses the process that encrypts a new connection of a sidecar. */

import type { JoinCores } from '../../world/join-types.ts';
import type { Network } from '../../world/world.ts';

/**
 * That is a worker while the sidecar's own process is overloaded. A worker takes only TCP sockets, so
 * a connection stays here if its application uses `unixSocket`.
 */
export function handshakesFor(
  network: Network,
  cores: JoinCores | undefined,
  unixSocket: string | undefined,
): Pick<Network, 'tlsClient' | 'tlsServer'> {
  if (cores === undefined || unixSocket) return network;
  return network.workers?.(cores)?.spare() ?? network;
}
