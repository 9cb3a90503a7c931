/**
 * The interface that every store of backups implements (directory, S3, keeper), and the errors by
 * which a store tells a refusal, a missing file and damaged bytes apart.
 */

import type { StoredBackup } from '../../model/federation/backup.ts';
import { DecodeError } from '../../state/fsm/errors.ts';
import { AgeDamage } from '../../wire/age.ts';
import type { S3Content } from '../../wire/s3/client.ts';

/** `isArchived`: a rule of its bucket has moved it to where it cannot be read for hours. */
type ListedBackup = StoredBackup & { readonly isArchived?: true };

/** The list of a store that is spread over several servers, of which some may be off. */
export interface Listing {
  readonly backups: readonly ListedBackup[];
  /** Names each server that has not answered, and may have other backups. */
  readonly unasked: readonly string[];
}

export interface BackupSource {
  /**
   * Lists the files, which may include some that are not backups. Rejects if the list is
   * incomplete.
   */
  list(): Promise<readonly ListedBackup[]>;
  /**
   * Lists the backups on those servers that answer, and rejects only if none does. Only a source
   * that consists of several servers has this method.
   */
  listReachable?(): Promise<Listing>;
  /** Some bytes from `offset` on, which must be within the backup. */
  piece(backup: StoredBackup, offset: number): Promise<Uint8Array>;
  /** All bytes, from a source for which that is cheaper than piece by piece. May end early. */
  whole?(backup: StoredBackup): AsyncIterable<Uint8Array>;
}

export interface Upload extends StoredBackup {
  /**
   * The store has confirmed that what it holds has the checksum of the content. The backup then
   * counts as saved even if it cannot be read back.
   */
  readonly isVerifiedByStore?: boolean;
  /**
   * Why the saved backup is less safe than it should be, as when only one of several servers has
   * it. This causes a warning.
   */
  readonly lack?: string;
  /**
   * A note for the operator that causes no warning, as that the keeping datacenter has only one
   * server.
   */
  readonly remark?: string;
}

/** What the servers of a keeper have found when they read a copy from their disks. */
export interface Proof {
  /** The SHA-256 of the copy on each server that has it. */
  readonly hashes: readonly { readonly Node: string; readonly Hash: string }[];
  /** Some of the copies whose names are later. */
  readonly later: readonly StoredBackup[];
  /** As for an `Upload`; empty if there is nothing to say. */
  readonly lack: string;
  readonly remark: string;
}

export interface BackupStore extends BackupSource {
  /** Uploads a backup. It appears in `list` only once it is complete. */
  put(name: string, content: S3Content): Promise<Upload>;
  remove(backup: StoredBackup): Promise<void>;
  /** Lets the store read a copy without sending it. Resolves with `undefined` if it cannot do that. */
  prove?(name: string): Promise<Proof | undefined>;
}

/**
 * The store works, but does not allow this request: the credentials may only write, or the object
 * is locked. From `list` or `remove` after a saved backup, it is a warning and not a failure.
 */
export class StoreDenial extends Error {
  override readonly name = 'StoreDenial';
}

/** Thrown when the store says that the file does not exist, even if it has confirmed the upload. */
export class StoreLoss extends Error {
  override readonly name = 'StoreLoss';
}

/** Thrown when a backup could be read, but is truncated or differs from what was written. */
export class BackupDamage extends Error {
  override readonly name = 'BackupDamage';
}

/**
 * Whether an error from reading a backup shows that the file is damaged. Other errors, such as a
 * timeout, say nothing about the file.
 */
export function isDamage(error: unknown): boolean {
  if ([BackupDamage, AgeDamage, DecodeError].some((kind) => error instanceof kind)) return true;
  return error instanceof Error && isDamage(error.cause);
}

export async function listingOf(source: BackupSource): Promise<Listing> {
  return source.listReachable?.() ?? { backups: await source.list(), unasked: [] };
}

export function complete({ backups, unasked }: Listing): readonly StoredBackup[] {
  if (unasked.length === 0) return backups;
  throw new Error(`not all servers have answered: ${unasked.join('; ')}`);
}

export async function* piecesOf(
  source: Pick<BackupSource, 'piece' | 'whole'>,
  backup: StoredBackup,
): AsyncGenerator<Uint8Array> {
  let offset = 0;
  for await (const piece of source.whole?.(backup) ?? []) {
    offset += piece.length;
    yield piece;
  }
  while (offset < backup.Bytes) {
    const piece = await source.piece(backup, offset);
    if (piece.length === 0) {
      throw new BackupDamage(`${backup.Name} ends after ${offset} of its ${backup.Bytes} bytes`);
    }
    offset += piece.length;
    yield piece;
  }
}
