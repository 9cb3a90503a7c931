/** Goal: a host that is resumed with its memory cannot hide lost changes behind new writes. */

import { expect, test } from 'vitest';
import { DAY_MS, SECOND_MS } from '../../../src/base/time.ts';
import { judgeHistory } from '../../../src/federation/lineage/judge.ts';
import { readStamp } from '../../../src/federation/lineage/stamp.ts';
import { NO_ROUNDS, type RoundDeps, runRound } from '../../../src/server/lineage/rounds.ts';
import { LineageKeeper } from '../../../src/server/primary/lineage.ts';
import { writeRecord } from '../../../src/state/fsm/write-row.ts';
import { ROWS } from '../../../src/state/rows/table.ts';
import { silentLog } from '../../../src/world/log/log.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { committingTo } from '../../support/store/simulated-server.ts';
import { StoreHarness } from '../../support/store/store-harness.ts';

/** Resolves with the stamp from before a standstill, and with one after ten further writes. */
async function resumeAfter(standstillMs: number, serverIds: readonly string[]) {
  const { random } = createSimulation({ seed: 1 }).host({ name: 'a', addresses: [] }).world;
  const state = new StoreHarness();
  let nowMs = 0;
  const common = {
    datacenter: 'east',
    store: state.store,
    raftApply: committingTo(state),
    clock: { now: () => nowMs },
    log: silentLog,
  };
  const consensus = { lastIndexUpTo: () => state.view.appliedIndex, view: () => ({ term: 2 }) };
  const lineage = new LineageKeeper({ ...common, consensus, random, mayRecord: () => true });
  const servers = serverIds.map((id) => ({ id }));
  const peekStamp = () =>
    readStamp(state.view, { datacenter: 'east', servers, atMs: nowMs }) ?? expect.unreachable();
  const deps = {
    ...common,
    peekStamp,
    isEnabled: () => true,
    listPlaces: () => [],
    changeCharter: () => lineage.renew(),
  } as unknown as RoundDeps;
  const { signal } = new AbortController();
  await lineage.settle();
  let rounds = await runRound(deps, NO_ROUNDS, signal);
  const before = peekStamp();
  nowMs += standstillMs;
  for (let count = 0; count < 10; count += 1) {
    rounds = await runRound(deps, rounds, signal);
    await writeRecord(common.raftApply, ROWS.sites, { sites: [] });
  }
  expect(lineage.isSettled).toBe(true);
  return { before, after: peekStamp() };
}

test.each([[['one']], [['one', 'two', 'three']]])(
  'an image of %j is noticed although it has written more than it lost, and a pause is not',
  async (serverIds) => {
    const { before, after } = await resumeAfter(DAY_MS, serverIds);
    const judge = (changeIndex: number) =>
      judgeHistory({ ...before, changeIndex }, after, 'current');
    expect(judge(before.appliedIndex + 1)).toBe('went-back');
    expect(judge(before.appliedIndex)).toBe('continues');
    expect(after.earlier).toHaveLength(1);
  },
);

test('the epoch stays after half a minute', async () => {
  const { before, after } = await resumeAfter(30 * SECOND_MS, ['one']);
  expect(after.epoch).toBe(before.epoch);
});
