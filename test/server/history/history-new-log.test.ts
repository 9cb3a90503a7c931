/** A server that is rebuilt and keeps its history records the new log, whatever its clock shows. */

import { describe, expect, it } from 'vitest';
import { checkedJson, readCheckedJson } from '../../../src/agent/data/checked-json.ts';
import { DAY_MS, HOUR_MS } from '../../../src/base/time.ts';
import { HistoryQuery } from '../../../src/model/history/change.ts';
import { HISTORY_READ } from '../../../src/rpc/methods/history.ts';
import { numbered, T0 } from './builders.ts';
import { historyCaller } from './datacenter.ts';
import { started, type TestServer } from './server.ts';

const WARNING = { level: 'warn', text: expect.stringContaining('does not recognize the Raft log') };

/** Has stored 20 writes, one each second. */
async function former(skewOf = (_at: number) => 0): Promise<TestServer> {
  const server = await started();
  for (let at = 1; at <= 20; at++) {
    server.clock.skewMs = skewOf(at);
    server.put(`old/${at}`);
  }
  server.clock.skewMs = 0;
  await server.history.write();
  return server;
}

/** Has applied nothing of what its history has: all of that is a copy. */
async function replacementOf(source: TestServer): Promise<TestServer> {
  const server = await started({ node: 'two', clock: source.clock });
  await server.skipTo(source.index);
  await server.adopt(source);
  source.put('old/21');
  for (const entry of source.entries.slice(-1)) server.replay(entry);
  await server.history.write();
  return server;
}

async function rebuilt(earlier: TestServer, skewMs: number): Promise<TestServer> {
  earlier.clock.skewMs = skewMs;
  return earlier.restarted([]);
}

/** The changes that have an ID, the oldest first. */
async function presentAt(server: TestServer): Promise<readonly string[]> {
  const { Changes } = await server.read();
  return Changes.flatMap((one) => (one.IsOfFormerLog ? [] : `#${one.Index} ${one.Name}`)).reverse();
}

describe.each([
  ['in 1970', -T0],
  ['a day behind', -DAY_MS],
  ['within the time of the former log', -10_500],
])('a new log under a clock %s', (_, skewMs) => {
  it('is recorded from its first write, once, and the server says so', async () => {
    const server = await rebuilt(await former(), skewMs);
    for (const key of 'ab') server.put(key);
    expect(await presentAt(server)).toEqual(['#1 a', '#2 b']);
    expect(server.log.lines).toMatchObject([WARNING]);
    await server.history.write();
    const again = await server.restarted();
    expect([await presentAt(again), again.log.lines]).toEqual([['#1 a', '#2 b'], []]);
    expect(await again.names({ Prefix: 'old/' })).toHaveLength(20);
  });

  it('is recorded from a snapshot on', async () => {
    const server = await rebuilt(await former(), skewMs);
    await server.skipTo(4);
    server.put('a');
    expect(await presentAt(server)).toEqual(['#5 a']);
    expect((await server.read()).Covered).toMatchObject([{ After: 4, Through: 5 }]);
  });

  it('is recorded by a server that had copied the former one', async () => {
    const server = await rebuilt(await replacementOf(await former()), skewMs);
    server.put('a');
    expect(await presentAt(server)).toEqual(['#1 a']);
  });
});

it('records a new log after a clock that was ahead', async () => {
  const server = await rebuilt(await former((at) => (at === 9 ? 3_650 * DAY_MS : 0)), 0);
  server.put('a');
  expect(await presentAt(server)).toEqual(['#1 a']);
});

it('claims no write that it has skipped before it could tell the logs apart', async () => {
  const other = await started();
  other.clock.skewMs = -500;
  for (let at = 1; at <= 21; at++) other.put(`new/${at}`);
  const server = await rebuilt(await former(), 0);
  await server.skipTo(18);
  server.fsm.apply(other.entries.slice(18, 20));
  server.fsm.apply(other.entries.slice(20));
  expect(await presentAt(server)).toEqual(['#20 new/20', '#21 new/21']);
  expect((await server.read()).Covered).toMatchObject([{ After: 20, Through: 21 }]);
  expect(server.log.lines).toMatchObject([WARNING]);
});

describe('the same log', () => {
  const ALL = numbered(20, (at) => `old/${at + 1}`);

  it.each([0, 7, 19])('is known again from the index %i, whatever its times', async (index) => {
    const earlier = await former((at) => [0, HOUR_MS, -T0, -0.25, -DAY_MS][at % 5] ?? 0);
    const server = await earlier.restarted([]);
    await server.skipTo(index);
    server.fsm.apply(earlier.entries.slice(index));
    expect([server.pending(), server.capture.progress.log]).toEqual([[], 0]);
  });

  it('is known again after it has brought writes from before the first start', async () => {
    const source = await former();
    let server = await started({ node: 'two', clock: source.clock });
    await server.skipTo(10);
    for (const entry of source.entries.slice(10)) server.replay(entry);
    for (const _ of [1, 2]) {
      await server.history.write();
      server = await server.restarted(source.entries);
    }
    expect([await server.names(), server.log.lines]).toEqual([ALL, []]);
  });

  it('is listed once, with its IDs, if it had to be taken for a new one', async () => {
    const source = await former();
    const server = await (await replacementOf(source)).restarted(source.entries);
    await server.history.write();
    const { Changes } = await historyCaller(server)(HISTORY_READ, HistoryQuery.of({ Limit: 100 }));
    expect(Changes.map((one) => one.IsOfFormerLog)).toEqual(numbered(21, () => false));
  });

  it('is trusted by an index of an earlier release, which then tells a new one', async () => {
    const earlier = await former();
    await earlier.change('index.json', (bytes) => {
      const text = JSON.stringify(readCheckedJson(`${bytes}`), (name, value) =>
        name === 'applied' ? undefined : value,
      );
      return Buffer.from(checkedJson(JSON.parse(text)));
    });
    const upgraded = await earlier.restarted();
    expect([await upgraded.names(), upgraded.log.lines]).toEqual([ALL, []]);
    await upgraded.history.write();
    const server = await rebuilt(upgraded, -DAY_MS);
    server.put('a');
    expect(await presentAt(server)).toEqual(['#1 a']);
  });
});
