/**
 * Defines the record that the datacenters of a federation share about its secrets: the gossip keys,
 * which tokens and CAs are current, and the running rotation.
 *
 * Each entry, called a fact, has a version, and a merge keeps the higher one. So a datacenter can
 * take facts from any other, from its own files, or after a restore, and no fact ever goes back.
 */

import { writeRecord } from '../../state/fsm/write-row.ts';
import {
  StoredDatacenterSecrets,
  StoredSecrets,
  StoredSiteFact,
} from '../../state/rows/federation-shapes.ts';
import type { RecordOf } from '../../state/rows/row.ts';
import { ROWS } from '../../state/rows/table.ts';
import { checkedRecordIn } from '../../state/store/read/checked-record.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { digestOf } from '../members/digest.ts';
import type { WriteCommand } from '../replication/identity.ts';

export type SharedSecrets = RecordOf<typeof ROWS.sharedSecrets>;
export type TokensFact = NonNullable<SharedSecrets['management']>;
export type DatacenterSecrets = SharedSecrets['datacenters'][number][1];
export type SiteFact = NonNullable<SharedSecrets['sites']>[number][1];
export type Rotation = NonNullable<SharedSecrets['rotation']>;
export type Phase = Rotation['phase'];
export type Part = Rotation['parts'][number];

export const NO_SHARED_SECRETS: SharedSecrets = { datacenters: [] };

/** The two rows are joined once for each pair of their versions, since every call to a site reads them. */
const JOINED = new WeakMap<object, { readonly others: object; readonly all: SharedSecrets }>();

export function sharedSecretsIn(reader: StoreReader): SharedSecrets {
  const others = checkedRecordIn(reader, ROWS.sharedSecrets) ?? NO_SHARED_SECRETS;
  const stored = checkedRecordIn(reader, ROWS.sites);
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
  const storedSites = checkedRecordIn(before, ROWS.sites);
  if (sites !== undefined && JSON.stringify(sites) !== JSON.stringify(storedSites?.sites)) {
    await writeRecord(raftApply, ROWS.sites, { ...storedSites, sites });
  }
  if (JSON.stringify(others) !== JSON.stringify(checkedRecordIn(before, ROWS.sharedSecrets))) {
    await writeRecord(raftApply, ROWS.sharedSecrets, others);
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
  const theirs = StoredSecrets.parse({ ...NO_SHARED_SECRETS, ...offered });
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
    sites.set(name, later(StoredSiteFact, sites.get(name), one) ?? one);
  const { shape } = StoredSecrets;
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
  const { shape } = StoredDatacenterSecrets;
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
  return digestOf(JSON.stringify(StoredSecrets.parse(secrets)));
}

/** The digest that a leader of a release without sites has when it knows all other facts. */
export function digestWithoutSites(secrets: SharedSecrets): string {
  return sharedSecretsDigest({ ...secrets, sites: undefined });
}

export function runningRotation({ rotation }: SharedSecrets): Rotation | undefined {
  return rotation?.phase === 'done' ? undefined : rotation;
}
