/** Binds the coordinate batcher to the raft log. */

import { coordinateBatcherMachine } from '../../machines/server/coordinate-batcher.ts';
import { type Coordinate, Coordinates } from '../../src/model/catalog/coordinate.ts';
import { COMMAND_TYPES } from '../../src/state/fsm/command-types.ts';
import type { RaftApply } from '../../src/state/fsm/raft-apply.ts';
import type { Log } from '../../src/world/log/log.ts';
import { tell } from '../tell.ts';

export interface CoordinateBatcherDeps {
  readonly log: Log;
  readonly raftApply: RaftApply;
}

export function createCoordinateBatcherActor({ log, raftApply }: CoordinateBatcherDeps) {
  return coordinateBatcherMachine.provide({
    actions: {
      writeBatches: ({ self }, { batches }) => {
        writeAll(raftApply, batches).then(
          () => tell(self, { type: 'batches.written' }),
          (error) => tell(self, { type: 'batches.failed', error }),
        );
      },
      announceDropped: (_, { dropped }) =>
        log.warn('Discarding coordinate updates', { number_discarded: dropped }),
      announceFailure: (_, { error }) => log.warn('Batch update failed', { error }),
    },
  });
}

async function writeAll(
  raftApply: RaftApply,
  batches: readonly (readonly Coordinate[])[],
): Promise<void> {
  for (const batch of batches) {
    await raftApply(COMMAND_TYPES.CoordinateBatchUpdate, Coordinates, batch);
  }
}
