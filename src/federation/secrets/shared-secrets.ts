/**
 * Defines the record that the datacenters of a federation share about its secrets: the gossip keys,
 * which tokens and CAs are current, and the running rotation.
 *
 * Each entry, called a fact, has a version, and a merge keeps the higher one. So a datacenter can
 * take facts from any other, from its own files, or after a restore, and no fact ever goes back.
 */

import * as z from 'zod/mini';
import { checkedRecordIn } from '../../state/store/read/checked-record.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { digestOf } from '../members/records.ts';
import { type WriteCommand, writeRecord } from '../replication/identity.ts';

const ROW = 'members-secret-rotation';
/** A leader of a release without sites rewrites `ROW` without them, but leaves this row alone. */
const SITES_ROW = 'members-secret-sites';

export const PARTS = ['gossip-key', 'tokens', 'agent-ca', 'mesh-ca'] as const;
export type Part = (typeof PARTS)[number];

const PHASES = ['introducing', 'switching', 'retiring', 'renewing', 'distrusting', 'done'] as const;
export type Phase = (typeof PHASES)[number];

const version = z.number();
const texts = z.readonly(z.array(z.string()));

/**
 * The gossip keys of the federation in base64, the one in use first. `seenBy` names the server that
 * has recorded a change made with `mobius keyring`.
 */
const GossipFact = z.object({ version, keys: texts, seenBy: z.optional(z.string()) });

/**
 * Tells current tokens from replaced ones: the accessor IDs of current tokens begin with `mark`.
 * Once `alone` is set, the replaced ones are deleted.
 */
const TokensFact = z.object({ version, mark: z.string(), alone: z.boolean() });
export type TokensFact = z.infer<typeof TokensFact>;

const DatacenterSecrets = z.object({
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
  authority: z.optional(z.object({ version, certPem: z.string(), former: texts })),
});
export type DatacenterSecrets = z.infer<typeof DatacenterSecrets>;

const Rotation = z.object({
  version,
  id: z.string(),
  phase: z.enum(PHASES),
  parts: z.readonly(z.array(z.enum(PARTS))),
  /** The datacenters whose tokens and certificate authorities are replaced. */
  datacenters: texts,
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
  absent: texts,
  /** What could not be replaced, as sentences. */
  left: texts,
});
export type Rotation = z.infer<typeof Rotation>;

/**
 * An untrusted site: the datacenter that has invited it, and its public key in base64. `removed` comes
 * before these, so that of two entries with the same version the removal wins.
 */
const SiteFact = z.object({ version, removed: z.boolean(), hub: z.string(), key: z.string() });
export type SiteFact = z.infer<typeof SiteFact>;

export const SharedSecrets = z.object({
  gossip: z.optional(GossipFact),
  management: z.optional(TokensFact),
  /**
   * The IDs of the service mesh's CA roots that must no longer sign (`replaced`), and of those that
   * must no longer be trusted (`distrusted`).
   */
  mesh: z.optional(z.object({ version, replaced: texts, distrusted: texts })),
  rotation: z.optional(Rotation),
  /**
   * The state of the tokens and the CA of each datacenter that takes part in rotations, sorted by
   * name.
   */
  datacenters: z.readonly(z.array(z.readonly(z.tuple([z.string(), DatacenterSecrets])))),
  /** The untrusted sites, sorted by name. Earlier releases know none. */
  sites: z.optional(z.readonly(z.array(z.readonly(z.tuple([z.string(), SiteFact]))))),
});
export type SharedSecrets = z.infer<typeof SharedSecrets>;

export const NO_SHARED_SECRETS: SharedSecrets = { datacenters: [] };

const StoredSites = z.object({ sites: SharedSecrets.shape.sites });

/** The two rows are joined once for each pair of their versions, since every call to a site reads them. */
const JOINED = new WeakMap<object, { readonly others: object; readonly all: SharedSecrets }>();

export function sharedSecretsIn(reader: StoreReader): SharedSecrets {
  const others = checkedRecordIn(reader, ROW, SharedSecrets) ?? NO_SHARED_SECRETS;
  const stored = checkedRecordIn(reader, SITES_ROW, StoredSites);
  if (stored === null) return others;
  const known = JOINED.get(stored);
  if (known?.others === others) return known.all;
  const all = merged({ ...others, sites: stored.sites }, { sites: others.sites });
  JOINED.set(stored, { others, all });
  return all;
}

/** Writes the rows that differ from those of `before`. Either may get ahead of the other. */
export async function writeSharedSecrets(
  raftApply: WriteCommand,
  before: StoreReader,
  { sites, ...others }: SharedSecrets,
): Promise<void> {
  const storedSites = checkedRecordIn(before, SITES_ROW, StoredSites);
  if (sites !== undefined && JSON.stringify(sites) !== JSON.stringify(storedSites?.sites)) {
    await writeRecord(raftApply, SITES_ROW, { ...storedSites, sites });
  }
  if (JSON.stringify(others) !== JSON.stringify(checkedRecordIn(before, ROW, SharedSecrets))) {
    await writeRecord(raftApply, ROW, others);
  }
}

export function secretsOfDatacenter(
  facts: SharedSecrets,
  datacenter: string,
): DatacenterSecrets | undefined {
  return facts.datacenters.find(([name]) => name === datacenter)?.[1];
}

/** Returns `value` with a version one higher than that of `before`, so that it wins in a merge. */
export function after<Value extends object>(
  before: { readonly version: number } | undefined,
  value: Value,
): Value & { readonly version: number } {
  return { ...value, version: (before?.version ?? 0) + 1 };
}

/**
 * Merges two versions of the federation's shared secrets, and keeps the newer of each entry. The
 * digest of the result does not depend on the order of merges. Fields that a later release has
 * stored in `known` stay as they are, and those in `offered` are not taken.
 */
export function merged(known: SharedSecrets, offered: Partial<SharedSecrets>): SharedSecrets {
  const theirs = SharedSecrets.parse({ ...NO_SHARED_SECRETS, ...offered });
  const {
    gossip,
    management,
    mesh,
    rotation,
    datacenters: ours,
    sites: ownSites,
    ...unknown
  } = known;
  const datacenters = new Map(ours);
  for (const [name, one] of theirs.datacenters) {
    datacenters.set(name, mergedDatacenter(datacenters.get(name) ?? {}, one));
  }
  const sites = new Map(ownSites);
  for (const [name, one] of theirs.sites ?? [])
    sites.set(name, later(SiteFact, sites.get(name), one) ?? one);
  const { shape } = SharedSecrets;
  return {
    gossip: later(shape.gossip, gossip, theirs.gossip),
    management: later(shape.management, management, theirs.management),
    mesh: later(shape.mesh, mesh, theirs.mesh),
    rotation: later(shape.rotation, rotation, theirs.rotation),
    datacenters: [...datacenters].sort(([one], [other]) => (one < other ? -1 : 1)),
    ...(sites.size > 0 && { sites: [...sites].sort(([one], [other]) => (one < other ? -1 : 1)) }),
    ...unknown,
  };
}

function mergedDatacenter(known: DatacenterSecrets, theirs: DatacenterSecrets): DatacenterSecrets {
  const { tokens, order, authority, ...unknown } = known;
  const { shape } = DatacenterSecrets;
  return {
    tokens: later(shape.tokens, tokens, theirs.tokens),
    order: later(shape.order, order, theirs.order),
    authority: later(shape.authority, authority, theirs.authority),
    ...unknown,
  };
}

/**
 * Returns the entry with the higher version. Two primaries that were cut off from each other may
 * have used the same version; every datacenter then picks the same of the two, by the JSON of the
 * fields that `shape` knows.
 */
function later<Fact extends { readonly version: number }>(
  shape: { parse(fact: unknown): unknown },
  ours: Fact | undefined,
  theirs: Fact | undefined,
): Fact | undefined {
  if (ours === undefined || theirs === undefined) return ours ?? theirs;
  if (ours.version !== theirs.version) return ours.version > theirs.version ? ours : theirs;
  return JSON.stringify(shape.parse(ours)) >= JSON.stringify(theirs) ? ours : theirs;
}

/** Covers only the fields that this release knows, since an exchange does not take any others. */
export function sharedSecretsDigest(secrets: SharedSecrets): string {
  return digestOf(JSON.stringify(SharedSecrets.parse(secrets)));
}

/** The digest that a leader of a release without sites has when it knows all other facts. */
export function digestWithoutSites(secrets: SharedSecrets): string {
  return sharedSecretsDigest({ ...secrets, sites: undefined });
}

export function runningRotation({ rotation }: SharedSecrets): Rotation | undefined {
  return rotation?.phase === 'done' ? undefined : rotation;
}
