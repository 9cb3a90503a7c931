/** Decides whether `start` restores a backup first. Only then does it load the code for that. */

import { restoreMarks } from '../../server/restoring/marks.ts';
import type { Disk } from '../../world/world.ts';
import type { StartSurroundings } from '../agent-process.ts';
import { CommandError } from '../command.ts';
import type { StartOrder } from './prepare.ts';
import { restoreCode } from './restore.lazy.ts';

/** Without `-restore`, it only refuses a directory whose restore was interrupted. */
export function restoreIfAsked(surroundings: StartSurroundings, order: StartOrder) {
  const source = order.flags.string('restore');
  if (source !== undefined) return restoreCode().restoreFrom(source, surroundings, order);
  return refuseWithoutSource(surroundings.world.disk, order).then(() => undefined);
}

async function refuseWithoutSource(disk: Disk, { flags, folder }: StartOrder): Promise<void> {
  const stray = ['recovery-key', 'force', 'signer', 'unsigned', 'removed-sites'].find((name) =>
    flags.has(name),
  );
  if (stray !== undefined) throw new CommandError(`-${stray} requires -restore.`);
  // The agent reports a directory that cannot be used.
  if (!(await disk.exists(restoreMarks(folder).begun).catch(() => false))) return;
  throw new CommandError(`The restore into ${folder} was interrupted: repeat it with -restore.`);
}
