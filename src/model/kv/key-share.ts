/**
 * The records of shared keys: a datacenter (the source) keeps a prefix of its keys replicated in
 * other datacenters (the replicas). Consul has nothing like it. `docs/internals/shared-keys.md`
 * shows the messages in their order.
 */

import {
  bigU64,
  bool,
  bytes,
  i64,
  list,
  pointer,
  str,
  struct,
  type TypeOf,
  u64,
} from '../../wire/msgpack/schema.ts';
import { WriteRequest } from '../blocks.ts';
import { record } from '../record.ts';

/** A replica writes a whole prefix in one transaction, which all its servers hold in memory. */
export const SHARE_KEYS_MAX = 200_000;
export const SHARE_BYTES_MAX = 64 * 1024 * 1024;
/** The most prefixes that one datacenter shares. */
export const SHARES_MAX = 100;

/**
 * Why a replica does not follow its source:
 *
 * - `own-keys`: it has keys of its own under the prefix, and nobody has agreed to replace them
 * - `empty-source`: the source has no keys left, and nobody has agreed to delete all
 * - `refused`: it cannot take the prefix, which overlaps another, is too large, or meets old servers
 * - `failing`: the latest attempt has failed
 */
export const HOLDS = ['own-keys', 'empty-source', 'refused', 'failing'] as const;
export type Hold = (typeof HOLDS)[number];

/** What a source says about one prefix that it shares with the caller. */
export const ShareOffer = struct({
  Prefix: str,
  /** Equal digests mean equal keys, values and flags. */
  Digest: str,
  Keys: u64,
  Bytes: u64,
  /** An operator has agreed that the caller's own keys under the prefix are replaced. */
  Overwrite: bool,
  /** An operator has agreed that the empty prefix is replicated. */
  MayEmpty: bool,
});
export type ShareOffer = TypeOf<typeof ShareOffer>;

/** What a replica says about one prefix. `Hold` is empty while it follows the source. */
export const ReplicaReport = struct({
  Prefix: str,
  Digest: str,
  /** The prefix belongs to the source there, and local writes to it are refused. */
  Claimed: bool,
  Hold: str,
  Problem: str,
});
export type ReplicaReport = TypeOf<typeof ReplicaReport>;

/** Where a transfer stands. The replica sends it back unchanged for the next page. */
export const ShareCursor = struct({
  /** Names the source's journal, which begins again with each leader and each restore. */
  Journal: str,
  Position: u64,
  /** One bit for each bucket whose keys are still being listed; `null` when that has ended. */
  Buckets: bytes,
  /** The next key of that listing. */
  From: str,
});
export type ShareCursor = TypeOf<typeof ShareCursor>;

/** Asks for the next page. The first request has no cursor, and `Sums` only if the source asks. */
export const PageRequest = struct({
  Prefix: str,
  Digest: str,
  Sums: bytes,
  Cursor: pointer(ShareCursor),
});
export type PageRequest = TypeOf<typeof PageRequest>;

export const SharedKey = struct({ Key: str, Flags: bigU64, Value: bytes });
export type SharedKey = TypeOf<typeof SharedKey>;

/**
 * `Kind`: `part` if more follows; `last` if the replica has now got the state with `Digest`;
 * `compare` if the source needs the sums of the buckets; `expired` if it no longer knows the cursor.
 */
export const SharePage = struct({
  Kind: str,
  /** On a first page: the buckets of which the source will list every key. */
  Replaced: bytes,
  Set: list(SharedKey),
  Deleted: list(str),
  Cursor: pointer(ShareCursor),
  Digest: str,
  Keys: u64,
});
export type SharePage = TypeOf<typeof SharePage>;

/**
 * All that a replica ever asks of its source. With `Page` it gets a page. Without, it gets the
 * offers, and a `MinQueryIndex` of 1 makes it wait while these are still those of `Seen`.
 */
export const PullRequest = struct({
  Replica: str,
  Token: str,
  Seen: str,
  Reports: list(ReplicaReport),
  MinQueryIndex: u64,
  MaxQueryTime: i64,
  Page: pointer(PageRequest),
});
export type PullRequest = TypeOf<typeof PullRequest>;

/** The same from an untrusted site to its hub `Datacenter`. The hub ignores `Replica` and `Token`. */
export const SitePullRequest = struct({ Datacenter: str, ...PullRequest.fields });
export type SitePullRequest = TypeOf<typeof SitePullRequest>;

export const PullReply = struct(
  {
    Version: str,
    Offers: list(ShareOffer),
    Page: pointer(SharePage),
    /** With offers and last pages: the JSON of the source's stamp, if it has one. */
    Stamp: str,
  },
  { omitEmpty: ['Stamp'] },
);
export type PullReply = TypeOf<typeof PullReply>;

/** Tells `Datacenter` that `Source` has something for it. */
export const AnnounceRequest = struct({ Datacenter: str, Source: str });
export type AnnounceRequest = TypeOf<typeof AnnounceRequest>;

/** `To` and `Overwrite` have names of datacenters, or patterns with `*`. */
export const ShareRequest = struct({
  Datacenter: str,
  Prefix: str,
  To: list(str),
  Overwrite: list(str),
  AllowEmpty: bool,
  ...WriteRequest.fields,
});
export type ShareRequest = TypeOf<typeof ShareRequest>;

/** Ends the share of `Prefix` with `To`, or with all; or gives up all replicas of `Source`. */
export const UnshareRequest = struct({
  Datacenter: str,
  Prefix: str,
  To: list(str),
  Source: str,
  ...WriteRequest.fields,
});
export type UnshareRequest = TypeOf<typeof UnshareRequest>;

/** `Refusal` says why nothing was stored; it is empty otherwise. */
export const ShareVerdict = struct({ Refusal: str });
export type ShareVerdict = TypeOf<typeof ShareVerdict>;

/** `State`: `current`, `behind`, `unknown` or one of `HOLDS`. `LagMs` is `null` if it is unknown. */
export const KeyReplicaStatus = record('KeyReplicaStatus', {
  Prefix: str,
  Source: str,
  Replica: str,
  State: str,
  LagMs: pointer(u64),
  Problem: str,
});
export type KeyReplicaStatus = TypeOf<typeof KeyReplicaStatus>;

export const KeyShareStatus = record('KeyShareStatus', {
  Prefix: str,
  /** The names and patterns as they were given. */
  To: list(str),
  Keys: u64,
  Replicas: list(KeyReplicaStatus),
});
export type KeyShareStatus = TypeOf<typeof KeyShareStatus>;

/** What a datacenter shares with others, and what it has `Received` from them. */
export const KeySharing = record('KeySharing', {
  Datacenter: str,
  Shared: list(KeyShareStatus),
  Received: list(KeyReplicaStatus),
});
export type KeySharing = TypeOf<typeof KeySharing>;
