// Members that exist only in gossip, for tests of large member lists.

import { ipToBytes } from '../../../src/wire/gossip/address.ts';
import { encodeAlive } from '../../../src/wire/gossip/messages.ts';
import { ADDRESS } from './gossip-peer.ts';

/** Alive messages of `count` members that do not exist, with unused ports. */
export function* rumours(count: number, metaBytes: number): Generator<Buffer> {
  for (let at = 0; at < count; at++) {
    yield encodeAlive({
      Incarnation: 1,
      Node: `rumour-${at}`,
      Addr: ipToBytes(ADDRESS),
      Port: 50_000 + at,
      Meta: Buffer.alloc(metaBytes, 0x61),
      Vsn: Buffer.of(1, 5, 2, 2, 5, 4),
    });
  }
}
