/**
 * Defines the secrets that a server sends to a member of its datacenter (`Delivery`), and the part
 * of them that the member keeps in `secrets.json` (`KeptSecrets`).
 */

import * as z from 'zod/mini';
import { StoredSecrets } from '../../state/rows/federation-shapes.ts';
import { StoredAuthority } from '../../state/rows/member-shapes.ts';
import { NO_SHARED_SECRETS } from './shared-secrets.ts';

const ServerKey = z.object({ name: z.string(), spki: z.string() });

const AgreedRing = z.object({ version: z.number(), keys: z.readonly(z.array(z.string())) });
export type AgreedRing = z.infer<typeof AgreedRing>;

/**
 * The content of `secrets.json`. With it, a server can send the secrets to another server while
 * there is no leader.
 */
export const KeptSecrets = z.object({
  /**
   * The versioned state of the federation's secrets, which all datacenters share: gossip keys,
   * which tokens and CAs are current, and the running rotation. A client agent gets only the gossip
   * keys and its datacenter's CA certificate.
   */
  facts: StoredSecrets,
  /**
   * The datacenter's CA with its key. Only servers have it, and only after the first rotation of
   * the CA.
   */
  authority: z.optional(StoredAuthority),
  /** The public keys of the datacenter's servers. The list is empty on a client agent. */
  servers: z.readonly(z.array(ServerKey)),
  /**
   * The latest version of the federation's gossip keys that this node's own key ring has matched.
   */
  ring: z.optional(AgreedRing),
});
export type KeptSecrets = z.infer<typeof KeptSecrets>;

export const NO_SECRETS: KeptSecrets = { facts: NO_SHARED_SECRETS, servers: [] };

const secret = z.optional(z.string());

export const Delivery = z.object({
  ...KeptSecrets.shape,
  /**
   * A digest of the other fields, which the node sends back to confirm that it has decrypted them.
   * It is empty if the sender is not the leader.
   */
  stamp: z.string(),
  tokens: z.object({ agent: secret, gateway: secret, replication: secret, management: secret }),
  /** For a client agent: the authority that signs now, and a certificate from it. */
  signed: z.optional(z.object({ authorityPem: z.string(), certPem: z.string() })),
});
export type Delivery = z.infer<typeof Delivery>;
