/** The keys by which the server port counts the connections of one client. */

import type { ByteStream } from '../../world/world.ts';

/** Behind a gateway all peers have the same address, so there the certificate identifies them. */
export const clientKey = (stream: ByteStream): string =>
  (stream.tls?.alpn ?? null) === null ? addressKey(stream) : certificateKey(stream);

/** Peers come through gateways beside servers, and must not use up the connections of those. */
export const peerKey = (stream: ByteStream): string => `peer at ${stream.remote.address}`;

export const addressKey = (stream: ByteStream): string => `address ${stream.remote.address}`;

const certificateKey = (stream: ByteStream): string =>
  `certificate ${stream.tls?.peer?.fingerprint ?? 'none'}`;
