/** How the times of the applied commands tell the same Raft log from another one. */

import { expect, it } from 'vitest';
import { appliedAfter, isOfOtherLog } from '../../../src/server/history/applied.ts';
import { NO_PROGRESS } from '../../../src/server/history/capture.ts';
import { numbered, span, T0 } from './builders.ts';
import { TestServer } from './server.ts';

const command = (index: number, appendedAtMs: number | undefined) => ({
  ...{ index, appendedAtMs, term: 1, data: new Uint8Array(0), extensions: null },
});

/** One command each second. */
const logOf = (count: number, fromMs = 0) =>
  numbered(count, (at) => command(at + 1, fromMs + (at + 1) * 1_000));

it('keeps fewer than twenty ranges for a thousand commands', () => {
  expect(appliedAfter([], logOf(1_000)).length).toBeLessThan(20);
});

it('learns nothing from indexes that it has seen', () => {
  const ranges = appliedAfter([], logOf(20));
  expect(appliedAfter(ranges, logOf(20, 500))).toEqual(ranges);
});

it.each([
  [2, 2_001, true],
  [3, 2_999, true],
  [3, 3_001, false],
  [20, 20_000, false],
  [20, 19_999, true],
  [20, undefined, false],
  [21, 0, false],
])('after 20 commands, takes %i at %s ms for one of another log: %s', (index, timeMs, isOther) => {
  expect(isOfOtherLog(appliedAfter([], logOf(20)), command(index, timeMs), true)).toBe(isOther);
});

it('without ranges, begins a new log at a later time than all recorded ones, and names the index', () => {
  const server = new TestServer();
  server.capture.begin({ ...NO_PROGRESS, covered: [span(0, 9)], newestMs: T0 + 1_000 });
  for (const key of 'ab') server.put(key);
  expect(server.pending()).toMatchObject([{ Name: 'b' }]);
  expect(server.log.lines).toMatchObject([{ level: 'warn', fields: { index: 2 } }]);
});
