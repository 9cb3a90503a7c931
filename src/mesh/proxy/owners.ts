/** Reads the owner of a call from the handshake of its connection. */

import { readIdentity } from '../../model/ca/identity.ts';
import type { Party } from '../../model/withdrawals/bars.ts';
import type { TlsHandshake } from '../../world/world.ts';
import type { ProxyIdentity } from './agent-client.ts';
import type { Owner } from './open-calls.ts';
import type { SharedCaller } from './shared/callers.ts';

export function inboundOwner({
  service,
  identity,
  tls,
  peer,
}: Pick<SharedCaller, 'service' | 'identity' | 'tls' | 'peer'>): Owner {
  const { uris: [uri = ''] = [], serialNumber = '' } = tls?.peer ?? {};
  return { service, own: identity.own, caller: { uri, serialNumber, peer, isOfPeer: peer !== '' } };
}

/** The dialer has verified the other sidecar's trust domain, so that tells a peer from this mesh. */
export function calledParty(tls: TlsHandshake | undefined, { own }: ProxyIdentity): Party {
  const { uris: [uri = ''] = [], serialNumber = '' } = tls?.peer ?? {};
  const isOfPeer = readIdentity(uri)?.host !== readIdentity(own?.uri ?? '')?.host;
  return { uri, serialNumber, isOfPeer };
}
