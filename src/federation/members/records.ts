/**
 * Reads and writes the membership record: the nodes of this datacenter with their keys, and the
 * expulsions of the whole federation.
 *
 * They are rows of system metadata, which Consul's servers keep without
 * reading them.
 */

import type { Expulsion } from '../../model/federation/membership.ts';
import { writeRecord } from '../../state/fsm/write-row.ts';
import { ROWS } from '../../state/rows/table.ts';
import { checkedRecordIn, checkedRecordsIn } from '../../state/store/read/checked-record.ts';
import { systemMetadataTable } from '../../state/store/tables.ts';
import type { StoreReader } from '../../state/store/view.ts';
import type { WriteCommand } from '../replication/identity.ts';
import { digestOf } from './digest.ts';

export interface MemberNode {
  readonly name: string;
  readonly role: 'server' | 'client';
  /** SubjectPublicKeyInfo of the node's key, base64. The key never changes. */
  readonly spki: string;
  readonly sinceMs: number;
}

export function keyOf({ spki }: Pick<MemberNode, 'spki'>): string {
  return digestOf(Buffer.from(spki, 'base64'));
}

export function memberIn(reader: StoreReader, name: string): MemberNode | undefined {
  return checkedRecordIn(reader, ROWS.members.at(name)) ?? undefined;
}

export function membersIn(reader: StoreReader): readonly MemberNode[] {
  return checkedRecordsIn(reader, ROWS.members);
}

export function memberWithKey(reader: StoreReader, spki: Uint8Array): MemberNode | undefined {
  const wanted = Buffer.from(spki).toString('base64');
  return membersIn(reader).find((node) => node.spki === wanted);
}

export function writeMember(raftApply: WriteCommand, node: MemberNode): Promise<void> {
  return writeRecord(raftApply, ROWS.members.at(node.name), node);
}

export function deleteMember(raftApply: WriteCommand, name: string): Promise<void> {
  return writeRecord(raftApply, ROWS.members.at(name), null);
}

export function expulsionsIn(reader: StoreReader): readonly Expulsion[] {
  return checkedRecordsIn(reader, ROWS.expulsions);
}

/**
 * Whether this expulsion was made by a restore, to shut out a lost server, and not by an operator.
 * It is recognised by its ID, which a restore derives from the server's key and node ID.
 */
export function isByRestore({ ID, Key, NodeID }: Expulsion): boolean {
  return ID === digestOf(Key + NodeID).slice(0, 16);
}

/** The Unix time in ms at which a restore has last replaced the servers of `datacenter`; 0 if none has. */
export function findLastRestoreMs(reader: StoreReader, datacenter: string): number {
  const lost = expulsionsIn(reader).filter(
    (one) => one.Datacenter === datacenter && isByRestore(one),
  );
  return Math.max(0, ...lost.map(({ AtMs }) => AtMs));
}

/** The index for a blocking query: it rises when an expulsion or the row of `node` changes. */
export function membershipIndex(reader: StoreReader, node: string): number {
  const own = reader.first(systemMetadataTable, ROWS.members.at(node.toLowerCase()).name) ?? [];
  const rows = reader.scan(systemMetadataTable, ROWS.expulsions.prefix).concat(own);
  return Math.max(1, ...rows.map(({ ModifyIndex }) => ModifyIndex));
}

/** The part of the membership record that `node` follows: its own key, and all expulsions. */
export function membershipOf(reader: StoreReader, node: string) {
  const member = memberIn(reader, node);
  const result = { Key: member ? keyOf(member) : '', Expulsions: expulsionsIn(reader) };
  return { index: membershipIndex(reader, node), result };
}

export function writeExpulsion(raftApply: WriteCommand, expulsion: Expulsion): Promise<void> {
  return writeRecord(raftApply, ROWS.expulsions.at(expulsion.ID), expulsion);
}

/**
 * Returns the expulsions in `offered` that `known` lacks, or has only in their earlier form without
 * a `Seal` (the key for countersigning members, which is added in a later phase).
 */
export function newExpulsions(
  known: readonly Expulsion[],
  offered: readonly Expulsion[],
): readonly Expulsion[] {
  const byId = new Map(known.map((one) => [one.ID, one]));
  return offered.filter(({ ID, Seal }) => {
    const before = byId.get(ID);
    return before === undefined || (before.Seal === null && Seal !== null);
  });
}

/** The union of both lists. It is `known` itself if `offered` adds nothing. */
export function mergedExpulsions(
  known: readonly Expulsion[],
  offered: readonly Expulsion[],
): readonly Expulsion[] {
  const added = newExpulsions(known, offered);
  if (added.length === 0) return known;
  return [...new Map([...known, ...added].map((one) => [one.ID, one])).values()];
}

/**
 * Marks an ACL token so that it survives a restore of an older snapshot, as the tokens that `mobius
 * start` manages do anyway.
 */
export function keepToken(raftApply: WriteCommand, accessorId: string): Promise<void> {
  return writeRecord(raftApply, ROWS.keptTokens.at(accessorId), [accessorId]);
}

export async function forgetKeptTokens(
  raftApply: WriteCommand,
  reader: StoreReader,
  accessorIds: readonly string[],
): Promise<void> {
  for (const id of keptTokensIn(reader).filter((one) => accessorIds.includes(one))) {
    await writeRecord(raftApply, ROWS.keptTokens.at(id), null);
  }
}

/** The accessor IDs of the tokens that `keepToken` has marked. */
export function keptTokensIn(reader: StoreReader): readonly string[] {
  return checkedRecordsIn(reader, ROWS.keptTokens).flat();
}
