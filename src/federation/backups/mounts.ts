/**
 * Reads Linux's mount tables, to tell a mounted network share from the empty local directory that
 * is left when the share is not mounted.
 */

import { posix } from 'node:path';
import { isDiskSilence } from '../../world/guarded-disk.ts';
import type { Disk } from '../../world/world.ts';

export interface Mounting {
  /** The mount point of the file system that has the path now; empty if that is not known. */
  readonly present: string;
  /** A mount point above the path that `/etc/fstab` lists, and on which nothing is mounted. */
  readonly missing: string | undefined;
}

/**
 * Finds out on which mount a path lies, and whether a planned mount is missing. The path need not
 * exist.
 */
export async function mountingOf(disk: Disk, path: string): Promise<Mounting> {
  const mounted = await mountPointsIn(disk, '/proc/self/mounts');
  if (mounted.length === 0) return { present: '', missing: undefined };
  const real = await realPathOf(disk, path);
  const above = (points: readonly string[]) => points.filter((point) => isWithin(real, point));
  const present = above(mounted).reduce((a, b) => (b.length > a.length ? b : a), '/');
  // Only entries of fstab above the given or the real path are resolved, because resolving another
  // one could block on an unrelated network share that hangs.
  const planned = (await mountPointsIn(disk, '/etc/fstab')).filter(
    (point) => isWithin(real, point) || isWithin(path, point),
  );
  const resolved = await Promise.all(planned.map((point) => realPathOf(disk, point)));
  return { present, missing: above(resolved).find((point) => point.length > present.length) };
}

export function isWithin(path: string, directory: string): boolean {
  return directory === '/' || path === directory || path.startsWith(`${directory}/`);
}

/**
 * Reads the mount points from `/proc/self/mounts` or `/etc/fstab`. Both have them in the second
 * field, with octal escapes for blanks.
 */
async function mountPointsIn(disk: Disk, table: string): Promise<readonly string[]> {
  // Other systems have no such table, and a container may hide it.
  const text = Buffer.from((await disk.readFile(table).catch(unlessHung)) ?? []).toString();
  const character = (_: string, octal: string) => String.fromCharCode(Number.parseInt(octal, 8));
  return text
    .split('\n')
    .flatMap((line) => /^\s*[^#\s]\S*\s+(\/\S*)/.exec(line)?.[1] ?? [])
    .map((point) => point.replace(/\\([0-7]{3})/g, character).replace(/(^\/|[^/])\/+$/, '$1'));
}

/** A call that was given up says nothing about the path. */
function unlessHung(error: unknown): undefined {
  if (isDiskSilence(error)) throw error;
  return undefined;
}

async function realPathOf(disk: Disk, path: string): Promise<string> {
  const found = await disk.inspect(path).catch(unlessHung);
  const parent = posix.dirname(path);
  if (found !== undefined || parent === path) return found?.realPath ?? path;
  return posix.join(await realPathOf(disk, parent), posix.basename(path));
}
