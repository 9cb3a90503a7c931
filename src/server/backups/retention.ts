/**
 * Applies retention to one store, after a new backup was verified there: finds out which files are
 * this datacenter's own, and removes those of them that `retention-rule.ts` no longer keeps.
 */

import { textOf } from '../../base/errors/text.ts';
import type { LedgerEntry } from '../../federation/backups/ledger.ts';
import { ENCRYPTED_ENDING, newestFirst } from '../../federation/backups/names.ts';
import { markIn } from '../../federation/backups/owner-mark.ts';
import { expired, type Retention, unrecorded } from '../../federation/backups/retention-rule.ts';
import { keeperOf, LOCAL } from '../../federation/backups/settings.ts';
import { type BackupStore, listingOf, StoreDenial } from '../../federation/backups/store.ts';
import type { StoredBackup } from '../../model/federation/backup.ts';

export interface Owner extends Retention {
  readonly datacenter: string;
  readonly signer: string;
  /** Set while the datacenter has gone back in time: any of its backups may be the one to restore. */
  readonly keepsAll?: boolean;
}

/** A store of backups, with the records of the backups that this datacenter has written to it. */
export interface Recorded {
  readonly name: string;
  readonly store: BackupStore;
  readonly entries: readonly LedgerEntry[];
}

export interface OwnFiles {
  readonly files: readonly StoredBackup[];
  /** For each name among the files, its record in the ledger, the list of written backups. */
  readonly entries: readonly LedgerEntry[];
  /**
   * The names of the unencrypted backups of older formats, which name no signing
   * key.
   */
  readonly unmarked: readonly string[];
}

/**
 * Lists the files in a store that this datacenter has written, and that retention may thus remove.
 * These are the recorded backups; everything that another datacenter keeps for this one, since it
 * knows the sender by its certificate; and unencrypted backups in the data directory, unless their
 * gzip comment names another signing key.
 */
export async function ownFiles(
  { name, store, entries }: Recorded,
  owner: Owner,
): Promise<OwnFiles> {
  // If a server of the keeping datacenter is offline, its backups are not listed. Retention then
  // keeps more than needed, and removes them later.
  const listed = newestFirst((await listingOf(store)).backups, owner.datacenter);
  const own = new Map<string, LedgerEntry>();
  const unmarked: string[] = [];
  for (const file of listed) {
    const recorded = entries.find((one) => one.name === file.Name);
    if (recorded !== undefined) {
      own.set(file.Name, recorded);
    } else if (keeperOf(name) !== undefined) {
      own.set(file.Name, unrecorded(name, file.Name, owner));
    } else if (name === LOCAL && !file.Name.endsWith(ENCRYPTED_ENDING)) {
      // A file that cannot be read is not known to be ours.
      const mark = await store.piece(file, 0).then(markIn, () => null);
      if (mark === undefined) unmarked.push(file.Name);
      else if (mark !== owner.signer) continue;
      own.set(file.Name, { ...unrecorded(name, file.Name, owner), life: owner.life });
    }
  }
  return {
    files: listed.filter(({ Name }) => own.has(Name)),
    entries: [...own.values()],
    unmarked,
  };
}

export interface Pruned {
  /** The names of this datacenter's backups that the store has listed, and of those now removed. */
  readonly seen: readonly string[];
  readonly removed: readonly string[];
  /**
   * `warning` says that the store does not permit listing or removal, and `error` that either has
   * failed. Both are '' if all went well.
   */
  readonly warning: string;
  readonly error: string;
}

/** Removes the store's expired backups. Never rejects: a failure is in the result. */
export async function prune(place: Recorded, owner: Owner, signal: AbortSignal): Promise<Pruned> {
  const seen: string[] = [];
  const removed: string[] = [];
  const outcome = { seen, removed, warning: '', error: '' };
  const note = (error: unknown): void => {
    if (error instanceof StoreDenial) outcome.warning ||= `old backups stay: ${textOf(error)}`;
    else outcome.error = `old backups were not removed: ${textOf(error)}`;
  };
  try {
    const { files, entries } = await ownFiles(place, owner);
    for (const { name } of entries) seen.push(name);
    for (const { name } of owner.keepsAll ? [] : expired(entries, owner)) {
      signal.throwIfAborted();
      try {
        for (const file of files.filter(({ Name }) => Name === name))
          await place.store.remove(file);
        removed.push(name);
      } catch (error) {
        // If the store refuses to delete one object, which may be locked, the others are still
        // tried.
        if (!(error instanceof StoreDenial)) throw error;
        note(error);
      }
    }
  } catch (error) {
    note(error);
  }
  return outcome;
}
