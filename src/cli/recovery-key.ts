/** The file of a recovery key, in the format of `age-keygen`. */

import { fileErrorText } from '../base/errors/file.ts';
import { textOfFile } from '../base/text/file.ts';
import { isMarked, recipientOf } from '../wire/age.ts';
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
  if (/^AGE-SECRET-KEY-/i.test(path)) {
    throw new CommandError('-recovery-key takes the name of a file, not the key itself.');
  }
  const bytes = await disk.readFile(path).catch((cause: unknown) => {
    const text = `The recovery key cannot be read: ${fileErrorText('open', path, cause)}. Name its file with -recovery-key.`;
    throw new CommandError(text, { cause });
  });
  const read = textOfFile(bytes);
  const identities = (read.ok ? read.text : '')
    .split(/[\r\n]+/)
    .map((line) => line.trim().toUpperCase())
    .filter((line) => line.startsWith('AGE-SECRET-KEY-'));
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
  const text = `# The recovery key of backups of mobius. Keep it secret.\n${note}${identity}\n`;
  await disk.writeFileAtomic(path, Buffer.from(text)).catch((cause: unknown) => {
    const reason = fileErrorText('open', path, cause);
    throw new CommandError(`The recovery key cannot be written: ${reason}.`, { cause });
  });
}
