/** Goal: a backup is used only as what its header proves, and a failed read is not called damage. */

import { describe, expect, test } from 'vitest';
import type { Label } from '../../../../src/federation/backups/label.ts';
import { BackupDamage } from '../../../../src/federation/backups/store.ts';
import {
  backupAmong,
  type FoundBackup,
  laterAmong,
  loadBackup,
  namedBackup,
  refuseIfRenamed,
  type Search,
  timeOf,
} from '../../../../src/server/restoring/finding/found.ts';
import {
  type BackupFile,
  beginningOf,
  inspect,
  snapshotIn,
} from '../../../../src/server/restoring/finding/inspection.ts';
import {
  bytesOf,
  chunksOf,
  errorOf,
  HOUR,
  NOW,
  plainName,
  sealedName,
  upTo,
} from '../../../federation/backups/builders.ts';
import { foundAs } from '../drafts.ts';
import { keys, sealed } from '../sealed.ts';

const [A, B, C] = [sealedName(3 * HOUR, 30), sealedName(2 * HOUR, 20), sealedName(HOUR, 10)];
const SEARCH: Search = { place: 's/', wanted: undefined, plainRefusal: undefined, opener: keys };
const file = (Name: string, content: string | Buffer = 'plain'): BackupFile => ({
  Name,
  chunks: () => chunksOf(content),
});
const good = async (name: string) => file(name, await sealed(name));
const failing = (Name: string, error = new Error('timeout')): BackupFile => ({
  Name,
  chunks: () => ({ [Symbol.asyncIterator]: () => ({ next: () => Promise.reject(error) }) }),
});
const contentOf = async (found: FoundBackup) => `${await loadBackup(found, bytesOf)}`;
const NOT_ENCRYPTED = 'it is not encrypted, so anybody may have written it';

describe('the header of a file', () => {
  const finding = async (one: BackupFile) => inspect(one, (await keys()).identities);

  test.each([
    [A, {}, { kind: 'opens', label: { name: A, isProven: true } }],
    ['copy.age', {}, { kind: 'opens', label: { name: A, isProven: true } }],
    [A, { label: 'signed' }, { kind: 'opens', label: { isProven: false } }],
    [A, { label: 'none' }, { kind: 'opens', label: undefined }],
    [A, { key: 2 }, { kind: 'other key', label: { name: A, isProven: false } }],
    [A, { label: 'junk' }, { kind: 'bad', reason: 'its signature is wrong' }],
    [B, {}, { kind: 'bad', reason: `it was renamed: it is signed as ${A}` }],
  ] as const)('named %s and sealed with %j', async (name, sealing, expected) => {
    expect(await finding(file(name, await sealed(A, sealing)))).toMatchObject(expected);
  });

  test('is bad if it is plain or cut, and unreadable if the store fails', async () => {
    expect(await finding(file(A))).toEqual({ kind: 'bad', reason: NOT_ENCRYPTED });
    expect((await finding(file(A, (await sealed(A)).subarray(0, 40)))).kind).toBe('bad');
    expect(await finding(failing(A))).toEqual({ kind: 'unreadable', reason: 'timeout' });
  });

  test('is read without the rest, and the file is closed', async () => {
    let isClosed = false;
    async function* chunks() {
      try {
        yield* chunksOf(Buffer.alloc(200_000), 'rest');
      } finally {
        isClosed = true;
      }
    }
    expect([(await beginningOf({ Name: A, chunks })).length, isClosed]).toEqual([131_072, true]);
  });
});

describe('a named backup', () => {
  test('is known by its signed name, and read from the first copy that is whole', async () => {
    const copies = [failing('x.AGE'), file('x.AGE'), file('x.AGE', await sealed(A))];
    const found = await namedBackup(copies, { ...SEARCH, plainRefusal: 'no' }, 's/earlier');
    const facts = { name: A, isEncrypted: true, notes: [], earlier: 's/earlier' };
    expect([found, await contentOf(found)]).toMatchObject([facts, 'state']);
  });

  test('is decrypted whatever its name is, and needs no key if it is plain', async () => {
    const unsigned = await namedBackup([file('x', await sealed(A, { label: 'none' }))], SEARCH);
    expect([unsigned.name, await contentOf(unsigned)]).toEqual(['x', 'state']);
    const opener = () => Promise.reject(new Error('no key'));
    const plain = await namedBackup([failing('a.age.x'), file('a.age.x')], { ...SEARCH, opener });
    const facts = { name: 'a.age.x', isEncrypted: false, label: undefined, notes: [] };
    expect([plain, await contentOf(plain)]).toMatchObject([facts, 'plain']);
  });

  test.each([
    [[], 'there is no such backup'],
    [[file('x')], 'x is not encrypted: not from here'],
    [[file(A)], `${A} cannot be read: ${NOT_ENCRYPTED}. The backup before it is s/earlier`],
    [[file(A), failing(A)], `${A} cannot be read: timeout`],
  ])('is refused: %#', async (copies, message) => {
    const search = { ...SEARCH, plainRefusal: 'not from here' };
    const refusal = { name: 'RestoreRefusal', message };
    await expect(namedBackup(copies, search, 's/earlier')).rejects.toMatchObject(refusal);
  });

  test.each(['other', 'stat', 'state and more'])(
    'with the content %j is damaged',
    async (content) => {
      const found = await namedBackup([file(A, await sealed(A, { content }))], SEARCH);
      let read = 0;
      const count = async (chunks: AsyncIterable<Uint8Array>) => {
        for await (const { length } of chunks) read += length;
      };
      expect(await errorOf(loadBackup(found, count))).toBe(
        `${A} cannot be read: its content is not what was signed`,
      );
      expect(read).toBeLessThanOrEqual(5);
    },
  );

  test('knows the one of its kind before it, and each later one once', async () => {
    const between = plainName(1.5 * HOUR);
    const files = [await good(C), file(between), await good(B), file(A), await good(A)];
    const found = await backupAmong(files, { ...SEARCH, wanted: B });
    expect([found.name, found.earlier]).toEqual([B, `s/${C}`]);
    const later = await Promise.all(
      ((await (found as FoundBackup).later?.()) ?? []).map((open) => open()),
    );
    expect(later).toMatchObject([{ name: A, copies: { length: 2 } }]);
    expect((await backupAmong(files, { ...SEARCH, wanted: between })).earlier).toBeUndefined();
  });

  test('has no later ones in another datacenter, or without a time in its name', () => {
    const files = [file(A), file(sealedName(4 * HOUR, 1, 'west'))];
    expect([B, 'x'].map((name) => laterAmong(files, name, SEARCH).length)).toEqual([1, 0]);
  });
});

describe('the newest backup', () => {
  test('has the one before it as its lower bound', async () => {
    const found = await backupAmong([await good(B), file(A), await good(A), file(C)], SEARCH);
    const facts = {
      name: A,
      label: { isProven: true },
      notes: [],
      earlier: `s/${B}`,
      indexMin: 20,
    };
    expect([found, await contentOf(found)]).toMatchObject([facts, 'state']);
  });

  test('may lie behind many files of another federation, of which a note tells', async () => {
    const foreign = await sealed(A, { key: 2 });
    const others = upTo(6).map((at) => file(sealedName(4 * HOUR + at * 1000), foreign));
    expect(await backupAmong([...others, await good(B)], SEARCH)).toMatchObject({
      ...{ name: B, earlier: undefined, indexMin: 0 },
      notes: [expect.stringContaining('and 5 more are newer')],
    });
  });

  test('is not guessed if a newer file is damaged', async () => {
    expect(await errorOf(backupAmong([file(A), file(A), await good(B)], SEARCH))).toBe(
      `${A} cannot be read: ${NOT_ENCRYPTED}. The backup before it is s/${B}`,
    );
  });

  test('is found without reading further than 48 proven ones behind it', async () => {
    const names = upTo(50).map((at) => sealedName(-at * 1000));
    const read: string[] = [];
    const files = await Promise.all(names.map(good));
    const watched = files.map(({ Name, chunks }) => ({
      Name,
      chunks: () => {
        read.push(Name);
        return chunks();
      },
    }));
    await backupAmong(watched, SEARCH);
    expect(read).toEqual(names.slice(0, 49));
  });

  test('is not an unsigned one, however many of those lie before a proven one', async () => {
    const unsigned = await sealed(A, { label: 'none' });
    const forged = upTo(49).map((at) => file(sealedName(4 * HOUR + at * 1000), unsigned));
    const refusal = await errorOf(backupAmong([...forged, await good(B)], SEARCH));
    expect(refusal).toContain(`known to be genuine is s/${B}`);
  });

  test('is not a plain file that lies beside encrypted ones', async () => {
    const [twin, newer] = [plainName(2 * HOUR, 20), plainName(3 * HOUR)];
    expect((await backupAmong([file(twin), await good(B)], SEARCH)).notes).toEqual([]);
    const files = [file(newer), await good(B)];
    expect(await errorOf(backupAmong(files, SEARCH))).toBe(
      `${newer} is not encrypted, unlike the backups before it, so it may be forged. Name one: the newest encrypted backup is s/${B}`,
    );
    const found = await backupAmong(files, { ...SEARCH, plainRefusal: 'no' });
    expect(found).toMatchObject({ name: B, notes: [`${newer} is newer, but is not encrypted`] });
  });

  test('among plain ones is taken unless it may be empty, or plain ones are refused', async () => {
    const [old, newest] = [plainName(0, 9), plainName(HOUR, 10)];
    const found = await backupAmong([file(old), file(newest), file(newest)], SEARCH);
    expect(found).toMatchObject({ name: newest, earlier: `s/${old}` });
    const fallen = [file(old), file(plainName(HOUR, 1))];
    expect(await errorOf(backupAmong(fallen, SEARCH))).toContain('may be empty');
    expect(await errorOf(backupAmong(fallen, { ...SEARCH, plainRefusal: 'no' }))).toMatch(/: no$/);
    expect(await errorOf(backupAmong([], SEARCH))).toBe('there is no such backup');
  });
});

describe('a loaded backup', () => {
  const DAMAGE = new BackupDamage('failed to read snapshot file: it is cut');
  const label = {} as Label;

  test.each([
    [[DAMAGE, new BackupDamage('other')], 'b cannot be read: it is cut. The backup before it is a'],
    [
      [new BackupDamage('x: failed to read: it is')],
      'b cannot be read: x: failed to read: it is. The backup before it is a',
    ],
    [
      [DAMAGE, new Error('failed to open: timeout')],
      'b was not loaded: failed to open: timeout. The backup may be good: remove that cause, and try again',
    ],
    [
      [new Error('failed to restore: its data do not fit')],
      'b was not loaded: its data do not fit. The backup may be good: remove that cause, and try again',
    ],
  ])('is called damaged only if each copy is: %#', async (errors, message) => {
    const copies = errors.map((error) => failing('b', error).chunks);
    const loading = loadBackup(foundAs('b', { copies, earlier: 'a' }), bytesOf);
    await expect(loading).rejects.toMatchObject({ message, cause: expect.any(Error) });
  });

  test.each([
    [{ indexMin: 8 }, 'b was renamed: it ends at raft index 7, and so is not the newest'],
    [{ indexMin: 7 }, 'no error'],
    [{ indexMin: 8, label }, 'no error'],
    [{}, 'no error'],
  ])('with the index 7 and the facts %j: %s', async (facts, text) => {
    expect(await errorOf(() => refuseIfRenamed(foundAs('b', facts), 7))).toBe(text);
  });

  test('has the time of its name only if that is signed, or the snapshot has none', () => {
    expect(timeOf(foundAs(plainName(), { label }), 5)).toBe(NOW);
    expect(timeOf(foundAs(plainName()), 5)).toBe(5);
    expect(timeOf(foundAs(plainName()), undefined)).toBe(NOW);
    expect(timeOf(foundAs('x'), undefined)).toBeUndefined();
  });
});

test('a content with the signed hash is damaged if it lacks the signed size', async () => {
  const { label } = await namedBackup([await good(A)], SEARCH);
  const longer = label && { ...label, bytes: label.bytes + 1 };
  const content = snapshotIn(await good(A), (await keys()).identities, longer);
  expect(await errorOf(bytesOf(content))).toBe('its content is not what was signed');
});
