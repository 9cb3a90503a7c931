/** Goal: the charts of backups keep their promises on every path, whatever their steps return. */

import { expect, it } from 'vitest';
import type { EventObject } from 'xstate';
import { backupMachine } from '../../../machines/leader/backup.ts';
import {
  type BackupStoreInput,
  backupStoreMachine,
  type StoreReport,
} from '../../../machines/leader/backup-store.ts';
import { backupsMachine, type Situation } from '../../../machines/leader/backups.ts';
import { HOUR_MS } from '../../../src/base/time.ts';
import { StoreStatus } from '../../../src/model/federation/backup.ts';
import type { TakenBackup } from '../../../src/server/backups/plan.ts';
import { modelTest, possibleIn, type WalkedStep } from '../../support/model-test.ts';
import { createStepper } from '../../support/step.ts';

const NAME = 'east-20270101T000000Z-7.snap';
const owner = { datacenter: 'east', signer: 'ab', life: 'one', nowMs: 0, ageMaxMs: HOUR_MS };
const fileOf = (Name: string) => ({ backup: { Name, Bytes: 1, Node: '' }, hash: '00' });
const VERDICTS = ['intact', 'damaged', 'foreign', 'lost', 'denied', 'unread'].map((kind) => ({
  kind,
  error: kind === 'intact' ? '' : `it is ${kind}`,
}));

const done = (state: string, output?: unknown) => ({
  type: `xstate.done.actor.0.${state}`,
  output,
});
const failed = (state: string) => ({
  type: `xstate.error.actor.0.${state}`,
  error: new Error('no space left'),
});
const enters = ({ before, snapshot }: WalkedStep, state: string) =>
  snapshot.matches(state) && !before.matches(state);
const verdictOf = ({ event }: WalkedStep) => (event as { output?: { kind?: string } }).output?.kind;

it('a store reports no backup as saved, and removes no old one, before the copy is verified', () => {
  const inputOf = (store: string, hasOwnRetention = false): BackupStoreInput => {
    const entry = { store, name: NAME, life: 'one', atMs: 0, ageMaxMs: HOUR_MS, isSaved: false };
    const earlier = [{ ...entry, name: 'old', isSaved: true }];
    return { store, hasOwnRetention, owner, file: fileOf(NAME), entry, earlier };
  };
  modelTest(backupStoreMachine, {
    inputs: [inputOf('local'), inputOf('s3'), inputOf('s3', true), inputOf('datacenter:west')],
    events: (snapshot) =>
      possibleIn(snapshot, [
        ...[true, false].map((isListed) => done('backup-store.checkingName', isListed)),
        ...[true, false].map((is) => done('backup-store.uploading', { isVerifiedByStore: is })),
        ...VERDICTS.map((verdict) => done('backup-store.verifying', verdict)),
        ...VERDICTS.map((verdict) => done('backup-store.verifyingAgain', verdict)),
        done('backup-store.discarding'),
        done('backup-store.applyingRetention', {
          seen: [],
          removed: ['old'],
          warning: '',
          error: '',
        }),
        ...['checkingName', 'uploading', 'discarding'].map((at) => failed(`backup-store.${at}`)),
      ]),
    key: ({ store, hasOwnRetention, upload }) => [store, hasOwnRetention, upload],
    invariant: (step) => {
      const { before, snapshot, effects } = step;
      const kind = verdictOf(step) ?? '';
      const isConfirmed = snapshot.context.upload?.isVerifiedByStore === true;
      const isVerified = kind === 'intact' || (isConfirmed && ['denied', 'unread'].includes(kind));
      if (enters(step, 'applyingRetention')) expect(isVerified).toBe(true);
      if (enters(step, 'saved'))
        expect(isVerified || before.matches('applyingRetention')).toBe(true);
      if (enters(step, 'discarding')) {
        expect([before.value, kind]).toEqual(['verifyingAgain', 'damaged']);
      }
      const reports = effects.flatMap(({ type, params }) =>
        type === 'report' ? (params as StoreReport) : [],
      );
      const ends = reports.filter((report) => report.type === 'store.ended');
      expect(ends).toHaveLength(snapshot.status === 'done' ? 1 : 0);
      for (const { outcome } of snapshot.matches('saved') ? [] : ends) {
        expect(outcome.status.Error || outcome.status.Warning).toBeTruthy();
        expect(outcome.entries.flatMap((one) => (one.isSaved ? one.name : []))).toEqual(['old']);
        // Retention would later remove the file of another federation, if the ledger had it.
        if (snapshot.context.isNameTaken) expect(outcome.entries).toHaveLength(1);
      }
    },
  });
});

const taken: TakenBackup = {
  plain: fileOf(NAME),
  owner,
  ledger: { nowMs: 0, clockMs: 0, entries: [] },
  unmarked: [],
  content: 'data',
};
const planned = (...names: string[]) => ({
  stores: names.map((store) => ({ store, newest: '', hasOwnRetention: false })),
  skipped: [],
  digest: 'same',
});
const ended = (store: string) => ({
  type: 'store.ended',
  store,
  outcome: { status: { Name: NAME }, entries: [] },
});

it('a backup reaches no store before it is verified and in the ledger, and none unencrypted', () => {
  modelTest(backupMachine, {
    inputs: [planned('local'), planned('local', 's3', 'directory')],
    events: (snapshot) =>
      possibleIn(snapshot, [
        done('backup.taking', taken),
        ...VERDICTS.map((verdict) => done('backup.verifying', verdict)),
        ...VERDICTS.map((verdict) => done('backup.verifyingAgain', verdict)),
        done('backup.sealing', fileOf(`${NAME}.age`)),
        ...['discarding', 'registering', 'cleaning', 'recording'].map((at) => done(`backup.${at}`)),
        ...['taking', 'discarding', 'sealing', 'cleaning'].map((at) => failed(`backup.${at}`)),
        ...Object.keys(snapshot.context.busy).flatMap((store) => [
          { type: 'store.advanced', store, waitsFor: 'the upload' },
          ended(store),
        ]),
      ]),
    key: ({ stores, busy, sealed }) => [stores.length, busy, sealed],
    invariant: (step) => {
      const { snapshot, path, event } = step;
      if (enters(step, 'registering')) expect(verdictOf(step)).toBe('intact');
      if (enters(step, 'storing')) {
        expect([...path, event.type]).toContain(done('backup.registering').type);
        const { stores, sealed, busy } = snapshot.context;
        // All begin at the same moment, so none waits for another.
        expect(Object.keys(busy)).toHaveLength(sealed === null ? 1 : stores.length);
      }
      if (snapshot.status !== 'done') return;
      for (const { Store, Name, Error: error } of snapshot.output as StoreStatus[]) {
        const hasEnded = Store in snapshot.context.outcomes;
        expect([Name === NAME, error === '']).toEqual([hasEnded, hasEnded]);
      }
    },
  });
});

it('a backup that waits says for which store, and for what', () => {
  const stepper = createStepper(backupMachine);
  let step = stepper.start(planned('local', 's3'));
  for (const event of [
    done('backup.taking', taken),
    done('backup.verifying', VERDICTS[0]),
    done('backup.registering'),
    done('backup.sealing', fileOf(`${NAME}.age`)),
    { type: 'store.advanced', store: 's3', waitsFor: 'the upload' },
    ended('local'),
  ]) {
    step = stepper.next(step.snapshot, event);
  }
  expect(step.effects.at(-1)?.params).toMatchObject({
    waitsFor: 'the store s3: the upload',
    ended: [{ Store: 'local', Name: NAME }],
  });
});

const last = { served: 1, atMs: 0, failures: 0, digest: 'same', stores: [] };
const QUIET: Situation = {
  ...{ orders: { ordered: 1 }, last, digest: 'same', version: '1 1' },
  ...{ intervalMs: HOUR_MS, nowMs: 1000 },
};
const current = (store: string) => ({ store, fault: '', result: StoreStatus.of({ Store: store }) });
const ALL_CURRENT = [current('local'), current('s3')];
const DUE = { ...QUIET, nowMs: HOUR_MS };
const ORDERED = { ...QUIET, orders: { ordered: 2 } };

it('a backup begins only at an order, or when it has been due for the time of settling', () => {
  const events: readonly (EventObject & Record<string, unknown>)[] = [
    ...[QUIET, DUE, ORDERED].map((situation) => done('backups.looking', situation)),
    ...[1, 2].map((ordered) => ({ type: 'orders.changed', ordered })),
    ...['records.changed', 'lan-keys.changed', 'own-sidecars.changed'].map((type) => ({ type })),
    ...[1, 2].flatMap((served) =>
      [true, false].map((maySkip) =>
        done('backups.preparing', { ...planned('local', 's3'), served, maySkip }),
      ),
    ),
    ...[ALL_CURRENT, [current('local'), { store: 's3', fault: 'it is lost' }]].map((findings) =>
      done('backups.checking', findings),
    ),
    { type: 'backup.advanced', waitsFor: 'the store s3: the upload', ended: [] },
    { type: 'xstate.done.actor.backup', output: [] },
    { type: 'xstate.error.actor.backup', error: new Error('leadership lost') },
    done('backups.recording'),
    ...['looking', 'preparing', 'checking', 'recording'].map((at) => failed(`backups.${at}`)),
  ];
  modelTest(backupsMachine, {
    events: (snapshot) => possibleIn(snapshot, events),
    key: ({ isSettled, served }) => [isSettled, served],
    invariant: (step) => {
      const { output, ordered } = step.event as { output?: unknown; ordered?: number };
      if (enters(step, 'preparing') && output !== ORDERED && ordered !== 2) {
        expect(output).toBe(DUE);
        expect(step.path.at(-1)).toContain('xstate.after.settling');
      }
      if (step.before.matches('waiting') && ordered === 2)
        expect(step.snapshot.value).toBe('preparing');
      if (enters(step, 'checking')) expect(output).toMatchObject({ served: 1, maySkip: true });
      if (enters(step, 'recording') && output !== ALL_CURRENT)
        expect(step.event.type).toBe('xstate.done.actor.backup');
    },
  });
});

it('between two backups, the duty says which store has failed and why', () => {
  const stepper = createStepper(backupsMachine);
  const stores = [StoreStatus.of({ Store: 's3', Name: NAME, Error: 'AccessDenied' })];
  const situation = { ...QUIET, last: { ...last, failures: 1, stores } };
  const { snapshot } = stepper.next(stepper.start().snapshot, done('backups.looking', situation));
  expect(snapshot.context).toMatchObject({
    waitsFor: '1970-01-01T00:00:30Z, to try again after the failure of the store s3: AccessDenied',
    stores: { s3: { newest: NAME, lastFailure: 'AccessDenied' } },
  });
});
