/**
 * Reads and writes the ledger of withdrawals. Its entries are in rows of system metadata, which Consul's
 * servers keep without reading them. Of two entries for the same thing the later one holds, so ledgers
 * can be merged in any order.
 */

import { DAY_MS } from '../../base/time.ts';
import { SystemMetadataEntry } from '../../model/cluster/system-metadata.ts';
import type { Withdrawal, WithdrawalKind } from '../../model/withdrawals/withdrawal.ts';
import { writeRecord } from '../../state/fsm/write-row.ts';
import { ROWS } from '../../state/rows/table.ts';
import { checkedRecordIn, checkedRow } from '../../state/store/read/checked-record.ts';
import { systemMetadataTable } from '../../state/store/tables.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { digestOf } from '../members/digest.ts';
import type { WriteCommand } from '../replication/identity.ts';
import { BUNDLED_KINDS, entriesIn, openBundle, type StoredEntry, toBundles } from './bundles.ts';

/** So many writes wait for raft at once, and so share one flush of the disk. */
const WRITES_AT_ONCE = 256;

/** The `UntilMs` of an entry that stays for good. */
export const END_OF_TIME_MS = Date.UTC(9999, 0);

type Subject = Pick<Withdrawal, 'Kind' | 'Name'>;

/** The store ignores the case of a row's name, and an entry's name may have any text. */
function rowOf({ Kind, Name }: Subject) {
  return ROWS.withdrawals.at(`${Kind}-${digestOf(Name)}`);
}

const bundlePrefix = (kind: string): string => `${kind}-bundle-`;

function rowOfStored(stored: StoredEntry) {
  if (stored.Names === undefined) return rowOf(stored);
  const content = [stored.Names, stored.Detail, stored.Origin, rankOf(stored)];
  return ROWS.withdrawals.at(bundlePrefix(stored.Kind) + digestOf(JSON.stringify(content)));
}

function readRows(reader: StoreReader, prefix: string) {
  const rows = reader
    .scan(systemMetadataTable, ROWS.withdrawals.prefix + prefix)
    .toSorted((a, b) => a.ModifyIndex - b.ModifyIndex);
  const stored: readonly StoredEntry[] = rows.map((row) => checkedRow(row, ROWS.withdrawals));
  return { index: rows.at(-1)?.ModifyIndex ?? 0, stored };
}

/** A name can be in several rows only if there are bundles. Its latest entry holds. */
function listHolding(stored: readonly StoredEntry[]): readonly Withdrawal[] {
  if (stored.every(({ Names }) => Names === undefined)) return stored;
  const entries = stored.flatMap(entriesIn);
  const latest = new Map([...BUNDLED_KINDS].map((kind) => [kind, new Map<string, Withdrawal>()]));
  for (const one of entries) {
    const ofKind = latest.get(one.Kind);
    if (ofKind && overrules(one, ofKind.get(one.Name) ?? null)) ofKind.set(one.Name, one);
  }
  return entries.filter((one) => (latest.get(one.Kind)?.get(one.Name) ?? one) === one);
}

/** The entries of one kind or of all, in the order in which they were stored, with the latest one's index. */
export function readLedger(reader: StoreReader, kind?: WithdrawalKind) {
  const { index, stored } = readRows(reader, kind ? `${kind}-` : '');
  return { index, result: listHolding(stored) };
}

/** The index of the latest entry. Unlike `readLedger`, this neither sorts nor parses. */
export function readLedgerIndex(reader: StoreReader): number {
  const rows = reader.scan(systemMetadataTable, ROWS.withdrawals.prefix);
  return rows.reduce((latest, { ModifyIndex }) => Math.max(latest, ModifyIndex), 0);
}

export function isWithdrawn(reader: StoreReader, Kind: WithdrawalKind, Name: string): boolean {
  return findEntry(reader, Kind, Name)?.IsRevived === false;
}

export function findEntry(reader: StoreReader, Kind: WithdrawalKind, Name: string) {
  return entryFinder(reader)({ Kind, Name });
}

/** For many questions to one state, since it reads the bundles only once. */
export function entryFinder(reader: StoreReader): (subject: Subject) => Withdrawal | null {
  const opened = new Map<string, readonly ReadonlyMap<string, Withdrawal>[]>();
  const open = (kind: string) => readRows(reader, bundlePrefix(kind)).stored.map(openBundle);
  return (subject) => {
    let latest: Withdrawal | null = checkedRecordIn(reader, rowOf(subject));
    if (!BUNDLED_KINDS.has(subject.Kind)) return latest;
    for (const bundle of opened.getOrInsertComputed(subject.Kind, open)) {
      const other = bundle.get(subject.Name);
      if (other !== undefined && overrules(other, latest)) latest = other;
    }
    return latest;
  };
}

export function countEntries(reader: StoreReader, kind: WithdrawalKind): number {
  return reader.scan(systemMetadataTable, `${ROWS.withdrawals.prefix}${kind}-`).length;
}

/** An entry as a snapshot has it. */
export function rowOfEntry(entry: Withdrawal, index: number): SystemMetadataEntry {
  const row = { Key: rowOf(entry).name.toLowerCase(), Value: JSON.stringify(entry) };
  return SystemMetadataEntry.of({ ...row, CreateIndex: index, ModifyIndex: index });
}

/** Entries end at midnight in UTC, so that ledgers are equal at other times although clocks differ. */
export function isInForce({ UntilMs }: Withdrawal, nowMs: number): boolean {
  return Math.ceil(UntilMs / DAY_MS) * DAY_MS > nowMs;
}

export function digestOfLedger(entries: readonly Withdrawal[]): string {
  const lines = entries.map((one) => [one.Kind, one.Name, ...rankOf(one)].join(' '));
  return digestOf(lines.sort().join('\n'));
}

/** Of two entries with the same time, the one that withdraws holds. */
function rankOf({ AtMs, IsRevived, UntilMs }: Withdrawal): readonly number[] {
  return [AtMs, Number(!IsRevived), UntilMs];
}

function overrules(one: Withdrawal, stored: Withdrawal | null): boolean {
  if (stored === null) return true;
  const before = rankOf(stored);
  const differences = rankOf(one).map((value, at) => value - (before[at] ?? 0));
  return (differences.find((difference) => difference !== 0) ?? 0) > 0;
}

/** Those of the entries that the ledger lacks, or has in an earlier form. */
export function listLater(reader: StoreReader, entries: readonly Withdrawal[]) {
  const find = entryFinder(reader);
  return entries.filter((one) => overrules(one, find(one)));
}

/** Stores those of the entries that the ledger lacks, or has in an earlier form. Resolves with them. */
export async function recordWithdrawals(
  raftApply: WriteCommand,
  reader: StoreReader,
  entries: readonly Withdrawal[],
): Promise<readonly Withdrawal[]> {
  const later = listLater(reader, entries);
  await writeEntries(raftApply, later);
  return later;
}

/** For entries that were made from the ledger's own, and so are later than those. */
export function writeEntries(raftApply: WriteCommand, entries: readonly Withdrawal[]) {
  return writeAll(toBundles(entries), (one) => writeRecord(raftApply, rowOfStored(one), one));
}

/**
 * Deletes the rows that are no longer in force, and the bundles whose entries have all been overruled. An
 * overruled row of one entry stays, since a new withdrawal may be on its way into that row.
 */
export function pruneLedger(raftApply: WriteCommand, reader: StoreReader, nowMs: number) {
  const { stored } = readRows(reader, '');
  const holding = new Set(listHolding(stored));
  const isOverruled = (one: StoredEntry): boolean =>
    one.Names !== undefined && !entriesIn(one).some((entry) => holding.has(entry));
  const over = stored.filter((one) => !isInForce(one, nowMs) || isOverruled(one));
  return writeAll(over, (one) => writeRecord(raftApply, rowOfStored(one), null));
}

export async function writeAll<Item>(
  items: readonly Item[],
  write: (item: Item) => Promise<void>,
): Promise<void> {
  for (let at = 0; at < items.length; at += WRITES_AT_ONCE) {
    await Promise.all(items.slice(at, at + WRITES_AT_ONCE).map(write));
  }
}

/** The row of an entry, as the store would have it after a write at this index. */
export function storedRowOf(entry: Withdrawal, index: number): SystemMetadataEntry {
  const { name: Key } = rowOf(entry);
  return { Key, Value: JSON.stringify(entry), CreateIndex: index, ModifyIndex: index };
}
