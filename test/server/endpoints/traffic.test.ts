/** Goal: a service reports only its own end of a call, and cannot push out the rows of others. */

import { expect, test } from 'vitest';
import { Calls, REPORTED_CALLS_MAX } from '../../../src/model/catalog/traffic.ts';
import {
  TRAFFIC_ALL,
  TRAFFIC_OF_SERVICE,
  TRAFFIC_REPORT,
} from '../../../src/rpc/methods/traffic.ts';
import { trafficEndpoints } from '../../../src/server/endpoints/traffic.ts';
import { nodeClock } from '../../../src/world/node/clock.ts';
import type { Clock } from '../../../src/world/world.ts';
import { simulatedServer } from '../../support/store/simulated-server.ts';

function leader(own: { readonly clock?: Clock } = {}) {
  const served = trafficEndpoints({ ...simulatedServer(), ...own });
  const origin = { remote: null, signal: new AbortController().signal };
  const call = async (wanted: object, request: object) =>
    served.find(({ method }) => method === wanted)?.handle(request, origin);
  return {
    report: (Service: string, ID: string, rows: readonly Partial<Calls>[]) =>
      call(TRAFFIC_REPORT, {
        Node: 'app-1',
        Report: { Service, ID, Calls: rows.map((row) => Calls.of(row)) },
      }),
    allCalls: async () => (await call(TRAFFIC_ALL, {})) as Calls[],
    callsOf: async (Service: string) => (await call(TRAFFIC_OF_SERVICE, { Service })) as Calls[],
  };
}

test('a service that reports without end loses its own rows', async () => {
  const { report, callsOf } = leader();
  await report('till', '', [{ SeenBy: 'caller', Destination: 'stock', Connections: 7 }]);
  const rows = Array(REPORTED_CALLS_MAX).fill({ SeenBy: 'caller', Connections: 1 });
  for (let proxy = 0; proxy < 250; proxy += 1) await report('noisy', `${proxy}`, rows);
  expect(await callsOf('stock')).toMatchObject([{ Source: 'till', Connections: 7 }]);
  expect(await callsOf('noisy')).toMatchObject([{ Connections: 195 * REPORTED_CALLS_MAX }]);
});

test('rows with long texts count as several', async () => {
  const { report, callsOf } = leader();
  const long = 'x'.repeat(300);
  const texts = { Destination: long, DestinationDatacenter: long, Reason: long };
  const rows = Array(REPORTED_CALLS_MAX).fill({ SeenBy: 'caller', Connections: 1, ...texts });
  for (let proxy = 0; proxy < 50; proxy += 1) await report('noisy', `${proxy}`, rows);
  expect(await callsOf('noisy')).toMatchObject([{ Connections: 39 * REPORTED_CALLS_MAX }]);
});

test('a service reports neither in the name of another, nor as a gateway', async () => {
  const { report, callsOf } = leader();
  const call = { Source: 'till', Destination: 'stock' };
  await report(
    'guest',
    '',
    ['caller', 'service', 'gateway'].map((SeenBy) => ({ ...call, SeenBy })),
  );
  expect(await callsOf('stock')).toMatchObject([{ SeenBy: 'caller', Source: 'guest' }]);
  expect(await callsOf('till')).toMatchObject([{ SeenBy: 'service', Destination: 'guest' }]);
});

test('callers without a right share one sum of all calls, which lets other work run', async () => {
  // Each look at this clock ends a turn.
  let nowMs = 0;
  const { report, allCalls } = leader({ clock: { ...nodeClock, monotonic: () => nowMs++ } });
  const row = { SeenBy: 'caller', Destination: 'stock', Connections: 1 };
  for (const proxy of ['1', '2', '3']) await report('till', proxy, [row]);
  const sums = Promise.all([allCalls(), allCalls()]);
  const other = new Promise((resolve) => setImmediate(resolve, 'other work'));
  expect(await Promise.race([sums, other])).toBe('other work');
  // A report moves to the end of the list, and must not be counted again there.
  await report('till', '1', [{ ...row, Connections: 5 }]);
  const later = allCalls();
  const [first, second] = await sums;
  expect(second).toBe(first);
  expect([first, await later]).toMatchObject([[{ Connections: 3 }], [{ Connections: 7 }]]);
});
