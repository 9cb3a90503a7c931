/** The file of a recovery key, in the format of `age-keygen`, and that of a key for one site. */

import { dirname, join, resolve } from 'node:path';
import { fileErrorText } from '../base/errors/file.ts';
import { textOfFile } from '../base/text/file.ts';
import { printable } from '../base/text/printable.ts';
import { NODE_FILES } from '../federation/joining/node-files.ts';
import { FILE_IDENTITY_PREFIX, isMarked, recipientOf } from '../wire/age.ts';
import type { Disk } from '../world/world.ts';
import { CommandError } from './command.ts';

export const DEFAULT_KEY_FILE = 'recovery.key';

export interface RecoveryKeys {
  readonly identities: readonly string[];
  readonly recipients: readonly string[];
  /** All were made for servers that prove their backups, so a backup without a proof is suspect. */
  readonly demandsProof: boolean;
}

export async function readRecoveryKeys(disk: Disk, path: string): Promise<RecoveryKeys> {
  return recoveryKeysIn(await readLines(disk, path), path);
}

/** The keys with which backups are read: recovery keys, or those that `backup site-key` has derived. */
export async function readOpeningKeys(disk: Disk, path: string): Promise<RecoveryKeys> {
  const lines = await readLines(disk, path);
  const identities = lines.filter((line) => line.startsWith(FILE_IDENTITY_PREFIX));
  if (identities.length === 0) return recoveryKeysIn(lines, path);
  const recipients = lines
    .filter((line) => line.startsWith('AGE1'))
    .map((one) => one.toLowerCase());
  // Such a key proves no backup genuine, so -signer must.
  return { identities, recipients, demandsProof: true };
}

/** In capitals. */
async function readLines(disk: Disk, path: string): Promise<readonly string[]> {
  if (/^AGE-SECRET-KEY-/i.test(path)) {
    throw new CommandError('-recovery-key takes the name of a file, not the key itself.');
  }
  const bytes = await disk.readFile(path).catch((cause: unknown) => {
    const text = `The recovery key cannot be read: ${fileErrorText('open', path, cause)}. Name its file with -recovery-key.`;
    throw new CommandError(text, { cause });
  });
  const read = textOfFile(bytes);
  return (read.ok ? read.text : '').split(/[\r\n]+/).map((line) => line.trim().toUpperCase());
}

async function recoveryKeysIn(lines: readonly string[], path: string): Promise<RecoveryKeys> {
  const identities = lines.filter((line) => line.startsWith('AGE-SECRET-KEY-'));
  if (identities.length === 0) {
    throw new CommandError(`${path} has no recovery key: no line begins with AGE-SECRET-KEY-.`);
  }
  // The library's error would repeat the key.
  const recipients = await Promise.all(identities.map(recipientOf)).catch(() => {
    throw new CommandError(`The key in ${path} was altered or cut short: copy it again.`);
  });
  const marks = await Promise.all(identities.map(isMarked));
  return { identities, recipients, demandsProof: marks.every(Boolean) };
}

export async function createRecoveryKey(
  disk: Disk,
  path: string,
  identity: string,
  note = '',
): Promise<void> {
  await writeKeyFile(
    disk,
    path,
    `# The recovery key of backups of mobius. Keep it secret.\n${note}${identity}\n`,
  );
}

/** It replaces an earlier key of a site, but no other file: that could be the only copy of the group's key. */
export async function createSiteKey(
  disk: Disk,
  path: string,
  site: string,
  { identities, recipients }: Omit<RecoveryKeys, 'demandsProof'>,
): Promise<void> {
  const earlier = (await disk.exists(path)) ? await readLines(disk, path) : undefined;
  if (earlier?.some((line) => line.startsWith(FILE_IDENTITY_PREFIX)) === false) {
    throw new CommandError(`${path} exists, and is not the key of a site. Name another file.`);
  }
  const head = `# It opens earlier backups of the site ${printable(site)} of mobius. Keep it secret.`;
  await writeKeyFile(disk, path, `${[head, ...recipients, ...identities].join('\n')}\n`);
}

/** A key in a data directory is lost with that node, and copied with each image of it. */
export async function refuseInDataDirectory(disk: Disk, path: string): Promise<void> {
  for (let directory = dirname(resolve(path)); ; directory = dirname(directory)) {
    // A directory that may not be searched is none that this user's node has.
    const holdsNode = await disk.exists(join(directory, NODE_FILES.record[0])).catch(() => false);
    if (holdsNode) {
      throw new CommandError(
        `Nothing was changed: ${path} would be in the data directory ${directory}, and would be lost with it. Name a file elsewhere with -recovery-key.`,
      );
    }
    if (directory === dirname(directory)) return;
  }
}

async function writeKeyFile(disk: Disk, path: string, text: string): Promise<void> {
  await disk.writeFileAtomic(path, Buffer.from(text)).catch((cause: unknown) => {
    const reason = fileErrorText('open', path, cause);
    throw new CommandError(`The recovery key cannot be written: ${reason}.`, { cause });
  });
}
