/**
 * Carries out `snapshot restore` on the leader, and computes its plan. A restore brings back data,
 * but keeps the current members, expulsions, shares of keys, rules of the history, and charter (the
 * record of the primary's moves and of removed datacenters). On an old image, those first catch up
 * with the snapshot (`lineage/catch-up.ts`).
 */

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
import { systemMetadata, systemMetadataEntries } from '../../state/store/read/small-tables.ts';
import type { StoreReader, StoreView } from '../../state/store/view.ts';
import { inTurns } from '../../world/turns.ts';
import type { Clock } from '../../world/world.ts';
import { storedAuthority } from '../joining/records.ts';
import { keepingCharter, type PrimaryRestoreDeps, restorePrimary } from '../primary/restore.ts';
import { restoredSharesRow } from '../shares/restoring.ts';
import { identityRefusal } from '../sites/identity.ts';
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
  const requireIdentity = (snapshot: StoreReader): void => {
    const refusal = identityRefusal(datacenter, store.view(), snapshot);
    if (refusal !== undefined) throw new RpcError(refusal);
  };
  return {
    // The present members are written into the snapshot before raft gets it, so a crash cannot
    // leave the snapshot's old members in effect.
    restoring: (shared, replace, caller) =>
      deps.withOwnersSuspended(async () => {
        await deps.barrier();
        requireIdentity(shared);
        const tables = () => kept(catchUp(shared, caller), shared, caller);
        const regained = listRegainedEpochs(store.view(), shared);
        // The primary takes its identity from the snapshot, and writes its lineage again afterwards.
        const lineage = role.isPrimary
          ? null
          : systemMetadata(store.view(), ROWS.lineage.name).result;
        const makeEdit = (): StateEdit | undefined => {
          const present = catchUp(shared, caller);
          const shares = restoredSharesRow(store.view(), shared);
          const staying = rowsThatStay(present).concat(shares ?? [], lineage ?? []);
          return editOf(kept(present, shared, caller), staying);
        };
        const replaceAll = () => keepingCharter(deps, () => replace(makeEdit()));
        if (role.isPrimary) return restorePrimary(deps, shared, replaceAll, tables, regained);
        await replaceAll();
        await deps.lineage.choose(regained);
      }),
    planning: async (snapshot, caller) => {
      await deps.barrier();
      requireIdentity(snapshot);
      const caughtUp = catchUp(snapshot, caller);
      const steps = restorePlan({
        datacenter,
        present: store.view(),
        snapshot,
        caughtUp,
        kept: kept(caughtUp, snapshot, caller),
        scope: role.isPrimary && hasJoined(snapshot, datacenter) ? 'copies' : 'all',
        primary: role.primaryDatacenter,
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

function editOf(
  tables: RestoredTables | undefined,
  staying: readonly SystemMetadataEntry[],
): StateEdit | undefined {
  const replaced = new Set(staying.map(({ Key }) => Key));
  const merged = (rows: readonly SystemMetadataEntry[]) => [
    ...rows.filter(({ Key }) => !replaced.has(Key)),
    ...staying,
  ];
  if (tables === undefined) return staying.length === 0 ? undefined : { metadata: merged };
  return {
    metadata: () => merged(tables.metadata),
    policies: () => tables.policies,
    tokens: () => tables.tokens,
    federationStates: () => tables.federationStates,
  };
}
