/** Goal: the leader's actors give each step its store, and record and log what has become of it. */

import { describe, expect, onTestFinished, test } from 'vitest';
import { type AnyActorLogic, createActor } from 'xstate';
import { createBackupActor } from '../../../actors/leader/backup.ts';
import { type BackupDutyDeps, backupDuty } from '../../../actors/leader/backups.ts';
import { ledgerAt, writeLedger } from '../../../src/federation/backups/ledger.ts';
import {
  resultIn,
  setupIn,
  writeOrders,
  writeResult,
} from '../../../src/federation/backups/records.ts';
import type { BackupStore } from '../../../src/federation/backups/store.ts';
import { StoreStatus } from '../../../src/model/federation/backup.ts';
import { recordedSidecars } from '../../../src/server/backups/own-sidecars.ts';
import { directoryUsesIn } from '../../../src/server/backups/share.ts';
import { storeNamed } from '../../../src/server/backups/stores.ts';
import { ConsensusError } from '../../../src/state/consensus.ts';
import { createMemoryLog } from '../../../src/world/log/log.ts';
import {
  DAY,
  entryOf,
  HOUR,
  MINUTE,
  NOW,
  never,
  plainName,
  routerOf,
  SECOND,
  SETTINGS,
  sealedName,
  storeInMemory,
  upTo,
} from '../../federation/backups/builders.ts';
import {
  invitingWith,
  leaderWith,
  recoveryKey,
  SETUP,
  SIDECAR,
} from '../../server/backups/leader.ts';
import { addPolicy, policyOf } from '../../server/restoring/drafts.ts';
import { backupInput, makeBackup } from '../../support/federation/backed-up.ts';
import { writeRecord } from '../../support/raw-rows.ts';
import { useSynchronousAge, useSynchronousZlib } from '../../support/world/repeatable.ts';

useSynchronousZlib();
useSynchronousAge();

const S3 = { ...SETTINGS.s3, url: 's3://copies' };
const COPY = sealedName(0, 7);

describe('one backup', () => {
  async function withBucket(bucket: BackupStore) {
    const deps = leaderWith({ s3: S3, recipients: [(await recoveryKey()).recipient] });
    const open = (name: string) => (name === 's3' ? bucket : storeNamed(deps, name));
    return { deps, open };
  }

  test('knows the newest backup of each store, and which one has its own retention', async () => {
    const deps = leaderWith({ directory: '/share', s3: { ...S3, retention: 'bucket' } });
    const stores = ['local', 's3'].map((Store) => StoreStatus.of({ Store, Name: `in ${Store}` }));
    await writeResult(deps.raftApply, { served: 0, atMs: 0, failures: 0, digest: '', stores });
    expect(backupInput(deps).stores).toEqual([
      { store: 'local', newest: 'in local', hasOwnRetention: false },
      { store: 'directory', newest: '', hasOwnRetention: false },
      { store: 's3', newest: 'in s3', hasOwnRetention: true },
    ]);
    expect(backupInput(leaderWith({ s3: S3 })).stores[1]?.hasOwnRetention).toBe(false);
  });

  test('opens each store once, applies retention, and leaves no encrypted file behind', async () => {
    const entries = upTo(5).map((at) =>
      entryOf(sealedName((at - 99) * DAY), { atMs: NOW + (at - 99) * DAY, life: 'former' }),
    );
    const bucket = storeInMemory(Object.fromEntries(entries.map(({ name }) => [name, ''])));
    const { deps, open } = await withBucket(bucket);
    await writeLedger(deps.raftApply, { nowMs: NOW, clockMs: NOW, entries });
    const opened: string[] = [];
    await makeBackup(deps, (name) => {
      opened.push(name);
      return open(name);
    });
    const left = [entries[4]?.name, COPY];
    expect([opened, [...bucket.files.keys()]]).toEqual([['local', 's3'], left]);
    const recorded = ledgerAt(deps.view(), NOW, HOUR).entries.map(({ name }) => name);
    expect(recorded).toEqual([plainName(0, 7), ...left]);
    expect(await deps.names('/data/backups/outgoing')).toEqual([]);
  });

  test('overwrites no file of the same name', async () => {
    const bucket = storeInMemory({ [COPY]: 'theirs' });
    const { deps, open } = await withBucket(bucket);
    expect((await makeBackup(deps, open))[1]?.Error).toContain('another federation has written');
    expect(`${bucket.files.get(COPY)}`).toBe('theirs');
  });

  test('reads and removes a damaged copy on the server that has taken it', async () => {
    const calls: string[] = [];
    const { deps, open } = await withBucket({
      list: async () => [],
      put: async (Name) => ({ Name, Bytes: 1, Node: 'west-2' }),
      piece: async ({ Node }) => Buffer.of(calls.push(`read on ${Node}`)),
      remove: async ({ Node }) => void calls.push(`remove on ${Node}`),
    });
    await makeBackup(deps, open);
    expect([...new Set(calls)]).toEqual(['read on west-2', 'remove on west-2']);
  });

  test.each([
    ['five minutes', HOUR, Number.POSITIVE_INFINITY, 300],
    ['the interval', 40 * SECOND, Number.POSITIVE_INFINITY, 40],
    ['the next order', HOUR, 30, 30],
  ])('waits for a silent bucket until %s', async (_, intervalMs, orderAt, seconds) => {
    const { deps, open } = await withBucket(storeInMemory({}, { list: never }));
    const { clock } = deps;
    await clock.advance(DAY);
    const reasons = () => `${clock.monotonic() >= DAY + orderAt * SECOND}`;
    const timed = { ...deps, settings: { ...deps.settings, intervalMs } };
    const logic = createBackupActor(timed, open, reasons);
    const actor = createActor(logic, { input: backupInput(deps), clock }).start();
    await clock.advance(0);
    await clock.advance(seconds * SECOND);
    const text = `the store has not answered for ${seconds} s`;
    expect(actor.getSnapshot().output?.[1]?.Error).toBe(text);
  });
});

describe('the duty', () => {
  function started(more: Partial<BackupDutyDeps> = {}, base = leaderWith()) {
    const log = createMemoryLog();
    const deps = {
      ...base,
      log,
      sidecars: () => null,
      inviting: undefined,
      maySkip: () => true,
      ...more,
    };
    const { id, logic } = backupDuty(deps);
    const actor = createActor(logic as AnyActorLogic, { clock: base.clock }).start();
    onTestFinished(() => void actor.stop());
    const lines = () => log.lines.map(({ level, text, fields }) => [level, text, fields]);
    return { ...base, id, actor, lines, result: () => resultIn(base.view()) };
  }

  test('makes the first backup after ten seconds, with the setup and the sidecars', async () => {
    const sidecars = { node: 'east-1', sidecars: [SIDECAR] };
    const duty = started({ inviting: invitingWith(), sidecars: () => sidecars });
    await duty.clock.advance(10 * SECOND);
    const name = plainName(10 * SECOND, 7);
    expect(duty.result()).toEqual({
      ...{ served: 0, atMs: NOW + 10 * SECOND, failures: 0 },
      digest: expect.stringMatching(/^[0-9a-f]{16}$/),
      stores: [StoreStatus.of({ Store: 'local', Name: name })],
    });
    expect([setupIn(duty.view()), recordedSidecars(duty.view())]).toEqual([SETUP, sidecars]);
    expect(duty.lines()).toEqual([['info', 'backup saved and verified', { store: 'local', name }]]);
    expect([duty.id, duty.actor.getSnapshot().value]).toEqual(['backups', { waiting: 'notDue' }]);
  });

  test('serves an order at once, and records the mount of the directory', async () => {
    const duty = started({}, leaderWith({ directory: '/share' }));
    await duty.clock.advance(0);
    const recipients = [(await recoveryKey()).recipient];
    await writeOrders(duty.raftApply, { recipients, keepers: [], ordered: 4 });
    await duty.clock.advance(0);
    expect(duty.result()).toMatchObject({ served: 4, atMs: NOW, failures: 0 });
    expect(directoryUsesIn(duty.view())).toEqual([{ node: 'east-1', path: '/share', mount: '' }]);
  });

  type Change = (state: ReturnType<typeof leaderWith>) => Promise<unknown>;
  const row =
    (key: string): Change =>
    ({ raftApply }) =>
      writeRecord(raftApply, key, {});

  test.each<[string, Change, boolean]>([
    ['a member', row('members-node-a'), true],
    ['the authority', row('agent-ca-endorser'), true],
    ['the charter', row('federation-charter'), true],
    ['the shares', row('key-shares'), true],
    ['an invited datacenter', (state) => addPolicy(state, policyOf('agent-ca-west', 1)), true],
    ['another policy', (state) => addPolicy(state, policyOf('not-agent-ca-', 1)), false],
    ['a record of backups', row('members-secret-backup-other'), false],
    ['a row that begins alike', row('key-shares-status'), false],
    ['a row that ends alike', row('upkeep-members-a'), false],
  ])('after a change of %s makes a backup within a minute: %#', async (_, change, isMade) => {
    const duty = started();
    await duty.clock.advance(20 * SECOND);
    await change(duty);
    await duty.clock.advance(51 * SECOND);
    expect(duty.lines()).toHaveLength(isMade ? 2 : 1);
  });

  test('makes a backup after a member has changed under the same name', async () => {
    const duty = started();
    await row('members-node-a')(duty);
    await duty.clock.advance(20 * SECOND);
    await writeRecord(duty.raftApply, 'members-node-a', { changed: true });
    await duty.clock.advance(51 * SECOND);
    expect(duty.lines()).toHaveLength(2);
  });

  test('gives up a silent keeper when an operator orders the next backup', async () => {
    const router = () => routerOf({ east: ['east-1'], west: ['west-1'] });
    const duty = started({ router, pool: { call: never } });
    const orders = { recipients: [(await recoveryKey()).recipient], keepers: ['west'] };
    for (const ordered of [1, 2]) {
      await writeOrders(duty.raftApply, { ...orders, ordered });
      await duty.clock.advance(20_500);
    }
    expect(duty.result()?.stores[1]?.Error).toBe('the store has not answered for 21 s');
  });

  test('makes a backup after the gossip key has changed', async () => {
    let key = 'first';
    const duty = started({ inviting: invitingWith(() => key) });
    await duty.clock.advance(20 * SECOND);
    key = 'second';
    await duty.clock.advance(MINUTE);
    expect(setupIn(duty.view())?.gossipKey).toBe('second');
  });

  test('counts failures in a row, and warns of each cause once', async () => {
    const duty = started({}, leaderWith({ directory: '/share' }));
    await duty.clock.advance(41 * SECOND);
    expect(duty.result()?.failures).toBe(2);
    const failed = {
      store: 'directory',
      error: 'there is no recovery key: run "mobius backup key"',
    };
    expect(duty.lines().filter(([level]) => level !== 'info')).toEqual([
      ['warn', 'a backup has failed', failed],
      ['debug', 'a backup has failed', failed],
    ]);
    duty.fail('list /data/backups');
    await duty.clock.advance(MINUTE);
    expect(duty.lines().slice(4)).toMatchObject([
      ['warn', 'a backup has failed', { store: 'local' }],
      ['warn', 'a backup has failed', { store: 'directory' }],
    ]);
  });

  test('writes nothing while a server could not store it, and says so once', async () => {
    const duty = started({ mayRecord: () => false });
    await duty.clock.advance(30 * SECOND);
    const error = new Error('backups need Consul 1.9 or later, or mobius, on all servers');
    const line = ['failed to make a backup, will retry', { error }];
    expect(duty.lines()).toEqual([
      ['error', ...line],
      ['debug', ...line],
    ]);
    expect(duty.writes()).toBe(0);
  });

  test('leaves it to raft to log its failures', async () => {
    const raftApply = () => Promise.reject(new ConsensusError('not-leader'));
    const duty = started({ raftApply });
    await duty.clock.advance(10 * SECOND);
    expect(duty.lines().at(-1)).toMatchObject(['debug', 'failed to make a backup, will retry', {}]);
  });
});
