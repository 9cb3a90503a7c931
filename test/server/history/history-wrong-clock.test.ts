/** A clock that is wrong for a while neither hides a change nor removes it early. */

import { expect, it } from 'vitest';
import { checkedJson, readCheckedJson } from '../../../src/agent/data/checked-json.ts';
import { DAY_MS, HOUR_MS } from '../../../src/base/time.ts';
import { position, span, T0 } from './builders.ts';
import { started, type TestServer } from './server.ts';

const WRONG = [
  ['ten years ahead', 3_650 * DAY_MS],
  ['an hour ahead', HOUR_MS],
  ['in 1970', -T0],
  ['a year behind', -365 * DAY_MS],
] as const;

/** Writes `before` at 1 s, `wrong` under the wrong clock, and `after` at 3 s. Each is followed by a restart. */
async function afterWrongClock(skewMs: number): Promise<TestServer> {
  let server = await started();
  for (const key of ['before', 'wrong', 'after']) {
    server.clock.skewMs = key === 'wrong' ? skewMs : 0;
    server.put(key);
    await server.history.write();
    server = await server.restarted();
    expect(await server.names()).toEqual(expect.arrayContaining(['before', key]));
  }
  return server;
}

const timesAt = async (server: TestServer) =>
  (await server.read()).Changes.map((one) => [one.Name, one.TimeMs - T0, one.TimeIsApproximate]);

const LISTED = [
  ['after', 3_000, false],
  ['wrong', 3_000, true],
  ['before', 1_000, false],
];

it.each(WRONG)('lists a write of a clock %s between its neighbours', async (_, skewMs) => {
  const server = await afterWrongClock(skewMs);
  expect(await timesAt(server)).toEqual(LISTED);
  expect(await server.names({ SinceMs: T0 + 1_500 })).toEqual(['wrong', 'after']);
  expect(await server.names({ Before: position(T0 + 3_000, 3) })).toEqual(['before', 'wrong']);
  expect(await server.names({ Limit: 1 })).toEqual(['after']);
  expect((await server.read()).Covered).toEqual([span(0, 3, T0 + 1_000, T0 + 3_000)]);
});

it.each(WRONG)('gives a new server the corrected times of a clock %s', async (_, skewMs) => {
  const source = await afterWrongClock(skewMs);
  const server = await started({ node: 'two', clock: source.clock });
  await server.skipTo(3);
  await server.adopt(source);
  expect(await timesAt(server)).toEqual(LISTED);
});

it.each(WRONG)('keeps what was written under a clock %s for the usual time', async (_, skewMs) => {
  const server = await afterWrongClock(skewMs);
  server.clock.pass(30 * DAY_MS - 5_000);
  await server.history.write();
  expect(await server.names()).toHaveLength(3);
  server.clock.pass(6_000);
  await server.history.write();
  const { Changes, Covered } = await server.read();
  expect(Changes).toEqual([]);
  expect(Covered[0]?.FromMs).toBeGreaterThanOrEqual(T0 + 3_000);
  expect(Covered[0]?.FromMs).toBeLessThanOrEqual(T0 + HOUR_MS + 3_000);
});

it('corrects the writes that are still in memory, and the beginning of the history', async () => {
  const server = await started();
  server.clock.skewMs = -T0;
  server.put('wrong');
  server.capture.finishBlocks();
  server.clock.skewMs = 0;
  server.put('after');
  const { Changes, Covered } = await server.read({ SinceMs: T0 });
  expect([Changes.length, Covered]).toEqual([2, [span(0, 2, T0 + 2_000, T0 + 2_000)]]);
});

it('does not apply the corrections of one log to the writes of another', async () => {
  const former = await afterWrongClock(0);
  const server = await former.restarted([]);
  for (const skewMs of [HOUR_MS, -T0, 2 * HOUR_MS]) {
    server.clock.skewMs = skewMs;
    server.put('new');
  }
  const times = async (one: TestServer) =>
    (await one.read({ Name: 'wrong' })).Changes.map(({ TimeMs }) => TimeMs - T0);
  expect(await times(server)).toEqual([2_000]);
  await server.history.write();
  const other = await started({ node: 'two', clock: server.clock });
  await other.skipTo(3);
  await other.adopt(server);
  expect(await times(other)).toEqual([2_000]);
});

it('removes the oldest writes of a full history first, whatever their dates', async () => {
  const server = await started({ bytesMax: 40_000 });
  for (const key of ['first', 'wrong', 'third']) {
    server.clock.skewMs = key === 'wrong' ? -T0 : 0;
    // A larger value would be removed before any write is.
    server.put(key, 'v'.repeat(16_000));
    await server.history.write();
  }
  expect(await server.names()).toEqual(['wrong', 'third']);
});

it('reads an index that knows no ages, and counts them from then on', async () => {
  const earlier = await afterWrongClock(0);
  await earlier.change('index.json', (bytes) => {
    const isLater = (name: string) => ['ranMs', 'times', 'writtenAtMs'].includes(name);
    const text = JSON.stringify(readCheckedJson(`${bytes}`), (name, value) =>
      isLater(name) ? undefined : value,
    );
    return Buffer.from(checkedJson(JSON.parse(text)));
  });
  const server = await earlier.restarted();
  expect(server.log.lines).toEqual([]);
  server.clock.pass(30 * DAY_MS);
  await server.history.write();
  expect(await server.names()).toEqual(['before', 'wrong', 'after']);
  server.clock.pass(1);
  await server.history.write();
  expect(await server.names()).toEqual([]);
});
