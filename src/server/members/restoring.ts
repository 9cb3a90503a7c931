/**
 * Carries out `snapshot restore` on the leader, and computes its plan. A restore brings back data,
 * but keeps the current members, expulsions, shares of keys, rules of the history, and charter (the
 * record of the primary's moves and of removed datacenters).
 */

import type { Role } from '../../federation/charter/role.ts';
import { type RestoredTables, restoredTables } from '../../federation/members/restoring.ts';
import type { SystemMetadataEntry } from '../../model/cluster/system-metadata.ts';
import { RpcError } from '../../rpc/method.ts';
import type { LocalSnapshots } from '../../rpc/snapshots.ts';
import { hasJoined } from '../../state/fsm/primary-join.ts';
import type { StateEdit } from '../../state/fsm/rewrite.ts';
import { fateOf, ROWS } from '../../state/rows/table.ts';
import { systemMetadata, systemMetadataEntries } from '../../state/store/read/small-tables.ts';
import type { StoreReader } from '../../state/store/view.ts';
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
  const kept = (snapshot: StoreReader, caller: string): RestoredTables | undefined => {
    const present = store.view();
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
        const tables = () => kept(shared, caller);
        // The primary takes its identity from the snapshot, and writes its lineage again afterwards.
        const lineage = role.isPrimary
          ? null
          : systemMetadata(store.view(), ROWS.lineage.name).result;
        const staying = () => rowsThatStay(store.view(), shared).concat(lineage ?? []);
        const replaceAll = () => keepingCharter(deps, () => replace(editOf(tables(), staying())));
        if (role.isPrimary) return restorePrimary(deps, shared, replaceAll, tables);
        await replaceAll();
        await deps.lineage.choose();
      }),
    planning: async (snapshot, caller) => {
      await deps.barrier();
      requireIdentity(snapshot);
      const steps = restorePlan({
        datacenter,
        present: store.view(),
        snapshot,
        kept: kept(snapshot, caller),
        scope: role.isPrimary && hasJoined(snapshot, datacenter) ? 'copies' : 'all',
        primary: role.primaryDatacenter,
      });
      return inTurns(steps, deps.clock);
    },
  };
}

/** The rows that replace those of the snapshot, also in a datacenter that was set up by hand. */
function rowsThatStay(present: StoreReader, snapshot: StoreReader): readonly SystemMetadataEntry[] {
  const shares = restoredSharesRow(present, snapshot);
  const lasting = systemMetadataEntries(present).result.filter(
    ({ Key }) => fateOf(Key).onSnapshotRestore === 'present-or-any',
  );
  return [...(shares ? [shares] : []), ...lasting];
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
