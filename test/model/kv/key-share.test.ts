/** The fields of the messages for shared keys, which servers of different releases exchange. */

import { expect, test } from 'vitest';
import * as share from '../../../src/model/kv/key-share.ts';
import type { Codec } from '../../../src/wire/msgpack/codec.ts';
import { any, decode, encode } from '../../../src/wire/msgpack/schema.ts';

const PULL = 'Replica Token Seen Reports MinQueryIndex MaxQueryTime Page';

test.each<[string, Codec<unknown>, string]>([
  ['an offer', share.ShareOffer, 'Prefix Digest Keys Bytes Overwrite MayEmpty'],
  ['a report', share.ReplicaReport, 'Prefix Digest Claimed Hold Problem'],
  ['a cursor', share.ShareCursor, 'Journal Position Buckets From'],
  ['a request for a page', share.PageRequest, 'Prefix Digest Sums Cursor'],
  ['a key', share.SharedKey, 'Key Flags Value'],
  ['a page', share.SharePage, 'Kind Replaced Set Deleted Cursor Digest Keys'],
  ['a pull', share.PullRequest, PULL],
  ['a pull of a site', share.SitePullRequest, `Datacenter ${PULL}`],
  ['the reply to a pull', share.PullReply, 'Version Offers Page'],
  ['an announcement', share.AnnounceRequest, 'Datacenter Source'],
  ['a new share', share.ShareRequest, 'Datacenter Prefix To Overwrite AllowEmpty Token'],
  ['the end of a share', share.UnshareRequest, 'Datacenter Prefix To Source Token'],
  ['a verdict', share.ShareVerdict, 'Refusal'],
  ['the status of a replica', share.KeyReplicaStatus, 'Prefix Source Replica State LagMs Problem'],
  ['the status of a share', share.KeyShareStatus, 'Prefix To Keys Replicas'],
  ['the list', share.KeySharing, 'Datacenter Shared Received'],
])('%s keeps its fields on the wire', (_, codec, fields) => {
  const sent = decode(any, encode(codec, codec.zero())) as object;
  expect(Object.keys(sent).sort()).toEqual(fields.split(' ').sort());
});
