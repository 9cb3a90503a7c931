/**
 * Keeps files private on Windows, such as keys, tokens and snapshots. Node turns a mode only into the
 * attribute "read-only" there, so a new file would have the access rights of its directory. Each private
 * file is therefore created empty, given an access list of its own, and only then written.
 */

import { execFile } from 'node:child_process';
import { userInfo } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { textOf } from '../../base/errors/text.ts';
import type { Disk, DiskFile } from '../world.ts';

/** The bits of a mode that let others read. */
const OF_OTHERS = 0o044;
/** The well-known SIDs of the system and of the administrators, who may read a user's profile too. */
const TRUSTED = ['*S-1-5-18', '*S-1-5-32-544'];
const ICACLS_MS = 30_000;

/** Lets only this user, the system and the administrators use a file. */
export async function restrictToUser(path: string): Promise<void> {
  // By its whole path, since Windows would also search the working directory.
  const program = join(process.env['SystemRoot'] ?? 'C:\\Windows', 'System32', 'icacls.exe');
  const grants = [userInfo().username, ...TRUSTED].map((who) => `${who}:F`);
  const args = [resolve(path), '/inheritance:r', '/grant:r', ...grants];
  await promisify(execFile)(program, args, { timeout: ICACLS_MS, windowsHide: true });
}

/** The same disk, which writes no secret into a file that `restrict` has failed to protect. */
export function withPrivateFiles(disk: Disk, restrict: (path: string) => Promise<void>): Disk {
  const openPrivate = async (path: string, mode: 'create' | 'exclusive'): Promise<DiskFile> => {
    const existed = mode === 'create' && (await disk.exists(path));
    const file = await disk.open(path, mode);
    try {
      await restrict(path);
      return file;
    } catch (cause) {
      await file.close();
      if (!existed) await disk.remove(path);
      const text = `${path} cannot be made private: ${textOf(cause)}. Use a directory on an NTFS drive that you own`;
      throw new Error(text, { cause });
    }
  };
  return {
    ...disk,
    open: (path, mode) =>
      mode === 'create' || mode === 'exclusive' ? openPrivate(path, mode) : disk.open(path, mode),
    async writeFileAtomic(path, content, mode) {
      if (((mode ?? 0) & OF_OTHERS) !== 0) return disk.writeFileAtomic(path, content, mode);
      // A file keeps its access list when it is renamed.
      const unfinished = `${path}.unfinished`;
      await disk.remove(unfinished);
      try {
        await fill(await openPrivate(unfinished, 'exclusive'), content);
        await disk.rename(unfinished, path);
      } finally {
        await disk.remove(unfinished);
      }
    },
  };
}

async function fill(file: DiskFile, content: Uint8Array): Promise<void> {
  try {
    await file.write(0, [content]);
    await file.sync();
  } finally {
    await file.close();
  }
}
