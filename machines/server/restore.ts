/**
 * `start -restore`: makes the data directory of a new server from the backup of a lost datacenter.
 * First come the checks, which write nothing that stays: the directory, the backup, the flags, and
 * whether the datacenter is really lost. Then a file marks the directory as half done, so that a
 * crash never leaves one that would start, and the restore writes. The agent starts afterwards.
 *
 * The steps are in `src/server/restoring`. They keep the backup's state and its keys to themselves,
 * and tell this chart only what it decides by, or shows.
 */

import { assign, fromPromise, setup } from 'xstate';
import { outputOf } from '../invoked.ts';

/** How the new server gets its place in a federation. */
export type RestoreKind = 'no federation' | 'key in the backup' | 'invitation' | 'new site';

export interface CheckedRestore {
  readonly kind: RestoreKind;
  readonly datacenter: string;
}

export interface RestoreContext extends CheckedRestore {
  /** The name of the backup that was chosen. */
  readonly backup: string;
  /** The other datacenters that have answered. */
  readonly answered: readonly string[];
  /** Why the restore was refused or has failed. */
  readonly error: unknown;
}

export type RestoreEnding =
  | { readonly kind: 'restored' | 'restored before' }
  | { readonly kind: 'failed'; readonly error: unknown };

const step = <Output = void>() => fromPromise<Output>(() => new Promise(() => {}));

const s = setup({
  types: { context: {} as RestoreContext, output: {} as RestoreEnding },
  actors: {
    needsRestore: step<boolean>(),
    find: step<string>(),
    load: step(),
    check: step<CheckedRestore>(),
    probeAndAsk: step<readonly string[]>(),
    probe: step(),
    recall: step(),
    warn: step(),
    mark: step(),
    join: step(),
    ask: step<readonly string[]>(),
    dropServers: step(),
    forgetSecrets: step(),
    update: step(),
    replaceServers: step(),
    writeCredentials: step(),
    writeRaft: step(),
    writeAgentFiles: step(),
    finish: step(),
    unmark: step(),
  },
  actions: {
    noteBackup: assign({ backup: ({ event }) => outputOf<string>(event) }),
    noteKind: assign(({ event }) => outputOf<CheckedRestore>(event)),
    noteAnswers: assign({ answered: ({ event }) => outputOf<readonly string[]>(event) }),
    noteError: assign({ error: ({ event }) => event['error'] }),
  },
  guards: {
    needsRestore: ({ event }) => outputOf<boolean>(event),
    isUnanswered: ({ event }) => outputOf<readonly string[]>(event).length === 0,
    isInvited: ({ context }) => context.kind === 'invitation',
    isNewSite: ({ context }) => context.kind === 'new site',
    hasOwnKey: ({ context }) => context.kind === 'key in the backup',
  },
});

const fails = { target: '#restore.failed', actions: 'noteError' } as const;
const undoes = { target: '#restore.unmarking', actions: 'noteError' } as const;

export const restoreMachine = s.createMachine({
  id: 'restore',
  description: 'Makes the data directory of a new server from the backup of a lost datacenter.',
  options: { maxIterations: 1000 },
  context: { kind: 'no federation', datacenter: '', backup: '', answered: [], error: null },
  output: ({ event }) => outputOf<RestoreEnding>(event),
  initial: 'checkingDirectory',
  states: {
    checkingDirectory: {
      description: 'Refuses a data directory that holds a node, unless this restore has made it.',
      invoke: {
        src: 'needsRestore',
        onDone: [{ guard: 'needsRestore', target: 'finding' }, { target: 'restoredBefore' }],
        onError: fails,
      },
    },
    finding: {
      description: 'Finds the named backup, or the newest genuine one, in its store.',
      invoke: { src: 'find', onDone: { target: 'loading', actions: 'noteBackup' }, onError: fails },
    },
    loading: {
      description: 'Downloads and decrypts the backup, verifies it, and loads it into memory.',
      invoke: { src: 'load', onDone: 'checkingBackup', onError: fails },
    },
    checkingBackup: {
      description: 'Checks that the backup, the flags and the name of this node fit together.',
      invoke: { src: 'check', onDone: { target: 'checked', actions: 'noteKind' }, onError: fails },
    },
    checked: {
      description: 'The backup can be used; in a federation, its datacenter must also be lost.',
      always: [
        { guard: 'hasOwnKey', target: 'probingAndAsking' },
        { guard: 'isInvited', target: 'probing' },
        { target: 'marking' },
      ],
    },
    probingAndAsking: {
      description:
        'Refuses if a lost server still answers, and asks the other datacenters, or the hub of a site.',
      invoke: {
        src: 'probeAndAsk',
        onDone: [
          { guard: 'isUnanswered', target: 'recalling' },
          { target: 'marking', actions: 'noteAnswers' },
        ],
        onError: fails,
      },
    },
    recalling: {
      description:
        'No other datacenter has answered, so later backups and files show whom to keep out.',
      invoke: { src: 'recall', onDone: 'warning', onError: fails },
    },
    warning: {
      description: 'The operator learns which expulsions and rotations the restore may undo.',
      invoke: { src: 'warn', onDone: 'marking', onError: fails },
    },
    probing: {
      description: 'Refuses if a lost server still answers, before the invitation is used up.',
      invoke: { src: 'probe', onDone: 'marking', onError: fails },
    },
    marking: {
      description: 'Marks the directory as half done, so that it is not started after a crash.',
      invoke: {
        src: 'mark',
        onDone: [
          { guard: 'hasOwnKey', target: 'updating' },
          { guard: 'isInvited', target: 'joining' },
          { guard: 'isNewSite', target: 'forgettingSecrets' },
          { target: 'droppingServers' },
        ],
        onError: fails,
      },
    },
    forgettingSecrets: {
      description: 'Takes all secrets of the former site out of the loaded state.',
      invoke: { src: 'forgetSecrets', onDone: 'joining', onError: undoes },
    },
    joining: {
      description: 'Redeems the invitation, which gives the datacenter or site a new authority.',
      invoke: {
        src: 'join',
        onDone: [{ guard: 'isNewSite', target: 'writingRaft' }, { target: 'asking' }],
        onError: undoes,
      },
    },
    asking: {
      description: 'Asks the other datacenters what has changed, with the new certificate.',
      invoke: {
        src: 'ask',
        onDone: { target: 'updating', actions: 'noteAnswers' },
        onError: undoes,
      },
    },
    updating: {
      description: 'Takes the present members and secrets of the federation into the loaded state.',
      invoke: { src: 'update', onDone: 'replacingServers', onError: undoes },
    },
    replacingServers: {
      description: 'Expels the lost servers in the loaded state, and enters this one.',
      invoke: { src: 'replaceServers', onDone: 'writingCredentials', onError: undoes },
    },
    writingCredentials: {
      description: 'Writes the certificate, the keys and the tokens of the new server.',
      invoke: { src: 'writeCredentials', onDone: 'writingRaft', onError: undoes },
    },
    droppingServers: {
      description: 'Removes the lost server from the loaded state; there is no federation to ask.',
      invoke: { src: 'dropServers', onDone: 'writingRaft', onError: undoes },
    },
    writingRaft: {
      description: 'Writes the state as the first snapshot of a new raft group of one server.',
      invoke: { src: 'writeRaft', onDone: 'writingAgentFiles', onError: fails },
    },
    writingAgentFiles: {
      description:
        'Writes the addresses of the client agents, and the sidecars of the lost server.',
      invoke: { src: 'writeAgentFiles', onDone: 'finishing', onError: fails },
    },
    finishing: {
      description: 'Makes the files durable, and marks the directory as restored.',
      invoke: { src: 'finish', onDone: 'restored', onError: fails },
    },
    unmarking: {
      description: 'Removes the mark after a refusal, if the node in the directory is unchanged.',
      invoke: { src: 'unmark', onDone: 'failed', onError: 'failed' },
    },
    restored: {
      description: 'The data directory is complete, and the agent starts from it.',
      type: 'final',
      output: { kind: 'restored' },
    },
    restoredBefore: {
      description: 'The same command has restored this directory before, so its data stay.',
      type: 'final',
      output: { kind: 'restored before' },
    },
    failed: {
      description: 'The restore was refused or has failed, and the same command can be run again.',
      tags: 'trouble',
      type: 'final',
      output: ({ context }) => ({ kind: 'failed', error: context.error }),
    },
  },
});
