/** Starts the charts of one sidecar's pools of shared connections, and gives each pool a view of its chart. */

import { type AnyActorRef, createActor, type SnapshotFrom } from 'xstate';
import { connectionPoolMachine } from '../../machines/mesh/connection-pool.ts';
import type { SharingDeps } from '../../src/mesh/proxy/shared/life.ts';
import type { PoolView } from '../../src/mesh/proxy/shared/pauses.ts';
import { mayOutliveParent } from '../ended-parent.ts';
import { tell } from '../tell.ts';

type Snapshot = SnapshotFrom<typeof connectionPoolMachine>;

/** `parent` returns the sidecar's actor, which is started before its first call. */
export function createPausesStarter(
  parent: () => AnyActorRef | undefined,
): SharingDeps['startPauses'] {
  let count = 0;
  return (name) => {
    const owner = parent();
    const id = `connection-pool ${++count} ${name}`;
    const actor = createActor(connectionPoolMachine, { id, ...(owner && { parent: owner }) });
    mayOutliveParent(actor);
    actor.start();
    // Each call asks several times, and the snapshot seldom changes.
    let known: { readonly snapshot: Snapshot; readonly view: PoolView } | undefined;
    return {
      get view() {
        const snapshot = actor.getSnapshot();
        if (known?.snapshot !== snapshot) known = { snapshot, view: viewOf(snapshot) };
        return known.view;
      },
      tell: (event) => tell(actor, event),
    };
  };
}

/** A call that is still under way when its pool is closed dials for itself. */
function viewOf(snapshot: Snapshot): PoolView {
  const { refusals, count } = snapshot.context;
  const isOffering = snapshot.matches({ open: { sharing: 'offering' } });
  return {
    shares: isOffering || snapshot.matches({ open: { sharing: 'retrying' } }),
    searches: snapshot.matches({ open: { search: 'searching' } }),
    replaces: snapshot.matches({ open: { renewal: 'replacing' } }),
    wasDeclined: refusals > 0,
    isWorthKeeping: refusals > 0 && !isOffering,
    count,
  };
}
