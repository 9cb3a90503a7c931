/**
 * Carries out `snapshot restore` on the leader, and computes its plan. A restore brings back data,
 * but keeps the current members, expulsions, withdrawals, shares of keys, rules of the history, and charter (the
 * record of the primary's moves and of removed datacenters). On an old image, those first catch up
 * with the snapshot (`lineage/catch-up.ts`).
 */

import { changeIn } from '../../federation/charter/change.ts';
import type { Role } from '../../federation/charter/role.ts';
import { listRegainedEpochs } from '../../federation/lineage/branch.ts';
import { catchUpPresent } from '../../federation/lineage/catch-up.ts';
import { type RestoredTables, restoredTables } from '../../federation/members/restoring.ts';
import type { SystemMetadataEntry } from '../../model/cluster/system-metadata.ts';
import { RpcError } from '../../rpc/method.ts';
import type { LocalSnapshots } from '../../rpc/snapshots.ts';
import { hasJoined } from '../../state/fsm/primary-join.ts';
import type { StateEdit } from '../../state/fsm/rewrite.ts';
import { fateOf, ROWS } from '../../state/rows/table.ts';
import { systemMetadataEntries } from '../../state/store/read/small-tables.ts';
import type { StoreReader, StoreView } from '../../state/store/view.ts';
import { inTurns } from '../../world/turns.ts';
import type { Clock } from '../../world/world.ts';
import { storedAuthority } from '../joining/records.ts';
import {
  listLaterCharter,
  type PrimaryRestoreDeps,
  restoreFromSecondary,
} from '../primary/restore.ts';
import { restoredSharesRow } from '../shares/restoring.ts';
import { identityRefusal } from '../sites/identity.ts';
import { LaterWithdrawals } from '../withdrawals/grants/restoring.ts';
import { restorePlan } from './restore-plan.ts';

export interface RestoreDeps extends PrimaryRestoreDeps {
  readonly role: Role;
  readonly clock: Clock;
  /**
   * Runs `restore` while joins, expulsions, moves of the primary and removals are held back.
   */
  readonly withOwnersSuspended: (restore: () => Promise<void>) => Promise<void>;
}

export function restoreHooks(deps: RestoreDeps): Pick<LocalSnapshots, 'restoring' | 'planning'> {
  const { store, role, datacenter } = deps;
  const catchUp = (snapshot: StoreView, caller: string): StoreReader =>
    catchUpPresent({ datacenter, present: store.view(), snapshot, caller });
  const kept = (present: StoreReader, snapshot: StoreReader, caller: string) => {
    if (storedAuthority(present, 'agent-ca') === undefined) return undefined;
    return restoredTables({ datacenter, present, snapshot, caller });
  };
  const findLater = (snapshot: StoreView, revive: readonly string[]) => {
    const present = store.view();
    const isAhead = listRegainedEpochs(present, snapshot).length > 0;
    const nowMs = deps.clock.now();
    return new LaterWithdrawals({ datacenter, present, snapshot, isAhead, revive, nowMs });
  };
  const takesCopies = (snapshot: StoreReader): boolean =>
    role.isPrimary && hasJoined(snapshot, datacenter);
  const requireIdentity = (snapshot: StoreReader): void => {
    const refusal = identityRefusal(datacenter, store.view(), snapshot);
    if (refusal !== undefined) throw new RpcError(refusal);
  };
  return {
    // All that stays is written into the snapshot before raft gets it. So no server ever sees the
    // snapshot's old members, charter or lineage, and a crash cannot leave them in effect.
    restoring: async (shared, replace, caller, revive = []) => {
      let withdrawn: readonly string[] = [];
      await deps.withOwnersSuspended(async () => {
        await deps.barrier();
        requireIdentity(shared);
        // A wrong name in `revive` must be refused before the lineage notes a restore.
        findLater(shared, revive);
        const regained = listRegainedEpochs(store.view(), shared);
        await deps.lineage.restoring(async (lineageRows) => {
          const present = catchUp(shared, caller);
          const tables = kept(present, shared, caller);
          const later = findLater(shared, revive);
          withdrawn = later.describe();
          if (takesCopies(shared)) return restoreFromSecondary(deps, shared, tables, later);
          const staying = rowsThatStay(present).concat(
            restoredSharesRow(store.view(), shared) ?? [],
            listLaterCharter(datacenter, store.view(), shared),
            lineageRows(shared),
          );
          await replace(later.addTo(editOf(shared, tables, staying)));
          return 0;
        }, regained);
      });
      return withdrawn;
    },
    planning: async (snapshot, caller, revive = []) => {
      await deps.barrier();
      requireIdentity(snapshot);
      const caughtUp = catchUp(snapshot, caller);
      const steps = restorePlan({
        datacenter,
        present: store.view(),
        snapshot,
        caughtUp,
        kept: kept(caughtUp, snapshot, caller),
        scope: takesCopies(snapshot) ? 'copies' : 'all',
        primary: role.primaryDatacenter,
        later: findLater(snapshot, revive),
      });
      return inTurns(steps, deps.clock);
    },
  };
}

/** The rows that replace those of the snapshot, also in a datacenter that was set up by hand. */
function rowsThatStay(present: StoreReader): readonly SystemMetadataEntry[] {
  return systemMetadataEntries(present).result.filter(
    ({ Key }) => fateOf(Key).onSnapshotRestore === 'present-or-any',
  );
}

/** The edit also drops a move or a removal that the snapshot shows as running, so that it is not resumed. */
function editOf(
  snapshot: StoreReader,
  tables: RestoredTables | undefined,
  staying: readonly SystemMetadataEntry[],
): StateEdit | undefined {
  const replaced = new Set([ROWS.change.name, ...staying.map(({ Key }) => Key)]);
  const merged = (rows: readonly SystemMetadataEntry[]) => [
    ...rows.filter(({ Key }) => !replaced.has(Key)),
    ...staying,
  ];
  if (tables === undefined) {
    const isUnchanged = staying.length === 0 && changeIn(snapshot) === null;
    return isUnchanged ? undefined : { metadata: merged };
  }
  return {
    metadata: () => merged(tables.metadata),
    policies: () => tables.policies,
    tokens: () => tables.tokens,
    federationStates: () => tables.federationStates,
  };
}
