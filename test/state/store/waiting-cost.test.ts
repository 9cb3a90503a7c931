/** Goal: queries that wait cost a write nothing that grows with their number, and keep no memory. */

import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { describe, expect, it, vi } from 'vitest';
import {
  ConfigEntryRequest,
  configEntryRow,
} from '../../../src/model/config-entry/config-entry.ts';
import { COMMAND_TYPES } from '../../../src/state/fsm/command-types.ts';
import { blockingQuery, type StoreQuery } from '../../../src/state/store/blocking-query.ts';
import { nodeServiceList, serviceNodes } from '../../../src/state/store/read/catalog.ts';
import {
  ingressInstances,
  nodeChecks,
  nodeInfo,
  serviceChecks,
  serviceInstances,
} from '../../../src/state/store/read/health.ts';
import { exactIntention, matchingIntentions } from '../../../src/state/store/read/intentions.ts';
import { kvGet, kvKeys, kvList } from '../../../src/state/store/read/kv.ts';
import {
  configEntry,
  nodeSessions,
  sessionById,
} from '../../../src/state/store/read/small-tables.ts';
import { kvsTable } from '../../../src/state/store/tables.ts';
import { NEAR_WAKES, wakeQueue } from '../../../src/state/store/wake-turns.ts';
import { WatchSet } from '../../../src/state/store/watch.ts';
import { any, encode } from '../../../src/wire/msgpack/schema.ts';
import { ROUND_MS } from '../../../src/world/queue/fair-queue.ts';
import { StoreHarness, sessionId } from '../../support/store/store-harness.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';
import { TurnClock } from '../../support/world/turn-clock.ts';

setFlagsFromString('--expose-gc');
const gc = runInNewContext('gc') as () => void;

const random = { bytes: (n: number) => new Uint8Array(n), uint32: () => 0, float: () => 0 };

class Waiting extends StoreHarness {
  readonly clock = new ManualClock();
  runs = 0;
  answers = 0;

  /** Waits as clients do: from the current index, and again after each answer. */
  follow(read: StoreQuery<unknown>): void {
    const minQueryIndex = Math.max(1, read(this.view).index);
    const options = { minQueryIndex, maxQueryTimeMs: 0, signal: new AbortController().signal };
    const counted: StoreQuery<unknown> = (reader) => {
      this.runs += 1;
      return read(reader);
    };
    void blockingQuery({ store: this.store, clock: this.clock, random }, options, counted).then(
      () => {
        this.answers += 1;
        this.follow(read);
      },
    );
  }

  intentionsTo(Name: string): void {
    const Kind = 'service-intentions';
    const Sources = [{ Name: `from-${this.index}`, Action: 'allow', Type: 'consul' }];
    const Entry = configEntryRow(encode(any, { Kind, Name, Sources }));
    const request = { Kind, Datacenter: 'dc1', Op: 'upsert', Token: '', Entry };
    expect(this.apply(COMMAND_TYPES.ConfigEntry, ConfigEntryRequest, request)).toBe(true);
  }
}

async function isCollected(reference: WeakRef<object>): Promise<boolean> {
  await new Promise(setImmediate);
  gc();
  return reference.deref() === undefined;
}

describe('memory', () => {
  it.each<[string, StoreQuery<unknown>]>([
    ['a key', (r) => kvGet(r, 'a/1')],
    ['a missing key', (r) => kvGet(r, 'b')],
    ['a prefix', (r) => kvList(r, 'a/')],
    ['a service', (r) => serviceInstances(r, { service: 'web' })],
  ])('a query for %s keeps no view', async (_, read) => {
    const store = new Waiting();
    store.kv('set', 'a/1');
    store.kv('set', 'other/1');
    store.follow(read);
    const view = new WeakRef(store.view);
    store.kv('set', 'other/1', { text: 'new' });
    expect(await isCollected(view)).toBe(true);
    expect(store.store.waiting).toBe(1);
  });

  it('the queue keeps no reader that was woken or has left, while others still wait', async () => {
    const clock = new TurnClock();
    const entries = Array.from({ length: 3 }, () => new WeakRef(() => clock.work(ROUND_MS)));
    const stepped = wakeQueue(clock);
    for (const entry of entries) stepped.inTurn(entry.deref() as () => void);
    for (const _ of ['writer', 'first turn']) await clock.turn();
    const left = entries.at(-1) as WeakRef<() => void>;
    stepped.cancel(left.deref() as () => void);
    expect(await isCollected(entries[0] as WeakRef<object>)).toBe(true);
    expect(left.deref()).toBeUndefined();
    expect(entries[1]?.deref()).toBeDefined();
    expect(clock.isIdle).toBe(false);
  });
});

describe('writes near missing keys', () => {
  const COUNT = NEAR_WAKES.burst + 200;

  it('wake no query for a single key, which sleeps until that key is written', async () => {
    const store = new Waiting();
    store.kv('set', 'app/busy');
    store.follow((reader) => kvGet(reader, 'app/missing'));
    await store.clock.advance(0);
    const before = store.answers;
    for (const key of ['app/busy', 'app/missing-too', 'app/missing/x']) store.kv('set', key);
    await store.clock.advance(10_000);
    expect(store.answers).toBe(before);
    store.kv('set', 'app/missing');
    await store.clock.advance(0);
    expect(store.answers).toBe(before + 1);
  });

  it.each<[string, (key: string) => StoreQuery<unknown>]>([
    ['folders', (key) => (r) => kvList(r, `${key}/`)],
    ['lists of keys', (key) => (r) => kvKeys(r, `${key}/`, '/')],
  ])('wake queries for %s at a fixed rate; a created key still wakes at once', async (_, of) => {
    const store = new Waiting();
    store.kv('set', 'app/busy');
    for (let n = 0; n < COUNT; n++) store.follow(of(`app/missing-${n}`));
    const writeFor = async (seconds: number): Promise<number> => {
      const before = store.answers;
      for (let n = 0; n < 10 * seconds; n++) {
        store.kv('set', 'app/busy', { text: String(store.index) });
        await store.clock.advance(100);
      }
      return store.answers - before;
    };
    expect(await writeFor(1)).toBeGreaterThanOrEqual(NEAR_WAKES.burst);
    expect(await writeFor(4)).toBeLessThanOrEqual(4 * NEAR_WAKES.rate + 1);

    const before = store.answers;
    const last = `app/missing-${COUNT - 1}`;
    for (const key of [last, `${last}/x`]) store.kv('set', key);
    await store.clock.advance(0);
    expect(store.answers).toBe(before + 1);
  });
});

describe.each(['web', 'missing', 'cafe'])('a query about %s', (name) => {
  it.each<[string, StoreQuery<unknown>]>([
    ['catalog', (r) => serviceNodes(r, { service: name })],
    ['health', (r) => serviceInstances(r, { service: name })],
    ['proxies', (r) => serviceInstances(r, { service: name, connect: true })],
    ['ingress', (r) => ingressInstances(r, name)],
    ['checks', (r) => serviceChecks(r, name, { nodeMeta: { rack: '1' } })],
    ['services of a node', (r) => nodeServiceList(r, name)],
    ['checks of a node', (r) => nodeChecks(r, name)],
    ['node', (r) => nodeInfo(r, name)],
    ['sessions of a node', (r) => nodeSessions(r, name)],
    ['session', (r) => sessionById(r, sessionId(1))],
    ['config entry', (r) => configEntry(r, 'service-intentions', name)],
    ['intentions', (r) => matchingIntentions(r, 'destination', name)],
    ['one intention', (r) => exactIntention(r, { source: 'api', destination: name })],
  ])('(%s) does not run again when other subjects change', async (_, read) => {
    const store = new Waiting();
    store.node('web');
    store.service('web', { Service: 'web' });
    store.follow(read);
    for (let round = 0; round < 2; round++) {
      store.node('other', { ID: sessionId(7) });
      store.service('other', { Service: 'other' });
      store.check('other', { CheckID: 'c', ServiceID: 'other' });
      store.session('create', { ID: sessionId(2), Node: 'other' });
      store.intentionsTo('other');
      store.deregister({ Node: 'other' });
      await store.clock.advance(0);
    }
    expect(store.runs).toBe(1);
  });
});

it.each<[string, StoreQuery<unknown>, (store: Waiting) => unknown]>([
  [
    'a service',
    (r) => serviceInstances(r, { service: 'Web' }),
    (s) => s.service('n', { Service: 'web' }),
  ],
  ['a node ID', (r) => nodeServiceList(r, '0000'), (s) => s.node('m', { ID: sessionId(1) })],
  ['intentions', (r) => matchingIntentions(r, 'destination', 'web'), (s) => s.intentionsTo('web')],
  [
    'intentions for all',
    (r) => matchingIntentions(r, 'destination', 'web'),
    (s) => s.intentionsTo('*'),
  ],
])('a query for %s that did not exist ends when it does', async (_, read, create) => {
  const store = new Waiting();
  store.node('n');
  store.intentionsTo('other');
  store.follow(read);
  create(store);
  await store.clock.advance(0);
  expect(store.answers).toBe(1);
});

it('the deletion of a small folder does not look at the keys of all waiters', () => {
  const store = new Waiting();
  for (const key of ['gone/1', 'gone/2']) store.kv('set', key);
  const woken: string[] = [];
  for (const key of ['gone/1', 'gone/3', ...Array.from({ length: 2_000 }, (_, n) => `k${n}`)]) {
    const watches = new WatchSet();
    watches.key(kvsTable.slot, key);
    store.store.watch(watches, () => woken.push(key));
  }
  const compared = vi.spyOn(String.prototype, 'startsWith');
  store.kv('delete-tree', 'gone/');
  const comparisons = compared.mock.calls.length;
  compared.mockRestore();
  expect(woken).toEqual(['gone/1']);
  expect(comparisons).toBeLessThan(100);
});
