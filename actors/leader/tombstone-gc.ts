/** Binds the removal of tombstones to the store and the raft log. */

import { tombstoneGcMachine } from '../../machines/leader/tombstone-gc.ts';
import { TombstoneRequest } from '../../src/model/kv/kv.ts';
import { COMMAND_TYPES } from '../../src/state/fsm/command-types.ts';
import type { RaftApply } from '../../src/state/fsm/raft-apply.ts';
import { newestTombstone } from '../../src/state/store/index.ts';
import type { Store } from '../../src/state/store/store.ts';
import type { Log } from '../../src/world/log/log.ts';
import { tell } from '../tell.ts';

export interface TombstoneGcDeps {
  readonly log: Log;
  readonly datacenter: string;
  readonly store: Pick<Store, 'view'>;
  readonly raftApply: RaftApply;
}

export function createTombstoneGcActor(deps: TombstoneGcDeps) {
  const { datacenter, log, raftApply, store } = deps;
  return tombstoneGcMachine.provide({
    actions: {
      look: ({ self }) =>
        self.send({ type: 'tombstones.seen', newest: newestTombstone(store.view()) }),
      reap: ({ self }, { index }) => {
        const request = { Datacenter: datacenter, Op: 'reap', ReapIndex: index };
        raftApply(COMMAND_TYPES.Tombstone, TombstoneRequest, TombstoneRequest.of(request)).catch(
          (error: Error) => tell(self, { type: 'reap.failed', error }),
        );
      },
      announceFailure: (_, { error }) =>
        log.error('failed to reap tombstones, will retry while leading', { error }),
    },
  });
}
