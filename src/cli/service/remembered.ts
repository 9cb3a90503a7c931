/**
 * What `service install` remembers about the node of this host. The file has no secrets, and every
 * user may read it: commands find the node's data directory there.
 */

import type { Disk } from '../../world/world.ts';

export const REMEMBERED_FILE = '/etc/mobius/service.json';

export interface Remembered {
  /** False after `service uninstall`. */
  readonly isInstalled: boolean;
  readonly isFederated: boolean;
  /** An absolute path. */
  readonly dataDir: string;
  /** The flags of `start` that the node does not store itself, each as `-name=value`. */
  readonly flags: readonly string[];
  readonly writable: readonly string[];
}

/** `undefined` if the service was never installed. It uses no schema, since every command loads it. */
export async function readRemembered(disk: Disk): Promise<Remembered | undefined> {
  if (!(await disk.exists(REMEMBERED_FILE))) return undefined;
  const text = new TextDecoder().decode(await disk.readFile(REMEMBERED_FILE));
  const { isInstalled, isFederated, dataDir, flags, writable } = parsed(text);
  const isTexts = (list: unknown, begin: string): list is readonly string[] =>
    Array.isArray(list) && list.every((one) => typeof one === 'string' && one.startsWith(begin));
  if (typeof isInstalled === 'boolean' && typeof isFederated === 'boolean') {
    const hasDirectory = typeof dataDir === 'string' && dataDir.startsWith('/');
    if (hasDirectory && isTexts(flags, '-') && isTexts(writable, '/')) {
      return { isInstalled, isFederated, dataDir, flags, writable };
    }
  }
  throw new Error(
    `${REMEMBERED_FILE} is damaged. Remove it, and run "mobius service install" with the flags that "systemctl cat mobius" shows.`,
  );
}

function parsed(text: string): Readonly<Record<string, unknown>> {
  try {
    return JSON.parse(text) ?? {};
  } catch {
    // The caller names the file and the remedy.
    return {};
  }
}

export function writeRemembered(disk: Disk, remembered: Remembered): Promise<void> {
  const text = `${JSON.stringify(remembered, null, 2)}\n`;
  return disk.writeFileAtomic(REMEMBERED_FILE, Buffer.from(text), 0o644);
}
