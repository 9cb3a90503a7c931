/**
 * The number of the stored format, and the file `format` in which a data directory records it.
 * `../README.md` has the history. A directory without that file has a format up to 4.
 */

import type { Log } from '../../world/log/log.ts';
import type { Disk } from '../../world/world.ts';

export const DATA_FORMAT = 5;

function fileIn(directory: string): string {
  return `${directory}/format`;
}

/** `undefined` if the file is missing or damaged. The migrations tell such data by their shape. */
async function readFormat(disk: Disk, directory: string): Promise<number | undefined> {
  // If the directory itself cannot be read, the start says so at its first other file.
  const bytes = await disk.readFile(fileIn(directory)).catch(() => undefined);
  const [, number] = /^mobius data format (\d{1,6})\n$/.exec(`${Buffer.from(bytes ?? [])}`) ?? [];
  return number === undefined ? undefined : Number(number);
}

/** Why this release must not touch the directory; `undefined` if it may. */
export async function findFormatObstacle(
  disk: Disk,
  directory: string,
): Promise<string | undefined> {
  const format = (await readFormat(disk, directory)) ?? DATA_FORMAT;
  if (format <= DATA_FORMAT) return undefined;
  return `${directory} has data of format ${format}, and this release reads formats up to ${DATA_FORMAT}. Install the release that has last run there. To go back, move the directory away, and restore a snapshot from before the upgrade.`;
}

/** Records the format before the agent writes in it. A full disk does not stop a start. */
export async function recordFormat(
  disk: Disk,
  directory: string,
  log: Pick<Log, 'warn'>,
): Promise<void> {
  const format = await readFormat(disk, directory);
  if (format === DATA_FORMAT) return;
  // If even this fails, so does the write, which reports it.
  if (format === undefined && (await disk.exists(fileIn(directory)).catch(() => false)))
    log.warn('a damaged file is written again', { file: fileIn(directory) });
  await disk
    .writeFileAtomic(fileIn(directory), Buffer.from(`mobius data format ${DATA_FORMAT}\n`))
    .catch((error: unknown) =>
      log.warn('cannot record the format of the data directory', { error }),
    );
}
