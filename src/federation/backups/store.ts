/** What all places for backups have in common. */

import type { StoredBackup } from '../../model/backup.ts';
import type { S3Content } from '../../wire/s3/client.ts';

export interface BackupSource {
  /** May list files that are no backups. */
  list(): Promise<readonly StoredBackup[]>;
  /** Some bytes from `offset` on, which must be within the backup. */
  piece(backup: StoredBackup, offset: number): Promise<Uint8Array>;
}

export interface BackupStore extends BackupSource {
  /** The backup is listed only when it is complete. */
  put(name: string, content: S3Content): Promise<StoredBackup>;
  remove(backup: StoredBackup): Promise<void>;
}

export async function* piecesOf(
  source: Pick<BackupSource, 'piece'>,
  backup: StoredBackup,
): AsyncGenerator<Uint8Array> {
  for (let offset = 0; offset < backup.Bytes; ) {
    const piece = await source.piece(backup, offset);
    if (piece.length === 0) {
      throw new Error(`${backup.Name} ends after ${offset} of its ${backup.Bytes} bytes`);
    }
    offset += piece.length;
    yield piece;
  }
}
