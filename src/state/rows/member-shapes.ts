/**
 * The shapes of the stored rows about the members of a datacenter: their keys, invitations, expulsions
 * and tokens. `table.ts` declares the rows.
 */

import * as z from 'zod/mini';
import { INVITATION_KINDS } from '../../model/federation/invitation.ts';
import { TEXTS } from './row.ts';

export const StoredMember = z.object({
  name: z.string(),
  role: z.enum(['server', 'client']),
  spki: z.string(),
  sinceMs: z.number(),
});

export const StoredExpulsion = z.object({
  ID: z.string(),
  Datacenter: z.string(),
  Node: z.string(),
  Role: z.string(),
  NodeID: z.string(),
  Key: z.string(),
  AtMs: z.number(),
  GossipKeys: TEXTS,
  Tokens: TEXTS,
  Policies: TEXTS,
  Seal: z.nullable(z.object({ PublicKey: z.string(), Authorities: TEXTS, Servers: TEXTS })),
});

/** `machines/leader/expulsion.ts` describes the phases and their order. */
const EXPEL_PHASES = ['unseating', 'clearing', 'sealing', 'spreading', 'done', 'failed'] as const;

export const StoredExpelling = z.object({
  expulsion: StoredExpulsion,
  phase: z.enum(EXPEL_PHASES),
  unanswered: z.exactOptional(TEXTS),
  error: z.exactOptional(z.string()),
});

export const SealKey = z.object({ publicKey: z.string(), keyPem: z.string() });

/** A datacenter's CA with its key. The optional fields are set only if it has replaced another. */
export const StoredAuthority = z.object({
  certPem: z.string(),
  keyPem: z.string(),
  /** The certificates that link this CA to the former ones. */
  chainPem: z.optional(z.string()),
  /** The SHA-256 hashes of the former CAs' certificates, the oldest first. */
  former: z.optional(z.readonly(z.array(z.string()))),
  /** The ID of the rotation that has created this CA. */
  madeFor: z.optional(z.string()),
});

export const StoredInvitation = z.object({
  id: z.string(),
  kind: z.enum(INVITATION_KINDS),
  name: z.string(),
  secretHash: z.string(),
  expiresAtMs: z.number(),
  wrongTries: z.number(),
  maker: z.exactOptional(
    z.object({ accessorId: z.string(), secretHash: z.string(), datacenters: TEXTS }),
  ),
  addresses: z.exactOptional(TEXTS),
  revoked: z.exactOptional(z.string()),
  used: z.exactOptional(z.object({ node: z.string(), keyHash: z.string() })),
  granted: z.exactOptional(z.literal(true)),
});

export const TokensDigest = z.object({ digest: z.string() });
export const ReplicationToken = z.object({ secret: z.string() });

export const StoredCallerAddress = z.object({
  Caller: z.object({ Kind: z.string(), Name: z.string(), Place: z.string() }),
  Address: z.string(),
  IsRetired: z.boolean(),
});

/** The invitation of a guest. `id` is the digest of its secret. */
export const StoredGuest = z.object({
  id: z.string(),
  name: z.string(),
  groups: TEXTS,
  reads: TEXTS,
  /** The sites that have got intentions for this guest. */
  sites: TEXTS,
  /** What it is allowed there, each as `SERVICE.SITE`. */
  devices: z.exactOptional(TEXTS),
  /** False once it was used, replaced or withdrawn. */
  isOpen: z.boolean(),
  /** The token that has made it. */
  maker: z.object({ accessorId: z.string(), secretHash: z.string() }),
  sinceMs: z.number(),
  untilMs: z.number(),
});
