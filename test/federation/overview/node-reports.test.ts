/** Goal: the leader knows when it has dropped a report, also after the others were taken back. */

import { expect, it } from 'vitest';
import { PORT_REPORTS } from '../../../src/federation/overview/closed-ports.ts';
import { NodeReports } from '../../../src/federation/overview/node-reports.ts';

const PORT = {
  Source: 'till',
  Service: 'stock',
  Place: '',
  Port: '127.0.0.1:1',
  IsTaken: true,
  LacksAddress: false,
};

function leader() {
  const time = { ms: 0 };
  const rules = { ...PORT_REPORTS, nodesMax: 2, itemsMax: 2 };
  return { time, reports: new NodeReports({ monotonic: () => time.ms }, rules) };
}

it('is incomplete for as long as a report that was pushed out would have been kept', () => {
  const { time, reports } = leader();
  for (const node of ['true', 'a']) reports.note(node, [PORT]);
  expect(reports.isIncomplete()).toBe(false);
  reports.note('b', [PORT]);
  for (const node of ['a', 'b']) reports.note(node, []);
  time.ms = PORT_REPORTS.keptMs - 1;
  expect([reports.all(), reports.isIncomplete()]).toEqual([[], true]);
  time.ms += 1;
  expect(reports.isIncomplete()).toBe(false);
});

it('is incomplete if one node reports too much', () => {
  const { reports } = leader();
  reports.note('a', [PORT, PORT, PORT]);
  expect([reports.all().length, reports.isIncomplete()]).toEqual([2, true]);
});

it('forgets a report that is not repeated, which is no loss', () => {
  const { time, reports } = leader();
  for (const node of ['a', 'b']) reports.note(node, [PORT]);
  time.ms = PORT_REPORTS.keptMs;
  reports.note('c', [PORT]);
  expect([reports.all(), reports.isIncomplete()]).toEqual([[{ ...PORT, node: 'c' }], false]);
});
