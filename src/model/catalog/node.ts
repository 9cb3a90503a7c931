/** Nodes, as the catalog stores them. */

import type { TypeOf } from '../../wire/msgpack/schema.ts';
import { RaftIndex } from '../blocks.ts';
import { mapOf, metadata, orNull, SOME, shortText, storedRecord } from '../limits/limits.ts';
import { peerName } from '../peering/peer-name.ts';
import { field } from '../record.ts';
import { Locality } from './service-parts.ts';

export const Node = storedRecord(
  'Node',
  {
    ID: field(shortText, { protobuf: 1 }),
    Node: field(shortText, { protobuf: 2 }),
    Address: field(shortText, { protobuf: 3 }),
    Datacenter: field(shortText, { protobuf: 4 }),
    TaggedAddresses: field(mapOf(shortText, SOME), { protobuf: 5 }),
    Meta: field(metadata, { protobuf: 6 }),
    Locality: field(orNull(Locality), { protobuf: 10, since: '1.16', filter: false }),
    PeerName: peerName(9),
    ...RaftIndex.fields,
  },
  { protobuf: { indexes: 7 } },
);
export type Node = TypeOf<typeof Node>;
