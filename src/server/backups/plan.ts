/**
 * The data that the state machines of a backup pass between their steps, and how a backup changes
 * the ledger, the list of the backups that this datacenter has written. Everything here is plain
 * data without secrets, because the inspector shows it.
 */

import type { Ledger, LedgerEntry } from '../../federation/backups/ledger.ts';
import { ENCRYPTED_ENDING } from '../../federation/backups/names.ts';
import type { StoreResult } from '../../federation/backups/records.ts';
import { bounded, unrecorded } from '../../federation/backups/retention-rule.ts';
import { LOCAL } from '../../federation/backups/settings.ts';
import type { StoredBackup } from '../../model/federation/backup.ts';
import type { Owner } from './retention.ts';

/** A file on the leader's disk, with its SHA-256. */
export interface HashedFile {
  readonly backup: StoredBackup;
  readonly hash: string;
}

/** A snapshot that has been written to the data directory, and what was fixed when it was taken. */
export interface TakenBackup {
  readonly plain: HashedFile;
  readonly owner: Owner;
  readonly ledger: Ledger;
  /**
   * The names of unencrypted backups in the data directory that have an older format, and therefore do not
   * name their signing key.
   */
  readonly unmarked: readonly string[];
  /** The hash of its data; empty if they changed while it was taken. */
  readonly content: string;
}

export interface PlannedStore {
  readonly store: string;
  /** The newest backup that the store is known to have; empty if there is none. */
  readonly newest: string;
  readonly hasOwnRetention: boolean;
}

/** What the check of a store has found when a backup was due. */
export interface Finding {
  readonly store: string;
  /** The result for a store that has the present data, or does not answer. Any other needs a backup. */
  readonly result?: StoreResult;
  /** How the store has lost or damaged its copy; empty if it has not. */
  readonly fault: string;
}

/** The records of the backups in one store during an upload: the earlier ones, and the new one. */
export interface StoreEntries {
  readonly earlier: readonly LedgerEntry[];
  readonly entry: LedgerEntry;
}

/** The result of reading a backup back from its store. */
export interface Verdict {
  /**
   * `damaged`: the store returned other bytes. `foreign`: it returned a backup that another
   * federation has written under the same name. `lost`: it says that it has no such file.
   * `denied`: the credentials may not read. `unread`: the read failed, which says nothing about
   * the file.
   */
  readonly kind: 'intact' | 'damaged' | 'foreign' | 'lost' | 'denied' | 'unread';
  /** For the operator; empty if the backup is intact. */
  readonly error: string;
}

/** The error for a file under the new backup's name that is not ours, and must never be removed. */
export function nameTaken(name: string): string {
  return `another federation has written ${name} at the same time; the next try has another name`;
}

/**
 * Returns the ledger's records of the backups in `store`, and a record for the new backup. Older formats have
 * no ledger, so their encrypted copies are added if the data directory has the
 * unencrypted backup of the same name.
 */
export function entriesFor(store: string, taken: TakenBackup): StoreEntries {
  const { ledger, owner, plain, unmarked } = taken;
  const { life, nowMs: atMs, ageMaxMs } = owner;
  const name = plain.backup.Name + (store === LOCAL ? '' : ENCRYPTED_ENDING);
  const recorded = ledger.entries.filter((one) => one.store === store && one.name !== name);
  const adopted = (store === LOCAL ? [] : unmarked)
    .map((twin) => unrecorded(store, twin + ENCRYPTED_ENDING, owner))
    .filter((twin) => !recorded.some((one) => one.name === twin.name));
  const entry = { store, name, life, atMs, ageMaxMs, isSaved: store === LOCAL };
  return { earlier: [...adopted, ...recorded], entry };
}

/**
 * Returns the ledger (the list of written backups) with the records of `stores` replaced by
 * `entries`. All records of the `skipped` stores stay, and the latest of those that are no longer
 * configured.
 */
export function ledgerWith(
  ledger: Ledger,
  stores: readonly string[],
  entries: readonly LedgerEntry[],
  skipped: readonly string[] = [],
): Ledger {
  const ofOthers = ledger.entries.filter(({ store }) => !stores.includes(store));
  const staying = ofOthers.filter(({ store }) => skipped.includes(store));
  const ofFormer = ofOthers.filter(({ store }) => !skipped.includes(store));
  return { ...ledger, entries: [...bounded(ofFormer, new Set()), ...staying, ...entries] };
}
