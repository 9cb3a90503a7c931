/** At which time the writes of a log are listed when the clocks of its leaders were wrong. */

import { describe, expect, it } from 'vitest';
import { MINUTE_MS } from '../../../src/base/time.ts';
import {
  type Correction,
  listedExtent,
  listedSpan,
  listedTime,
  NO_TIMES,
  timesAfter,
} from '../../../src/server/history/write-times.ts';
import { numbered, position, span, T0 } from './builders.ts';

/** Times are minutes since `T0`. This one is in 1970. */
const UNSET = 1 - T0 / MINUTE_MS;
const YEAR_2000 = (Date.parse('2000-01-01T00:00:00Z') - T0) / MINUTE_MS;
const msOf = (minute: number): number => T0 + minute * MINUTE_MS;

function logOf(minutes: readonly (number | undefined)[]) {
  return minutes.map((minute, at) => ({
    ...{ index: at + 1, term: 1, data: new Uint8Array(0), extensions: null },
    appendedAtMs: minute === undefined ? undefined : msOf(minute),
  }));
}

it.each([
  ['a right clock', [0, 1, 9_000, 9_001], [0, 1, 9_000, 9_001]],
  ['leaders that differ by five minutes', [10, 5, 11], [10, 5, 11]],
  ['a step back of six minutes', [0, 10, 4, 5], [0, 4, 4, 5]],
  ['a clock that was not set', [0, UNSET, UNSET + 1, 60, 61], [0, 60, 60, 60, 61]],
  ['a clock that is still not set', [0, 7, UNSET, UNSET + 1], [0, 7, 7, 7]],
  ['a first start without a clock', [UNSET, UNSET + 1, 60], [60, 60, 60]],
  ['a clock that was never set', [UNSET, UNSET + 1], [UNSET, UNSET + 1]],
  ['two starts without a clock', [0, UNSET, 10, UNSET, 20], [0, 10, 10, 20, 20]],
  ['the last minute of 1999', [YEAR_2000 - 1, YEAR_2000, 0], [YEAR_2000, YEAR_2000, 0]],
  ['a clock that was ahead', [0, 9_000, 9_001, 10, 11], [0, 10, 10, 10, 11]],
  ['a first start with a clock that was ahead', [9_000, 9_001, 10], [10, 10, 10]],
  ['a clock that was ahead twice', [0, 9_000, 10, 11, 9_020, 30], [0, 10, 10, 11, 30, 30]],
  ['ahead twice, after a shorter pause', [0, 9_000, 9_001, 0, 9_020, 30], [0, 0, 0, 0, 30, 30]],
  ['a clock that was ahead, and then not set', [0, 9_000, UNSET, 10], [0, 10, 10, 10]],
  ['a clock that is behind', [0, 1, -900, -899], [-900, -900, -900, -899]],
  ['a clock that was behind', [0, 1, -900, -899, 10, 11], [0, 1, 10, 10, 10, 11]],
  ['a clock that was behind twice', [0, -900, 10, -880, 30], [0, 10, 10, 30, 30]],
  ['behind, with a next leader that differs a little', [0, -900, -5], [0, -5, -5]],
  ['behind, and only partly corrected', [0, -900, -6], [-900, -900, -6]],
  [
    'behind, after a pause that is too short',
    [-1_000, -600, 0, -1_300, 9],
    [-1_000, -600, 0, 9, 9],
  ],
  [
    'behind by a little, after a long pause',
    [0, 9_000, 9_100, 9_050, 9_110],
    [0, 9_000, 9_050, 9_050, 9_110],
  ],
  ['ahead, until time has caught up', [100, 0, 49, 98, 101, 900], [0, 0, 49, 98, 101, 900]],
  ['a pause of half the step back', [100, 0, 50, 100], [100, 100, 100, 100]],
  ['ahead once, and behind later', [0, 900, 1, 2, -900, 3], [0, 1, 1, 2, 3, 3]],
])('lists the writes of %s in the order of the log', (_, recorded, listed) => {
  const { corrections } = timesAfter(NO_TIMES, logOf(recorded));
  const times = recorded.map((minute, at) => listedTime(corrections, at + 1, msOf(minute)));
  expect(times).toEqual(listed.map(msOf));
});

it('learns nothing from a command without a time, or from one that is applied again', () => {
  expect(timesAfter(NO_TIMES, logOf([0, undefined, 1])).corrections).toEqual([]);
  const log = logOf([0, 9_000, UNSET, UNSET]);
  const times = timesAfter(NO_TIMES, log);
  expect(times).toMatchObject({ index: 4, corrections: [{ after: 2 }] });
  expect(timesAfter(times, log)).toBe(times);
});

it.each([
  ['steps back', (at: number) => [-10 * at]],
  ['starts without a clock', (at: number) => [at, UNSET]],
])('remembers the last 64 %s', (_, minutesOf) => {
  const log = logOf(numbered(70, minutesOf).flat());
  const { corrections } = timesAfter(NO_TIMES, log);
  expect(corrections).toHaveLength(64);
  expect(corrections.at(-1)?.through).toBeGreaterThanOrEqual(log.length - 1);
});

describe('a correction of the writes 11 to 20', () => {
  const of = (clock: Correction['clock']) => [{ clock, after: 10, through: 20, timeMs: 500 }];

  it('applies to those, and to no event', () => {
    const times = [0, 10, 11, 20, 21].map((index) => listedTime(of('behind'), index, 7));
    expect(times).toEqual([7, 7, 500, 500, 7]);
  });

  it('moves each end of a span that is one of them', () => {
    expect(listedSpan(of('behind'), span(10, 21, 1, 2))).toEqual(span(10, 21, 500, 2));
    expect(listedSpan(of('behind'), span(9, 20, 1, 2))).toEqual(span(9, 20, 1, 500));
  });

  it.each([
    ['behind', 1, 10, 100, {}],
    ['behind', 21, 30, 100, {}],
    ['behind', 1, 11, 100, { newest: position(500, 12) }],
    ['behind', 20, 30, 500, { newest: position(500, 31) }],
    ['behind', 11, 20, 900, {}],
    ['ahead', 11, 20, 900, { oldest: position(500) }],
    ['ahead', 11, 20, 500, { oldest: position(500) }],
    ['ahead', 11, 20, 100, {}],
  ] as const)('for a clock %s widens a file of %i to %i at %i', (clock, from, to, atMs, wider) => {
    const ends = { oldest: position(atMs, from), newest: position(atMs, to) };
    const extent = { ...ends, indexMin: from, indexMax: to };
    expect(listedExtent(of(clock), extent)).toEqual({ ...extent, ...wider });
  });
});
