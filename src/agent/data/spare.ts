/**
 * Spare copies of the small files of the data directory, from which a start repairs them.
 *
 * A spare begins with a line that has its checksum, so a spare that is used is as it was written.
 * It may be out of date, because operators change the file alone. So a file
 * that differs from its spare is not damaged for that reason: each kind of file has its own test.
 */

import { dirname } from 'node:path';
import { codeOf } from '../../world/errors.ts';
import type { Log } from '../../world/log/log.ts';
import type { Disk } from '../../world/world.ts';
import { checksumOf, hasChecksum } from './checked-json.ts';

export type RepairLog = Pick<Log, 'info' | 'warn'>;

export interface SparedFile {
  readonly path: string;
  readonly sparePath: string;
  readonly mode?: number;
  /** Whether a text that differs from the spare can have been written on purpose. */
  isSound(text: string, spare: string | undefined): boolean;
}

/**
 * The result of checking a file. It is `absent` or `damaged` only if there is no usable spare copy.
 */
export type FileState =
  { readonly kind: 'usable'; readonly text: string } | { readonly kind: 'absent' | 'damaged' };

/**
 * Reads a file; `undefined` if it does not exist. A file that the disk cannot read counts as empty.
 */
export async function textIn(disk: Disk, path: string): Promise<string | undefined> {
  try {
    return Buffer.from(await disk.readFile(path)).toString('utf8');
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return undefined;
    if (codeOf(error) === 'EIO') return '';
    throw error;
  }
}

export function spareBytes(text: string): Buffer {
  return Buffer.from(`${checksumOf(text)}\n${text}`);
}

/** Reads a spare copy; `undefined` if it is missing or damaged. */
export async function readSpare(disk: Disk, path: string): Promise<string | undefined> {
  const [, sum, text = ''] = /^(\w{8})\n(.*)$/s.exec((await textIn(disk, path)) ?? '') ?? [];
  return sum === checksumOf(text) ? text : undefined;
}

export async function writeSpare(disk: Disk, path: string, text: string): Promise<void> {
  await disk.makeDirectory(dirname(path));
  await disk.writeFileAtomic(path, spareBytes(text));
}

/** Repairs the file from its spare, or the spare from the file, and logs which. */
export async function mendFile(disk: Disk, log: RepairLog, file: SparedFile): Promise<FileState> {
  const { path, sparePath } = file;
  const [text, spare] = [await textIn(disk, path), await readSpare(disk, sparePath)];
  if (text !== undefined && text === spare) return { kind: 'usable', text };
  if (text !== undefined && file.isSound(text, spare)) {
    if (spare === undefined) log.info('a spare copy was missing or damaged', { path: sparePath });
    else log.warn('a file was replaced while the node was off, and is used as it is', { path });
    // A full disk must not keep a node with sound files from starting.
    await writeSpare(disk, sparePath, text).catch((error: unknown) =>
      log.warn('a spare copy cannot be written', { path: sparePath, error }),
    );
    return { kind: 'usable', text };
  }
  if (spare === undefined) return { kind: text === undefined ? 'absent' : 'damaged' };
  await disk.writeFileAtomic(path, Buffer.from(spare), file.mode);
  const fault = text === undefined ? 'missing' : 'damaged';
  log.warn(`a ${fault} file was repaired from its spare copy`, { path });
  return { kind: 'usable', text: spare };
}

/**
 * Tells a damaged ID, token or key from a new one. These are random and have no checksum: a new
 * value agrees with the former one in few characters, and a damaged one in most.
 */
export function isNearMiss(value: string, former: string): boolean {
  if (value === former || value.length !== former.length) return false;
  const equal = [...value].filter((character, at) => character === former[at]).length;
  return equal > value.length * 0.6;
}

/**
 * Damage to the line of the checksum makes a JSON file look like one that never had such a line. An
 * edit that has deleted the line begins differently, even if the file is as long as before.
 */
export function hasLostChecksum(text: string, spare = ''): boolean {
  if (hasChecksum(text) || !hasChecksum(spare) || text.length !== spare.length) return false;
  const end = spare.indexOf('\n', '{\n'.length);
  return isNearMiss(text.slice(0, end), spare.slice(0, end));
}

const UUID = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;

export function isSoundUuid(text: string, spare = ''): boolean {
  return UUID.test(text.trim()) && !isNearMiss(text.trim(), spare.trim());
}
