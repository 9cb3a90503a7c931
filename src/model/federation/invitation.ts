/**
 * The records for invitations, with which a new datacenter, server or client joins: the requests
 * that create, revoke and redeem one, and the grant that the new host receives. Consul has none of
 * them.
 */

import { bool, list, pointer, str, struct, type TypeOf, u64 } from '../../wire/msgpack/schema.ts';
import { WriteRequest } from '../blocks.ts';

export const INVITATION_KINDS = ['datacenter', 'server', 'client', 'site'] as const;
export type InvitationKind = (typeof INVITATION_KINDS)[number];

/** Whether an invitation of this kind is for a node of a datacenter that exists. */
export function isForNode(kind: string): boolean {
  return kind === 'server' || kind === 'client';
}

export const InviteRequest = struct(
  {
    Datacenter: str,
    /** The datacenter of the agent that was asked. */
    From: str,
    Kind: str,
    /** The name of the new datacenter, or of the new node. */
    Name: str,
    /** How long the invitation is valid. 0 means the default. */
    LifeMs: u64,
    ...WriteRequest.fields,
  },
  { omitEmpty: ['From'] },
);
export type InviteRequest = TypeOf<typeof InviteRequest>;

/** An invitation without its secret. */
export const InvitationStatus = struct({
  ID: str,
  Kind: str,
  Name: str,
  /** `open`, `used`, `expired` or `revoked`. */
  State: str,
  /** When the invitation expires, in RFC 3339. */
  ExpiresAt: str,
  /** The node that has used the invitation. */
  UsedBy: str,
  /** Accessor ID of the token that has made it; empty in older formats. */
  MadeBy: str,
  /** The invitation ends if one of these datacenters is removed. */
  EndsWith: list(str),
});
export type InvitationStatus = TypeOf<typeof InvitationStatus>;

export const InviteReply = struct({
  ...InvitationStatus.fields,
  /** The text for `start -join`. */
  Invitation: str,
  /** Server ports, at which hosts of the inviting datacenter can redeem it. */
  Servers: list(str),
});
export type InviteReply = TypeOf<typeof InviteReply>;

export const RevokeRequest = struct({ Datacenter: str, ID: str, ...WriteRequest.fields });
export type RevokeRequest = TypeOf<typeof RevokeRequest>;

export const RedeemRequest = struct({
  ID: str,
  Secret: str,
  Kind: str,
  Name: str,
  Node: str,
  /** Proves that the caller has the key: of `Authority` for a datacenter, else of the node. */
  CSR: str,
  /** The CA certificate of a new datacenter. */
  Authority: str,
});
export type RedeemRequest = TypeOf<typeof RedeemRequest>;

/** What a host gets for its invitation. It contains no private key. */
export const Grant = struct(
  {
    Primary: str,
    PrimaryGateways: list(str),
    /** Gossip addresses of the servers, for a new node. */
    Servers: list(str),
    GossipKey: str,
    /** The CA certificates to trust. */
    Authorities: list(str),
    /** The certificate of a new node. A new datacenter signs its own. */
    Certificate: str,
    CertificateLifeMs: u64,
    /** The CA of the host's datacenter, cross-signed by `Endorser`. */
    Endorsement: str,
    /**
     * A CA certificate that Consul's servers trust. Through it they also trust the datacenters that
     * join later.
     */
    Endorser: str,
    AgentToken: str,
    GatewayToken: str,
    ReplicationToken: str,
    /** For a new server: its datacenter only dials out, so it runs such a gateway too. */
    DialsOut: bool,
  },
  { omitEmpty: ['DialsOut'] },
);
export type Grant = TypeOf<typeof Grant>;

export const RedeemReply = struct({
  Grant: pointer(Grant),
  /** Why there is no grant. Another try would get the same answer. */
  Refusal: str,
});
export type RedeemReply = TypeOf<typeof RedeemReply>;

export const CertificateRenewal = struct({
  Node: str,
  CSR: str,
  Token: str,
  AllowStale: bool,
});
export type CertificateRenewal = TypeOf<typeof CertificateRenewal>;
