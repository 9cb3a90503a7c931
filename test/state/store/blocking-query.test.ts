/** Which queries a write wakes: exactly those whose rows have changed, once, and all of them. */

import { describe, expect, it } from 'vitest';
import {
  blockingQuery,
  type Indexed,
  QUERY_TIME_DEFAULT_MS,
  type StoreQuery,
} from '../../../src/state/store/blocking-query.ts';
import { listNodes, nodeServiceList } from '../../../src/state/store/read/catalog.ts';
import {
  checkServiceNodes,
  nodeChecks,
  serviceDumpByKind,
} from '../../../src/state/store/read/health.ts';
import { kvGet, kvList } from '../../../src/state/store/read/kv.ts';
import { federationState } from '../../../src/state/store/read/small-tables.ts';
import type { StoreReader } from '../../../src/state/store/view.ts';
import { ROUND_MS } from '../../../src/world/queue/fair-queue.ts';
import { once, StoreHarness } from '../../support/store/store-harness.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';
import { TurnClock } from '../../support/world/turn-clock.ts';

const random = { bytes: (n: number) => new Uint8Array(n), uint32: () => 0, float: () => 0 };

interface Blocked<T> {
  runs: number;
  answer: Indexed<T> | null;
  error: unknown;
  readonly abort: AbortController;
}

/** Blocks from the current index of a query on, and counts how often it runs. */
function block<T>(
  store: StoreHarness,
  clock: ManualClock,
  read: StoreQuery<T>,
  options: { minQueryIndex?: number; maxQueryTimeMs?: number } = {},
): Blocked<T> {
  const blocked: Blocked<T> = { runs: 0, answer: null, error: null, abort: new AbortController() };
  const counted = (reader: StoreReader): Indexed<T> => {
    blocked.runs += 1;
    return read(reader);
  };
  const index = Math.max(1, read(store.view).index);
  blockingQuery(
    { store: store.store, clock, random },
    {
      minQueryIndex: options.minQueryIndex ?? index,
      maxQueryTimeMs: options.maxQueryTimeMs ?? 0,
      signal: blocked.abort.signal,
    },
    counted,
  ).then(
    (answer) => {
      blocked.answer = answer;
    },
    (error: unknown) => {
      blocked.error = error;
    },
  );
  return blocked;
}

/** Runs everything that is due. */
function settle(clock: ManualClock): Promise<void> {
  return clock.advance(0);
}

function populated(): StoreHarness {
  const store = new StoreHarness();
  store.node('n1');
  store.service('n1', { Service: 'web' });
  store.node('n2');
  store.service('n2', { Service: 'db' });
  store.kv('set', 'a/1', { text: 'x' });
  store.kv('set', 'b', { text: 'x' });
  return store;
}

type Change = (store: StoreHarness) => unknown;

const CASES: readonly [string, StoreQuery<unknown>, sleeps: Change, wakes: Change][] = [
  [
    'health of a service',
    (r) => checkServiceNodes(r, { service: 'web' }),
    (s) => s.service('n2', { Service: 'db', Port: 1 }),
    (s) => s.check('n1', { CheckID: 'mem' }),
  ],
  [
    'health of a service whose node changes',
    (r) => checkServiceNodes(r, { service: 'web' }),
    (s) => s.node('n2', { Address: '10.1.1.1' }),
    (s) => s.node('n1', { Address: '10.1.1.1' }),
  ],
  [
    'proxies of a service',
    (r) => checkServiceNodes(r, { service: 'web', connect: true }),
    (s) => s.kv('set', 'z'),
    (s) =>
      s.service('n2', {
        Service: 'web',
        ID: 'w2',
        Connect: { Native: true, SidecarService: null, PeerMeta: null },
      }),
  ],
  [
    'mesh gateways',
    (r) => serviceDumpByKind(r, 'mesh-gateway'),
    (s) => s.service('n2', { Service: 'db', Port: 1 }),
    (s) => s.service('n2', { Service: 'mesh-gateway', Kind: 'mesh-gateway', Port: 1 }),
  ],
  [
    'services of a node',
    (r) => nodeServiceList(r, 'n1'),
    (s) => s.service('n2', { Service: 'db', Port: 1 }),
    (s) => s.service('n1', { Service: 'other' }),
  ],
  [
    'services of a node that goes',
    (r) => nodeServiceList(r, 'n1'),
    (s) => s.node('n3'),
    (s) => s.deregister({ Node: 'n1' }),
  ],
  [
    'services of an unknown node',
    (r) => nodeServiceList(r, 'new'),
    (s) => s.node('n3'),
    (s) => s.node('NEW'),
  ],
  [
    'checks of a node',
    (r) => nodeChecks(r, 'n1'),
    (s) => s.check('n2', { CheckID: 'mem' }),
    (s) => s.check('n1', { CheckID: 'mem' }),
  ],
  ['a key', (r) => kvGet(r, 'b'), (s) => s.kv('set', 'bb'), (s) => s.kv('set', 'b', { text: 'y' })],
  [
    'keys under a prefix',
    (r) => kvList(r, 'a/'),
    (s) => s.kv('set', 'b', { text: 'y' }),
    (s) => s.kv('delete', 'a/1'),
  ],
  ['nodes', (r) => listNodes(r), (s) => s.kv('set', 'z'), (s) => s.node('n3')],
  [
    'a federation state',
    (r) => federationState(r, 'dc9'),
    (s) => s.federationState('upsert', 'dc8'),
    (s) => s.federationState('upsert', 'dc9'),
  ],
];

describe('a blocking query', () => {
  it.each(CASES)('for %s sleeps through what is not its own', async (_, read, sleeps, wakes) => {
    const store = populated();
    const clock = new ManualClock();
    const blocked = block(store, clock, read);
    await settle(clock);
    sleeps(store);
    await settle(clock);
    expect([blocked.runs, blocked.answer]).toEqual([1, null]);
    wakes(store);
    await settle(clock);
    expect(blocked.answer?.index).toBeGreaterThan(0);
    expect(store.store.waiting).toBe(0);
  });

  it.each([
    ['before', 'where others are left', 'a/'],
    ['before', 'where none is left', 'c/'],
    ['after', 'where others are left', 'a/'],
    ['after', 'where none is left', 'c/'],
  ])(
    'begun %s tombstones are reaped, %s, ends with the next write there',
    async (when, _, prefix) => {
      const store = populated();
      const keys = (reader: StoreReader) => kvList(reader, prefix);
      for (const key of ['a/2', 'c/1']) store.kv('set', key, { text: 'x' });
      for (const key of ['a/2', 'c/1']) store.kv('delete', key);
      const known = keys(store.view).index;
      if (when === 'after') store.reap(store.index);
      const clock = new ManualClock();
      const blocked = block(store, clock, keys, { minQueryIndex: known });
      await settle(clock);
      if (when === 'before') store.reap(store.index);
      await settle(clock);
      expect(blocked.answer).toBe(null);
      store.kv('set', `${prefix}3`, { text: 'x' });
      await settle(clock);
      expect(blocked.answer?.index).toBe(store.index);
    },
  );

  it('for a missing prefix ends with a write near it, as in Consul', async () => {
    const store = populated();
    store.kv('set', 'config/a', { text: 'x' });
    store.kv('set', 'config/b/c', { text: 'x' });
    const clock = new ManualClock();
    const blocked = block(store, clock, (r) => kvList(r, 'config/app/'));
    await settle(clock);
    store.kv('set', 'config/b/c', { text: 'y' });
    store.kv('set', 'b', { text: 'y' });
    await settle(clock);
    expect(blocked.answer).toBe(null);
    store.kv('set', 'config/appendix', { text: 'x' });
    await settle(clock);
    expect(blocked.answer?.index).toBe(store.index);
  });

  it('for a missing key ends when it is created', async () => {
    const store = populated();
    const clock = new ManualClock();
    const blocked = block(store, clock, (r) => kvGet(r, 'missing'));
    await settle(clock);
    store.kv('set', 'missing', { text: 'x' });
    await settle(clock);
    expect(blocked.answer).toMatchObject({ index: store.index, result: { Key: 'missing' } });
  });

  it('answers at once with an older index, and returns index 1 if there is none', async () => {
    const store = new StoreHarness();
    const clock = new ManualClock();
    const blocked = block(store, clock, (r) => kvGet(r, 'k'), { minQueryIndex: 0 });
    await settle(clock);
    expect(blocked.answer).toEqual({ index: 1, result: null });
  });

  it('returns the current state at its timeout', async () => {
    const store = populated();
    const clock = new ManualClock();
    const blocked = block(store, clock, (r) => kvGet(r, 'b'), { minQueryIndex: 999 });
    await clock.advance(QUERY_TIME_DEFAULT_MS - 1);
    expect(blocked.answer).toBeNull();
    await clock.advance(1);
    expect(blocked.answer?.index).toBe(6);
    expect([store.store.waiting, clock.armed]).toEqual([0, 0]);
  });

  it('ends when the client disconnects', async () => {
    const store = populated();
    const clock = new ManualClock();
    const blocked = block(store, clock, (r) => kvGet(r, 'b'));
    await settle(clock);
    blocked.abort.abort(new Error('gone'));
    await settle(clock);
    expect(blocked.error).toMatchObject({ message: 'gone' });
    expect([store.store.waiting, clock.armed]).toEqual([0, 0]);
  });

  it('ends when the store is replaced, even by one with lower indexes', async () => {
    const store = populated();
    const clock = new ManualClock();
    const blocked = block(store, clock, (r) => kvGet(r, 'b'));
    await settle(clock);
    await store.fsm.restore(once(new StoreHarness().state()), 1);
    await settle(clock);
    expect(blocked.answer).toEqual({ index: 1, result: null });
  });

  it('ends when the store is replaced after a change, before the query runs again', async () => {
    const store = populated();
    const clock = new ManualClock();
    const blocked = block(store, clock, (r) => kvGet(r, 'b'));
    await settle(clock);
    store.kv('set', 'b', { text: 'y' });
    await store.fsm.restore(once(new StoreHarness().state()), 1);
    await settle(clock);
    expect(blocked.answer).toEqual({ index: 1, result: null });
  });

  it('is answered after the writer, some queries at a time, with the latest state', async () => {
    const IN_A_ROUND = 8;
    const store = populated();
    const clock = new TurnClock();
    const read: StoreQuery<unknown> = (r) => {
      clock.work(ROUND_MS / IN_A_ROUND);
      return kvGet(r, 'b');
    };
    const all = Array.from({ length: 2 * IN_A_ROUND + 1 }, () => block(store, clock, read));
    const indexes = () => all.flatMap(({ answer }) => (answer === null ? [] : [answer.index]));
    await clock.finish();
    store.kv('set', 'b', { text: 'y' });
    // The round in which the writer is answered.
    await clock.turn();
    expect(indexes()).toEqual([]);
    await clock.turn();
    expect(indexes()).toHaveLength(IN_A_ROUND);
    store.kv('set', 'b', { text: 'z' });
    await clock.finish();
    const [first, second] = [store.index - 1, store.index];
    expect(indexes()).toEqual(all.map((_, at) => (at < IN_A_ROUND ? first : second)));
  });
});
