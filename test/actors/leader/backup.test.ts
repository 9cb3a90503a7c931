/** Goal: a running backup shows an operator where it stands, and leaves true files and records. */

import { describe, expect, onTestFinished, test } from 'vitest';
import { type AnyActorLogic, createActor, type InspectionEvent, toPromise } from 'xstate';
import { createBackupActor } from '../../../actors/leader/backup.ts';
import { type BackupDutyDeps, backupDuty } from '../../../actors/leader/backups.ts';
import { CANNOT_PROVE } from '../../../src/federation/backups/keeper.ts';
import { ledgerAt, writeLedger } from '../../../src/federation/backups/ledger.ts';
import { setupIn, writeOrders, writeResult } from '../../../src/federation/backups/records.ts';
import { type BackupStore, StoreDenial } from '../../../src/federation/backups/store.ts';
import { writeMember } from '../../../src/federation/members/records.ts';
import {
  KeeperReply,
  type KeeperRequest,
  StoreStatus,
} from '../../../src/model/federation/backup.ts';
import { keepSetup, type SetupDeps } from '../../../src/server/backups/setup.ts';
import { storeNamed } from '../../../src/server/backups/stores.ts';
import { createMemoryLog } from '../../../src/world/log/log.ts';
import {
  emptyState,
  entryOf,
  HOUR,
  NOW,
  never,
  routerOf,
  SECOND,
  SETTINGS,
  sealedName,
  storeInMemory,
  upTo,
} from '../../federation/backups/builders.ts';
import { invitingWith, leaderWith, recoveryKey } from '../../server/backups/leader.ts';
import { backupInput, makeBackup } from '../../support/federation/backed-up.ts';
import { useSynchronousAge, useSynchronousZlib } from '../../support/world/repeatable.ts';

useSynchronousZlib();
useSynchronousAge();

describe('one backup', () => {
  async function withBucket(bucket: BackupStore) {
    const s3 = { ...SETTINGS.s3, url: 's3://copies' };
    const deps = leaderWith({ s3, recipients: [(await recoveryKey()).recipient] });
    return { deps, open: (name: string) => (name === 's3' ? bucket : storeNamed(deps, name)) };
  }

  async function inspected(
    deps: ReturnType<typeof leaderWith>,
    logic: ReturnType<typeof createBackupActor>,
  ) {
    const events: InspectionEvent[] = [];
    const inspect = (event: InspectionEvent) => void events.push(event);
    const options = { input: backupInput(deps), clock: deps.clock, inspect };
    await toPromise(createActor(logic, options).start());
    return events;
  }

  test('opens its stores anew, so that it reads the present credentials', async () => {
    const deps = leaderWith();
    const opened: string[] = [];
    const logic = createBackupActor(deps, (name) => {
      opened.push(name);
      return storeNamed(deps, name);
    });
    await inspected(deps, logic);
    await inspected(deps, logic);
    expect(opened).toEqual(['local', 'local']);
  });

  test('removes a snapshot that it has read back damaged, which a restore would take', async () => {
    const deps = leaderWith();
    const local = storeNamed(deps, 'local');
    const [status] = await makeBackup(deps, () => ({
      list: () => local.list(),
      put: (name, content) => local.put(name, content),
      remove: (backup) => local.remove(backup),
      piece: async () => Buffer.of(),
    }));
    expect(status?.Error).toContain('could not be read back');
    expect(await deps.names('/data/backups')).toEqual([]);
  });

  test('for the data directory alone shows an inspector no failed step', async () => {
    const deps = leaderWith();
    const events = await inspected(deps, createBackupActor(deps));
    const types = events.flatMap((one) => (one.type === '@xstate.event' ? one.event.type : []));
    expect(types.filter((type) => type.startsWith('xstate.error'))).toEqual([]);
  });

  test('that succeeds shows an inspector its charts by name, and never a failure', async () => {
    const { deps, open } = await withBucket(storeInMemory());
    const shown = (await inspected(deps, createBackupActor(deps, open))).flatMap((one) => {
      if (one.type !== '@xstate.snapshot') return [];
      const { machine, context } = one.snapshot as unknown as {
        machine?: { id: string };
        context: { failure: string };
      };
      return machine === undefined ? [] : `${machine.id}: ${context.failure}`;
    });
    expect(new Set(shown)).toEqual(new Set(['backup: ', 'backup-store: ']));
  });

  test('forgets no recorded copy before the store has been listed', async () => {
    const entries = upTo(130).map((at) => entryOf(sealedName(-HOUR, at)));
    const recorded: number[] = [];
    const bucket = storeInMemory();
    const { deps, open } = await withBucket(bucket);
    bucket.list = async () => {
      const all = ledgerAt(deps.view(), NOW, HOUR).entries;
      recorded.push(all.filter(({ store }) => store === 's3').length);
      return [];
    };
    await writeLedger(deps.raftApply, { nowMs: NOW, clockMs: NOW, entries });
    await makeBackup(deps, open);
    expect(recorded[0]).toBe(131);
  });

  test('is saved once its copy was read intact, even if the store then stops answering', async () => {
    const bucket = storeInMemory();
    const answers = [bucket.piece];
    const piece: BackupStore['piece'] = (backup, offset) =>
      answers.pop()?.(backup, offset) ?? Promise.reject(new Error('timeout'));
    const { deps, open } = await withBucket({ ...bucket, piece });
    expect((await makeBackup(deps, open))[1]).toMatchObject({ Name: sealedName(0, 7), Error: '' });
  });
});

describe('the duty', () => {
  function started(base = leaderWith(), more: Partial<BackupDutyDeps> = {}) {
    const log = createMemoryLog();
    const { logic } = backupDuty({
      maySkip: () => true,
      ...base,
      log,
      sidecars: () => null,
      inviting: undefined,
      ...more,
    });
    const actor = createActor(logic as AnyActorLogic, { clock: base.clock }).start();
    onTestFinished(() => void actor.stop());
    const lines = () => log.lines.map(({ level, text, fields }) => [level, text, fields]);
    return { ...base, actor, lines };
  }

  async function withKeeper(call: (request: KeeperRequest) => Promise<KeeperReply>) {
    const base = leaderWith();
    const recipients = [(await recoveryKey()).recipient];
    await writeOrders(base.raftApply, { recipients, keepers: ['west'], ordered: 1 });
    const duty = started(base, {
      router: () => routerOf({ east: ['east-1'], west: ['west-1'] }),
      pool: {
        call: (_server, _method, request) => call(request as KeeperRequest) as Promise<never>,
      },
    });
    await duty.clock.advance(SECOND);
    return duty;
  }

  test('of a new leader serves an open order without any wait', async () => {
    const base = leaderWith();
    await writeOrders(base.raftApply, { recipients: [], keepers: [], ordered: 1 });
    const { actor, clock } = started(base);
    const states: unknown[] = [];
    actor.subscribe(({ value }) => states.push(value));
    await clock.advance(0);
    expect(states[0]).toBe('preparing');
  });

  test('shows the store that it waits for, and those that have ended', async () => {
    const { actor } = await withKeeper(never);
    expect(actor.getSnapshot().context).toMatchObject({
      waitsFor: 'the store datacenter:west: the upload',
      stores: { local: { lastFailure: '' } },
    });
  });

  test('does not log a copy as verified that it may not read', async () => {
    const { lines } = await withKeeper(async ({ Op }) => {
      if (Op === 'prove') throw new Error(`w is Consul, ${CANNOT_PROVE}`);
      if (Op === 'read') throw new StoreDenial('write only');
      return KeeperReply.zero();
    });
    const fields = { store: 'datacenter:west', name: sealedName(0, 7) };
    expect(lines()).toContainEqual(['info', 'backup saved, but not verified', fields]);
  });

  test('says which servers it needs, and begins once they are upgraded', async () => {
    let isUpgraded = false;
    const { clock, actor, names } = started(leaderWith(), { mayRecord: () => isUpgraded });
    await clock.advance(11 * SECOND);
    expect(actor.getSnapshot().context.lastFailure).toContain('need Consul 1.9 or later');
    isUpgraded = true;
    await clock.advance(30 * SECOND);
    expect(await names('/data/backups')).toHaveLength(1);
  });

  test('warns of the first failure of a store, although another had the same', async () => {
    const base = leaderWith({ directory: '/share' });
    const error = 'there is no recovery key: run "mobius backup key"';
    const stores = [StoreStatus.of({ Store: 's3', Error: error })];
    await writeResult(base.raftApply, { served: 0, atMs: 0, failures: 1, digest: '', stores });
    const { clock, lines } = started(base);
    await clock.advance(10 * SECOND);
    expect(lines()).toContainEqual(['warn', 'a backup has failed', { store: 'directory', error }]);
  });
});

test('the recorded clients that are off do not depend on the order of the pool', async () => {
  const state = emptyState();
  const names = upTo(33).map((at) => `c${at + 10}`);
  for (const name of names)
    await writeMember(state.raftApply, { name, role: 'client', spki: '', sinceMs: 0 });
  const off = { status: 'failed', tags: { role: 'node' }, address: '127.0.0.2', port: 8311 };
  const lanMembers = () => names.toReversed().map((name) => ({ name, ...off }));
  await keepSetup({ ...state, lanMembers } as unknown as SetupDeps, invitingWith());
  expect(setupIn(state.view())?.clients.map(([name]) => name)).toEqual(names.slice(0, 32));
});
