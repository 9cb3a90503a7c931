/** Writes the raft directory of a new group of one server, which begins with a given state. */

import { silentLog } from '../../src/world/log/log.ts';
import type { World } from '../../src/world/world.ts';
import { SnapshotStore } from './snapshot-store.ts';
import { StableStore } from './stable-store.ts';

export interface Seed {
  readonly self: { readonly id: string; readonly address: string };
  readonly term: number;
  readonly index: number;
  readonly chunks: Iterable<Uint8Array>;
}

/** `directory` must not exist. */
export async function seedRaft(
  { disk, clock }: Pick<World, 'disk' | 'clock'>,
  directory: string,
  { self, term, index, chunks }: Seed,
): Promise<void> {
  const options = { disk, clock, log: silentLog, directory: `${directory}/snapshots` };
  const snapshots = await SnapshotStore.open(options);
  const configuration = { servers: [{ ...self, suffrage: 'voter' as const }] };
  const state = (async function* () {
    yield* chunks;
  })();
  await snapshots.write({ index, term }, { index: 1, configuration }, state);
  await new StableStore(disk, `${directory}/vote`).save({ term, votedFor: '' });
}
