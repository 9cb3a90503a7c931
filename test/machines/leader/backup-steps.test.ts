/** Goal: each step of the charts of backups leads where it must, and reports what it has found. */

import { describe, expect, test } from 'vitest';
import type { AnyStateMachine, EventObject } from 'xstate';
import { backupMachine } from '../../../machines/leader/backup.ts';
import { backupStoreMachine } from '../../../machines/leader/backup-store.ts';
import { backupsMachine } from '../../../machines/leader/backups.ts';
import { backupMirrorMachine } from '../../../machines/server/backup-mirror.ts';
import { restoreMachine } from '../../../machines/server/restore.ts';
import { StoreStatus, UNVERIFIED } from '../../../src/model/federation/backup.ts';
import {
  DAY,
  entryOf,
  HOUR,
  MINUTE,
  NOW,
  SECOND,
  upTo,
} from '../../federation/backups/builders.ts';
import { createStepper } from '../../support/step.ts';

/** Walks through a chart. `done`, `fail` and `wait` end what its present state has begun. */
class Walk {
  readonly #stepper;
  #step;
  #invoked = '';
  #timer: EventObject = { type: 'no timer' };

  constructor(machine: AnyStateMachine, input?: unknown) {
    this.#stepper = createStepper(machine);
    this.#step = this.#stepper.start(input);
    this.#note();
  }

  get state() {
    return this.#step.snapshot.value;
  }

  get snapshot() {
    return this.#step.snapshot;
  }

  /** The parameters of the actions of this type in the last step. */
  did<Params = unknown>(type: string): Params[] {
    return this.#step.effects.flatMap((one) => (one.type === type ? [one.params as Params] : []));
  }

  get started() {
    const all = this.did<{ id: string; src: string; input: unknown }>('xstate.spawnChild');
    return all.map(({ src, input }) => [src, input]);
  }

  get delay() {
    return this.did<{ delay: number }>('xstate.raise')[0]?.delay;
  }

  send(event: EventObject & Record<string, unknown>): this {
    this.#step = this.#stepper.next(this.#step.snapshot, event);
    this.#note();
    return this;
  }

  /** Ends one invoked step after the other, with these outputs. An error makes its step fail. */
  done(...outputs: readonly unknown[]): this {
    for (const output of outputs) {
      if (output instanceof Error)
        this.send({ type: `xstate.error.actor.${this.#invoked}`, error: output });
      else this.send({ type: `xstate.done.actor.${this.#invoked}`, output });
    }
    return this;
  }

  wait(): this {
    return this.send({ ...this.#timer });
  }

  #note(): void {
    this.#invoked = this.did<{ id: string }>('xstate.spawnChild').at(-1)?.id ?? this.#invoked;
    this.#timer = this.did<{ event: EventObject }>('xstate.raise').at(-1)?.event ?? this.#timer;
  }
}

const owner = { datacenter: 'east', signer: 's', life: 'one', nowMs: NOW, ageMaxMs: 30 * DAY };
const fileOf = (Name: string) => ({ backup: { Name, Bytes: 1, Node: '' }, hash: 'h' });
const verdict = (kind: string) => ({ kind, error: kind === 'intact' ? '' : `it is ${kind}` });
const [INTACT, DAMAGED] = [verdict('intact'), verdict('damaged')];
const FULL = new Error('full');

describe('the chart of one store', () => {
  const [old, older, entry] = [
    entryOf('old'),
    entryOf('older'),
    entryOf('new', { isSaved: false }),
  ];
  const walk = (more = {}) =>
    new Walk(backupStoreMachine, {
      ...{ store: 's3', file: fileOf('new'), owner, hasOwnRetention: false },
      ...{ earlier: [older, old], entry, ...more },
    });
  const outcomeOf = (one: Walk) => {
    const [report] = one.did<{ outcome: unknown }>('report');
    expect([one.snapshot.status, report]).toMatchObject(['done', { type: 'store.ended' }]);
    return report?.outcome;
  };
  const PRUNED = { seen: [], removed: ['older'], warning: 'w', error: 'e' };
  const CONFIRMED = { isVerifiedByStore: true };

  test('says in each phase what it waits for, and hands its context to the step', () => {
    const phases = (one: Walk, ...outputs: unknown[]) =>
      outputs.map((output) => {
        const [[src, input] = []] = one.started;
        const [report] = one.did<{ waitsFor: string }>('report');
        expect([report, input]).toMatchObject([{ type: 'store.advanced', store: 's3' }, { owner }]);
        one.done(output);
        return `${src}: ${report?.waitsFor}`;
      });
    expect(phases(walk(), false, {}, DAMAGED, DAMAGED, undefined)).toEqual([
      'isListed: its list of files',
      'upload: the upload',
      'verify: the copy to be read back',
      'verify: a second read of the copy, since the first one differed',
      'discard: the removal of the damaged copy',
    ]);
    expect(phases(walk().done(false, {}, INTACT), PRUNED)).toEqual([
      'prune: the removal of old backups',
    ]);
  });

  test('uploads nothing to the data directory, and does not list a keeper first', () => {
    expect(walk({ store: 'datacenter:west' }).state).toBe('uploading');
    expect(outcomeOf(walk({ store: 'local' }).done(PRUNED))).toMatchObject({
      status: { Name: 'new', Lack: '', Remark: '' },
    });
  });

  test.each([
    [{ lack: 'l', remark: 'r' }, [INTACT], 'l', 'r'],
    [{}, [DAMAGED, INTACT], '', ''],
    [CONFIRMED, [verdict('denied')], '', ''],
    [CONFIRMED, [verdict('unread')], '', ''],
  ])('has saved the upload %j after the reads %j', (upload, reads, Lack, Remark) => {
    const one = walk().done(false, upload, ...reads, PRUNED);
    expect(outcomeOf(one)).toEqual({
      status: { Name: 'new', Error: 'e', Warning: 'w', Lack, Remark },
      entries: [old, entryOf('new')],
    });
    expect(one.snapshot.context.failure).toBe('');
  });

  test('leaves retention to a bucket that has its own', () => {
    expect(outcomeOf(walk({ hasOwnRetention: true }).done(false, {}, INTACT))).toEqual({
      status: { Name: 'new' },
      entries: [older, old, entryOf('new')],
    });
  });

  test('remembers every backup that the store has listed, however many', () => {
    const earlier = upTo(130).map((at) => entryOf(`b${at}`));
    const seen = earlier.map(({ name }) => name);
    const outcome = outcomeOf(walk({ earlier }).done(false, {}, INTACT, { ...PRUNED, seen }));
    expect(outcome).toMatchObject({ entries: [...earlier, entryOf('new')] });
  });

  test('calls a copy unverified that can be neither read nor confirmed', () => {
    expect(outcomeOf(walk().done(false, {}, verdict('denied')))).toEqual({
      status: { Name: 'new', Warning: UNVERIFIED },
      entries: [older, old, entry],
    });
  });

  const TAKEN =
    'another federation has written new at the same time; the next try has another name';

  test.each([
    [[FULL], 'full', true],
    [[true], TAKEN, false],
    [[false, FULL], 'full', true],
    [[false, {}, verdict('unread')], 'it is unread', true],
    [[false, CONFIRMED, verdict('lost')], 'it is lost', true],
    [[false, CONFIRMED, verdict('foreign')], 'it is foreign', false],
    [[false, CONFIRMED, DAMAGED, DAMAGED, undefined], 'it is damaged', true],
    [[false, {}, DAMAGED, DAMAGED, FULL], 'it is damaged', true],
  ])('fails after %j with %j; the file may be its own: %s', (outputs, text, mayBeOwn) => {
    expect(outcomeOf(walk().done(...outputs))).toEqual({
      status: { Error: text },
      entries: mayBeOwn ? [older, old, entry] : [older, old],
    });
  });
});

describe('the chart of one backup', () => {
  const former = entryOf('former', { store: 'directory' });
  const ledger = { nowMs: NOW, clockMs: NOW, entries: [former, entryOf('old')] };
  const taken = { plain: fileOf('b'), owner, ledger, unmarked: [] };
  const [plain, copy] = [entryOf('b', { store: 'local' }), entryOf('b.age', { isSaved: false })];
  const SEALED = fileOf('b.age');
  const walk = (names = ['local', 's3']) =>
    new Walk(backupMachine, {
      stores: names.map((store) => ({ store, newest: 'old', hasOwnRetention: store === 's3' })),
    });
  const status = (Store: string, Name: string, text = '') =>
    StoreStatus.of({ Store, Name, Error: text });
  const ended = (store: string, Name: string) => ({
    ...{ type: 'store.ended', store },
    outcome: { status: { Name }, entries: [entryOf(Name, { store })] },
  });
  const progress = (waitsFor: string, ...all: StoreStatus[]) => [
    { type: 'backup.advanced', waitsFor, ended: all },
  ];

  test('takes, verifies, registers and seals before any store begins', () => {
    const one = walk();
    const phase = () => [one.did('report'), ...one.started];
    expect(phase()).toEqual([
      progress('the snapshot to be written to the data directory'),
      ['take', undefined],
    ]);
    one.done(taken);
    expect(phase()).toEqual([
      progress('the snapshot to be read back from the data directory'),
      ['verify', taken],
    ]);
    one.done(DAMAGED, INTACT);
    expect(phase()).toEqual([
      progress('raft to store the ledger'),
      ['writeLedger', { ...ledger, entries: [former, plain, entryOf('old'), copy] }],
    ]);
    expect(one.snapshot.context.failure).toBe('');
    one.done(undefined);
    expect(phase()).toEqual([progress('the backup to be signed and encrypted'), ['seal', taken]]);
    const local = { store: 'local', file: taken.plain, earlier: [], entry: plain };
    const s3 = { store: 's3', file: SEALED, earlier: [entryOf('old')], entry: copy };
    expect(one.done(SEALED).started).toEqual([
      ['store', { ...local, owner, hasOwnRetention: false }],
      ['store', { ...s3, owner, hasOwnRetention: true }],
    ]);
  });

  test.each([undefined, FULL])('waits for all stores, cleans up (%s), and records', (cleaned) => {
    const one = walk().done(taken, INTACT, undefined, SEALED);
    one.send({ type: 'store.advanced', store: 's3', waitsFor: 'the upload' });
    expect(one.did('report')).toEqual(
      progress('the store local: its start; the store s3: the upload'),
    );
    const both = [status('local', 'b'), status('s3', 'b.age')];
    expect(one.send(ended('local', 'b')).did('report')).toEqual(
      progress('the store s3: the upload', status('local', 'b')),
    );
    expect(one.send(ended('s3', 'b.age')).started).toEqual([['removeSealed', SEALED]]);
    expect(one.did('report').slice(-1)).toEqual(
      progress('the encrypted file to be removed from the data directory', ...both),
    );
    const entries = [former, plain, entryOf('b.age')];
    expect(one.done(cleaned).started).toEqual([['writeLedger', { ...ledger, entries }]]);
    expect(one.did('report')).toEqual(progress('raft to store the ledger', ...both));
    expect(one.done(undefined).snapshot.output).toEqual(both);
  });

  test('seals nothing for the data directory alone', () => {
    const one = walk(['local']).done(taken, INTACT, undefined);
    expect(one.started).toMatchObject([['store', { store: 'local' }]]);
  });

  test('goes on in the data directory if the backup cannot be sealed', () => {
    const one = walk().done(taken, INTACT, undefined, FULL);
    expect(one.started).toMatchObject([['store', { store: 'local' }]]);
    const entries = [former, plain, entryOf('old'), copy];
    one.send(ended('local', 'b')).done(undefined);
    expect(one.started).toEqual([['writeLedger', { ...ledger, entries }]]);
    const output = [status('local', 'b'), status('s3', 'old', 'full')];
    expect(one.done(undefined).snapshot.output).toEqual(output);
  });

  test.each([
    [[FULL], 'full'],
    [[taken, verdict('unread')], 'it is unread'],
    [[taken, DAMAGED, DAMAGED, undefined], 'it is damaged'],
    [[taken, DAMAGED, DAMAGED, FULL], 'it is damaged'],
  ])('fails in all stores without a verified snapshot: %#', (outputs, text) => {
    const output = [status('local', 'old', text), status('s3', 'old', text)];
    expect(walk().done(...outputs).snapshot.output).toEqual(output);
  });

  test('removes a snapshot that was wrong twice', () => {
    expect(walk().done(taken, DAMAGED, DAMAGED).started).toEqual([['discard', taken]]);
  });
});

describe('the chart of the duty', () => {
  const stores = [StoreStatus.of({ Store: 's3', Name: 'old', Error: 'full' })];
  const last = { served: 2, atMs: NOW, failures: 0, digest: 'd', stores };
  const at = (afterMs: number, ordered = 2) => ({
    ...{ orders: { ordered }, last, digest: 'd', intervalMs: HOUR },
    ...{ nowMs: NOW + afterMs, version: 'v' },
  });
  const walk = () => new Walk(backupsMachine);
  const PREPARED = { stores: ['planned'], served: 3, digest: 'e', maySkip: true };

  test('looks again when a backup is due, and at least each minute', () => {
    const one = walk().done(at(0));
    expect([one.delay, one.snapshot.hasTag('routine')]).toEqual([MINUTE, true]);
    expect(one.started).toEqual([
      ['watchOrders', undefined],
      ['watchRecords', 'v'],
    ]);
    expect(one.snapshot.context).toMatchObject({
      waitsFor: '2027-01-07T01:00:00Z, the time of the next regular backup',
      stores: { s3: { newest: 'old', lastFailure: 'full' } },
      lastFailure: '',
    });
    expect([one.wait().state, one.snapshot.hasTag('routine')]).toEqual(['looking', true]);
    expect(one.done(at(HOUR - 15 * SECOND)).delay).toBe(5001);
  });

  test.each(['records.changed', 'lan-keys.changed', 'own-sidecars.changed'])(
    'looks again 200 ms after %s',
    (type) => {
      const one = walk().done(at(0)).send({ type });
      expect([one.delay, one.snapshot.hasTag('routine')]).toEqual([200, true]);
      expect(one.wait().state).toBe('looking');
    },
  );

  test('lets each due backup wait ten seconds, and makes it only if it is still due', () => {
    const one = walk().done({ ...at(0, 0), last: null });
    expect([one.delay, one.snapshot.context.stores]).toEqual([10 * SECOND, {}]);
    expect(one.snapshot.context.waitsFor).toBe('further changes, for ten seconds; a backup is due');
    expect(one.wait().done(at(0)).state).toEqual({ waiting: 'notDue' });
    expect(one.wait().done(at(HOUR)).state).toEqual({ waiting: 'settling' });
    expect(one.wait().done(at(HOUR)).state).toBe('preparing');
    expect(one.snapshot.context).toMatchObject({ isSettled: false, served: 2 });
  });

  test('begins at once after an order that it has not served', () => {
    const one = walk().done(at(0));
    expect(one.send({ type: 'orders.changed', ordered: 2 }).state).toEqual({ waiting: 'notDue' });
    expect(one.send({ type: 'orders.changed', ordered: 3 }).state).toBe('preparing');
  });

  test('shows the progress of a backup, and records its result with the order that it serves', () => {
    const one = walk().done(FULL).wait().done(at(0, 3));
    expect(one.snapshot.context.waitsFor).toBe('raft to store the setup of this host');
    expect(one.done(PREPARED).started).toEqual([
      ['backup', { stores: ['planned'], skipped: [], digest: 'e' }],
    ]);
    const ended = [StoreStatus.of({ Store: 'local', Name: 'new' })];
    one.send({ type: 'backup.advanced', waitsFor: 'the upload', ended });
    expect(one.snapshot.context).toMatchObject({
      waitsFor: 'the upload',
      stores: { s3: { newest: 'old' }, local: { newest: 'new', lastFailure: '' } },
    });
    expect(one.done(ended).started).toEqual([
      ['record', { served: 3, digest: 'e', stores: ended }],
    ]);
    expect(one.snapshot.context.waitsFor).toBe('raft to store the result');
    expect([one.done(undefined).state, one.snapshot.context.lastFailure]).toEqual(['looking', '']);
  });

  test.each([[[]], [[at(0, 3)]], [[at(0, 3), PREPARED]], [[at(0, 3), PREPARED, []]]])(
    'tries again ten seconds after a failure in step %#, and knows a repeated one',
    (before) => {
      const one = walk().done(...before, FULL);
      expect(one.did('announceFailure')).toEqual([{ error: FULL, isRepeated: false }]);
      expect([one.delay, one.snapshot.context]).toMatchObject([
        10 * SECOND,
        { lastFailure: 'full', waitsFor: 'the next try; lastFailure has the cause' },
      ]);
      expect(one.wait().done(FULL).did('announceFailure')).toMatchObject([{ isRepeated: true }]);
    },
  );
});

describe('the chart of the mirror', () => {
  const servers = (alive: string, failed = '') => {
    const of = (names: string, status: string) => [...names].map((name) => ({ name, status }));
    const view = { digest: { servers: [...of(alive, 'alive'), ...of(failed, 'failed')] } };
    return { type: 'lan-members.changed', view };
  };
  const comparing = (alive = 'ba') => new Walk(backupMirrorMachine).send(servers(alive)).wait();
  const COMPLETE = { unasked: [], failures: [] };
  const failure = (owner: string) => ({ owner, error: 'full' });

  test('compares a second after the living servers have changed', () => {
    const one = new Walk(backupMirrorMachine);
    expect(one.state).toEqual({ waiting: 'alone' });
    expect([one.send(servers('ba')).delay, one.wait().state]).toEqual([SECOND, 'comparing']);
    expect(one.snapshot.hasTag('routine')).toBe(true);
    expect(one.done(COMPLETE).send(servers('ab', 'c')).state).toEqual({ waiting: 'complete' });
    expect(one.snapshot.hasTag('routine')).toBe(true);
    expect(one.send(servers('abc')).wait().send(servers('a')).done(COMPLETE).state).toBe(
      'settling',
    );
  });

  test.each([
    ['ab', COMPLETE, 'complete', MINUTE],
    ['a', COMPLETE, 'alone', undefined],
    ['ab', { unasked: ['b'], failures: [] }, 'incomplete', 10 * SECOND],
    ['ab', { unasked: ['b'], failures: [failure('west')] }, 'incomplete', 10 * SECOND],
  ])('of the servers %s, after %j, is %s', (alive, result, waiting, delay) => {
    const one = comparing(alive)
      .done({ unasked: ['x'], failures: [] })
      .wait()
      .done(result);
    expect([one.state, one.delay, one.snapshot.context]).toMatchObject([
      { waiting },
      delay,
      result,
    ]);
    expect(one.did('announceFailures')).toEqual([{ first: result.failures, lasting: [] }]);
    if (delay !== undefined) expect(one.wait().state).toBe('comparing');
  });

  test('calls a failure lasting when it comes again for the same datacenter', () => {
    const one = comparing().done({ unasked: [], failures: [failure('west'), failure('south')] });
    one.wait().done({ unasked: [], failures: [failure('west'), failure('north')] });
    expect(one.did('announceFailures')).toEqual([
      { first: [failure('north')], lasting: [failure('west')] },
    ]);
  });

  test('announces an error of the comparison, and tries again', () => {
    const one = comparing().done(FULL);
    expect([one.did('announceError'), one.delay]).toEqual([[{ error: FULL }], 10 * SECOND]);
  });
});

describe('the chart of a restore', () => {
  const checked = (kind: string) => [true, 'name', undefined, { kind, datacenter: 'east' }];
  const none = (count: number) => upTo(count).map(() => undefined);

  test.each([
    ['key in the backup', [['west']]],
    ['invitation', [...none(3), ['west']]],
  ])('with the %s shows its backup, and who has answered', (kind, outputs) => {
    const one = new Walk(restoreMachine);
    expect(one.done(...checked(kind), ...outputs).snapshot.context).toMatchObject({
      ...{ kind, datacenter: 'east', backup: 'name' },
      ...{ answered: ['west'], error: null },
    });
  });

  test.each([
    [[false], { kind: 'restored before' }],
    [[...checked('no federation'), ...none(5)], { kind: 'restored' }],
    [[...checked('no federation'), undefined, FULL, undefined], { kind: 'failed', error: FULL }],
    [[...checked('invitation'), ...none(2), FULL, new Error()], { kind: 'failed', error: FULL }],
  ])('ends as it must after the steps %#', (outputs, ending) => {
    expect(new Walk(restoreMachine).done(...outputs).snapshot.output).toEqual(ending);
  });
});
