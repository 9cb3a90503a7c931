/** Goal: a backup is due when the manual says so, and one that is missing, old or failing is reported. */

import { describe, expect, test } from 'vitest';
import { remedyText } from '../../../src/base/shell/remedy.ts';
import {
  backupGauges,
  backupWarnings,
  noCopyWarnings,
  retentionWarnings,
} from '../../../src/federation/backups/health.ts';
import {
  type BackupResult,
  writeOrders,
  writeResult,
} from '../../../src/federation/backups/records.ts';
import { nextBackup, reasonToWait } from '../../../src/federation/backups/schedule.ts';
import type { BackupSettings } from '../../../src/federation/backups/settings.ts';
import { writeCharter } from '../../../src/federation/charter/charter.ts';
import type { Warning } from '../../../src/federation/status/warnings.ts';
import { StoreStatus, UNVERIFIED } from '../../../src/model/federation/backup.ts';
import {
  DAY,
  emptyState,
  HOUR,
  MINUTE,
  NOW,
  plainName,
  routerOf,
  SECOND,
  SETTINGS,
} from './builders.ts';

describe('the next backup', () => {
  const stores = [{ Store: 'a', Error: 'full' }, { Store: 'b' }, { Store: 'c', Error: 'off' }].map(
    (one) => StoreStatus.of(one),
  );
  const inputAfter = (last: Partial<BackupResult>, intervalMs = HOUR) => ({
    ...{ orders: { ordered: 2 }, digest: 'same', intervalMs },
    last: { served: 2, atMs: NOW, failures: 0, digest: 'same', stores, ...last },
  });
  const REGULAR = 'the time of the next regular backup';
  const RETRY = 'to try again after the failure of the store a: full; and of the store c: off';
  const CHANGE = 'since members, secrets or stores have changed';

  test('is made at once after an order, and is due if there was none yet', () => {
    expect(nextBackup(inputAfter({ served: 1 }), NOW)).toBe('ordered');
    expect(nextBackup({ ...inputAfter({}), last: null }, NOW)).toBe('ordered');
    const first = { ...inputAfter({}), orders: { ordered: 0 }, last: null };
    expect([nextBackup(first, NOW), reasonToWait(first)]).toEqual(['due', 'the first backup']);
  });

  test.each([
    [{}, HOUR, '01:00:00', REGULAR],
    [{ failures: 1 }, HOUR, '00:00:30', RETRY],
    [{ failures: 3 }, HOUR, '00:02:00', RETRY],
    [{ failures: 20 }, HOUR, '00:15:00', RETRY],
    [{ failures: 20 }, 5 * MINUTE, '00:05:00', REGULAR],
    [{ digest: 'other' }, HOUR, '00:01:00', CHANGE],
    [{ digest: 'other' }, MINUTE, '00:01:00', REGULAR],
    [{ digest: 'other', failures: 1 }, HOUR, '00:00:30', RETRY],
    [{ digest: 'other', failures: 3 }, HOUR, '00:01:00', CHANGE],
  ])('after %j with an interval of %i ms is made at %s', (last, intervalMs, time, reason) => {
    const input = inputAfter(last, intervalMs);
    const dueMs = Date.parse(`2027-01-07T${time}Z`) - 10 * SECOND;
    expect([nextBackup(input, dueMs - 1), nextBackup(input, dueMs)]).toEqual([1, 'due']);
    expect(reasonToWait(input)).toBe(`2027-01-07T${time}Z, ${reason}`);
  });

  test('is due if the clock was set back by more than a minute', () => {
    expect(nextBackup(inputAfter({}), NOW - MINUTE)).toBe(HOUR + 50 * SECOND);
    expect(nextBackup(inputAfter({}), NOW - MINUTE - 1)).toBe('due');
  });
});

const S3 = { s3: { ...SETTINGS.s3, url: 's3://copies' } };
const RUN_NOW = '"mobius backup now -datacenter=east"';
const STOP = '"mobius backup to -stop -datacenter=east west"';

async function watched(
  results: readonly Partial<StoreStatus>[],
  more: Partial<BackupSettings> = {},
) {
  const state = emptyState();
  const stores = results.map((one) => StoreStatus.of(one));
  const keepers = stores.some(({ Store }) => Store === 'datacenter:west') ? ['west'] : [];
  await writeOrders(state.raftApply, { recipients: [], keepers, ordered: 0 });
  if (stores.length > 0)
    await writeResult(state.raftApply, { served: 0, atMs: 0, failures: 0, digest: '', stores });
  return { ...state, datacenter: 'east', settings: { ...SETTINGS, ...more }, sinceMs: NOW };
}

/** Each command of a remedy must be run in the datacenter that has the fault. */
function told(warnings: readonly Warning[]) {
  for (const part of warnings.flatMap(({ remedy }) => remedy))
    if (typeof part !== 'string') expect(part.datacenter).toBe('east');
  return warnings.map(({ kind, cause, remedy }) => [kind, cause, remedyText(remedy)]);
}

describe('a warning', () => {
  const local = { Store: 'local', Name: plainName() };
  const at = (watch: Awaited<ReturnType<typeof watched>>, afterMs: number) =>
    told(backupWarnings(watch, watch.view(), NOW + afterMs));
  const ALL_SERVERS = `Run ${RUN_NOW}. The leader makes them, so all servers need the same settings under backup.`;

  test('of a missing backup comes five minutes after the start', async () => {
    const watch = await watched([]);
    expect(at(watch, 5 * MINUTE - 1)).toEqual([]);
    const cause =
      'east has no recent backup in the data directory. The servers know of no backup there.';
    expect(at(watch, 5 * MINUTE)).toEqual([['backup.missing', cause, ALL_SERVERS]]);
  });

  test('of an old backup comes five minutes after the interval', async () => {
    const watch = await watched([local]);
    expect(at(watch, 65 * MINUTE - 1)).toEqual([]);
    const cause =
      'east has no recent backup in the data directory. The newest is of 2027-01-07T00:00:00Z.';
    expect(at(watch, 65 * MINUTE)).toEqual([['backup.old', cause, ALL_SERVERS]]);
  });

  test('of an old backup waits for an interval and a minute after a start', async () => {
    const watch = await watched([{ ...local, Name: plainName(-DAY) }]);
    expect([at(watch, 61 * MINUTE - 1).length, at(watch, 61 * MINUTE).length]).toEqual([0, 1]);
  });

  test.each([
    ['directory', { directory: '/share' }, '/share', ''],
    ['s3', S3, 's3://copies', ''],
    ['datacenter:west', {}, 'west', ` If west is gone for good, run ${STOP}.`],
  ])('of a failure in the store %s comes at once', async (Store, settings, place, more) => {
    const watch = await watched([local, { ...local, Store, Error: 'a.b is full.' }], settings);
    const cause = `Backups of east in ${place} fail: a.b is full. The newest is of 2027-01-07T00:00:00Z.`;
    const remedy = `Remove that cause, and run ${RUN_NOW}.${more}`;
    expect(at(watch, 0)).toEqual([['backup.failing', cause, remedy]]);
  });

  test('names a copy that too few servers have, and a keeper that was removed', async () => {
    const watch = await watched([
      local,
      { ...local, Store: 'datacenter:west', Lack: 'one is off' },
    ]);
    const cause = 'The newest backup of east in west reached too few servers: one is off.';
    expect(at(watch, 0)).toEqual([
      ['backup.unmirrored', cause, `Remove that cause, and run ${RUN_NOW}.`],
    ]);
    await writeCharter(watch.raftApply, { charter: { Revision: 1, Moves: [], Removed: ['west'] } });
    const removed = 'Backups of east in west fail: west was removed from the federation.';
    expect(at(watch, 0)).toEqual([['backup.failing', removed, `Run ${STOP}.`]]);
  });

  test.each([
    [UNVERIFIED, 'Allow the servers to read the objects.'],
    [
      'old backups stay',
      'Allow the servers to list and delete. Or let the bucket expire them by a rule of its own, and set backup.s3.retention to "bucket".',
    ],
  ])('names the right that a store lacks if %s', async (Warning, remedy) => {
    const watch = await watched([local, { Store: 's3', Warning }], S3);
    expect(told(retentionWarnings(watch, watch.view()))).toEqual([
      ['backup.retention', `Backups of east in s3://copies are saved, but ${Warning}.`, remedy],
    ]);
  });
});

describe('a datacenter without copies elsewhere', () => {
  const three = { east: ['e'], north: ['n'], west: ['w'] };
  const to = (words: string) =>
    `Run "mobius backup to ${words}" on a server of east, or set backup.directory or backup.s3.url.`;
  const TOKEN = '-token-file=MANAGEMENT_TOKEN_FILE';

  test.each<[Record<string, string[]>, string, string[], string]>([
    [three, 'east', [], to('north')],
    [three, 'east', ['north'], to('west')],
    [three, 'east', ['west'], to('north')],
    [three, 'west', [], to(`${TOKEN} west`)],
    [three, 'west', ['west'], to(`${TOKEN} north`)],
    [
      { east: ['a', 'b'] },
      'east',
      [],
      'Set backup.directory or backup.s3.url on all its servers, and run "mobius backup key" on one of them.',
    ],
  ])('among %j, with the primary %s and %j down, is warned', async (all, primary, off, remedy) => {
    const watch = await watched([]);
    const down = off.length > 0 && { down: new Map(off.map((name) => [name, 'cut'])) };
    const router = { ...routerOf(all), ...down };
    const cause = 'east has no copy of its backups elsewhere: they are lost with its servers.';
    expect(told(noCopyWarnings(watch, watch.view(), { router, primary }))).toEqual([
      ['backup.no-copy', cause, remedy],
    ]);
  });

  test.each([
    ['it is a single server', { east: ['e'] }, {}],
    ['it gets another store', three, S3],
  ])('is not warned if %s', async (_, servers, settings) => {
    const watch = await watched([], settings);
    const place = { router: routerOf(servers), primary: 'east' };
    expect(noCopyWarnings(watch, watch.view(), place)).toEqual([]);
  });
});

test('the age in the metrics counts from the newest backup, or else from the start', async () => {
  const results = [
    { Store: 'local', Name: plainName(-MINUTE) },
    { Store: 's3', Error: 'full' },
  ];
  const watch = await watched(results, S3);
  expect(backupGauges(watch, watch.view(), NOW + 2500)).toEqual([
    { name: 'backup.age_seconds', labels: { store: 'local' }, value: 62 },
    { name: 'backup.failing', labels: { store: 'local' }, value: 0 },
    { name: 'backup.age_seconds', labels: { store: 's3' }, value: 2 },
    { name: 'backup.failing', labels: { store: 's3' }, value: 1 },
  ]);
});

test('the first datacenter is proposed as a keeper if all others are down', async () => {
  const watch = await watched([]);
  const down = new Map(['north', 'west'].map((name) => [name, 'cut']));
  const router = { ...routerOf({ east: ['e'], north: ['n'], west: ['w'] }), down };
  expect(told(noCopyWarnings(watch, watch.view(), { router, primary: 'east' }))).toEqual([
    ['backup.no-copy', expect.any(String), expect.stringContaining('"mobius backup to north"')],
  ]);
});
