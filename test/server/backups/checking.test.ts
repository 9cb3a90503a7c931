/** Goal: a store goes without a new backup only while it is sure to have the present data. */

import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { DAY_MS, HOUR_MS } from '../../../src/base/time.ts';
import { hashContent } from '../../../src/federation/backups/content.ts';
import { ledgerAt, writeLedger } from '../../../src/federation/backups/ledger.ts';
import { backupName } from '../../../src/federation/backups/names.ts';
import { writeResult } from '../../../src/federation/backups/records.ts';
import { expired } from '../../../src/federation/backups/retention-rule.ts';
import { type BackupStore, StoreDenial } from '../../../src/federation/backups/store.ts';
import { StoreStatus } from '../../../src/model/federation/backup.ts';
import { checkStores } from '../../../src/server/backups/checking.ts';
import { atOnce } from '../../../src/world/turns.ts';
import { entryOf, NOW } from '../../federation/backups/builders.ts';
import { writeRecord } from '../../support/raw-rows.ts';
import { leaderWith } from './leader.ts';

const BYTES = Buffer.from('copy');
const HASH = createHash('sha256').update(BYTES).digest('hex');
const nameAt = (atMs: number) => `${backupName({ datacenter: 'east', atMs, index: 7 })}.age`;
const fileAt = (atMs: number) => ({ Name: nameAt(atMs), Bytes: BYTES.length, Node: '' });
const NAME = nameAt(NOW);
const KEEPER = 'datacenter:west';
const refuse = (error: Error) => () => Promise.reject(error);
const proving = (hashes: readonly string[], later = [fileAt(0)]) => ({
  prove: async () => ({
    ...{ hashes: hashes.map((Hash) => ({ Node: 'west-1', Hash })), later },
    ...{ lack: '', remark: '' },
  }),
});

interface Case extends Partial<BackupStore> {
  readonly afterMs?: number;
  readonly hasOwnRetention?: boolean;
  readonly digest?: string;
}

/** A leader that has saved one backup in `store` at `NOW`. */
async function leaderAfterBackup(store: string, status: Partial<StoreStatus> = {}) {
  const deps = leaderWith();
  const content = atOnce(hashContent(deps.store.view()));
  const held = { content, digest: 'same', hash: HASH, bytes: BYTES.length };
  const stores = [{ ...StoreStatus.of({ Store: store, Name: NAME, ...status }), held }];
  await writeResult(deps.raftApply, { served: 0, atMs: NOW, failures: 0, digest: 'same', stores });
  const entries = [entryOf(NAME, { store, atMs: NOW })];
  await writeLedger(deps.raftApply, { nowMs: NOW, clockMs: NOW, entries });
  async function check({
    afterMs = HOUR_MS,
    hasOwnRetention = false,
    digest = 'same',
    ...calls
  }: Case) {
    await deps.clock.advance(NOW + afterMs - deps.clock.now());
    const unused = refuse(new Error('a check writes nothing'));
    const client = {
      list: async () => [fileAt(NOW)],
      piece: async () => BYTES,
      put: unused,
      remove: unused,
      ...calls,
    };
    const planned = { stores: [{ store, newest: NAME, hasOwnRetention }], digest };
    const [finding] = await checkStores(deps, planned, () => client);
    if (finding?.result === undefined) return finding?.fault ? 'replaced' : 'renewed';
    return finding.result.Error === '' ? 'current' : 'unknown';
  }
  return { ...deps, check };
}

describe('the check of an unchanged backup', () => {
  const noDownload = { piece: refuse(new Error('the copy was downloaded')) };
  it.each<[string, string, Case, string]>([
    ['directory', 'of any age', { afterMs: 900 * DAY_MS }, 'current'],
    ['directory', 'with other bytes', { piece: async () => Buffer.from('cop!') }, 'replaced'],
    ['directory', 'with a bad sector', { piece: refuse(new Error('EIO')) }, 'replaced'],
    ['directory', 'after new secrets', { digest: 'other' }, 'renewed'],
    ['local', 'of a former leader', { list: async () => [] }, 'renewed'],
    [
      KEEPER,
      'that is proven',
      { ...proving([HASH, HASH]), ...noDownload, afterMs: 900 * DAY_MS },
      'current',
    ],
    [KEEPER, 'that one server has damaged', proving([HASH, 'ff']), 'replaced'],
    [KEEPER, 'that no server has', proving([]), 'replaced'],
    [KEEPER, 'behind that of a clone', proving([HASH], [fileAt(NOW + 1000)]), 'renewed'],
    [KEEPER, 'behind one from the future', proving([HASH], [fileAt(NOW + DAY_MS)]), 'current'],
    [KEEPER, 'while it is offline', { prove: refuse(new Error('no link')) }, 'unknown'],
    [KEEPER, 'of release 1.0', noDownload, 'current'],
    [KEEPER, 'of release 1.0 after a week', { afterMs: 7 * DAY_MS }, 'renewed'],
    ['s3', 'that is listed', { ...noDownload, afterMs: 6 * DAY_MS }, 'current'],
    ['s3', 'after a week', { afterMs: 7 * DAY_MS }, 'renewed'],
    [
      's3',
      'that is archived',
      { list: async () => [{ ...fileAt(NOW), isArchived: true }] },
      'renewed',
    ],
    ['s3', 'that is gone', { list: async () => [] }, 'replaced'],
    ['s3', 'that is cut short', { list: async () => [{ ...fileAt(NOW), Bytes: 1 }] }, 'replaced'],
    ['s3', 'behind a later one', { list: async () => [NOW, NOW + 1000].map(fileAt) }, 'renewed'],
    [
      's3',
      'before a rule can expire it',
      { hasOwnRetention: true, afterMs: 12 * HOUR_MS },
      'renewed',
    ],
    [
      's3',
      'that only takes writes',
      { hasOwnRetention: true, list: refuse(new StoreDenial()) },
      'current',
    ],
    ['s3', 'that has lost a right', { list: refuse(new StoreDenial('denied')) }, 'unknown'],
  ])('in %s %s', async (store, _, given, outcome) => {
    expect(await (await leaderAfterBackup(store)).check(given)).toBe(outcome);
  });

  it('expects a rule in a bucket from which the servers may not remove', async () => {
    const { check } = await leaderAfterBackup('s3', { Warning: 'old backups stay' });
    expect(await check({ afterMs: 12 * HOUR_MS })).toBe('renewed');
  });

  it.each(['a-row-of-a-later-release', 'upkeep-unknown', 'lineage-of/damaged'])(
    'takes %s for a change',
    async (row) => {
      const { check, raftApply } = await leaderAfterBackup('directory');
      await writeRecord(raftApply, row, {});
      expect(await check({})).toBe('renewed');
    },
  );

  it('keeps the state of yesterday, although its backup is older than the maximum age', async () => {
    const { check, store } = await leaderAfterBackup('directory');
    for (let hour = 1; hour <= 72; hour += 1) await check({ afterMs: hour * HOUR_MS });
    const { nowMs, entries } = ledgerAt(store.view(), NOW + 72 * HOUR_MS, HOUR_MS);
    expect(nowMs).toBeGreaterThanOrEqual(NOW + 72 * HOUR_MS);
    const later = [1, 2, 3, 4, 5, 6].map((hour) =>
      entryOf(`later-${hour}`, { atMs: nowMs + hour * HOUR_MS }),
    );
    const retention = { life: 'one', nowMs: nowMs + 6 * HOUR_MS, ageMaxMs: DAY_MS };
    expect(expired([...entries, ...later], retention)).toEqual([]);
  });
});
