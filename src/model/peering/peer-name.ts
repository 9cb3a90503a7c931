/**
 * The field `PeerName` of catalog rows and requests, which tells what was imported from a cluster
 * peer from the data of this cluster.
 */

import type { Codec } from '../../wire/msgpack/codec.ts';
import { type StructCodec, str, struct } from '../../wire/msgpack/schema.ts';
import type { Limited } from '../limits/limit.ts';
import { metadata, shortText, storedRecord } from '../limits/limits.ts';
import { field } from '../record.ts';

/** The local name of the peer from which a row was imported; empty for a row of this cluster. */
export const peerName = (protobuf?: number): Limited<string> =>
  field(shortText, { since: '1.13', ...(protobuf !== undefined && { protobuf }) });

/**
 * A read request that, with `PeerName`, asks for the imports of that peer instead of the local
 * catalog.
 */
export type OfPeer<Request> = Request & { readonly PeerName?: string };

const unlessAbsent = { ...str, isEmpty: (name: string) => !name };

/**
 * Adds `PeerName` to the codec of a request. Methods that use the plain codec refuse that field.
 */
export function ofPeer<Request>(plain: StructCodec<Request>): Codec<OfPeer<Request>> {
  const later = ['HealthFilterType', 'MergeCentralConfig', 'NodesOnly', 'PeerName'];
  const fields: Readonly<Record<string, Codec<unknown>>> = {
    ...(plain.fields as object),
    PeerName: unlessAbsent as Codec<unknown>,
  };
  return struct(fields, { omitEmpty: later }) as Codec<unknown> as Codec<OfPeer<Request>>;
}

/** What a caller stores with a new peering, on either side. */
export const PeeringDescription = storedRecord('PeeringDescription', {
  PeerName: shortText,
  Meta: metadata,
});
