/** Warns of a data directory that is nearly full, or takes no writes. */

import { codeOf } from '../../world/errors.ts';
import { guardedDisk, isDiskSilence } from '../../world/guarded-disk.ts';
import { within } from '../../world/within.ts';
import type { Disk, DiskSpace, World } from '../../world/world.ts';
import type { Warning, Warnings } from './warnings.ts';
import { warning } from './warnings.ts';

/** The source of these warnings. */
export const DISK = 'disk';
const UNWRITABLE = 'disk.unwritable';
/** A server has a second for its report. */
const RETRIAL_MS_MAX = 500;

const MIB = 2 ** 20;
/** A disk is low if it is below both limits: a tenth of a large disk is plenty. */
const FREE_SHARE_MIN = 0.1;
const FREE_BYTES_MIN = 1024 * MIB;
const FREE_FILES_MIN = 1_000;

/** The file of the trial has one block, which is too large to be stored within its inode. */
const TRIAL_BYTES = 4096;
/** With less room, the disk may take no write at any moment. */
const EXHAUSTED = { bytes: 16 * MIB, files: 16 };
/** They are two files, since the block of the one that stays would else make room for the new one. */
const TRIAL_FILES = { 'new file': 'write-test', overwrite: 'overwrite-test' } as const;

/**
 * To overwrite a file shows a disk that hangs, fails or has become read-only. Only a new file also shows a
 * lack of room or of permissions, but it makes a file system write five blocks instead of one or two.
 */
type Trial = keyof typeof TRIAL_FILES;

export interface DataDirectory {
  readonly datacenter: string;
  readonly node: string;
  readonly path: string;
}

/**
 * Warns if the disk is nearly full. A file system that does not know its size or its number of
 * files reports 0 for it.
 */
export function lowDisk(directory: DataDirectory, space: DiskSpace): readonly Warning[] {
  const { totalBytes, freeBytes, files, filesFree } = space;
  const lacksBytes = freeBytes < Math.min(FREE_BYTES_MIN, FREE_SHARE_MIN * totalBytes);
  const lacksFiles = filesFree < Math.min(FREE_FILES_MIN, FREE_SHARE_MIN * files);
  if (!lacksBytes && !lacksFiles) return [];
  return [warning('disk.low', { ...directory, lacks: lacksBytes ? 'bytes' : 'inodes' })];
}

/** The disk with a time limit for each call. One that hangs gets no further calls. */
export function trialDisk(world: Pick<World, 'disk' | 'clock'>): Disk {
  return guardedDisk(world, 'the trial write');
}

export function isExhausted({ freeBytes, files, filesFree }: DiskSpace): boolean {
  return freeBytes < EXHAUSTED.bytes || (files > 0 && filesFree < EXHAUSTED.files);
}

/**
 * Tests with a write whether the disk takes any. Raft would notice only when it has something to
 * write, and forget it after the next small write that succeeds. An idle server syncs nothing else,
 * so only this shows a disk that hangs.
 */
export async function unwritableDisk(
  world: Pick<World, 'disk' | 'clock'>,
  { datacenter, node, path }: DataDirectory,
  trial: Trial = 'new file',
): Promise<readonly Warning[]> {
  const disk = trialDisk(world);
  try {
    const file = await disk.open(`${path}/${TRIAL_FILES[trial]}`, 'create');
    await file.writeDurably(0, [new Uint8Array(TRIAL_BYTES)]).finally(() => file.close());
    if (trial === 'new file') await disk.remove(file.path);
    return [];
  } catch (cause) {
    const error = isDiskSilence(cause)
      ? 'no answer from the disk'
      : (codeOf(cause) ?? 'unknown error');
    return [warning(UNWRITABLE, { datacenter, node, path, error })];
  }
}

/**
 * Returns the function that repeats a failed trial before a report, and takes the warning back if
 * the disk works again. Whoever has made room asks next, and must not get the result of the last
 * periodic trial. All callers share one trial, and do not wait long for a disk that hangs.
 */
export function diskRetrial(
  { disk, clock }: Pick<World, 'disk' | 'clock'>,
  warnings: Pick<Warnings, 'has' | 'set'>,
  directory: () => DataDirectory,
): () => Promise<void> | undefined {
  let running: Promise<void> | undefined;
  const retry = async (place: DataDirectory): Promise<void> => {
    if ((await unwritableDisk({ disk, clock }, place)).length > 0) return;
    warnings.set(DISK, lowDisk(place, await disk.space(place.path)));
  };
  return () => {
    if (!warnings.has(DISK, UNWRITABLE)) return undefined;
    running ??= retry(directory()).finally(() => {
      running = undefined;
    });
    const trial = running;
    // Without a result the warning stays, and says what is known.
    return within(clock, RETRIAL_MS_MAX, () => trial).catch(() => {});
  };
}
