/**
 * Chooses the roots with which a sidecar verifies one caller. A TLS server sends the names of all its
 * trusted roots in each handshake. For a service of many sites that would cost kilobytes on a metered
 * line, tell each site of the others, and beyond 64 KiB make every handshake fail. A peer chooses those
 * names itself, so its roots take part only in its own handshakes.
 */

import { readIdentity } from '../../model/ca/identity.ts';
import { exportedName, type PeerRoots } from '../../model/peering/peering.ts';
import type { ProxyIdentity } from './agent-client.ts';

/**
 * A peer calls a service by the name under which it is exported to that peer. The name only narrows the
 * choice: the certificate must still be signed by those roots, for their trust domain.
 */
export function chooseCallerRoots(
  { rootsPem, peers = [] }: Pick<ProxyIdentity, 'rootsPem' | 'peers'>,
  serverName: string | null,
): readonly string[] {
  if (peers.length === 0) return rootsPem;
  const named = peers.filter(({ PeerName }) =>
    serverName?.includes(exportedName('', PeerName, '').toLowerCase()),
  );
  return [...rootsPem, ...named.flatMap(({ RootPEMs }) => RootPEMs)];
}

/**
 * The peer whose certificate has this URI. In a site, the datacenters of the hub's federation have one
 * trust domain, and each is a peer under its own name.
 */
export function findPeerOf(peers: readonly PeerRoots[], uri: string): PeerRoots | undefined {
  const ofDomain = peers.filter(({ TrustDomain }) => uri.startsWith(`spiffe://${TrustDomain}/`));
  const datacenter = ofDomain.length > 1 ? readIdentity(uri)?.datacenter : undefined;
  return ofDomain.find(({ PeerName }) => PeerName === datacenter) ?? ofDomain[0];
}
