/**
 * Keeps what a node needs for its next start up to date in its directory: the servers to join, the
 * gossip key, the CA that a server signs with, and the trusted CAs. A start needs them before it has
 * a store or any member. The three subjects are parallel regions, so that a failure of one does not
 * delay the others. `node-directory` does the writing.
 */

import { fromPromise, setup } from 'xstate';
import { SECOND_MS } from '../../src/base/time.ts';
import { failureOf, outputOf, type Settled } from '../invoked.ts';
import type { Message } from '../messages.ts';

/** Members change in bursts, and one write covers a burst. */
const GATHER_MS = 200;
/** Limits the comparisons while many policies are written. A new datacenter dials right after its join. */
const REST_MS = 20;
/** Time for a server that has found its leader to apply the log, if no change of the store shows it. */
const CATCH_UP_MS = 2 * SECOND_MS;
const RETRY_MS = 2 * SECOND_MS;

export type Subject = 'servers' | 'gossipKey' | 'authorities';

/** What the files were last compared with, so that an unrelated change of the store costs little. */
export interface Compared {
  /** Changes with the policies and the system metadata of the store. */
  readonly store: string;
  /** The certificate of the datacenter's CA. */
  readonly authority: string;
  /** Changes with the list of trusted CAs in the store. */
  readonly trust: string;
}

export interface UpkeepContext {
  readonly hasLeader: boolean;
  /** The subjects with a change that no write has begun to cover. */
  readonly changed: Readonly<Record<Subject, boolean>>;
  /** Why the last write of each subject failed; empty if it did not. */
  readonly failures: Readonly<Record<Subject, string>>;
  readonly compared: Compared;
}

type UpkeepEvent = Message<
  'lan-members.changed' | 'lan-keys.changed' | 'raft.changed' | 'certificates.changed'
>;

const s = setup({
  types: { context: {} as UpkeepContext, events: {} as UpkeepEvent | Settled },
  actors: {
    /** Each reads the current value from its view, and stores it if the directory has another. */
    saveServers: fromPromise<void>(async () => {}),
    saveGossipKey: fromPromise<void>(async () => {}),
    saveAuthorities: fromPromise<Compared, Compared>(async ({ input }) => input),
    /** Resolves when the store differs from this `Compared.store`; with `null`, from what it is now. */
    storeChange: fromPromise<unknown, string | null>(async () => {}),
  },
  actions: { announceFailure: (_, _params: { readonly error: unknown }) => {} },
  guards: {
    hasChanged: ({ context }, subject: Subject) => context.changed[subject],
    hasLeader: ({ context }) => context.hasLeader,
    hasNoLeader: ({ context }) => !context.hasLeader,
  },
  delays: { gather: GATHER_MS, rest: REST_MS, catchUp: CATCH_UP_MS, retry: RETRY_MS },
});

const noteChange = (subject: Subject) =>
  s.assign(({ context }) => ({ changed: { ...context.changed, [subject]: true } }));

const takeChange = (subject: Subject) =>
  s.assign(({ context }) => ({ changed: { ...context.changed, [subject]: false } }));

const noteSaved = (subject: Subject) =>
  s.assign(({ context }) => ({ failures: { ...context.failures, [subject]: '' } }));

/** A failure that repeats is logged once. */
const noteFailure = (subject: Subject) =>
  s.enqueueActions(({ context: { failures }, event, enqueue }) => {
    if (failureOf(event) === failures[subject]) return;
    enqueue.assign({ failures: { ...failures, [subject]: failureOf(event) } });
    enqueue({ type: 'announceFailure', params: { error: (event as { error?: unknown }).error } });
  });

const noteLeader = s.assign(({ event }) => ({
  hasLeader: event.type === 'raft.changed' && event.view.leader !== undefined,
}));

const noteCompared = s.assign(({ event }) => ({ compared: outputOf<Compared>(event) }));

/** A reload may have read another list of CAs, so it is compared although the store is unchanged. */
const doubtTrust = s.assign(({ context: { changed, compared } }) => ({
  compared: changed.authorities ? { ...compared, trust: '' } : compared,
}));

export const directoryUpkeepMachine = s.createMachine({
  id: 'directory-upkeep',
  description: "Keeps the servers, the gossip key and the CAs in this node's directory up to date.",
  options: { maxIterations: 1000 },
  context: {
    hasLeader: false,
    changed: { servers: false, gossipKey: true, authorities: false },
    failures: { servers: '', gossipKey: '', authorities: '' },
    compared: { store: '', authority: '', trust: '' },
  },
  on: {
    'lan-members.changed': { actions: noteChange('servers') },
    'lan-keys.changed': { actions: noteChange('gossipKey') },
    'certificates.changed': { actions: noteChange('authorities') },
    'raft.changed': { actions: noteLeader },
  },
  type: 'parallel',
  states: {
    servers: {
      description: 'Keeps the addresses of the other servers, which the next start joins.',
      initial: 'saved',
      states: {
        saved: {
          description: 'The directory has the servers that gossip last reported.',
          always: { guard: { type: 'hasChanged', params: 'servers' }, target: 'gathering' },
        },
        gathering: {
          description: 'The members have changed, and further changes are awaited for a moment.',
          after: { gather: 'saving' },
        },
        saving: {
          description: 'The servers are being written, if they differ.',
          entry: takeChange('servers'),
          invoke: {
            id: 'saveServers',
            src: 'saveServers',
            onDone: { target: 'saved', actions: noteSaved('servers') },
            onError: { target: 'failed', actions: noteFailure('servers') },
          },
        },
        failed: {
          description: 'The servers could not be written, and the write is repeated soon.',
          tags: 'trouble',
          after: { retry: 'saving' },
        },
      },
    },
    gossipKey: {
      description: 'Keeps the gossip key in use, from which a damaged key ring is repaired.',
      initial: 'saved',
      states: {
        saved: {
          description: 'The directory has the gossip key that is in use.',
          always: { guard: { type: 'hasChanged', params: 'gossipKey' }, target: 'saving' },
        },
        saving: {
          description: 'The gossip key is being written, if it differs.',
          entry: takeChange('gossipKey'),
          invoke: {
            id: 'saveGossipKey',
            src: 'saveGossipKey',
            onDone: { target: 'saved', actions: noteSaved('gossipKey') },
            onError: { target: 'failed', actions: noteFailure('gossipKey') },
          },
        },
        failed: {
          description: 'The gossip key could not be written, and the write is repeated soon.',
          tags: 'trouble',
          after: { retry: 'saving' },
        },
      },
    },
    authorities: {
      description: "On a server, copies the datacenter's CA and the trusted CAs from the store.",
      initial: 'withoutLeader',
      states: {
        withoutLeader: {
          description:
            'Nothing is copied, because this is a client agent, or a server whose store may be older than its files.',
          always: { guard: 'hasLeader', target: 'catchingUp' },
        },
        catchingUp: {
          description: 'A leader is known, and the store gets time to apply what it has missed.',
          always: { guard: 'hasNoLeader', target: 'withoutLeader' },
          invoke: {
            id: 'firstChange',
            src: 'storeChange',
            input: null,
            onDone: 'saving',
          },
          after: { catchUp: 'saving' },
        },
        saving: {
          description: 'The CAs are compared with the store, and written if they differ.',
          entry: [doubtTrust, takeChange('authorities')],
          invoke: {
            id: 'saveAuthorities',
            src: 'saveAuthorities',
            input: ({ context }) => context.compared,
            onDone: { target: 'resting', actions: [noteCompared, noteSaved('authorities')] },
            onError: { target: 'failed', actions: noteFailure('authorities') },
          },
        },
        resting: {
          description: 'A short pause limits the work while the store changes all the time.',
          tags: 'routine',
          after: { rest: 'saved' },
        },
        saved: {
          description: 'The directory has the CAs of the store, whose next change is awaited.',
          always: [
            { guard: 'hasNoLeader', target: 'withoutLeader' },
            { guard: { type: 'hasChanged', params: 'authorities' }, target: 'saving' },
          ],
          invoke: {
            id: 'nextChange',
            src: 'storeChange',
            input: ({ context }) => context.compared.store,
            onDone: 'saving',
          },
        },
        failed: {
          description: 'The CAs could not be copied, and the attempt is repeated soon.',
          tags: 'trouble',
          always: { guard: 'hasNoLeader', target: 'withoutLeader' },
          after: { retry: 'saving' },
        },
      },
    },
  },
});
