/**
 * Goal: a new call takes one round trip of each line that it crosses, also after a long pause, and a
 * download or a paused reader beside it delays it little.
 */

import { expect, test } from 'vitest';
import { MINUTE_MS, SECOND_MS } from '../../../../src/base/time.ts';
import { seeds } from '../../../support/seeds.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../../support/world/repeatable.ts';
import { CallScene, type Port } from './calls.ts';

useRepeatableSignatures();
useSynchronousZlib();

const TRIP_MS = 200;

test.each(seeds([1], [2, 3]))('a new call takes one round trip a line, seed %i', async (seed) => {
  const calls = await CallScene.of(seed);
  const { hub } = calls.scene;
  const west = await calls.place('west', 'datacenter');
  const spoke = await calls.place('spoke', 'spoke');
  const shop = await calls.place('shop', 'site');
  const plant = await calls.place('plant', 'site');
  for (const far of [west, spoke, shop, plant]) calls.slowLine(far, TRIP_MS);
  await calls.expose(hub, 'till', 'till@shop');
  await calls.expose(shop, 'till@hub', 'till@plant');
  const ports: Record<string, Port> = {
    'datacenter to datacenter': await calls.reach(west, 'hub'),
    'spoke to hub': await calls.reach(spoke, 'hub'),
    'spoke to the nearest': await calls.reach(spoke, 'hub', ''),
    'site to hub': await calls.reach(shop, 'hub'),
    'hub to site': await calls.reach(hub, 'shop'),
    'site to site': await calls.reach(plant, 'shop'),
  };
  const fewest = Object.fromEntries(Object.keys(ports).map((way) => [way, 1]));
  const trips = async (): Promise<Record<string, number>> => {
    const counted: Record<string, number> = {};
    for (const [way, port] of Object.entries(ports)) {
      const { by, tookMs } = await calls.call(port);
      counted[way] = by === '' ? Infinity : Math.ceil(tookMs / TRIP_MS - 0.1);
    }
    return counted;
  };
  await calls.simulation.run(10 * SECOND_MS);
  await trips();
  for (const pauseMs of [0, 3 * SECOND_MS, 15 * MINUTE_MS]) {
    await calls.simulation.run(pauseMs);
    expect(await trips(), `after ${pauseMs} ms`).toEqual({ ...fewest, 'site to site': 2 });
  }
  calls.expectNoneTwice();
});

test.each(seeds([1], [2]))('rare calls seek no better path, seed %i', async (seed) => {
  const calls = await CallScene.of(seed);
  const shop = await calls.place('shop', 'site');
  await calls.expose(calls.scene.hub, 'till', 'till@shop');
  const port = await calls.reach(shop, 'hub');
  await calls.series(port, 4, SECOND_MS);
  // A mobile line becomes slower by itself, which the sidecar cannot tell from a detour.
  calls.slowLine(shop, TRIP_MS);
  // These calls show the sidecar that the line is no longer short enough for a ping before a call.
  await calls.series(port, 10, SECOND_MS);
  await calls.simulation.run(15 * MINUTE_MS);
  const outcomes = await calls.series(port, 4, 2 * MINUTE_MS);
  expect(outcomes.filter(({ by }) => by === '')).toEqual([]);
  expect(outcomes.map(({ tookMs }) => Math.ceil(tookMs / TRIP_MS - 0.1))).toEqual([1, 1, 1, 1]);
  calls.expectNoneTwice();
});

test.each(seeds([1], [2]))('transfers leave small calls quick, seed %i', async (seed) => {
  const BYTES_PER_MS = 1_000;
  const calls = await CallScene.of(seed);
  const { simulation, scene } = calls;
  const places = [await calls.place('west', 'datacenter'), await calls.place('shop', 'site')];
  await calls.expose(scene.hub, 'till', 'till@shop');
  for (const place of places) {
    calls.slowLine(place, TRIP_MS, BYTES_PER_MS);
    const port = await calls.reach(place, 'hub');
    await calls.series(port, 4, SECOND_MS);
    const [paused, download] = await simulation.settle(
      Promise.all([calls.connect(port), calls.connect(port)]),
    );
    let bytes = 0;
    download.listen({ data: (chunk) => (bytes += chunk.length) });
    paused.listen({ data: () => paused.pause() });
    for (const stream of [paused, download]) stream.write(Buffer.from('get 1000000000\n'));
    await simulation.run(8 * SECOND_MS);

    const before = { bytes, atMs: simulation.nowMs };
    const small = await calls.series(port, 20, SECOND_MS / 2);
    expect(Math.max(...small.map(({ tookMs }) => tookMs)), place.name).toBeLessThan(2 * TRIP_MS);
    // Behind the sidecars' pace, that of a tunnel must not slow the transfer further.
    const rate = (bytes - before.bytes) / (simulation.nowMs - before.atMs);
    expect(rate, place.name).toBeGreaterThan(0.9 * BYTES_PER_MS);
    for (const stream of [paused, download]) stream.reset();
  }
});

test.each(seeds([1], [2]))(
  'a download on a poor line leaves an open call quick, seed %i',
  async (seed) => {
    const BYTES_PER_MS = 100;
    const calls = await CallScene.of(seed);
    const { simulation, scene } = calls;
    const places = [await calls.place('west', 'datacenter'), await calls.place('shop', 'site')];
    await calls.expose(scene.hub, 'till', 'till@shop');
    for (const place of places) {
      calls.slowLine(place, TRIP_MS, BYTES_PER_MS);
      const port = await calls.reach(place, 'hub');
      await calls.series(port, 4, SECOND_MS);
      const open = await simulation.settle(calls.connect(port));
      const download = await simulation.settle(calls.connect(port));
      let bytes = 0;
      download.listen({ data: (chunk) => (bytes += chunk.length) });
      download.write(Buffer.from('get 1000000000\n'));
      // The first bytes leave before the rate of the line is known, and take three seconds.
      await simulation.run(6 * SECOND_MS);

      const before = { bytes, atMs: simulation.nowMs };
      const timesMs: number[] = [];
      for (let left = 20; left > 0; left -= 1) {
        const askedAtMs = simulation.nowMs;
        expect(await simulation.settle(calls.ask(port, open, 'again'))).toBe('hub-1');
        timesMs.push(simulation.nowMs - askedAtMs);
        await simulation.run(SECOND_MS / 4);
      }
      timesMs.sort((a, b) => a - b);
      expect(timesMs[10], place.name).toBeLessThan(2 * TRIP_MS);
      expect(timesMs[19], place.name).toBeLessThan(3 * TRIP_MS);
      const rate = (bytes - before.bytes) / (simulation.nowMs - before.atMs);
      expect(rate, place.name).toBeGreaterThan(0.75 * BYTES_PER_MS);
      for (const stream of [open, download]) stream.reset();
    }
  },
);

test.each(seeds([1], [2, 3]))('calls leave a detour that has ended, seed %i', async (seed) => {
  const calls = await CallScene.of(seed);
  const { simulation, scene } = calls;
  const spoke = await calls.place('spoke', 'spoke');
  for (const far of [await calls.place('west', 'datacenter'), spoke]) calls.slowLine(far, TRIP_MS);
  await calls.expose(scene.hub, 'till');
  const port = await calls.reach(spoke, 'hub');
  // One of the calls may dial, so the median counts.
  const trips = async (): Promise<number | undefined> => {
    const outcomes = await calls.series(port, 5, 5 * SECOND_MS);
    expect(outcomes.filter(({ by }) => by === '')).toEqual([]);
    return outcomes.map(({ tookMs }) => Math.round(tookMs / TRIP_MS)).sort((a, b) => a - b)[2];
  };
  expect(await trips()).toBe(1);

  simulation.network.partition('spoke-1', 'hub-1');
  simulation.network.reset('spoke-1', 'hub-1');
  await simulation.run(2 * MINUTE_MS);
  await calls.untilAnswered(port);
  expect(await trips(), 'through the relay').toBe(2);

  simulation.network.heal();
  await simulation.run(3 * MINUTE_MS);
  expect(await trips(), 'after the detour').toBe(1);
  calls.expectNoneTwice();
});
