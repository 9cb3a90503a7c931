/**
 * Which datacenter is the primary of a federation, as the store records it. A name is not enough: a
 * primary that starts on an empty disk, or on an old copy of it, has the same name and other data.
 *
 * The records are rows of system metadata, which Consul's servers keep without
 * reading them.
 */

import type { RaftApply } from '../../state/fsm/raft-apply.ts';
import { ROWS } from '../../state/rows/table.ts';
import { checkedRecordIn } from '../../state/store/read/checked-record.ts';
import { caConfiguration } from '../../state/store/read/small-tables.ts';
import type { StoreReader } from '../../state/store/view.ts';

export interface PrimaryIdentity {
  readonly name: string;
  /** The cluster ID of the mesh's CA, if there is one. Empty if the primary does not report any. */
  readonly clusterId: string;
  /** Grows at each change of primary. 0 for Consul, which has none. */
  readonly generation: number;
}

/** A point in the history of a primary. */
export interface Position extends PrimaryIdentity {
  /** Random ID of a leader's term of office; empty if the primary does not report any. */
  readonly epoch: string;
  readonly index: number;
  /** Unix time on the primary's clock; 0 if the primary does not report it. */
  readonly atMs: number;
}

/** The record of a secondary: the newest point of its primary that it has copied from. */
export interface Followed extends Position {
  /** Present while copying is stopped. */
  readonly refused?: Refused;
}

/** What answers under the primary's name instead. */
export interface Refused extends Position {
  readonly why: 'other-cluster' | 'rolled-back';
  /** Unix time on the local clock. */
  readonly sinceMs: number;
}

/** The record of a place's own history. Its identity counts only while it is the primary. */
export interface Lineage extends PrimaryIdentity {
  /** Random ID of the latest term of office, and its raft term. */
  readonly epoch: string;
  readonly term: number;
  /** Earlier epochs, oldest first, each with the last index that it has in this history. */
  readonly earlier: readonly (readonly [epoch: string, lastIndex: number])[];
  /** Unix time at which an operator last chose this history, as by a restore; 0 = never. */
  readonly restoredAtMs: number;
  /** Set while a leader changes from this epoch to the next within its term. */
  readonly hasEnded?: true;
}

export interface DatacenterNames {
  readonly datacenter: string;
  readonly primaryDatacenter: string;
}

/** `null` if this datacenter has never copied from a primary with this version. */
export function followedIn(reader: StoreReader): Followed | null {
  return checkedRecordIn(reader, ROWS.followed);
}

/** The same, if the record is about the primary with this name. */
export function followedOf(reader: StoreReader, primary: string): Followed | null {
  const followed = followedIn(reader);
  return followed?.name === primary ? followed : null;
}

/** `null` if no neighbour has asked this datacenter yet. */
export function lineageIn(reader: StoreReader): Lineage | null {
  return checkedRecordIn(reader, ROWS.lineage);
}

/** The primary as this datacenter knows it; `null` in a secondary that has never reached it. */
export function knownPrimary(reader: StoreReader, names: DatacenterNames): PrimaryIdentity | null {
  const name = names.primaryDatacenter;
  if (names.datacenter !== name) {
    const followed = followedOf(reader, name);
    return followed && { name, clusterId: followed.clusterId, generation: followed.generation };
  }
  const lineage = lineageIn(reader);
  const clusterId = caConfiguration(reader).result?.ClusterID || lineage?.clusterId || '';
  return { name, clusterId, generation: lineage?.generation ?? 1 };
}

export type WriteCommand = (...command: Parameters<RaftApply>) => Promise<unknown>;
