/** Binds the leader's schedule of backups to the store, the clock, raft and the log. */

import { createHash } from 'node:crypto';
import { fromCallback, fromPromise } from 'xstate';
import {
  backupsMachine,
  type FinishedBackup,
  type PreparedBackup,
  type Situation,
} from '../../machines/leader/backups.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { findGroupOrder } from '../../src/federation/backups/groups.ts';
import {
  ordersIn,
  resultIn,
  resultOrDamageIn,
  writeResult,
} from '../../src/federation/backups/records.ts';
import { recipientsOf, storeNames } from '../../src/federation/backups/settings.ts';
import { listRevertTimes } from '../../src/federation/lineage/records.ts';
import { UNVERIFIED } from '../../src/model/federation/backup.ts';
import { clearDamagedRows } from '../../src/server/backups/damaged-rows.ts';
import type { MakingDeps } from '../../src/server/backups/making.ts';
import { type HostSidecars, keepSidecars } from '../../src/server/backups/own-sidecars.ts';
import { keepSetup, type SetupDeps } from '../../src/server/backups/setup.ts';
import { rememberShare } from '../../src/server/backups/share.ts';
import { NEEDS_LATER_SERVERS } from '../../src/server/backups/stores.ts';
import { unlessSilent } from '../../src/server/backups/time-limits.ts';
import type { InvitingSetup } from '../../src/server/endpoints/deps.ts';
import { ConsensusError } from '../../src/state/consensus.ts';
import { fateOf } from '../../src/state/rows/table.ts';
import { policies } from '../../src/state/store/read/acl.ts';
import { systemMetadataEntries } from '../../src/state/store/read/small-tables.ts';
import type { StoreReader } from '../../src/state/store/view.ts';
import type { Log } from '../../src/world/log/log.ts';
import { child } from '../assembly/child.ts';
import { followStore } from '../federation/store-watch.ts';
import { createBackupActor, createCheckActor, planStores } from './backup.ts';

export interface BackupDutyDeps extends MakingDeps, Pick<SetupDeps, 'lanMembers'> {
  readonly log: Log;
  /** The sidecars that `expose` and `reach` have set up on this server. */
  readonly sidecars: () => HostSidecars | null;
  readonly inviting: InvitingSetup | undefined;
  /** Whether all servers know that an old backup of unchanged data is current. */
  readonly maySkip: () => boolean;
}

export function backupDuty(deps: BackupDutyDeps): ChildSpec {
  const { store, log } = deps;
  const reasons = (): string => {
    const view = store.view();
    return `${ordersIn(view).ordered} ${digestOf(deps, view)}`;
  };
  const logic = backupsMachine.provide({
    actors: {
      look: fromPromise(async () => situationOf(deps)),
      watchOrders: fromCallback(({ sendBack }) =>
        followStore(store, ordersIn, ({ ordered }) =>
          sendBack({ type: 'orders.changed', ordered }),
        ),
      ),
      watchRecords: fromCallback(({ input, sendBack }) =>
        followStore(store, versionOf, (version) => {
          if (version !== input) sendBack({ type: 'records.changed' });
        }),
      ),
      prepare: fromPromise(() => prepare(deps)),
      check: createCheckActor(deps, reasons),
      backup: createBackupActor(deps, undefined, reasons),
      record: fromPromise(({ input }) => record(deps, input)),
    },
    actions: {
      announceFaults: (_, findings) => {
        for (const { store: place, fault: error } of findings.filter(({ fault }) => fault !== ''))
          log.warn('a store has lost its newest backup, and gets a new one', {
            store: place,
            error,
          });
      },
      announceFailure: (_, { error, isRepeated }) => {
        // Raft logs its own failures, and the next leader makes the backup.
        const isKnown = error instanceof ConsensusError || isRepeated;
        log[isKnown ? 'debug' : 'error']('failed to make a backup, will retry', { error });
      },
    },
  });
  return child('backups', logic);
}

function situationOf(deps: BackupDutyDeps): Situation {
  const view = deps.store.view();
  const last = resultOrDamageIn(view);
  return {
    orders: { ordered: ordersIn(view).ordered },
    // A backup is then due, whose preparation reports and clears the damaged record.
    last: last instanceof Error ? null : last,
    digest: digestOf(deps, view),
    version: versionOf(view),
    intervalMs: deps.settings.intervalMs,
    nowMs: deps.world.clock.now(),
  };
}

function versionOf(reader: StoreReader): string {
  return `${systemMetadataEntries(reader).index} ${policies(reader).index} ${findGroupOrder(reader)?.recipients}`;
}

/**
 * A hash of everything whose change needs a new backup soon. A datacenter that is restored from an
 * older one would lack a member, be refused by the other datacenters, or resume a share that was ended.
 * A keeper that has gone back in time has lost the latest copies.
 */
function digestOf({ settings, inviting, sidecars }: BackupDutyDeps, view: StoreReader): string {
  const orders = ordersIn(view);
  const rows = systemMetadataEntries(view).result.filter(({ Key }) => fateOf(Key).triggersBackup);
  const invited = policies(view).result.filter(({ Name }) => Name.startsWith('agent-ca-'));
  const parts = [
    [...rows, ...invited].map(({ ModifyIndex }) => ModifyIndex),
    inviting?.gossipKey(),
    storeNames(settings, orders),
    recipientsOf(settings, orders),
    sidecars(),
    ...orders.keepers.flatMap((keeper) => listRevertTimes(view, keeper)),
  ];
  return createHash('sha256').update(JSON.stringify(parts)).digest('hex').slice(0, 16);
}

async function prepare(deps: BackupDutyDeps): Promise<PreparedBackup> {
  if (!deps.mayRecord()) throw new Error(NEEDS_LATER_SERVERS);
  await clearDamagedRows(deps);
  if (deps.inviting !== undefined) await keepSetup(deps, deps.inviting);
  await keepSidecars(deps, deps.sidecars());
  const view = deps.store.view();
  const [served, digest] = [ordersIn(view).ordered, digestOf(deps, view)];
  return { served, digest, stores: planStores(deps), maySkip: deps.maySkip() };
}

async function record(deps: BackupDutyDeps, { served, digest, stores: results }: FinishedBackup) {
  const { store, world, log } = deps;
  const before = resultIn(store.view());
  // A store that has failed keeps its newest backup, and so the time at which that was current.
  const stores = results.map((one) => {
    const earlier = before?.stores.find(
      ({ Store, Name }) => Store === one.Store && Name === one.Name,
    );
    return { ...one, CurrentMs: one.CurrentMs || (earlier?.CurrentMs ?? 0) };
  });
  for (const { Store: place, Name: name, Error: error, Warning, CurrentMs } of stores) {
    const isRepeated = before?.stores.some((one) => one.Store === place && one.Error === error);
    const saved =
      Warning === UNVERIFIED ? 'backup saved, but not verified' : 'backup saved and verified';
    if (error === '' && CurrentMs > 0)
      log.debug('the backup is still current', { store: place, name });
    else if (error === '') log.info(saved, { store: place, name });
    else log[isRepeated ? 'debug' : 'warn']('a backup has failed', { store: place, error });
  }
  const failures = stores.some((one) => one.Error !== '') ? (before?.failures ?? 0) + 1 : 0;
  const atMs = Math.floor(world.clock.now());
  // A share that begins to hang now must not stop the backups to all other stores.
  await unlessSilent(world.clock, () => rememberShare(deps, stores));
  await writeResult(deps.raftApply, { served, digest, atMs, failures, stores });
}
