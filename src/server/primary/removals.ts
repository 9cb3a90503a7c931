/** The names that a primary keeps out of its federation. */

import { charterIn, storedCharter, writeCharter } from '../../federation/charter/charter.ts';
import type { WriteCommand } from '../../federation/replication/identity.ts';
import type { StoreSource } from '../../state/store/store.ts';
import { inCharterTurn } from './turn.ts';

export interface RemovalDeps {
  readonly store: StoreSource;
  readonly raftApply: WriteCommand;
}

/**
 * On the leader of the primary: lets a removed datacenter join again. Resolves with whether it was
 * removed. The other datacenters learn of it by gossip.
 */
export function admitDatacenter(deps: RemovalDeps, name: string): Promise<boolean> {
  return inCharterTurn(deps.store, async () => {
    const { Removed } = charterIn(deps.store.view());
    const others = Removed.filter((removed) => removed !== name.toLowerCase());
    if (others.length === Removed.length) return false;
    await writeRemoved(deps, others);
    return true;
  });
}

export function recordRemoval(deps: RemovalDeps, name: string): Promise<void> {
  return inCharterTurn(deps.store, async () => {
    const { Removed } = charterIn(deps.store.view());
    if (!Removed.includes(name)) await writeRemoved(deps, [...Removed, name].sort());
  });
}

function writeRemoved({ store, raftApply }: RemovalDeps, Removed: readonly string[]) {
  const stored = storedCharter(store.view());
  const charter = { ...stored.charter, Revision: stored.charter.Revision + 1, Removed };
  return writeCharter(raftApply, { ...stored, charter });
}
