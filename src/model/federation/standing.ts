/**
 * The standing of a datacenter: its charter, its role, and how far it has replicated. Leaders ask
 * each other for it to spread a charter and to move the primary. Consul has no such call.
 */

import { bool, list, pointer, str, struct, type TypeOf, u64 } from '../../wire/msgpack/schema.ts';
import { Charter } from './charter.ts';

export const StandingRequest = struct({
  Datacenter: str,
  /** If set, the leader first fetches the standing of this datacenter, and acts on it. */
  From: str,
  /** Whether the digest is wanted, which takes time with many tokens. */
  WithDigest: bool,
});
export type StandingRequest = TypeOf<typeof StandingRequest>;

/** A primary has stopped its global writes for good, and asks the target to take over. */
const Offer = struct({ Charter, CrossSigned: list(str) });
export type Offer = TypeOf<typeof Offer>;

/** The answer of a leader. It holds no secrets, since the call needs no token. */
export const Standing = struct({
  Datacenter: str,
  Primary: str,
  ClusterID: str,
  Charter,
  /** Whether the leader has taken up the role that the charter gives it. */
  Settled: bool,
  /** In a primary: the target of the planned move that is under way. */
  MovingTo: str,
  Offer: pointer(Offer),
  /** In the target of a planned move: the certificate of its future mesh root. */
  ComingRoot: str,
  RootIDs: list(str),
  Digest: str,
  /** The newest index of the primary that was copied, and the primary's time then. */
  Index: u64,
  AtMs: u64,
  Copies: list(struct({ Kind: str, State: str, Index: u64, Error: str })),
  /** Whether replication is stopped until an operator agrees with `operator join-primary`. */
  Asks: bool,
  Mesh: bool,
  Acls: bool,
  CopiesTokens: bool,
  /** Accessor ID of the replication token; empty unless it is a global token in the store. */
  Token: str,
  /** Why the leader could not act on the standing of `From`; empty if it could. */
  Trouble: str,
  /** The leader's clock, in Unix milliseconds. */
  NowMs: u64,
});
export type Standing = TypeOf<typeof Standing>;
