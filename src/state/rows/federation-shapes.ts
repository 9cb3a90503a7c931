/**
 * The shapes of the stored rows about the federation as a whole: its secrets, its primary, its sites,
 * and the warnings that its operators have accepted. `table.ts` declares the rows.
 */

import * as z from 'zod/mini';
import { Point, SeenHistory } from '../../wire/lineage-stamp.ts';
import { TEXTS } from './row.ts';

export const ROTATION_PARTS = ['gossip-key', 'tokens', 'agent-ca', 'mesh-ca'] as const;

const ROTATION_PHASES = [
  'introducing',
  'switching',
  'retiring',
  'renewing',
  'distrusting',
  'done',
] as const;

const version = z.number();

/**
 * The gossip keys of the federation in base64, the one in use first. `seenBy` names the server that
 * has recorded a change made with `mobius keyring`.
 */
const GossipFact = z.object({ version, keys: TEXTS, seenBy: z.optional(z.string()) });

/**
 * Tells current tokens from replaced ones: the accessor IDs of current tokens begin with `mark`.
 * Once `alone` is set, the replaced ones are deleted.
 */
const TokensFact = z.object({ version, mark: z.string(), alone: z.boolean() });

export const StoredDatacenterSecrets = z.object({
  tokens: z.optional(TokensFact),
  /**
   * Says that the rotation `id` has asked the datacenter to replace the certificate authority whose
   * certificate has the hash `pin`.
   */
  order: z.optional(z.object({ version, id: z.string(), pin: z.string() })),
  /**
   * The datacenter's current CA certificate, to be trusted in place of the earlier ones, whose
   * hashes are in `former`.
   */
  authority: z.optional(z.object({ version, certPem: z.string(), former: TEXTS })),
});

const Rotation = z.object({
  version,
  id: z.string(),
  phase: z.enum(ROTATION_PHASES),
  parts: z.readonly(z.array(z.enum(ROTATION_PARTS))),
  /** The datacenters whose tokens and certificate authorities are replaced. */
  datacenters: TEXTS,
  /**
   * How often the primary role had moved to another datacenter when the rotation began. A former
   * primary that has not learned of the last move has a lower number, and must not act.
   */
  generation: z.number(),
  /** The accessor ID of the token with which the operator has started the rotation. */
  by: z.string(),
  /** The gossip key that this rotation introduces; '' if it does not replace the gossip key. */
  gossipKey: z.string(),
  /** Datacenters and nodes that have not confirmed the last phase. */
  absent: TEXTS,
  /** What could not be replaced, as sentences. */
  left: TEXTS,
});

/**
 * An untrusted site: the datacenter that has invited it, and its public key in base64. `removed` comes
 * before these, so that of two entries with the same version the removal wins.
 */
export const StoredSiteFact = z.object({
  version,
  removed: z.boolean(),
  hub: z.string(),
  key: z.string(),
});

export const StoredSecrets = z.object({
  gossip: z.optional(GossipFact),
  management: z.optional(TokensFact),
  /**
   * The IDs of the service mesh's CA roots that must no longer sign (`replaced`), and of those that
   * must no longer be trusted (`distrusted`).
   */
  mesh: z.optional(z.object({ version, replaced: TEXTS, distrusted: TEXTS })),
  rotation: z.optional(Rotation),
  /**
   * The state of the tokens and the CA of each datacenter that takes part in rotations, sorted by
   * name.
   */
  datacenters: z.readonly(z.array(z.readonly(z.tuple([z.string(), StoredDatacenterSecrets])))),
  /** The untrusted sites, sorted by name. Absent in older formats. */
  sites: z.optional(z.readonly(z.array(z.readonly(z.tuple([z.string(), StoredSiteFact]))))),
});

export const StoredSites = z.object({ sites: StoredSecrets.shape.sites });

const StoredMove = z.object({
  From: z.string(),
  To: z.string(),
  Generation: z.number(),
  Forced: z.boolean(),
  AtMs: z.number(),
  Digest: z.string(),
  Behind: TEXTS,
  Tokens: TEXTS,
});

export const StoredCharter = z.object({
  charter: z.object({
    Revision: z.number(),
    Moves: z.readonly(z.array(StoredMove)),
    Removed: TEXTS,
  }),
  arrival: z.exactOptional(z.object({ clusterId: z.string(), crossSigned: TEXTS })),
  aheadUntilMs: z.exactOptional(z.number()),
});

/** `machines/leader/federation-change.ts` describes the phases and their order. */
const CHANGE_PHASES = [
  'preparing',
  'draining',
  'released',
  'taking',
  'removing',
  'spreading',
  'trusting',
  'revoking',
  'done',
  'failed',
] as const;

export const StoredChange = z.object({
  id: z.string(),
  name: z.string(),
  phase: z.enum(CHANGE_PHASES),
  move: z.exactOptional(StoredMove),
  crossSigned: z.exactOptional(TEXTS),
  tokens: z.exactOptional(TEXTS),
  unanswered: z.exactOptional(TEXTS),
  asking: z.exactOptional(TEXTS),
  error: z.exactOptional(z.string()),
});

const IDENTITY = { name: z.string(), clusterId: z.string(), generation: z.number() };
const POSITION = { ...IDENTITY, epoch: z.string(), index: z.number(), atMs: z.number() };

export const StoredFollowed = z.object({
  ...POSITION,
  refused: z.exactOptional(
    z.object({ ...POSITION, why: z.enum(['other-cluster', 'rolled-back']), sinceMs: z.number() }),
  ),
});

export const StoredLineage = z.object({
  ...IDENTITY,
  epoch: z.string(),
  term: z.number(),
  earlier: z.readonly(z.array(z.readonly(z.tuple([z.string(), z.number()])))),
  restoredAtMs: z.number(),
  hasEnded: z.exactOptional(z.literal(true)),
});

export const StoredNeighbour = z.object({
  name: z.string(),
  /** The public key of a site; empty for other places. */
  siteKey: z.string(),
  seen: z.optional(SeenHistory),
  /**
   * A point of the local history that the neighbour has seen, and that is missing here. It counts as
   * given up once an operator has chosen the local history after `chosenAtMs`.
   */
  missed: z.optional(z.object({ point: Point, sinceMs: z.number(), chosenAtMs: z.number() })),
});

export const StoredConnected = z.object({ places: TEXTS, nodes: TEXTS });

export const StoredHubPlace = z.object({
  datacenter: z.string(),
  addresses: TEXTS,
  authority: z.string(),
});

export const StoredHub = z.object({
  name: z.string(),
  /** The private key with which this site proves its name. */
  keyPem: z.string(),
  /** The hub, and the datacenters that could replace it. */
  places: z.readonly(z.array(StoredHubPlace)),
  /** The other sites with which this one exchanges services. A hub of protocol 1 names no trust domain. */
  partners: z.readonly(
    z.array(z.object({ name: z.string(), key: z.string(), domain: z.exactOptional(z.string()) })),
  ),
  /** When the hub was last restored. Each change of this row causes a backup, which replaces the lost copies. */
  restoredAtMs: z.exactOptional(z.number()),
});

export const GivenAddress = z.object({ address: z.string() });

/** `Places` identifies the places that the key named when it was accepted. */
export const StoredAcceptance = z.object({
  Key: z.string(),
  At: z.string(),
  Places: z.optional(z.string()),
});

/** For each site that is offline: the mark of its key, and since when, in Unix milliseconds. */
export const SiteOutages = z.array(z.tuple([z.string(), z.number()]));

/**
 * What the leader of a hub has admitted of one site. `mark` is a digest of the site's key, `keys` are the
 * public keys of its gateways, and `wanted` the other sites that it has asked for.
 */
export const SiteGateways = z.object({
  mark: z.string(),
  keys: TEXTS,
  wanted: TEXTS,
  /** The other datacenters with which it exchanges services. */
  datacenters: z.optional(TEXTS),
});

/** The hub's gateways that take tunnels, the keys that it has admitted, and when the link was opened. */
export const HubGateways = z.object({
  hub: z.string(),
  addresses: TEXTS,
  admitted: TEXTS,
  linkedAtMs: z.number(),
});

/** The latest last. `atMs` is the time of the first call. */
export const CalledSites = z.object({
  sites: z.array(z.object({ name: z.string(), atMs: z.number() })),
});

/** What each place has answered about the new `address` of a gateway. `mark` is a digest of a site's key. */
export const AddressConfirmations = z.object({
  answers: z.readonly(
    z.array(
      z.object({
        address: z.string(),
        name: z.string(),
        mark: z.string(),
        state: z.enum(['reaches', 'stored', 'unreachable']),
        error: z.string(),
      }),
    ),
  ),
});

export const RetiredAddress = z.object({});
