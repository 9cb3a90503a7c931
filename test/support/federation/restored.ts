/** Restores a backup into `/data` of a simulated host, by the chart that `start -restore` runs. */

import { type RestoreRequest, runRestore } from '../../../actors/server/restore.ts';
import type { RestoreOrder } from '../../../src/server/restoring/datacenter.ts';
import type { FoundBackup } from '../../../src/server/restoring/finding/found.ts';
import type { World } from '../../../src/world/world.ts';

interface Restore {
  readonly source: string;
  readonly address: string;
  readonly federation: RestoreOrder;
  readonly agreeTo?: RestoreRequest['agreeTo'];
}

export function plainBackup(chunks: AsyncIterable<Uint8Array>): FoundBackup {
  const unsigned = { isEncrypted: false, label: undefined };
  return { name: 'backup', notes: [], earlier: undefined, copies: [() => chunks], ...unsigned };
}

/** Resolves with the notes for the operator. As with the command, a finished restore is kept. */
export async function restoreInto(world: World, found: FoundBackup, restore: Restore) {
  const { source, address, federation, agreeTo = async () => {} } = restore;
  const report = await runRestore(world, {
    ...{ folder: '/data', source, address, agreeTo },
    find: async () => found,
    orderFor: async () => federation,
  });
  return report?.notes ?? [];
}
