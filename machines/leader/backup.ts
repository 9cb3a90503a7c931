/**
 * One backup, from the snapshot to the ledger. The snapshot goes to the data directory and is read
 * back there. Then it is signed and encrypted, and each store gets a chart of its own
 * (`backup-store.ts`). The ledger records every copy before its upload, so that retention knows a
 * file that a crash has left, and again when the stores have ended.
 */

import { assign, enqueueActions, fromPromise, setup } from 'xstate';
import type { Ledger } from '../../src/federation/backups/ledger.ts';
import type { StoreResult } from '../../src/federation/backups/records.ts';
import { bounded } from '../../src/federation/backups/retention-rule.ts';
import { LOCAL } from '../../src/federation/backups/settings.ts';
import { StoreStatus } from '../../src/model/federation/backup.ts';
import {
  entriesFor,
  type HashedFile,
  ledgerWith,
  type PlannedStore,
  type TakenBackup,
  type Verdict,
} from '../../src/server/backups/plan.ts';
import { failureOf, outputOf } from '../invoked.ts';
import { backupStoreMachine, type StoreOutcome, type StoreReport } from './backup-store.ts';

export interface BackupInput {
  readonly stores: readonly PlannedStore[];
  /** The stores that need no backup. */
  readonly skipped: readonly string[];
  /** The hash of the members, secrets and stores. */
  readonly digest: string;
}

/** Sent to the parent whenever the backup begins to wait for something else, or a store ends. */
export interface BackupProgress {
  readonly type: 'backup.advanced';
  readonly waitsFor: string;
  /** Of the stores that have ended. */
  readonly ended: readonly StoreStatus[];
}

interface BackupContext extends BackupInput {
  /** What each store that has not ended is waiting for. */
  readonly busy: Readonly<Record<string, string>>;
  /** Why the snapshot was not taken, verified or encrypted; empty while nothing has failed. */
  readonly failure: string;
  readonly sealed: HashedFile | null;
  readonly taken: TakenBackup | null;
  readonly outcomes: Readonly<Record<string, StoreOutcome>>;
}

type Given = { readonly context: BackupContext };

function takenOf({ context: { taken } }: Given): TakenBackup {
  if (taken === null) throw new Error('no snapshot has been taken');
  return taken;
}

/** A store that was never reached has the failure of the whole backup. */
function statusOf(context: BackupContext, { store, newest }: PlannedStore): StoreResult {
  const { outcomes, failure, taken, sealed, digest } = context;
  const outcome = outcomes[store]?.status ?? { Error: failure };
  const status = StoreStatus.of({ Store: store, Name: newest, ...outcome });
  const file = store === LOCAL ? taken?.plain : sealed;
  if (status.Error !== '' || !taken?.content || !file) return status;
  const held = { content: taken.content, digest, hash: file.hash, bytes: file.backup.Bytes };
  return { ...status, held };
}

/** A store without an outcome has the new backup as an entry that is not verified. */
function ledgerOf(given: Given, when: 'before' | 'after'): Ledger {
  const taken = takenOf(given);
  const names = given.context.stores.map(({ store }) => store);
  const entries = names.flatMap((store) => {
    const { earlier, entry } = entriesFor(store, taken);
    if (when === 'before') return [...earlier, entry];
    return given.context.outcomes[store]?.entries ?? bounded([...earlier, entry], new Set());
  });
  return ledgerWith(taken.ledger, names, entries, given.context.skipped);
}

function progress(context: BackupContext, waitsFor: string): BackupProgress {
  const ended = context.stores.filter(({ store }) => store in context.outcomes);
  return { type: 'backup.advanced', waitsFor, ended: ended.map((one) => statusOf(context, one)) };
}

const s = setup({
  types: {
    context: {} as BackupContext,
    input: {} as BackupInput,
    events: {} as StoreReport,
    output: {} as readonly StoreResult[],
  },
  actors: {
    take: fromPromise<TakenBackup>(() => new Promise(() => {})),
    verify: fromPromise<Verdict, TakenBackup>(() => new Promise(() => {})),
    discard: fromPromise<void, TakenBackup>(async () => {}),
    /** A rejection is raft's. It fails this chart, and the next leader makes the backup. */
    writeLedger: fromPromise<void, Ledger>(async () => {}),
    seal: fromPromise<HashedFile, TakenBackup>(() => new Promise(() => {})),
    store: backupStoreMachine,
    removeSealed: fromPromise<void, HashedFile | null>(async () => {}),
  },
  actions: {
    report: (_, _progress: BackupProgress) => {},
    noteError: assign({ failure: ({ event }) => failureOf(event) }),
    noteVerdict: assign({ failure: ({ event }) => outputOf<Verdict>(event).error }),
    noteTaken: assign({ taken: ({ event }) => outputOf<TakenBackup>(event) }),
    noteSealed: assign({ sealed: ({ event }) => outputOf<HashedFile>(event) }),
    /** If sealing has failed, only the data directory goes on. */
    startStores: enqueueActions(({ context, enqueue }) => {
      const taken = takenOf({ context });
      const busy: Record<string, string> = {};
      for (const { store, hasOwnRetention } of context.stores) {
        const file = store === LOCAL ? taken.plain : context.sealed;
        if (file === null) continue;
        const entries = entriesFor(store, taken);
        const input = { store, file, hasOwnRetention, owner: taken.owner, ...entries };
        enqueue.spawnChild('store', { id: `store ${store}`, input });
        busy[store] = 'its start';
      }
      enqueue.assign({ busy });
    }),
    noteStore: assign(({ context, event }) => {
      const { store } = event;
      if (event.type === 'store.advanced') {
        return { busy: { ...context.busy, [store]: event.waitsFor } };
      }
      const { [store]: _, ...busy } = context.busy;
      return { busy, outcomes: { ...context.outcomes, [store]: event.outcome } };
    }),
  },
  guards: {
    isIntact: ({ event }) => outputOf<Verdict>(event).kind === 'intact',
    isDamaged: ({ event }) => outputOf<Verdict>(event).kind === 'damaged',
    hasOtherStores: ({ context }) => context.stores.some(({ store }) => store !== LOCAL),
    haveAllEnded: ({ context }) => Object.keys(context.busy).length === 0,
  },
});

function waitsFor(text: string) {
  return { type: 'report', params: ({ context }: Given) => progress(context, text) } as const;
}

const reportStores = {
  type: 'report',
  params: ({ context }: Given) => {
    const waits = Object.entries(context.busy).map(
      ([store, what]) => `the store ${store}: ${what}`,
    );
    return progress(context, waits.join('; '));
  },
} as const;

function readBack(ifDamaged: 'verifyingAgain' | 'discarding') {
  return {
    src: 'verify',
    input: takenOf,
    onDone: [
      { guard: 'isIntact', target: 'registering', actions: 'noteVerdict' },
      { guard: 'isDamaged', target: ifDamaged, actions: 'noteVerdict' },
      { target: 'failed', actions: 'noteVerdict' },
    ],
  } as const;
}

export const backupMachine = s.createMachine({
  id: 'backup',
  description: 'Makes one backup: takes a snapshot, verifies it, encrypts it and has it stored.',
  options: { maxIterations: 1000 },
  context: ({ input }) => ({
    ...{ busy: {}, failure: '', ...input },
    ...{ sealed: null, taken: null, outcomes: {} },
  }),
  output: ({ context }) => context.stores.map((store) => statusOf(context, store)),
  initial: 'taking',
  states: {
    taking: {
      description: 'Takes a snapshot of the replicated state, and writes it to the data directory.',
      entry: waitsFor('the snapshot to be written to the data directory'),
      invoke: {
        src: 'take',
        onDone: { target: 'verifying', actions: 'noteTaken' },
        onError: { target: 'failed', actions: 'noteError' },
      },
    },
    verifying: {
      description: 'Reads the snapshot back from the data directory, and checks its checksums.',
      entry: waitsFor('the snapshot to be read back from the data directory'),
      invoke: readBack('verifyingAgain'),
    },
    verifyingAgain: {
      description: 'Reads the snapshot a second time, because a single read may be wrong.',
      invoke: readBack('discarding'),
    },
    discarding: {
      description: 'Removes a file that was wrong twice, since a restore would take the newest.',
      invoke: { src: 'discard', input: takenOf, onDone: 'failed', onError: 'failed' },
    },
    registering: {
      description: 'Enters the copies in the ledger before any of them is uploaded.',
      entry: waitsFor('raft to store the ledger'),
      invoke: {
        src: 'writeLedger',
        input: (given) => ledgerOf(given, 'before'),
        onDone: [{ guard: 'hasOtherStores', target: 'sealing' }, { target: 'storing' }],
      },
    },
    sealing: {
      description: 'Signs the backup and encrypts it to the recovery keys, once for all stores.',
      entry: waitsFor('the backup to be signed and encrypted'),
      invoke: {
        src: 'seal',
        input: takenOf,
        onDone: { target: 'storing', actions: 'noteSealed' },
        onError: { target: 'storing', actions: 'noteError' },
      },
    },
    storing: {
      description:
        'All stores upload, verify and apply retention at the same time, each by itself.',
      entry: 'startStores',
      on: {
        'store.advanced': { actions: ['noteStore', reportStores] },
        'store.ended': { actions: ['noteStore', reportStores] },
      },
      always: { guard: 'haveAllEnded', target: 'cleaning' },
    },
    cleaning: {
      description: 'Removes the encrypted file from the data directory; else the next backup does.',
      entry: waitsFor('the encrypted file to be removed from the data directory'),
      invoke: {
        src: 'removeSealed',
        input: ({ context }) => context.sealed,
        onDone: 'recording',
        onError: 'recording',
      },
    },
    recording: {
      description: 'Enters in the ledger which copies were verified, and which were removed.',
      entry: waitsFor('raft to store the ledger'),
      invoke: { src: 'writeLedger', input: (given) => ledgerOf(given, 'after'), onDone: 'done' },
    },
    done: { description: 'Every store has the backup, or a reason why not.', type: 'final' },
    failed: {
      description: 'There is no verified snapshot, so no store was used.',
      tags: 'trouble',
      type: 'final',
    },
  },
});
