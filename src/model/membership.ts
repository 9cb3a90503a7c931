/** What nodes and datacenters tell each other about members and expulsions. Not part of Consul. */

import { list, pointer, str, struct, type TypeOf, u64 } from '../wire/msgpack/schema.ts';

/**
 * Makes the key of a certificate authority useless to a node that has it. A certificate of such an
 * authority counts only if its key is a member's, or if it has a pass: a signature by the seal.
 */
export const Seal = struct({
  /** SubjectPublicKeyInfo, base64. */
  PublicKey: str,
  /** Digests of the keys of the authorities. */
  Authorities: list(str),
  /** Digests of the keys of the servers that were members. */
  Servers: list(str),
});
export type Seal = TypeOf<typeof Seal>;

/** It has no secrets, and is never deleted. Its only change is that it gets its seal. */
export const Expulsion = struct({
  ID: str,
  Datacenter: str,
  Node: str,
  /** `server` or `client`. */
  Role: str,
  /** The node ID in gossip and raft; empty if it is not known. */
  NodeID: str,
  /** Digest of the node's public key; empty if it was never recorded. */
  Key: str,
  AtMs: u64,
  /** Digests of the gossip keys that it knows. */
  GossipKeys: list(str),
  /** Accessor IDs of its own tokens, and IDs of its own policies. */
  Tokens: list(str),
  Policies: list(str),
  Seal: pointer(Seal),
});
export type Expulsion = TypeOf<typeof Expulsion>;
