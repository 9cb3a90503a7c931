/** Goal: no stamp that a primary gives out makes a secondary refuse an operator's restore. */

import { expect, test } from 'vitest';
import type { Lineage } from '../../../src/federation/replication/identity.ts';
import { type LineageDeps, LineageKeeper } from '../../../src/server/primary/lineage.ts';
import { silentLog } from '../../../src/world/log/log.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { committingTo } from '../../support/store/simulated-server.ts';
import { StoreHarness } from '../../support/store/store-harness.ts';

/** A leader, and a follower that knows only the store. `seen` has the follower's epoch after each write. */
async function settledPrimary() {
  const { clock, random } = createSimulation({ seed: 1 }).host({ name: 'a', addresses: [] }).world;
  const state = new StoreHarness();
  const commit = committingTo(state);
  const seen: (string | undefined)[] = [];
  const deps: LineageDeps = {
    datacenter: 'east',
    store: state.store,
    raftApply: async (type, codec, request) => {
      await commit(type, codec, request);
      seen.push(epoch());
    },
    consensus: { lastIndexUpTo: () => state.view.appliedIndex, view: () => ({ term: 2 }) },
    clock,
    random,
    log: silentLog,
    mayRecord: () => true,
  };
  const [leader, follower] = [new LineageKeeper(deps), new LineageKeeper(deps)];
  const epoch = () => follower.stamp(() => true)?.Epoch;
  await leader.settle();
  seen.length = 0;
  return { state, leader, epoch, seen };
}

const CHANGES: Record<string, (leader: LineageKeeper) => Promise<void>> = {
  'a restore': (leader) => leader.restoring(async () => 0),
  'a consent': (leader) => leader.choose(),
  'a promotion': (leader) => leader.succeed(2),
  'a renewal': (leader) => leader.renew(),
};

test.each(Object.entries(CHANGES))(
  '%s first stops the stamps of all servers',
  async (_, change) => {
    const { leader, epoch, seen } = await settledPrimary();
    const before = epoch();
    await change(leader);
    expect(seen[0]).toBe('');
    expect(new Set(['', before, epoch()]).size).toBe(3);
  },
);

test('a restored state says that its epoch has ended, and has the present history', async () => {
  const { state, leader, epoch } = await settledPrimary();
  const [snapshot, first] = [state.store.view(), epoch()];
  await leader.renew();
  const second = epoch();
  let restored: Lineage[] = [];
  await leader.restoring(async (lineageRows) => {
    restored = lineageRows(snapshot).map(({ Value }) => JSON.parse(Value));
    return 0;
  });
  expect(restored).toMatchObject([{ hasEnded: true }]);
  expect(restored[0]?.restoredAtMs).toBeGreaterThan(0);
  expect(restored[0]?.earlier.map(([id]) => id)).toEqual([first, second]);
});

test('after a restore that has failed, the history goes on without a choice', async () => {
  const { leader, epoch } = await settledPrimary();
  const before = epoch() ?? '';
  await expect(leader.restoring(() => Promise.reject(new Error('cut')))).rejects.toThrow('cut');
  expect(epoch()).not.toBe('');
  expect(leader.stamp(() => true)).toMatchObject({
    Earlier: { [before]: expect.any(Number) },
    RestoredAtMs: 0,
  });
});
