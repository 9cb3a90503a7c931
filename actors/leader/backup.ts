/** Binds the charts of one backup to their steps in `src/server/backups`, and to the stores. */

import { fromPromise } from 'xstate';
import { backupMachine } from '../../machines/leader/backup.ts';
import { backupStoreMachine, verifiedEntries } from '../../machines/leader/backup-store.ts';
import type { PreparedBackup } from '../../machines/leader/backups.ts';
import { writeLedger } from '../../src/federation/backups/ledger.ts';
import { ordersIn, resultIn } from '../../src/federation/backups/records.ts';
import { LOCAL, storeNames } from '../../src/federation/backups/settings.ts';
import type { BackupStore } from '../../src/federation/backups/store.ts';
import { checkStores } from '../../src/server/backups/checking.ts';
import * as steps from '../../src/server/backups/making.ts';
import type { Finding, PlannedStore } from '../../src/server/backups/plan.ts';
import { prune } from '../../src/server/backups/retention.ts';
import { outgoingDirectory, storeNamed } from '../../src/server/backups/stores.ts';
import { withTimeLimits } from '../../src/server/backups/time-limits.ts';

type Open = (store: string) => BackupStore;

/** The stores that the settings and the orders name now. */
export function planStores({ settings, store: state }: steps.MakingDeps): readonly PlannedStore[] {
  const view = state.view();
  return storeNames(settings, ordersIn(view)).map((store) => ({
    store,
    newest: resultIn(view)?.stores.find(({ Store }) => Store === store)?.Name ?? '',
    hasOwnRetention: store === 's3' && settings.s3.retention === 'bucket',
  }));
}

/** The clients of the stores. Each serves one backup, so the next one reads its credentials again. */
class StoreClients {
  readonly #clients = new Map<string, BackupStore>();
  readonly #open: Open;

  constructor(open: Open) {
    this.#open = open;
  }

  of(store: string): BackupStore {
    const client = this.#clients.get(store) ?? this.#open(store);
    this.#clients.set(store, client);
    return client;
  }

  forget(): void {
    this.#clients.clear();
  }
}

/** Returns the test of whether the backup after the one that begins now is due, and so has to wait. */
function watchNextBackup({ world, settings }: steps.MakingDeps, reasons: () => string) {
  const [beganMs, before] = [world.clock.monotonic(), reasons()];
  return () => reasons() !== before || world.clock.monotonic() - beganMs >= settings.intervalMs;
}

/** The check of the stores that precedes a backup. `reasons` is as for `createBackupActor`. */
export function createCheckActor(deps: steps.MakingDeps, reasons: () => string) {
  return fromPromise<readonly Finding[], PreparedBackup>(({ input, signal }) => {
    const isNextDue = watchNextBackup(deps, reasons);
    return checkStores({ ...deps, signal }, input, (name) =>
      withTimeLimits(storeNamed(deps, name), name, deps.world.clock, isNextDue),
    );
  });
}

/**
 * Tests replace `open`, to put faults between a backup and its stores. `reasons` changes when an
 * order or a change of members calls for another backup.
 */
export function createBackupActor(
  deps: steps.MakingDeps,
  open: Open = (store) => storeNamed(deps, store),
  reasons = (): string => '',
): typeof backupMachine {
  const { clock } = deps.world;
  let isNextDue = (): boolean => false;
  const clients = new StoreClients((name) => withTimeLimits(open(name), name, clock, isNextDue));
  return backupMachine.provide({
    actors: {
      take: fromPromise(async ({ signal }) => {
        clients.forget();
        isNextDue = watchNextBackup(deps, reasons);
        return steps.takeBackup({ ...deps, signal }, clients.of(LOCAL));
      }),
      verify: fromPromise(({ input, signal }) =>
        steps.verifyPlain({ ...deps, signal }, clients.of(LOCAL), input.plain.backup),
      ),
      discard: fromPromise(({ input }) => clients.of(LOCAL).remove(input.plain.backup)),
      writeLedger: fromPromise(({ input }) => writeLedger(deps.raftApply, input)),
      seal: fromPromise(({ input, signal }) => steps.seal({ ...deps, signal }, input)),
      store: createStoreActor(deps, clients),
      removeSealed: fromPromise(async ({ input }) => {
        if (input !== null) await outgoingDirectory(deps).remove(input.backup);
      }),
    },
    actions: { report: ({ self }, progress) => self._parent?.send(progress) },
  });
}

function createStoreActor(deps: steps.MakingDeps, clients: StoreClients) {
  return backupStoreMachine.provide({
    actors: {
      isListed: fromPromise(async ({ input: { store, file } }) =>
        steps.isListed(clients.of(store), file.backup.Name),
      ),
      upload: fromPromise(async ({ input: { store, file }, signal }) =>
        steps.upload({ ...deps, signal }, clients.of(store), file),
      ),
      verify: fromPromise(({ input: { store, file, upload, owner }, signal }) => {
        const copy = { backup: upload ?? file.backup, hash: file.hash, owner };
        return steps.verifyCopy({ ...deps, signal }, clients.of(store), copy);
      }),
      discard: fromPromise(({ input: { store, file, upload } }) =>
        clients.of(store).remove(upload ?? file.backup),
      ),
      prune: fromPromise(({ input, signal }) => {
        const { store: name, owner } = input;
        const place = { name, store: clients.of(name), entries: verifiedEntries(input) };
        return prune(place, owner, signal);
      }),
    },
    actions: { report: ({ self }, report) => self._parent?.send(report) },
  });
}
