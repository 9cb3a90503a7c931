/**
 * The records with which nodes and datacenters tell each other who is a member and who was
 * expelled, and the request and plan of `federation expel`. Consul has none of them.
 */

import { bool, list, pointer, str, struct, type TypeOf, u64 } from '../../wire/msgpack/schema.ts';
import { QueryMeta, QueryOptions, WriteRequest } from '../blocks.ts';
import { record } from '../record.ts';
import { ChangeProgress } from './federation-change.ts';

/**
 * A seal protects against an expelled server, which knows the private key of a certificate
 * authority. After it, a certificate from that authority is accepted only for the key of a known
 * member, or if it carries a pass: a signature by the seal's key.
 */
export const Seal = struct({
  /** The public key that verifies passes, as SubjectPublicKeyInfo in base64. */
  PublicKey: str,
  /** Digests of the keys of the certificate authorities that the seal restricts. */
  Authorities: list(str),
  /**
   * Digests of the keys of the servers that were members when the seal was made. They need no pass.
   */
  Servers: list(str),
});
export type Seal = TypeOf<typeof Seal>;

/**
 * The record that a node was expelled. It holds no secrets and is never deleted. It changes at most
 * once, when its seal is added.
 */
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
  /** Digests of the gossip keys that the expelled node knows; for a replaced one, see `listReplacedSecrets`. */
  GossipKeys: list(str),
  /**
   * The accessor IDs of the node's own tokens, and the IDs of its own policies. Both are deleted.
   */
  Tokens: list(str),
  Policies: list(str),
  Seal: pointer(Seal),
});
export type Expulsion = TypeOf<typeof Expulsion>;

export const MembershipRequest = struct({ Datacenter: str, Node: str, ...QueryOptions.fields });
export type MembershipRequest = TypeOf<typeof MembershipRequest>;

export const Membership = struct({
  /** Digest of the key that is recorded for the node; empty if it has none. */
  Key: str,
  Expulsions: list(Expulsion),
  ...QueryMeta.fields,
});
export type Membership = TypeOf<typeof Membership>;

/**
 * The part of an expulsion that a gateway needs to check a certificate. It names no node and no
 * token.
 */
const BarredKey = record('BarredKey', {
  Datacenter: str,
  Key: str,
  /** These are the fields of the seal; empty without one. */
  PublicKey: str,
  Authorities: list(str),
  Servers: list(str),
});

/** The datacenters and keys that the gateways of a datacenter refuse. */
export const Barred = record('Barred', {
  /** Other datacenters that were removed. */
  Removed: list(str),
  Expelled: list(BarredKey),
});
export type Barred = TypeOf<typeof Barred>;

export const IndexedBarred = struct({ Barred, ...QueryMeta.fields });
export type IndexedBarred = TypeOf<typeof IndexedBarred>;

export const Enrolment = struct({
  Datacenter: str,
  Node: str,
  Certificate: str,
  /** Proves that the caller has the key of the certificate. */
  CSR: str,
  /** The node's token, which proves its name if the certificate does not contain it. */
  AgentToken: str,
});
export type Enrolment = TypeOf<typeof Enrolment>;

export const ExpulsionExchange = struct({
  Datacenter: str,
  Expulsions: list(Expulsion),
  ...WriteRequest.fields,
});
export type ExpulsionExchange = TypeOf<typeof ExpulsionExchange>;

export const ExpelRequest = struct({
  Datacenter: str,
  Node: str,
  /** Only report what would be done. */
  Plan: bool,
  /** Expel the node even if it has the only gateway, or nodes without a recorded key are shut out too. */
  Force: bool,
  ...WriteRequest.fields,
});
export type ExpelRequest = TypeOf<typeof ExpelRequest>;

export const ExpelPlan = record('ExpelPlan', {
  /** The datacenter of the node. */
  RunsIn: str,
  /** `server` or `client`. */
  Role: str,
  /** The reasons why the node cannot be expelled. */
  Refusals: list(str),
  /** What the expulsion does. It is empty if the node is expelled already. */
  Steps: list(str),
  Warnings: list(str),
  /** The secrets that the expelled host still knows. It is empty once they have been replaced. */
  Secrets: list(str),
  /** `null` unless the expulsion is under way. */
  Progress: pointer(ChangeProgress),
});
export type ExpelPlan = TypeOf<typeof ExpelPlan>;

export const RecordedNode = record('RecordedNode', {
  Node: str,
  /** `server` or `client`. */
  Role: str,
  /** `member`, `expelled`, or `unrecorded` for a node in gossip whose key is not known. */
  State: str,
  /** Digest of the node's public key. */
  Key: str,
  /** When the node became a member or was expelled, in RFC 3339. */
  Since: str,
  /**
   * In gossip: `alive`, `leaving`, `left` or `failed`, or `unseen` if the answering server has not
   * heard of the node since its own start. This and the next fields are empty for an expelled node.
   */
  Status: str,
  Address: str,
  /** Such as `9.9.9 (0a1b2c3d)`. Empty for Consul. */
  Release: str,
  /** When the node's failure was noticed, in RFC 3339. */
  OfflineSince: str,
});
export type RecordedNode = TypeOf<typeof RecordedNode>;
