/** Goal: when a keeper needs room, junk displaces junk, and the copies from before a theft stay. */

import { describe, expect, test } from 'vitest';
import { displaced, fits, isExpired } from '../../../src/federation/backups/holding.ts';
import { DAY, HOUR, NOW, upTo } from './builders.ts';

const copy = (name: string, ageMs: number, Bytes = 10, RemovedMs = 0) => ({
  ...{ name, Bytes, RemovedMs },
  ReceivedMs: NOW - ageMs,
});
type Copy = ReturnType<typeof copy>;

function gone(copies: readonly Copy[], bytes: number, roomBytes: number, delayMs = 7 * DAY) {
  return displaced(copies, bytes, { nowMs: NOW, delayMs, roomBytes })
    ?.map(({ name }) => name)
    .join('');
}

test('a copy expires when the delay after its removal has passed', () => {
  const expired = (RemovedMs: number) =>
    isExpired(copy('a', 0, 1, RemovedMs), { nowMs: NOW, delayMs: DAY });
  expect([0, NOW - DAY + 1, NOW - DAY].map(expired)).toEqual([false, false, true]);
});

test('a copy fits up to the last byte, and up to the 500th', () => {
  const copies = (count: number) => upTo(count).map(() => copy('a', 0));
  expect([fits(copies(2), 5, 25), fits(copies(2), 6, 25)]).toEqual([true, false]);
  expect([fits(copies(499), 0, 1e6), fits(copies(500), 0, 1e6)]).toEqual([true, false]);
});

describe('with a delay', () => {
  /** `c` was the latest a week ago. `d` is the first of its day, and `g` to `k` are the latest five. */
  const history = (sizes: Readonly<Record<string, number>> = {}) =>
    [
      ...[...'abc'].map((name, at) => copy(name, (9 - at) * DAY)),
      ...[...'defghijk'].map((name, at) => copy(name, 3 * DAY - (at + 1) * HOUR)),
    ].map((one) => ({ ...one, Bytes: sizes[one.name] ?? 10 }));

  test.each([
    ['nothing goes while there is room', {}, 10, 120, ''],
    ['only what is needed goes', {}, 10, 119, 'f'],
    ['recent ones go first, then old ones, then the favoured', {}, 10, 30, 'feabjihgd'],
    ['a copy of twice the usual size keeps that order', {}, 20, 60, 'feabjih'],
    ['a larger one displaces the latest arrivals', {}, 21, 63, 'jihgfed'],
    ['so does the next after a larger one', { k: 21 }, 10, 41, 'jihgfedab'],
    ['a kept copy of twice the usual size is favoured', { h: 20 }, 10, 30, 'feabjihgd'],
    ['a larger one is not', { h: 21 }, 10, 30, 'hfeabjigd'],
    ['a hundredth of the room is usual too', { a: 2900 }, 30, 3000, 'fea'],
    ['more than that is not', { a: 2900 }, 31, 3000, 'jihg'],
    ['a copy may not take more than a third', {}, 101, 302, undefined],
    ['the latest and that of a week ago never go', { k: 11 }, 10, 30, undefined],
  ])('%s', (_, sizes, bytes, room, names) => expect(gone(history(sizes), bytes, room)).toBe(names));

  test('the first copy stays during the first week', () => {
    expect(gone(history().slice(3), 10, 30)).toBe('fejihg');
  });

  test('expired copies go even if there is room', () => {
    const copies = [copy('a', 9 * DAY, 10, NOW - 7 * DAY), copy('b', 8 * DAY, 10, NOW - DAY)];
    expect([gone(copies, 10, 1000), gone([], 10, 30)]).toEqual(['a', '']);
  });
});

test('without a delay, the oldest go first, and two copies must fit', () => {
  const copies = [...'abc'].map((name, at) => copy(name, (3 - at) * HOUR));
  const rooms = [30, 20, 19].map((room) => gone(copies, 10, room, 0));
  expect(rooms).toEqual(['a', 'ab', undefined]);
});
