/** Goal: a store that hangs fails after the time that the manual states, and a slow one does not. */

import { expect, test } from 'vitest';
import type { BackupStore } from '../../../src/federation/backups/store.ts';
import {
  isSilence,
  listedInTime,
  unlessSilent,
  withTimeLimits,
} from '../../../src/server/backups/time-limits.ts';
import { systemError } from '../../../src/world/errors.ts';
import {
  asText,
  bytesOf,
  chunksOf,
  errorOf,
  never,
  SECOND,
  storeInMemory,
} from '../../federation/backups/builders.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';

const BACKUP = { Name: 'b', Bytes: 2, Node: '' };
const content = (bytes: number) => ({ bytes, hash: '', chunks: chunksOf('a', 'b') });
const HUNG: BackupStore = {
  ...{ list: never, piece: never, remove: never, put: never },
  whole: () => ({ [Symbol.asyncIterator]: () => ({ next: never }) }),
};

async function expectSilence(clock: ManualClock, work: Promise<unknown> | undefined, at: number) {
  let failure: unknown;
  work?.catch((error) => {
    failure = error;
  });
  await clock.advance(at * SECOND - 1);
  expect(failure).toBeUndefined();
  await clock.advance(1);
  const message = `the store has not answered for ${at} s`;
  expect(failure).toMatchObject({ name: 'StoreSilence', message });
  expect([isSilence(failure), clock.armed]).toEqual([true, 0]);
}

test.each([
  ['local', 60],
  ['directory', 60],
  ['s3', 300],
  ['datacenter:west', 300],
])('the store %s may be silent for %i s', async (name, seconds) => {
  const clock = new ManualClock();
  await expectSilence(clock, withTimeLimits(HUNG, name, clock).list(), seconds);
});

test.each<[string, (store: BackupStore) => Promise<unknown> | undefined]>([
  ['a list of its servers', (store) => store.listReachable?.()],
  ['a piece', (store) => store.piece(BACKUP, 0)],
  ['a whole read', (store) => bytesOf(store.whole?.(BACKUP))],
  ['a removal', (store) => store.remove(BACKUP)],
  ['an upload', (store) => store.put('b', content(2))],
])('%s may take 15 s while the next backup waits', async (_, call) => {
  const clock = new ManualClock();
  await expectSilence(clock, call(withTimeLimits(HUNG, 's3', clock, () => true)), 15);
});

test('a silent store is given up within a second when the next backup becomes due', async () => {
  const clock = new ManualClock();
  const store = withTimeLimits(HUNG, 's3', clock, () => clock.monotonic() > 20_500);
  await expectSilence(clock, store.list(), 21);
});

test('the answers and errors of a store pass unchanged, and leave no timer', async () => {
  const clock = new ManualClock();
  const remove = () => Promise.reject(new Error('locked'));
  const store = withTimeLimits(storeInMemory({}, { remove }), 's3', clock);
  expect(await store.put('b', content(2))).toEqual(BACKUP);
  expect(await store.listReachable?.()).toEqual({ backups: [BACKUP], unasked: [] });
  expect(asText(await store.piece(BACKUP, 1))).toBe('b');
  expect(await bytesOf(store.whole?.(BACKUP))).toHaveLength(0);
  expect([await errorOf(store.remove(BACKUP)), clock.armed]).toEqual(['locked', 0]);
});

test('a whole read passes its chunks on, and is closed when its reader stops', async () => {
  let closed = 0;
  async function* whole() {
    try {
      yield* chunksOf('a', 'b');
    } finally {
      closed += 1;
    }
  }
  const clock = new ManualClock();
  const store = withTimeLimits({ ...HUNG, whole }, 's3', clock);
  expect(`${await bytesOf(store.whole?.(BACKUP))}`).toBe('ab');
  for await (const _ of store.whole?.(BACKUP) ?? []) break;
  await clock.advance(0);
  expect(closed).toBe(2);
});

test('after its last piece, an upload gets a further second for each MB', async () => {
  const clock = new ManualClock();
  const put: BackupStore['put'] = (_, { chunks }) => bytesOf(chunks).then(never);
  const store = withTimeLimits({ ...HUNG, put }, 'local', clock);
  await expectSilence(clock, store.put('b', content(7_000_000)), 67);
  const awaited = withTimeLimits({ ...HUNG, put }, 'local', clock, () => true);
  await expectSilence(clock, awaited.put('b', content(7_000_000)), 22);
});

test('each piece of an upload renews its time, and one that was given up gets no more', async () => {
  const clock = new ManualClock();
  let pieces: AsyncIterator<Uint8Array> | undefined;
  const put: BackupStore['put'] = (_, { chunks }) => {
    pieces = chunks[Symbol.asyncIterator]();
    return never();
  };
  const upload = withTimeLimits({ ...HUNG, put }, 'local', clock).put('b', content(2));
  await clock.advance(50 * SECOND);
  await pieces?.next();
  await expectSilence(clock, upload, 60);
  expect(await errorOf(() => pieces?.next())).toBe('the upload was given up');
});

test('an operator waits 15 s for the list of a remote store, and a disk limits itself', async () => {
  const clock = new ManualClock();
  void listedInTime(HUNG, 'directory', clock);
  await expectSilence(clock, listedInTime(HUNG, 's3', clock), 15);
});

test('optional work on a disk that hangs is given up, but its other errors count', async () => {
  const clock = new ManualClock();
  const hung = unlessSilent(clock, never);
  await clock.advance(60 * SECOND);
  await hung;
  const failing = (code: string) => () => Promise.reject(systemError(code, 'open'));
  await unlessSilent(clock, failing('EHUNG'));
  expect(await errorOf(unlessSilent(clock, failing('EIO')))).toBe('open: input/output error');
});

test('an operator gets the list of a slow disk, and none of a keeper that is silent for 15 s', async () => {
  const clock = new ManualClock();
  const slow = new Promise<void>((resolve) => clock.setTimeout(() => resolve(), 20 * SECOND));
  const store = { ...HUNG, list: () => slow.then(() => [BACKUP]) };
  const ofDisk = errorOf(listedInTime(store, 'directory', clock));
  const ofKeeper = errorOf(listedInTime(store, 'datacenter:west', clock));
  await clock.advance(20 * SECOND);
  expect([await ofDisk, await ofKeeper]).toEqual([
    'no error',
    'the store has not answered for 15 s',
  ]);
});

test('an upload that has failed gets no more pieces, and leaves no timer', async () => {
  const clock = new ManualClock();
  let pieces: AsyncIterator<Uint8Array> | undefined;
  const put: BackupStore['put'] = (_, { chunks }) => {
    pieces = chunks[Symbol.asyncIterator]();
    return Promise.reject(new Error('full'));
  };
  const upload = withTimeLimits({ ...HUNG, put }, 'local', clock).put('b', content(2));
  expect(await errorOf(upload)).toBe('full');
  expect(await errorOf(() => pieces?.next())).toBe('the upload was given up');
  expect(clock.armed).toBe(0);
});
