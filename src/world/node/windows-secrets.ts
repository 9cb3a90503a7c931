/**
 * Warns on Windows of files that should be private, such as keys, tokens and snapshots. Node turns a mode
 * only into the attribute "read-only" there, so a new file has the access rights of its directory.
 */

import { dirname, resolve } from 'node:path';
import type { Disk } from '../world.ts';

/** The bits of a mode that let others read. */
const OF_OTHERS = 0o044;

/** The same disk, which calls `warn` once for each directory in which it has made such a file. */
export function withSecretWarnings(disk: Disk, warn: (text: string) => void): Disk {
  const named = new Set<string>();
  const made = (path: string): void => {
    const directory = dirname(resolve(path));
    if (named.has(directory)) return;
    named.add(directory);
    warn(
      `Warning: on Windows, mobius cannot keep a file private. Whoever may read ${directory} can read ` +
        'the keys, tokens or data that this command writes there. Use a directory that only you may read.\n',
    );
  };
  return {
    ...disk,
    async open(path, mode) {
      const file = await disk.open(path, mode);
      if (mode === 'create' || mode === 'exclusive') made(path);
      return file;
    },
    async writeFileAtomic(path, content, mode) {
      await disk.writeFileAtomic(path, content, mode);
      if (((mode ?? 0) & OF_OTHERS) === 0) made(path);
    },
  };
}
