/**
 * Decides when the leader makes a backup: at an operator's order, after the interval, after a
 * failure, and after a change of members or secrets. Without an order, only the stores get one that
 * lack the present data. `backup.ts` then makes it. The context says in words what the duty is waiting for, and has the last failure of each store.
 */

import { assign, fromCallback, fromPromise, setup } from 'xstate';
import { MINUTE_MS, SECOND_MS } from '../../src/base/time.ts';
import type { BackupResult, StoreResult } from '../../src/federation/backups/records.ts';
import {
  nextBackup,
  reasonToWait,
  type ScheduleInput,
  SETTLING_MS,
} from '../../src/federation/backups/schedule.ts';
import { LOCAL } from '../../src/federation/backups/settings.ts';
import type { StoreStatus } from '../../src/model/federation/backup.ts';
import type { Finding } from '../../src/server/backups/plan.ts';
import { failureOf, outputOf } from '../invoked.ts';
import type { Message } from '../messages.ts';
import { type BackupInput, type BackupProgress, backupMachine } from './backup.ts';

/** Timers do not notice that the wall clock was set, so it is read again after this time. */
const WAIT_MAX_MS = MINUTE_MS;
/** A burst of writes, such as many new policies, is looked at once. */
const COLLECTING_MS = 200;
const AFTER_FAILURE_MS = 10 * SECOND_MS;

/** All that the schedule depends on, read at one moment. */
export interface Situation extends ScheduleInput {
  readonly nowMs: number;
  /** Changes with the tables of the store from which `digest` is computed. */
  readonly version: string;
}

/** A backup that is about to be made, with the order and the digest that it will satisfy. */
export interface PreparedBackup extends Omit<BackupInput, 'skipped'> {
  readonly served: number;
  /** False beside a server of Consul, which makes no backups while it leads. */
  readonly maySkip: boolean;
}

export type FinishedBackup = Pick<BackupResult, 'served' | 'digest' | 'stores'>;

interface StoreSummary {
  /** The newest backup that the store has. */
  readonly newest: string;
  /** Why the last backup did not reach it; empty if it did. */
  readonly lastFailure: string;
}

interface BackupsContext {
  readonly waitsFor: string;
  readonly stores: Readonly<Record<string, StoreSummary>>;
  /** Why the last backup could not be begun or recorded; empty after one that was. */
  readonly lastFailure: string;
  /** The number of the last order for which a backup was tried. */
  readonly served: number;
  readonly version: string;
  readonly waitMs: number;
  /** A backup was due, and the time for further changes has passed. */
  readonly isSettled: boolean;
  readonly prepared: PreparedBackup;
  /** The results of the stores that are done with the backup that is due. */
  readonly results: readonly StoreResult[];
}

export type BackupsEvent =
  | Message<'lan-keys.changed' | 'own-sidecars.changed'>
  | { readonly type: 'orders.changed'; readonly ordered: number }
  | { readonly type: 'records.changed' }
  | BackupProgress;

function nextOf(event: unknown) {
  const situation = outputOf<Situation>(event);
  return nextBackup(situation, situation.nowMs);
}

function summaries(statuses: readonly StoreStatus[]): BackupsContext['stores'] {
  return Object.fromEntries(
    statuses.map((one) => [one.Store, { newest: one.Name, lastFailure: one.Error }]),
  );
}

function resultsOf(event: unknown): readonly StoreResult[] {
  return outputOf<readonly Finding[]>(event).flatMap(({ result }) => result ?? []);
}

/** The data directory gets every backup, since the copies are made from it. */
function backupFor({ prepared: { stores, digest }, results }: BackupsContext): BackupInput {
  const skipped = results.flatMap(({ Store }) => (Store === LOCAL ? [] : Store));
  return { stores: stores.filter(({ store }) => !skipped.includes(store)), skipped, digest };
}

const s = setup({
  types: { context: {} as BackupsContext, events: {} as BackupsEvent },
  actors: {
    look: fromPromise<Situation>(() => new Promise(() => {})),
    /** Sends `orders.changed` at its start, and after each order. */
    watchOrders: fromCallback(() => {}),
    /** Sends `records.changed` when the version is no longer the given one. */
    watchRecords: fromCallback<BackupsEvent, string>(() => {}),
    prepare: fromPromise<PreparedBackup>(() => new Promise(() => {})),
    check: fromPromise<readonly Finding[], PreparedBackup>(() => new Promise(() => {})),
    backup: backupMachine,
    record: fromPromise<void, FinishedBackup>(async () => {}),
  },
  actions: {
    announceFailure: (_, _params: { readonly error: unknown; readonly isRepeated: boolean }) => {},
    noteSituation: assign(({ event }) => {
      const situation = outputOf<Situation>(event);
      const next = nextOf(event);
      return {
        waitsFor: reasonToWait(situation),
        stores: summaries(situation.last?.stores ?? []),
        served: situation.last?.served ?? 0,
        version: situation.version,
        waitMs: typeof next === 'number' ? Math.min(next + 1, WAIT_MAX_MS) : 0,
        isSettled: false,
      };
    }),
    announceFaults: (_, _findings: readonly Finding[]) => {},
    notePrepared: assign({ prepared: ({ event }) => outputOf<PreparedBackup>(event), results: [] }),
    noteFindings: assign({ results: ({ event }) => resultsOf(event) }),
    noteBackup: assign({
      results: ({ context, event }) => [
        ...outputOf<readonly StoreResult[]>(event),
        ...context.results.filter(({ Store }) => Store !== LOCAL),
      ],
    }),
    noteFailure: assign({ lastFailure: ({ event }) => failureOf(event) }),
    waitFor: assign((_, waitsFor: string) => ({ waitsFor })),
  },
  guards: {
    isOrdered: ({ event }) => nextOf(event) === 'ordered',
    isDue: ({ event }) => nextOf(event) === 'due',
    isDueAndSettled: ({ context, event }) => context.isSettled && nextOf(event) === 'due',
    mayBeNeedless: ({ context, event }) => {
      const { served, maySkip } = outputOf<PreparedBackup>(event);
      return maySkip && served <= context.served;
    },
    isNeedless: ({ context, event }) => resultsOf(event).length === context.prepared.stores.length,
    isNewOrder: ({ context, event }) =>
      event.type === 'orders.changed' && event.ordered > context.served,
  },
  delays: {
    untilDue: ({ context }) => context.waitMs,
    collecting: COLLECTING_MS,
    settling: SETTLING_MS,
    afterFailure: AFTER_FAILURE_MS,
  },
});

interface Failed {
  readonly context: BackupsContext;
  readonly event: { readonly error: unknown };
}

const onError = {
  target: 'failed',
  actions: [
    {
      type: 'announceFailure',
      params: ({ context, event }: Failed) => ({
        error: event.error,
        isRepeated: failureOf(event) === context.lastFailure,
      }),
    },
    'noteFailure',
  ],
} as const;

export const backupsMachine = s.createMachine({
  id: 'backups',
  description: 'Decides when the leader makes a backup, and records the result for each store.',
  options: { maxIterations: 1000 },
  context: {
    ...{ waitsFor: '', stores: {}, lastFailure: '', served: 0, version: '', waitMs: 0 },
    ...{ isSettled: false, prepared: { stores: [], served: 0, digest: '', maySkip: false } },
    results: [],
  },
  initial: 'looking',
  states: {
    looking: {
      description: 'Compares the last backup with the orders, the clock, the members and secrets.',
      tags: 'routine',
      invoke: {
        src: 'look',
        onDone: [
          { guard: 'isOrdered', target: 'preparing', actions: 'noteSituation' },
          { guard: 'isDueAndSettled', target: 'preparing', actions: 'noteSituation' },
          { guard: 'isDue', target: 'waiting.settling', actions: 'noteSituation' },
          { target: 'waiting.notDue', actions: 'noteSituation' },
        ],
        onError,
      },
    },
    waiting: {
      description: 'No backup is running, and an order starts one at once.',
      invoke: { src: 'watchOrders' },
      on: { 'orders.changed': { guard: 'isNewOrder', target: 'preparing' } },
      initial: 'notDue',
      states: {
        notDue: {
          description: 'Waits for the time of the next backup, or for a change that needs one.',
          tags: 'routine',
          invoke: { src: 'watchRecords', input: ({ context }) => context.version },
          on: {
            'records.changed': 'collectingChanges',
            'lan-keys.changed': 'collectingChanges',
            'own-sidecars.changed': 'collectingChanges',
          },
          after: { untilDue: '#backups.looking' },
        },
        collectingChanges: {
          description: 'Something has changed that may need a backup, and more may follow at once.',
          tags: 'routine',
          after: { collecting: '#backups.looking' },
        },
        settling: {
          description: 'A backup is due, and waits ten seconds so that it has related changes too.',
          entry: { type: 'waitFor', params: 'further changes, for ten seconds; a backup is due' },
          after: { settling: { target: '#backups.looking', actions: assign({ isSettled: true }) } },
        },
      },
    },
    preparing: {
      description: 'Writes to raft what a restore needs from this host, such as the gossip key.',
      entry: { type: 'waitFor', params: 'raft to store the setup of this host' },
      invoke: {
        src: 'prepare',
        onDone: [
          { guard: 'mayBeNeedless', target: 'checking', actions: 'notePrepared' },
          { target: 'backingUp', actions: 'notePrepared' },
        ],
        onError,
      },
    },
    checking: {
      description: 'Finds the stores whose newest backup is intact and has the present data.',
      entry: { type: 'waitFor', params: 'the stores to check their newest backups' },
      invoke: {
        src: 'check',
        input: ({ context }) => context.prepared,
        onDone: [
          { guard: 'isNeedless', target: 'recording', actions: 'noteFindings' },
          {
            target: 'backingUp',
            actions: [
              'noteFindings',
              { type: 'announceFaults', params: ({ event }) => event.output },
            ],
          },
        ],
        onError,
      },
    },
    backingUp: {
      description: 'A backup is being made; `waitsFor` names the step or the stores that it needs.',
      invoke: {
        id: 'backup',
        src: 'backup',
        input: ({ context }) => backupFor(context),
        onDone: { target: 'recording', actions: 'noteBackup' },
        onError,
      },
      on: {
        'backup.advanced': {
          actions: assign(({ context, event }) => ({
            waitsFor: event.waitsFor,
            stores: { ...context.stores, ...summaries(event.ended) },
          })),
        },
      },
    },
    recording: {
      description: 'Writes the result of each store to raft, from where all servers report it.',
      entry: { type: 'waitFor', params: 'raft to store the result' },
      invoke: {
        src: 'record',
        input: ({ context: { prepared, results } }) => ({
          served: prepared.served,
          digest: prepared.digest,
          stores: results,
        }),
        onDone: { target: 'looking', actions: assign({ lastFailure: '' }) },
        onError,
      },
    },
    failed: {
      description: 'The backup could not be begun or recorded, and is tried again in ten seconds.',
      tags: 'trouble',
      entry: { type: 'waitFor', params: 'the next try; lastFailure has the cause' },
      after: { afterFailure: 'looking' },
    },
  },
});
