/**
 * Brings one backup into one store: uploads the copy, reads it back, and only then applies
 * retention. `backup.ts` starts one of these for each store, so a store that hangs or fails holds
 * up no other. Every call of a store has a time limit (`src/server/backups/time-limits.ts`).
 */

import { assign, fromPromise, setup } from 'xstate';
import type { LedgerEntry } from '../../src/federation/backups/ledger.ts';
import { bounded } from '../../src/federation/backups/retention-rule.ts';
import { keeperOf, LOCAL } from '../../src/federation/backups/settings.ts';
import type { Upload } from '../../src/federation/backups/store.ts';
import { type StoreStatus, UNVERIFIED } from '../../src/model/federation/backup.ts';
import {
  type HashedFile,
  nameTaken,
  type StoreEntries,
  type Verdict,
} from '../../src/server/backups/plan.ts';
import type { Owner, Pruned } from '../../src/server/backups/retention.ts';
import { failureOf, outputOf } from '../invoked.ts';

export interface BackupStoreInput extends StoreEntries {
  /** `local`, `directory`, `s3` or `datacenter:NAME`. */
  readonly store: string;
  /** The file to upload. For `local` it is the plain backup, which is there and verified already. */
  readonly file: HashedFile;
  readonly owner: Owner;
  /** A rule of the bucket removes old backups, so the servers must not. */
  readonly hasOwnRetention: boolean;
}

export interface BackupStoreContext extends BackupStoreInput {
  /** Why the backup is not in this store; empty while nothing has failed. */
  readonly failure: string;
  /** The file under the backup's name is another federation's, and must stay out of the ledger. */
  readonly isNameTaken: boolean;
  readonly upload: Upload | null;
  readonly pruned: Pruned | null;
}

/** What a backup has left in one store. */
export interface StoreOutcome {
  readonly status: Partial<StoreStatus>;
  readonly entries: readonly LedgerEntry[];
}

/** What this chart reports to the backup that has started it. */
export type StoreReport =
  | { readonly type: 'store.advanced'; readonly store: string; readonly waitsFor: string }
  | { readonly type: 'store.ended'; readonly store: string; readonly outcome: StoreOutcome };

type Given = { readonly context: BackupStoreContext };
type Ended = Given & { readonly event: unknown };

const NONE_SEEN: ReadonlySet<string> = new Set();

/** The ledger's entries of this store once the new backup is verified. */
export function verifiedEntries({ earlier, entry }: StoreEntries): readonly LedgerEntry[] {
  return [...earlier, { ...entry, isSaved: true }];
}

function saved(context: BackupStoreContext): StoreOutcome {
  const { entry, upload, pruned } = context;
  const all = verifiedEntries(context);
  if (pruned === null) return { status: { Name: entry.name }, entries: bounded(all, NONE_SEEN) };
  const left = all.filter(({ name }) => !pruned.removed.includes(name));
  const safety = { Lack: upload?.lack ?? '', Remark: upload?.remark ?? '' };
  return {
    status: { Name: entry.name, Error: pruned.error, Warning: pruned.warning, ...safety },
    entries: bounded(left, new Set(pruned.seen)),
  };
}

function unverified({ earlier, entry }: BackupStoreContext): StoreOutcome {
  const status = { Name: entry.name, Warning: UNVERIFIED };
  return { status, entries: bounded([...earlier, entry], NONE_SEEN) };
}

/** A failed upload may have left a file, so it stays in the ledger, as not saved. */
function failed({ earlier, entry, failure, isNameTaken }: BackupStoreContext): StoreOutcome {
  const entries = isNameTaken ? earlier : [...earlier, entry];
  return { status: { Error: failure }, entries: bounded(entries, NONE_SEEN) };
}

const kindOf = (event: unknown) => outputOf<Verdict>(event).kind;

const s = setup({
  types: { context: {} as BackupStoreContext, input: {} as BackupStoreInput },
  actors: {
    isListed: fromPromise<boolean, BackupStoreContext>(async () => false),
    upload: fromPromise<Upload, BackupStoreContext>(() => new Promise(() => {})),
    verify: fromPromise<Verdict, BackupStoreContext>(() => new Promise(() => {})),
    discard: fromPromise<void, BackupStoreContext>(async () => {}),
    prune: fromPromise<Pruned, BackupStoreContext>(() => new Promise(() => {})),
  },
  actions: {
    report: (_, _report: StoreReport) => {},
    noteError: assign({ failure: ({ event }) => failureOf(event) }),
    noteTakenName: assign({
      failure: ({ context }) => nameTaken(context.entry.name),
      isNameTaken: true,
    }),
    noteVerdict: assign({
      failure: ({ event }) => outputOf<Verdict>(event).error,
      isNameTaken: ({ event }) => kindOf(event) === 'foreign',
    }),
    noteUpload: assign({ upload: ({ event }) => outputOf<Upload>(event) }),
    notePruned: assign({ pruned: ({ event }) => outputOf<Pruned>(event) }),
  },
  guards: {
    isLocal: ({ context }) => context.store === LOCAL,
    isKeeper: ({ context }) => keeperOf(context.store) !== undefined,
    isNameTaken: ({ event }) => outputOf<boolean>(event),
    isIntact: ({ event }) => kindOf(event) === 'intact',
    isDamaged: ({ event }) => kindOf(event) === 'damaged',
    isConfirmedByStore: ({ context, event }: Ended) =>
      ['denied', 'unread'].includes(kindOf(event)) && context.upload?.isVerifiedByStore === true,
    mayNotRead: ({ event }) => kindOf(event) === 'denied',
    hasOwnRetention: ({ context }) => context.hasOwnRetention,
  },
});

const input = ({ context }: Given) => context;
const onError = { target: 'failed', actions: 'noteError' } as const;

function waitsFor(text: string) {
  const params = ({ context: { store } }: Given) =>
    ({ type: 'store.advanced', store, waitsFor: text }) as const;
  return { type: 'report', params } as const;
}

function ends(outcomeOf: (context: BackupStoreContext) => StoreOutcome) {
  const params = ({ context }: Given) =>
    ({ type: 'store.ended', store: context.store, outcome: outcomeOf(context) }) as const;
  return { type: 'report', params } as const;
}

/** Both reads of a copy decide alike, except for what follows from wrong bytes. */
function readBack(ifDamaged: 'verifyingAgain' | 'discarding') {
  return {
    src: 'verify',
    input,
    onDone: [
      { guard: 'isIntact', target: 'verified' },
      { guard: 'isDamaged', target: ifDamaged, actions: 'noteVerdict' },
      { guard: 'isConfirmedByStore', target: 'verified' },
      { guard: 'mayNotRead', target: 'unverified' },
      { target: 'failed', actions: 'noteVerdict' },
    ],
  } as const;
}

export const backupStoreMachine = s.createMachine({
  id: 'backup-store',
  description: 'Copies one backup to one store, reads it back, and then removes old backups there.',
  options: { maxIterations: 1000 },
  context: ({ input: { store, ...given } }) => ({
    ...{ store, failure: '', isNameTaken: false, upload: null, pruned: null },
    ...given,
  }),
  initial: 'starting',
  states: {
    starting: {
      description:
        'The data directory has the backup already, and a keeper refuses a taken name by itself.',
      always: [
        { guard: 'isLocal', target: 'verified' },
        { guard: 'isKeeper', target: 'uploading' },
        { target: 'checkingName' },
      ],
    },
    checkingName: {
      description: 'Lists the store, so that no file of another federation is overwritten.',
      entry: waitsFor('its list of files'),
      invoke: {
        src: 'isListed',
        input,
        onDone: [
          { guard: 'isNameTaken', target: 'failed', actions: 'noteTakenName' },
          { target: 'uploading' },
        ],
        onError,
      },
    },
    uploading: {
      description: 'Sends the encrypted copy to the store.',
      entry: waitsFor('the upload'),
      invoke: {
        src: 'upload',
        input,
        onDone: { target: 'verifying', actions: 'noteUpload' },
        onError,
      },
    },
    verifying: {
      description: 'Reads the copy back, or lets the keeper read it, and compares the hash.',
      entry: waitsFor('the copy to be read back'),
      invoke: readBack('verifyingAgain'),
    },
    verifyingAgain: {
      description: 'Reads the copy a second time, because a single read may be wrong.',
      entry: waitsFor('a second read of the copy, since the first one differed'),
      invoke: readBack('discarding'),
    },
    discarding: {
      description: 'Removes a copy that was wrong twice, since a restore would take the newest.',
      entry: waitsFor('the removal of the damaged copy'),
      invoke: { src: 'discard', input, onDone: 'failed', onError: 'failed' },
    },
    verified: {
      description: 'The copy was read back intact, or the store has confirmed its checksum.',
      entry: assign({ failure: '' }),
      always: [{ guard: 'hasOwnRetention', target: 'saved' }, { target: 'applyingRetention' }],
    },
    applyingRetention: {
      description: 'Removes the old backups of this datacenter whose retention has ended.',
      entry: waitsFor('the removal of old backups'),
      invoke: { src: 'prune', input, onDone: { target: 'saved', actions: 'notePruned' } },
    },
    saved: { description: 'The store has the backup.', type: 'final', entry: ends(saved) },
    unverified: {
      description: 'The store has taken the copy but allows no check, so all old backups stay.',
      type: 'final',
      entry: ends(unverified),
    },
    failed: {
      description: 'The store lacks the backup, and all its old backups stay.',
      tags: 'trouble',
      type: 'final',
      entry: ends(failed),
    },
  },
});
