/** Goal: retention removes what the manual says, and only what this datacenter has written. */

import { gzipSync } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import { type LedgerEntry, ledgerAt, writeLedger } from '../../../src/federation/backups/ledger.ts';
import { marked } from '../../../src/federation/backups/owner-mark.ts';
import {
  bounded,
  expired,
  outdated,
  unrecorded,
} from '../../../src/federation/backups/retention-rule.ts';
import { type BackupStore, StoreDenial } from '../../../src/federation/backups/store.ts';
import { entriesFor, ledgerWith } from '../../../src/server/backups/plan.ts';
import { ownFiles, prune } from '../../../src/server/backups/retention.ts';
import {
  bytesOf,
  chunksOf,
  DAY,
  emptyState,
  entryOf,
  HOUR,
  MINUTE,
  NOW,
  plainName,
  sealedName,
  storeInMemory,
  upTo,
} from '../../federation/backups/builders.ts';
import { recordIn } from '../../support/raw-rows.ts';

const OWNER = { datacenter: 'east', signer: 'own', life: 'one', nowMs: NOW, ageMaxMs: 30 * DAY };
const namesOf = (entries: readonly LedgerEntry[]) => entries.map(({ name }) => name);
const aged = (name: string, ageMs: number, more: Partial<LedgerEntry> = {}) =>
  entryOf(name, { atMs: NOW - ageMs, ...more });

describe('of the backups beyond the newest five', () => {
  const removed = (ages: readonly number[], newest = [0, 1, 2, 3, 4]) =>
    outdated(
      [...newest, ...ages].map((age) => ({ atMs: NOW - age })),
      NOW,
      30 * DAY,
    ).map(({ atMs }) => NOW - atMs);

  test.each([
    ['the first of an hour stays', [10 * MINUTE, 20 * MINUTE, HOUR], [20 * MINUTE, 10 * MINUTE]],
    ['one of each hour stays for a day', [22 * HOUR, 23 * HOUR, DAY], []],
    ['one that is a day old counts for its hour', [DAY - MINUTE, DAY], [DAY - MINUTE]],
    ['the first of a day stays after that', [25 * HOUR, 30 * HOUR, 49 * HOUR], [25 * HOUR]],
    ['one of each day stays for a week', [5 * DAY, 6 * DAY, 7 * DAY], []],
    ['one that is a week old counts for its day', [7 * DAY - HOUR, 7 * DAY], [7 * DAY - HOUR]],
    ['the first of a week stays after that', [8 * DAY, 10 * DAY, 15 * DAY], [8 * DAY]],
    ['none stays beyond the maximum age', [30 * DAY, 30 * DAY + 1], [30 * DAY + 1]],
  ])('%s', (_, ages, gone) => expect(removed(ages)).toEqual(gone));

  test('none goes if five are all there is, and those from the future take no place', () => {
    const old = upTo(5).map((at) => 90 * DAY + at);
    expect(removed(old, [-2, -1])).toEqual([]);
    expect(removed(old, [0])).toEqual([90 * DAY + 4]);
  });
});

describe('retention', () => {
  const five = (more: Partial<LedgerEntry> = {}) => upTo(5).map((at) => aged(`new${at}`, at, more));

  test('ends the oldest first, in whatever order they are listed', () => {
    const listed = [aged('b', 41 * DAY), ...five(), aged('a', 42 * DAY), aged('c', 40 * DAY)];
    expect(namesOf(expired(listed, OWNER))).toEqual(['a', 'b', 'c']);
  });

  test('lets no unverified upload push out a verified backup', () => {
    const listed = [aged('good', 40 * DAY), aged('doubtful', 41 * DAY, { isSaved: false })];
    expect(namesOf(expired([...five({ isSaved: false }), ...listed], OWNER))).toEqual(['doubtful']);
  });

  test('keeps all of an earlier life for the longer maximum age, and its newest for good', () => {
    const of = (life: string, name: string, ageMs: number, more = {}) =>
      aged(name, ageMs, { life, ...more });
    const listed = [
      ...five(),
      of('two', 'unverified', 35 * DAY, { isSaved: false }),
      of('two', 'newest of two', 40 * DAY),
      of('two', 'of a longer age', 41 * DAY, { ageMaxMs: 41 * DAY }),
      of('two', 'too old', 42 * DAY),
      of('three', 'newest of three', DAY),
      of('three', 'of a shorter age', 30 * DAY, { ageMaxMs: DAY }),
    ];
    expect(namesOf(expired(listed, OWNER))).toEqual(['too old', 'unverified']);
  });

  test('forgets unlisted backups beyond 120: unverified ones first, then the oldest', () => {
    const saved = upTo(121).map((at) => aged(`s${at}`, (200 - at) * HOUR));
    const [seen, failed, newest] = [
      aged('seen', 99 * DAY),
      aged('failed', 1, { isSaved: false }),
      aged('newest', 0, { isSaved: false }),
    ];
    const kept = bounded([seen, failed, ...saved, newest], new Set(['seen']));
    expect(kept).toEqual([seen, ...saved.slice(1), newest]);
  });

  test('takes the time of an unrecorded backup from its name', () => {
    const name = sealedName(-DAY);
    expect(unrecorded('s3', name, OWNER)).toEqual(aged(name, DAY, { life: '' }));
    expect(unrecorded('s3', 'other', OWNER).atMs).toBe(0);
  });
});

describe('the ledger', () => {
  test('begins at the time of the clock', () => {
    expect(ledgerAt(emptyState().view(), 7, HOUR)).toEqual({ nowMs: 7, clockMs: 7, entries: [] });
  });

  test.each([
    ['follows the clock', MINUTE, MINUTE],
    ['never goes back', -DAY, 1],
    ['gains at most an interval and 15 minutes', 365 * DAY, 75 * MINUTE],
  ])('has a time that %s', async (_, jumpMs, gainedMs) => {
    const { raftApply, view } = emptyState();
    const stored = { nowMs: 1000, clockMs: NOW, entries: [entryOf('a')] };
    await writeLedger(raftApply, stored);
    expect(recordIn(view(), 'members-secret-backup-ledger')).toEqual(stored);
    const advanced = { ...stored, nowMs: 1000 + gainedMs, clockMs: NOW + jumpMs };
    expect(ledgerAt(view(), NOW + jumpMs, HOUR)).toEqual(advanced);
  });

  const [known, twin] = [plainName(-DAY), plainName(-2 * DAY)];
  const local = entryOf(known, { store: 'local' });
  const copies = [entryOf('other'), entryOf(`${known}.age`)];
  const ledger = { nowMs: NOW, clockMs: 5, entries: [local, ...copies, entryOf(sealedName())] };
  const plain = { backup: { Name: plainName(), Bytes: 1, Node: '' }, hash: '' };
  const taken = { plain, ledger, owner: OWNER, content: '', unmarked: [known, twin] };

  test('has a backup in the data directory as verified', () => {
    const entry = entryOf(plainName(), { store: 'local' });
    expect(entriesFor('local', taken)).toEqual({ earlier: [local], entry });
  });

  test('has a new copy once and as unverified, and adopts the copies of an earlier release', () => {
    expect(entriesFor('s3', taken)).toEqual({
      earlier: [aged(`${twin}.age`, 2 * DAY, { life: '' }), ...copies],
      entry: entryOf(sealedName(), { isSaved: false }),
    });
  });

  test('keeps the entries of a store that is no longer configured', () => {
    const entries = [local, entryOf('new')];
    expect(ledgerWith(ledger, ['s3'], [entryOf('new')])).toEqual({ ...ledger, entries });
  });
});

describe('the own files of a store', () => {
  const archive = gzipSync('');
  const by = (signer: string) => bytesOf(marked(chunksOf(archive), signer));

  test('in a shared one are those in the ledger', async () => {
    const [own, foreign] = [sealedName(0, 1), plainName(0, 2)];
    const store = storeInMemory({ [own]: 'a', [foreign]: archive });
    const entries = [entryOf('gone'), entryOf(own)];
    expect(await ownFiles({ name: 's3', store, entries }, OWNER)).toMatchObject({
      files: [{ Name: own }],
      entries: [entryOf(own)],
      unmarked: [],
    });
  });

  test('at a keeper are all of this datacenter', async () => {
    const store = storeInMemory({ [sealedName()]: '', [sealedName(0, 1, 'north')]: '' });
    const name = 'datacenter:west';
    const { entries } = await ownFiles({ name, store, entries: [] }, OWNER);
    expect(entries).toEqual([entryOf(sealedName(), { store: name, life: '' })]);
  });

  test('in the data directory are the plain ones with the own mark, or with none', async () => {
    const name = (index: number) => plainName(0, index);
    const all = storeInMemory({
      [name(4)]: await by('own'),
      [name(3)]: archive,
      [name(2)]: await by('another'),
      [name(1)]: await by('own'),
      [sealedName()]: '',
    });
    const piece: BackupStore['piece'] = (file, at) =>
      file.Name === name(1) ? Promise.reject(new Error('unreadable')) : all.piece(file, at);
    const own = await ownFiles({ name: 'local', store: { ...all, piece }, entries: [] }, OWNER);
    expect(own.entries).toEqual([4, 3].map((index) => entryOf(name(index), { store: 'local' })));
    expect(own.unmarked).toEqual([name(3)]);
  });
});

describe('the removal of old backups', () => {
  const entries = upTo(8).map((at) => aged(sealedName(-at * 40 * DAY), at * 40 * DAY));
  const seen = namesOf(entries);
  const [first = '', second = '', third = ''] = seen.toReversed();

  async function pruned(errors: Record<string, Error>, signal = new AbortController().signal) {
    const all = storeInMemory(Object.fromEntries(seen.map((name) => [name, ''])));
    const failing = <T>(key: string, work: () => Promise<T>) =>
      key in errors ? Promise.reject(errors[key]) : work();
    const store: BackupStore = {
      ...all,
      list: () => failing('list', all.list),
      remove: (file) => failing(file.Name, () => all.remove(file)),
    };
    const outcome = await prune({ name: 's3', store, entries }, OWNER, signal);
    expect(seen.filter((name) => !all.files.has(name)).reverse()).toEqual(outcome.removed);
    return outcome;
  }

  test('reports what it has seen and removed', async () => {
    const removed = [first, second, third];
    expect(await pruned({})).toEqual({ seen, removed, warning: '', error: '' });
  });

  test('goes on after a locked object, and warns of the first', async () => {
    const errors = { [first]: new StoreDenial('locked'), [second]: new StoreDenial('too') };
    const warning = 'old backups stay: locked';
    expect(await pruned(errors)).toEqual({ seen, removed: [third], warning, error: '' });
  });

  test('ends at any other failure', async () => {
    const error = 'old backups were not removed: broken';
    const outcome = await pruned({ [second]: new Error('broken') });
    expect(outcome).toEqual({ seen, removed: [first], warning: '', error });
  });

  test('only warns if the store may not be listed', async () => {
    const outcome = await pruned({ list: new StoreDenial('denied') });
    expect(outcome).toEqual({
      seen: [],
      removed: [],
      warning: 'old backups stay: denied',
      error: '',
    });
  });

  test('removes nothing once the server has stopped leading', async () => {
    expect((await pruned({}, AbortSignal.abort(new Error('deposed')))).removed).toEqual([]);
  });
});
