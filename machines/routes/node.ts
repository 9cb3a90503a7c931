/**
 * Messages about a node's own files and certificates. `node-directory` is the only actor that writes
 * the directory of a node that `start` has set up, and `tls-material` is the only one that replaces
 * the certificates in use. A request to the directory is answered when the change is on disk.
 */

import type { Concealed } from '../../src/base/concealed.ts';
import type { NodeRecord } from '../../src/federation/joining/node-folder.ts';
import type { AgreedRing, Delivery } from '../../src/federation/secrets/delivery.ts';
import type { Authority } from '../../src/federation/secrets/succession.ts';
import type { Expulsion } from '../../src/model/federation/membership.ts';
import type { GivenMaterial, TlsMaterial } from '../../src/wire/tls/configurator.ts';
import type { TlsIdentity } from '../../src/world/world.ts';
import type { Reply } from '../reply.ts';
import { type RouteShape, toEach } from './shape.ts';

interface Answered {
  readonly reply: Reply<null>;
}

/** A change of the directory. The answer is `false` if a certificate or the trusted CAs were left as they are. */
interface Stored {
  readonly reply: Reply<boolean>;
}

export interface NodeMessages {
  /** Replaces these fields of `node.json`. */
  'record.store': Stored & { readonly changes: Concealed<Partial<NodeRecord>> };
  /** Adds these expulsions to those in `node.json`. */
  'expulsions.store': Stored & { readonly expulsions: readonly Expulsion[] };
  /** Stores the datacenter's CA with its key, unless the directory has one already. */
  'authority.store': Stored & { readonly authority: Concealed<Authority> };
  /** Notes that the node's gossip keys agree with this version of the federation's keys. */
  'ring.store': Stored & { readonly ring: Concealed<AgreedRing> };
  'token.store': Stored & {
    readonly file: 'gatewayToken' | 'managementToken';
    readonly secret: Concealed<string>;
  };
  /** Stores a renewed certificate and uses it, unless the one in use is no longer `replaces`. */
  'certificate.store': Stored & { readonly certPem: string; readonly replaces: string };
  /** Stores the list of trusted CAs and uses it. A CA that has a successor is replaced by it. */
  'trust.store': Stored & { readonly caPem: string };
  /** Stores what a server has sent, then the certificate and the trusted CAs that follow from it. */
  'delivery.store': Stored & { readonly delivery: Concealed<Delivery> };

  /** This certificate is on disk with its key. Answered when new connections use it. */
  'certificate.stored': Answered & { readonly identity: Concealed<TlsIdentity> };
  /** This list of trusted CAs is on disk. Answered when new connections use it. */
  'trust.stored': Answered & { readonly caPem: string };
  /** Servers have issued a certificate to this client agent. Answered when new connections use it. */
  'certificate.given': Answered & { readonly given: Concealed<Partial<GivenMaterial>> };
  /** A reload begins to read the files. */
  'certificates.reading': object;
  /** A reload has read these certificates. Answered when new connections use them. */
  'certificates.read': Answered & { readonly material: Concealed<TlsMaterial> };
  /** The certificate or the trusted CAs in use were replaced. */
  'certificates.changed': object;
  /** The keys of the LAN pool have changed. The view `lanKeys` has the new ones. */
  'lan-keys.changed': object;
  /** A host has opened a stream to the LAN pool, and has used a gossip key that this node lacks. */
  'lan-stream.undecryptable': { readonly address: string };
  /** A node is cut off while it is a server that knows no leader, or a client agent that reaches no server. */
  'contact.changed': { readonly isCutOff: boolean };
}

const to = 'node-directory';

export const NODE_ROUTES = [
  { from: 'directory-upkeep', type: 'record.store', to, why: 'the servers and the gossip key' },
  { from: 'directory-upkeep', type: 'authority.store', to, why: 'the CA that a server signs with' },
  { from: 'directory-upkeep', type: 'trust.store', to, why: 'the CAs of all datacenters' },
  { from: 'membership', type: 'expulsions.store', to, why: 'the nodes to refuse after a start' },
  { from: 'certificate-renewal', type: 'certificate.store', to, why: 'the renewed certificate' },
  { from: 'secrets-keeper', type: 'delivery.store', to, why: 'the secrets that a server has sent' },
  { from: 'secrets-keeper', type: 'record.store', to, why: 'replaced tokens and gossip keys' },
  { from: 'secrets-keeper', type: 'ring.store', to, why: 'which gossip keys are up to date' },
  { from: 'secrets-keeper', type: 'token.store', to, why: 'replaced tokens that have a file' },
  { from: 'own-gateway', type: 'record.store', to, why: 'a former address was retired' },
  { from: 'own-host', type: 'record.store', to, why: 'this host was found to be a second copy' },
  {
    from: 'node-directory',
    type: 'certificate.stored',
    to: 'tls-material',
    why: 'a certificate is used only when it is on disk',
  },
  {
    from: 'node-directory',
    type: 'trust.stored',
    to: 'tls-material',
    why: 'trusted CAs are used only when they are on disk',
  },
  {
    from: 'auto-encrypt',
    type: 'certificate.given',
    to: 'tls-material',
    why: 'the certificate that servers have renewed',
  },
  {
    from: 'auto-config',
    type: 'certificate.given',
    to: 'tls-material',
    why: 'the certificate that came with new settings',
  },
  {
    from: 'reload',
    type: 'certificates.reading',
    to: 'tls-material',
    why: 'what is stored from now on is newer than what the reload reads',
  },
  { from: 'reload', type: 'certificates.read', to: 'tls-material', why: 'the configured files' },
  {
    from: 'tls-material',
    type: 'certificates.changed',
    to: 'directory-upkeep',
    why: 'the trusted CAs are compared with the store again',
  },
  ...toEach(['directory-upkeep', 'membership', 'secrets-keeper'], {
    from: 'gossip.lan',
    type: 'lan-members.changed',
    why: 'which servers the local datacenter has',
  }),
  {
    from: 'gossip.lan',
    type: 'lan-stream.undecryptable',
    to: 'secrets-keeper',
    why: 'the host may be a new server, which has the secrets that this node has missed',
  },
  ...toEach(['directory-upkeep', 'membership'], {
    from: 'gossip.lan',
    type: 'lan-keys.changed',
    why: 'the key for the next start, and whether an expelled node still knows one',
  }),
  ...toEach(['directory-upkeep', 'membership'], {
    from: 'raft',
    type: 'raft.changed',
    why: 'without a leader, the store may be older than the files',
  }),
  {
    from: 'rpc-router',
    type: 'contact.changed',
    to: 'own-expulsion',
    why: 'a node that stays cut off may have been expelled',
  },
] as const satisfies readonly RouteShape[];
