/** What the snapshot commands share: the file on the command line, and sizes for people. */

import { fileErrorText } from '../base/errors/file.ts';
import type { Flags } from '../config/flag-syntax.ts';
import { filePieces } from '../world/file-pieces.ts';
import type { Disk, DiskFile } from '../world/world.ts';
import { CommandError, UsageError } from './command.ts';

export function fileArgument(flags: Flags): string {
  const [file, ...more] = flags.rest;
  if (file === undefined) throw new UsageError('Missing FILE argument');
  if (more.length > 0) {
    throw new CommandError(`Too many arguments (expected 1, got ${more.length + 1})`);
  }
  return file;
}

/** Opens a snapshot file for `work` and closes it afterwards. */
export async function reading<T>(
  disk: Disk,
  path: string,
  work: (pieces: AsyncIterable<Uint8Array>) => Promise<T>,
): Promise<T> {
  let file: DiskFile;
  try {
    file = await disk.open(path, 'read');
  } catch (error) {
    const text = `Error opening snapshot file: ${fileErrorText('open', path, error)}`;
    throw new CommandError(text, { cause: error });
  }
  try {
    return await work(filePieces(file));
  } finally {
    await file.close();
  }
}

/** Formats a size as Consul does: `705B`, `8.3KB`. */
export function byteSize(bytes: number): string {
  const units = ['B', 'KB', 'MB', 'GB', 'TB'];
  let value = bytes;
  let unit = 0;
  while (value >= 1024 && unit < units.length - 1) {
    value /= 1024;
    unit += 1;
  }
  return `${value.toFixed(1).replace(/\.0$/, '')}${units[unit]}`;
}
