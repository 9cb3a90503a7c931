/**
 * Loads a backup into memory as a draft. A restore edits the draft with ordinary commands of the
 * state machine before any server runs, and then writes it as the first snapshot of a new raft
 * group.
 */

import { SECOND_MS } from '../../base/time.ts';
import { createSnapshotSpool } from '../../rpc/snapshot-spool.ts';
import { type ArchiveMeta, checkRestorable } from '../../state/fsm/archive/meta.ts';
import { readArchive } from '../../state/fsm/archive/read.ts';
import { Fsm } from '../../state/fsm/fsm.ts';
import { createRaftApply, type RaftApply } from '../../state/fsm/raft-apply.ts';
import type { Store } from '../../state/store/store.ts';
import { silentLog } from '../../world/log/log.ts';
import type { Clock, Random, World } from '../../world/world.ts';
import { fitCheck } from '../quota/fit.ts';

/**
 * An upper bound of how many writes a second the lost servers may have made after the backup. The
 * restored Raft index begins above what they can have reached, so that no index is used twice:
 * locks and check-and-set rely on that.
 */
const WRITES_PER_SECOND_MAX = 50_000;
const SECONDS_MIN = 60;
const SECONDS_MAX = 10 * 365 * 86_400;

export interface Draft {
  readonly meta: ArchiveMeta;
  /** When the backup was made; `undefined` if it does not say. */
  readonly madeAtMs: number | undefined;
  readonly term: number;
  readonly store: Store;
  readonly raftApply: RaftApply;
  readonly clock: Clock;
  readonly random: Random;
  freeze(): { readonly index: number; readonly chunks: Iterable<Uint8Array> };
}

/**
 * Loads a snapshot archive into a store in memory that the restore can edit. The temporary
 * `directory` holds the data until the archive is verified. Rejects if the archive is damaged,
 * or its data do not fit into the memory.
 */
export async function openDraft(
  { disk, clock, random, memory }: Pick<World, 'disk' | 'clock' | 'random' | 'memory'>,
  archive: AsyncIterable<Uint8Array>,
  directory: string,
): Promise<Draft> {
  const requireFit = memory && fitCheck(await memory(), clock, 'a backup');
  await disk.remove(directory);
  const state = await createSnapshotSpool({ disk, directory }).create();
  const fsm = new Fsm({ log: silentLog, requireFit });
  try {
    const meta = await readArchive(archive, (piece) => state.append(piece));
    checkRestorable(meta, state.size);
    await fsm.restore(state.chunks(), meta.Index);
    const madeAtMs = Number(/^\d+-\d+-(\d{1,15})$/.exec(meta.ID)?.[1]) || undefined;
    const passed = Math.ceil((clock.now() - (madeAtMs ?? 0)) / SECOND_MS);
    const seconds = Math.min(SECONDS_MAX, SECONDS_MIN + Math.max(0, passed));
    const term = meta.Term + seconds;
    let index = meta.Index + seconds * WRITES_PER_SECOND_MAX;
    fsm.apply([], index);
    const apply = async (data: Uint8Array): Promise<unknown> => {
      index += 1;
      return fsm.apply([{ index, term, data, extensions: null }], index).responses[0];
    };
    const raftApply = createRaftApply({ consensus: { apply }, random, log: silentLog });
    const { store } = fsm;
    return { meta, madeAtMs, term, store, raftApply, clock, random, freeze: () => fsm.freeze() };
  } finally {
    await state.discard();
    await disk.remove(directory);
  }
}
