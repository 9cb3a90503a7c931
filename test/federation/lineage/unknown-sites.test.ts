/** Goal: only a refused caller that has seen lost changes raises the warning, which is bounded and ends by itself. */

import { expect, test } from 'vitest';
import { MINUTE_MS } from '../../../src/base/time.ts';
import { readSeenHub, UnknownSites } from '../../../src/federation/lineage/unknown-sites.ts';
import { SiteProof } from '../../../src/model/federation/site.ts';
import { encode } from '../../../src/wire/msgpack/schema.ts';
import { Stored } from '../../server/members/stored.ts';

const LINEAGE = { name: 'east', clusterId: '', generation: 1, term: 1, restoredAtMs: 1 };
const LOST = { Epoch: 'a', Index: 101, Earlier: [], Servers: [] };

function makeHub() {
  const clock = { nowMs: 0, monotonic: (): number => clock.nowMs };
  const store = new Stored().record('primary-lineage', {
    epoch: 'b',
    earlier: [['a', 100]],
    ...LINEAGE,
  });
  const unknown = new UnknownSites({
    clock,
    datacenter: 'east',
    listServers: () => [{ id: 'e1' }],
  });
  const count = () =>
    unknown.listWarnings(store.view).map(({ fields }) => fields['witnessCount']?.[0]);
  return { clock, store, unknown, count };
}

test.each([
  ['lost changes', LOST, ['1']],
  ['a lost epoch', { ...LOST, Epoch: 'c', Earlier: ['a'] }, ['1']],
  ['many lost epochs', { ...LOST, Epoch: 'z', Servers: ['e1'] }, ['1']],
  ['only what the hub has', { ...LOST, Index: 100 }, []],
  ['another hub', { ...LOST, Epoch: 'z', Earlier: ['y'], Servers: ['w1'] }, []],
  ['nothing', null, []],
])('a caller with the name of a site has seen %s', (_, seen, wanted) => {
  const { store, unknown, count } = makeHub();
  unknown.noteClaim(store.site('shop').view, 'shop', seen);
  expect(count()).toEqual(wanted);
  store.site('shop', 'another key');
  expect(count()).toEqual([]);
});

test('claims are counted up to a limit, and only while they are unknown and repeated', () => {
  const { clock, store, unknown, count } = makeHub();
  const claim = (name: string) => unknown.noteClaim(store.view, name, LOST);
  for (const name of ['shop', 'shop', 'no name\n', 'x'.repeat(64)]) claim(name);
  expect(count()).toEqual(['1']);
  store.site('shop');
  expect(count()).toEqual([]);
  for (let number = 0; number < 1000; number += 1) claim(`shop${number}`);
  expect(count()).toEqual(['64']);
  clock.nowMs += 3 * MINUTE_MS;
  expect(count()).toEqual([]);
});

test('the longest proof fits into the 512 bytes that a hub of any release reads', () => {
  const epoch = 'e'.repeat(12);
  const stamp = {
    epoch,
    changeIndex: Number.MAX_SAFE_INTEGER,
    appliedIndex: 0,
    atMs: 0,
    chosenAtMs: 0,
    earlier: Array.from({ length: 16 }, () => [epoch, 1]),
    servers: Array.from({ length: 16 }, () => 's'.repeat(8)),
  };
  const site = new Stored().record('lineage-of/east', {
    name: 'east',
    siteKey: '',
    seen: { stamp, points: [] },
  });
  const proof = {
    Site: 'x'.repeat(63),
    Signature: Buffer.alloc(72),
    Seen: readSeenHub(site.view, 'east'),
  };
  expect(proof.Seen?.Epoch).toBe(epoch);
  expect(encode(SiteProof, { ...proof, Protocol: 99 }).length).toBeLessThanOrEqual(512);
});
