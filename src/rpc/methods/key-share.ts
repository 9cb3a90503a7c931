/** `KeyShare.…`: how a prefix of keys is shared with other datacenters. */

import type { Authorizer } from '../../acl/authorizer.ts';
import { DCSpecificRequest } from '../../model/blocks.ts';
import {
  AnnounceRequest,
  KeySharing,
  PullReply,
  PullRequest,
  ShareRequest,
  ShareVerdict,
  SitePullRequest,
  UnshareRequest,
} from '../../model/kv/key-share.ts';
import { bool } from '../../wire/msgpack/schema.ts';
import { ONLY_READS, phrase, ROUTINE_READ } from '../effect.ts';
import type { RpcMethod } from '../method.ts';
import { type Needs, NOTHING } from '../needs.ts';

/** A share gives the keys to others, and writes them there. */
const SHARES: Needs<{ readonly Prefix: string }, never> = {
  rights: ({ Prefix }) => [['operator:write'], ['key:write-prefix', Prefix]],
};

export const KEY_SHARE_SET: RpcMethod<ShareRequest, ShareVerdict> = {
  name: 'KeyShare.Set',
  request: ShareRequest,
  reply: ShareVerdict,
  effect: {
    does: 'change',
    object: ({ Prefix, To }) => phrase(Prefix, 'to', To),
    failure: (_, { Refusal }) => Refusal || undefined,
    command: ({ Prefix, To }) => ({ Name: 'kv share', words: [Prefix, ...To], Key: Prefix }),
  },
  needs: SHARES,
};

export const KEY_SHARE_DELETE: RpcMethod<UnshareRequest, ShareVerdict> = {
  name: 'KeyShare.Delete',
  request: UnshareRequest,
  reply: ShareVerdict,
  effect: {
    does: 'change',
    object: ({ Prefix, To, Source }) =>
      Source ? `the replicas of ${Source}` : phrase(Prefix, 'to', To.join(' ') || 'all'),
    failure: (_, { Refusal }) => Refusal || undefined,
    command: ({ Prefix, To, Source }) => ({
      Name: 'kv unshare',
      words: [Source && `-source=${Source}`, Prefix, ...To],
      Key: Prefix,
    }),
  },
  needs: SHARES,
};

export const KEY_SHARE_LIST: RpcMethod<DCSpecificRequest, KeySharing> = {
  name: 'KeyShare.List',
  request: DCSpecificRequest,
  reply: KeySharing,
  effect: ONLY_READS,
  needs: { rights: () => [['operator:read']], shown: readablePrefixes },
  routing: { to: 'leader', access: 'read', staleness: 'refused' },
};

/**
 * A prefix is the beginning of the names of keys, so it is shown to a token that may read one of those.
 * A token that writes ACLs could get that right, and must see all that an invited site will receive.
 */
function readablePrefixes(sharing: KeySharing, may: Authorizer): KeySharing {
  const isShown = ({ Prefix }: { readonly Prefix: string }): boolean =>
    may.allows('key:read', Prefix) || may.readsNoKeyUnder?.(Prefix) === false;
  const { Shared, Received } = sharing;
  if (may.allows('acl:write') || [...Shared, ...Received].every(isShown)) return sharing;
  return { ...sharing, Shared: Shared.filter(isShown), Received: Received.filter(isShown) };
}

/** It needs no right, because the receiver believes nothing of it: it asks the source itself. */
export const KEY_SHARE_ANNOUNCE: RpcMethod<AnnounceRequest, boolean> = {
  name: 'KeyShare.Announce',
  request: AnnounceRequest,
  reply: bool,
  effect: ROUTINE_READ,
  needs: NOTHING,
};

/** The caller's certificate may be the proof, so no server may forward it unseen. */
export const KEY_SHARE_PULL: RpcMethod<PullRequest, PullReply> = {
  name: 'KeyShare.Pull',
  request: PullRequest,
  reply: PullReply,
  effect: { ...ROUTINE_READ, object: ({ Replica }) => Replica },
  needs: NOTHING,
  routing: { to: 'here' },
};

/** The same from an untrusted site, whose link proves its name. */
export const KEY_SHARE_SITE_PULL: RpcMethod<SitePullRequest, PullReply> = {
  name: 'KeyShare.SitePull',
  request: SitePullRequest,
  reply: PullReply,
  effect: ROUTINE_READ,
  needs: NOTHING,
  forSites: true,
};
