/** Goal: names, marks and tickets have the forms that the manual states, and that old files have. */

import { createHash } from 'node:crypto';
import { gunzipSync, gzipSync } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import {
  backupName,
  doubtAboutNewest,
  factsOf,
  newestFirst,
} from '../../../src/federation/backups/names.ts';
import { marked, markIn } from '../../../src/federation/backups/owner-mark.ts';
import { isS3Endpoint, readS3Url } from '../../../src/federation/backups/s3-settings.ts';
import {
  keeperOf,
  recipientsOf,
  storeNames,
  withBackups,
} from '../../../src/federation/backups/settings.ts';
import {
  BackupDamage,
  complete,
  isDamage,
  listingOf,
  piecesOf,
  StoreDenial,
  StoreLoss,
} from '../../../src/federation/backups/store.ts';
import { ticketFor, ticketHash } from '../../../src/federation/backups/tickets.ts';
import { DecodeError } from '../../../src/state/fsm/errors.ts';
import { AgeDamage } from '../../../src/wire/age.ts';
import {
  bytesOf,
  chunksOf,
  errorOf,
  HOUR,
  plainName,
  SETTINGS,
  storeInMemory,
} from './builders.ts';

describe('the name of a backup', () => {
  const NAME = 'west_2-a-20270105T093007Z-4711.snap';
  const facts = { datacenter: 'west_2-a', atMs: Date.parse('2027-01-05T09:30:07Z'), index: 4711 };

  test('has the datacenter, the time in whole seconds, and the raft index', () => {
    expect(backupName({ ...facts, atMs: facts.atMs + 999 })).toBe(NAME);
    expect([factsOf(NAME), factsOf(`${NAME}.age`)]).toEqual([facts, facts]);
  });

  test.each([
    `../${NAME}`,
    `${NAME}.0.partial`,
    'West-20270105T093007Z-1.snap',
    'west-20271305T093007Z-1.snap',
    'west-20270105T093007Z-.snap',
    `${'a'.repeat(129)}-20270105T093007Z-1.snap`,
  ])('is not %s', (name) => expect(factsOf(name)).toBeUndefined());

  test('sorts backups by time and then by index, and leaves other files out', () => {
    const [old, low, high] = [plainName(0, 9), plainName(HOUR, 1), plainName(HOUR, 2)];
    const west = plainName(2 * HOUR, 1, 'west');
    const files = [low, 'notes', old, west, high].map((Name) => ({ Name }));
    expect(newestFirst(files).map(({ Name }) => Name)).toEqual([west, high, low, old]);
    expect(newestFirst(files, 'east').map(({ Name }) => Name)).toEqual([high, low, old]);
  });
});

describe('the newest backup', () => {
  const doubt = (...indexes: number[]) =>
    doubtAboutNewest(
      indexes.map((index, at) => ({ Name: `b${at}`, datacenter: 'east', atMs: -at, index })),
      '/store/',
    );

  test.each([
    [[]],
    [[5]],
    [[9, 5, 1]],
    [[5, 5]],
    [[1_000_000, 3, 900]],
    [[2_000_000, 3, 2_000_000]],
  ])('is not doubted with the indexes %j', (indexes) => expect(doubt(...indexes)).toBeUndefined());

  test.each([
    [[3, 900], 'b1'],
    [[999_999, 3, 900], 'b2'],
    [[1_500_000, 2_000_000], 'b1'],
    [[3, 40, 900, 900, 7], 'b2'],
  ])('is doubted with the indexes %j, and %s is offered', (indexes, fullest) => {
    expect(doubt(...indexes)).toBe(
      `east was started again without its data, or its clock was wrong, so the newest backup may be empty. Name one: /store/${fullest} has the most writes from before that, and /store/b0 is the newest`,
    );
  });
});

describe('the mark of a plain backup', () => {
  const archive = gzipSync('state');

  test.each([1, 9, 10, 11, archive.length])('survives a cut after %i bytes', async (cut) => {
    const bytes = await bytesOf(
      marked(chunksOf(archive.subarray(0, cut), archive.subarray(cut), ''), 'abc'),
    );
    expect([markIn(bytes), gunzipSync(bytes).toString()]).toEqual(['abc', 'state']);
    expect(bytes.toString('latin1', 10, 31)).toBe('mobius backup by abc\0');
  });

  test('is written as soon as the header is whole', async () => {
    expect(markIn(await bytesOf(marked(chunksOf(archive.subarray(0, 10)), 'abc')))).toBe('abc');
  });

  test('is neither the comment of another program, nor data that look like one', () => {
    const file = (flags: number, text: string) =>
      Buffer.concat([Buffer.of(31, 139, 8, flags, 0, 0, 0, 0, 0, 3), Buffer.from(text)]);
    expect(markIn(file(16, 'made by hand\0'))).toBeUndefined();
    expect(markIn(file(0, 'mobius backup by abc\0'))).toBeUndefined();
  });
});

test('a ticket is for one keeper and one key, in any letter case', () => {
  const hash = (text: string) => createHash('sha256').update(text).digest('hex');
  expect(ticketFor('west', 'AGE1KEY')).toBe(hash('backup ticket\nwest\nage1key'));
  expect(ticketHash('ticket')).toBe(hash('ticket'));
});

describe('the settings', () => {
  const orders = { recipients: ['b', 'c'], keepers: ['west', 'north'], ordered: 0 };

  test('of a server of start turn backups on, and those of a client do not', () => {
    const backup = { enabled: true, keeper_max_mb: 2048 };
    expect(withBackups({ server: true })).toEqual({ server: true, backup });
    expect(withBackups({ server: false })).toEqual({ server: false });
  });

  test('name the data directory first, then the configured stores, then the keepers', () => {
    expect(storeNames(SETTINGS, { ...orders, keepers: [] })).toEqual(['local']);
    const all = { ...SETTINGS, directory: '/share', s3: { ...SETTINGS.s3, url: 's3://b' } };
    const names = storeNames(all, orders);
    expect(names).toEqual(['local', 'directory', 's3', 'datacenter:west', 'datacenter:north']);
    expect(names.map(keeperOf)).toEqual([undefined, undefined, undefined, 'west', 'north']);
  });

  test('and the orders together give each recovery key once', () => {
    expect(recipientsOf({ ...SETTINGS, recipients: ['a', 'b'] }, orders)).toEqual(['a', 'b', 'c']);
  });

  test.each([
    ['s3://b', { bucket: 'b', prefix: '' }],
    ['S3://my.bucket-1/', { bucket: 'my.bucket-1', prefix: '' }],
    ['s3://b//one/two', { bucket: 'b', prefix: 'one/two/' }],
    ['s3://b/.a/b./...', { bucket: 'b', prefix: '.a/b./.../' }],
    ['s3://b/one/..', undefined],
    ['s3://b/./one', undefined],
    ['s3://-b', undefined],
    ['s3://b c', undefined],
    ['xs3://b', undefined],
  ])('read the URL %s as %j', (url, place) => expect(readS3Url(url)).toEqual(place));

  test.each([
    ['https://store.test', true],
    ['HTTP://store.test:9000/', true],
    ['https://store.test/bucket', false],
    ['https://me@store.test', false],
    ['https://store.test:port', false],
    ['xhttps://store.test', false],
    ['store.test', false],
  ])('take %s as an endpoint: %s', (text, isOne) => expect(isS3Endpoint(text)).toBe(isOne));
});

describe('a store', () => {
  const backup = { Name: 'b', Bytes: 4, Node: '' };
  const piece = async (_: unknown, at: number) => Buffer.from('abcd'.slice(at, at + 1));

  test.each([
    [new BackupDamage(), true],
    [new AgeDamage(), true],
    [new DecodeError(''), true],
    [new Error('', { cause: new Error('', { cause: new BackupDamage() }) }), true],
    [new Error('timeout'), false],
    [new StoreLoss(), false],
    [undefined, false],
  ])('shows damage by error %#: %s', (error, is) => expect(isDamage(error)).toBe(is));

  test('has errors that a chart can tell apart by name', () => {
    const names = [new StoreDenial(), new StoreLoss(), new BackupDamage()].map(({ name }) => name);
    expect(names).toEqual(['StoreDenial', 'StoreLoss', 'BackupDamage']);
  });

  test('of several servers gives no list while one is silent', async () => {
    const partial = { backups: [backup], unasked: ['a', 'b'] };
    const spread = { ...storeInMemory(), listReachable: async () => partial };
    expect(await listingOf(spread)).toEqual(partial);
    expect(await errorOf(() => complete(partial))).toBe('not all servers have answered: a; b');
    expect(complete(await listingOf(storeInMemory({ b: 'abcd' })))).toEqual([backup]);
  });

  test('is read piece by piece, also after a whole read that has ended early', async () => {
    expect(`${await bytesOf(piecesOf({ piece }, backup))}`).toBe('abcd');
    const whole = () => chunksOf('A', 'B');
    expect(`${await bytesOf(piecesOf({ piece, whole }, backup))}`).toBe('ABcd');
  });

  test('that has fewer bytes than it lists has damaged the backup', async () => {
    const reading = bytesOf(piecesOf({ piece }, { ...backup, Bytes: 5 }));
    await expect(reading).rejects.toEqual(new BackupDamage('b ends after 4 of its 5 bytes'));
  });
});
