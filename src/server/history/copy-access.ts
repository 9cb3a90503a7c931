/**
 * Decides who may copy the history. A copy takes no token and has all values, so nobody may get it
 * whom the server port would keep from Raft.
 */

import type { RpcOrigin } from '../../rpc/method.ts';
import type { TlsConfigurator } from '../../wire/tls/configurator.ts';
import { unmapped } from '../../world/addresses.ts';

interface CopyGuard {
  readonly tls: TlsConfigurator;
  readonly datacenter: string;
  /** Whether a member of the Raft group has this IP address. */
  readonly isMemberAt: (address: string) => boolean;
}

export function mayCopy(
  { tls, datacenter, isMemberAt }: CopyGuard,
  { tls: handshake, remote }: Pick<RpcOrigin, 'tls' | 'remote'>,
): boolean {
  if (handshake !== undefined && tls.isServerOf(handshake, datacenter)) return true;
  // A gateway on the host of a server gives that server's address to callers from anywhere.
  const isRefusedByRaft =
    handshake?.peer === undefined
      ? tls.refusesPlaintext()
      : tls.raftRefusal(handshake) !== undefined;
  return !isRefusedByRaft && remote !== null && isMemberAt(unmapped(remote.address));
}
