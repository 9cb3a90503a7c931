/** Restarts, snapshots and copies in the life of a server are never taken for a new Raft log. */

import { expect, it } from 'vitest';
import { DAY_MS, HOUR_MS } from '../../../src/base/time.ts';
import { T0 } from './builders.ts';
import { started } from './server.ts';

const SKEWS = [0, HOUR_MS, -T0, -0.25, -DAY_MS];

async function leaderWith(count: number) {
  const leader = await started();
  for (let at = 1; at <= count; at++) {
    leader.clock.skewMs = SKEWS[at % SKEWS.length] ?? 0;
    leader.put(`key/${at}`);
  }
  leader.clock.skewMs = 0;
  await leader.history.write();
  return leader;
}

it.each([
  [0, 7],
  [3, 4],
  [4, 20],
  [10, 12],
])('a follower at %i gets a snapshot at %i, copies the hole and restarts', async (had, index) => {
  const leader = await leaderWith(24);
  let server = await started({ node: 'two', clock: leader.clock });
  server.fsm.apply(leader.entries.slice(0, had));
  await server.skipTo(index);
  for (const entry of leader.entries.slice(index, 22)) server.replay(entry);
  await server.adopt(leader);
  for (const _ of [1, 2]) {
    server = await server.restarted([]);
    await server.skipTo(index);
    server.fsm.apply(leader.entries.slice(index));
    await server.history.write();
    expect(server.log.lines).toEqual([]);
  }
  const { Changes, Covered } = await server.read();
  expect(Changes.map((one) => one.IsOfFormerLog)).toEqual(leader.entries.map(() => false));
  expect(Covered).toMatchObject([{ After: 0, Through: 24 }]);
});

it('a restore leaves a gap, and the writes before it keep their IDs after a restart', async () => {
  const earlier = await leaderWith(10);
  await earlier.skipTo(11);
  earlier.clock.skewMs = -DAY_MS;
  earlier.put('after');
  await earlier.history.write();
  const server = await earlier.restarted([]);
  await server.skipTo(11);
  server.fsm.apply(earlier.entries.slice(10));
  const { Changes, Covered } = await server.read();
  expect([Changes.filter((one) => !one.IsOfFormerLog).length, server.log.lines]).toEqual([11, []]);
  expect(Covered).toMatchObject([{ Through: 10 }, { After: 11, Through: 12 }]);
});

it('a state machine that starts over within one run records nothing again', async () => {
  const server = await leaderWith(10);
  server.fsm.reset();
  server.fsm.apply(server.entries);
  expect([server.pending(), server.log.lines]).toEqual([[], []]);
});
