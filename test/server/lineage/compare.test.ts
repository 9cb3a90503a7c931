/** Goal: whatever a neighbour answers changes only the record about that neighbour. */

import { expect, test } from 'vitest';
import { readLostChanges, readNeighbour } from '../../../src/federation/lineage/records.ts';
import { followStamp } from '../../../src/federation/lineage/seen.ts';
import {
  type CompareDeps,
  compareWith,
  makeStampFor,
} from '../../../src/server/lineage/compare.ts';
import type { NeighbourChange } from '../../../src/server/primary/changes.ts';
import { writeRecord } from '../../../src/state/fsm/write-row.ts';
import { ROWS } from '../../../src/state/rows/table.ts';
import { committingTo } from '../../support/store/simulated-server.ts';
import { StoreHarness } from '../../support/store/store-harness.ts';

const STAMP = {
  epoch: 'a',
  changeIndex: 5,
  appliedIndex: 5,
  atMs: 1,
  earlier: [],
  chosenAtMs: 0,
  servers: ['one'],
};

async function makeHub() {
  const state = new StoreHarness();
  const commit = committingTo(state);
  const site = { version: 1, removed: false, hub: 'hub', key: 'key' };
  await writeRecord(commit, ROWS.sharedSecrets, { datacenters: [] });
  await writeRecord(commit, ROWS.sites, { sites: [['shop', site]] });
  const own = { ...STAMP };
  const changes: string[] = [];
  const deps = {
    datacenter: 'hub',
    store: state.store,
    clock: { now: () => 9 },
    makeStamp: async () => own,
    changeCharter: async (kind: string, { after }: NeighbourChange) => {
      changes.push(`${kind} ${after.name}`);
      await writeRecord(commit, ROWS.neighbours.at(after.name), after);
      return true;
    },
  } as unknown as CompareDeps;
  const hear = (name: string, stamp?: object, seen?: object) => {
    const answer = { Stamp: JSON.stringify(stamp) ?? '', Seen: JSON.stringify(seen) ?? '' };
    return compareWith({ ...deps, ask: async () => answer }, name, new AbortController().signal);
  };
  return { state, own, deps, changes, hear };
}

test("a site's invented history of its hub is a claim, and a consent to it reaches no other", async () => {
  const { state, own, deps, changes, hear } = await makeHub();
  await hear(
    'shop',
    undefined,
    followStamp(undefined, { ...STAMP, epoch: 'lie', chosenAtMs: 9e13 }),
  );
  expect(changes).toEqual(['store-neighbour shop']);
  expect(readLostChanges(state.view, 'hub')).toMatchObject({ isClaim: true, witnesses: ['shop'] });
  expect(await makeStampFor(deps, 'shop', [])).toEqual(own);
  own.chosenAtMs = 2;
  expect((await makeStampFor(deps, 'shop', []))?.earlier).toEqual([['lie', 5]]);
  expect(await makeStampFor(deps, 'west', [])).toEqual(own);
});

test.each([{ atMs: 9e15 }, { epoch: 'x'.repeat(33) }, { earlier: Array(34).fill(['a', 1]) }])(
  'a stamp beyond a limit is refused: %#',
  async (parts) => {
    const { changes, hear } = await makeHub();
    await expect(hear('shop', { ...STAMP, ...parts })).rejects.toThrow('the stamp of shop');
    expect(changes).toEqual([]);
  },
);

test.each([
  ['west', undefined],
  ['shop', 'another'],
])('new servers without a history answer as %s, and later send no stamp', async (name, verdict) => {
  const { state, hear } = await makeHub();
  await hear(name, STAMP);
  await hear(name, { ...STAMP, epoch: 'b', servers: ['two'] });
  await hear(name);
  expect(readNeighbour(state.view, name).seen?.gap?.verdict).toBe(verdict);
});
