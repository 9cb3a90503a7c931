/** Goal: on an old image, every row that a restore keeps first takes the snapshot's later changes. */

import { expect, test } from 'vitest';
import { catchUpPresent } from '../../../src/federation/lineage/catch-up.ts';
import { sharedSecretsIn } from '../../../src/federation/secrets/shared-secrets.ts';
import { successorOf } from '../../../src/federation/secrets/succession.ts';
import { SystemMetadataEntry } from '../../../src/model/cluster/system-metadata.ts';
import { ROWS } from '../../../src/state/rows/table.ts';
import { systemMetadata } from '../../../src/state/store/read/small-tables.ts';
import { aclPoliciesTable, systemMetadataTable } from '../../../src/state/store/tables.ts';
import { createSeededRandom } from '../../../src/world/simulated/random.ts';
import { authority, NOW_MS, policy } from '../../server/members/builders.ts';
import { Stored } from '../../server/members/stored.ts';

const IMAGE_INDEX = 100;
const LINEAGE = { name: 'east', clusterId: '', generation: 1, term: 1, restoredAtMs: 0 };
const PERMIT = policy('permit', 'Datacenter east: service shop on web', { ModifyIndex: 5 });

function makeStore(epoch: string, earlier: readonly unknown[], index: number): Stored {
  const store = new Stored().founded();
  store.index = index;
  return store.record(ROWS.lineage.name, { epoch, earlier, ...LINEAGE });
}

const reverted = () => makeStore('b', [['a', IMAGE_INDEX]], 300);
const later = () => makeStore('a', [], 200);

function catchUp(present: Stored, snapshot: Stored) {
  return catchUpPresent({
    datacenter: 'east',
    present: present.view,
    snapshot: snapshot.view,
    caller: '',
  });
}

/** These are merged by their content. The plays `access` and `rotated` of the test of everything cover them. */
const MERGED: readonly object[] = [ROWS.authority, ROWS.sharedSecrets, ROWS.sites];
const KEPT = Object.values(ROWS)
  .filter((row) => row.onSnapshotRestore.startsWith('present') && !MERGED.includes(row))
  .map((row) => ['prefix' in row ? `${row.prefix}x` : row.name, row.forgottenOn] as const);

test.each(KEPT)('the row %s', (Key, forgottenOn) => {
  const indexes = {
    image: [5, 5],
    changed: [5, 150],
    created: [150, 150],
    since: [5, 120],
  } as const;
  type Version = keyof typeof indexes | undefined;
  const fill = (store: Stored, Value: Version): Stored => {
    if (Value === undefined) return store;
    const [CreateIndex, ModifyIndex] = indexes[Value];
    return store.put(
      systemMetadataTable,
      SystemMetadataEntry.of({ Key, Value, CreateIndex, ModifyIndex }),
    );
  };
  const merge = (now: Version, then: Version) =>
    systemMetadata(catchUp(fill(reverted(), now), fill(later(), then)), Key).result?.Value;
  expect(merge('image', 'changed')).toBe('changed');
  expect(merge('image', undefined)).toBeUndefined();
  expect(merge('since', 'changed')).toBe('since');
  expect(merge(undefined, 'image')).toBeUndefined();
  expect(merge(undefined, 'created')).toBe(forgottenOn === 'new-servers' ? undefined : 'created');
});

test.each([
  ['an earlier epoch', () => makeStore('a', [], 50)],
  ['the present epoch', () => makeStore('b', [['a', IMAGE_INDEX]], 200)],
  ['another datacenter', () => makeStore('c', [], 900)],
])('a snapshot of %s changes nothing', (_, snapshot) => {
  const present = reverted();
  expect(catchUp(present, snapshot())).toBe(present.view);
});

test('only a proven successor replaces the authority, but any later snapshot ends a permit', () => {
  const making = { random: createSeededRandom('rotation'), nowMs: NOW_MS };
  const rotate = (old: Parameters<typeof successorOf>[0]) =>
    successorOf(old, { datacenter: 'east', rotation: 'r' }, making);
  const twice = rotate(rotate(authority('east')));
  const isTaken = (claimed: object): boolean => {
    const result = catchUp(reverted().policies(PERMIT), later().record('agent-ca', claimed));
    expect(result.scan(aclPoliciesTable, '')).toEqual([]);
    return systemMetadata(result, 'agent-ca').result?.Value === JSON.stringify(claimed);
  };
  const foreign = rotate(authority('east 9'));
  expect(isTaken(twice)).toBe(true);
  expect(isTaken({ ...foreign, former: twice.former })).toBe(false);
  expect(isTaken({ ...foreign, chainPem: twice.chainPem })).toBe(false);
  expect(isTaken({ ...foreign, chainPem: `${foreign.chainPem}${twice.chainPem}` })).toBe(false);
});

test.each([
  [IMAGE_INDEX, [PERMIT]],
  [IMAGE_INDEX + 1, []],
])('a secondary that has seen index %i, and lacks a permit of the image', (changeIndex, left) => {
  const rest = { atMs: 0, appliedIndex: 200, earlier: [], chosenAtMs: 0, servers: [] };
  const seen = { stamp: { epoch: 'a', changeIndex, ...rest }, points: [] };
  const secondary = new Stored().record('lineage-of/east', { name: 'east', siteKey: '', seen });
  expect(catchUp(reverted().policies(PERMIT), secondary).scan(aclPoliciesTable, '')).toEqual(left);
});

test.each(['east', 'east 9'])('entries of secrets and sites, with the authority of %s', (owner) => {
  const fill = (store: Stored, mark: string, version: number): Stored => {
    const tokens = { version, mark, alone: true };
    const sites = [['shop', { version, removed: false, hub: 'east', key: mark }]];
    const secrets = {
      gossip: { version, keys: [mark] },
      management: tokens,
      datacenters: [['east', { tokens }]],
    };
    return store.record(ROWS.sharedSecrets.name, secrets).record(ROWS.sites.name, { sites });
  };
  const present = fill(reverted(), 'm', 2).record('agent-ca', authority(owner));
  // What was repeated after the revert holds, whichever of the two sorts first.
  for (const mark of ['a', 'z']) {
    const result = catchUp(present, fill(later(), mark, 2));
    expect(sharedSecretsIn(result)).toEqual(sharedSecretsIn(present.view));
  }
  const snapshot = fill(later(), 'a', 3);
  expect(sharedSecretsIn(catchUp(present, snapshot))).toEqual(sharedSecretsIn(snapshot.view));
});
