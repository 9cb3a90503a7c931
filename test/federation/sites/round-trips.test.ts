// Goal: the notes of a line say what a plain list of all looks would say, within a fixed size.

import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { DAY_MS, SECOND_MS } from '../../../src/base/time.ts';
import type { SiteLink } from '../../../src/federation/sites/link.ts';
import {
  joinPeriods,
  listPeriods,
  noteRoundTrips,
  PERIOD_MS,
  type RoundTripsView,
} from '../../../src/federation/sites/round-trips.ts';
import type { SiteLinkEnd } from '../../../src/federation/sites/view.ts';

const BEGIN_MS = Date.parse('2026-03-01T00:00:00Z');
const LOOK_MS = 10 * SECOND_MS;

/** A round trip of 0 stands for a site that is offline. */
function look(
  view: RoundTripsView,
  nowMs: number,
  ms: number,
  { key = 'first', sinceMs = 0 } = {},
) {
  const link = { roundTrips: { latestMs: ms, emptyMs: 1 } } as SiteLink;
  const end: SiteLinkEnd = {
    isOnline: ms > 0,
    address: '',
    fault: null,
    told: null,
    sinceMs,
    link,
  };
  return noteRoundTrips(view, new Map([['shop', end]]), () => key, {
    lookedMs: nowMs - LOOK_MS,
    nowMs,
  });
}

it('keeps the worst of each period for a week, whichever of two servers has looked', async () => {
  const step = fc.record({
    afterMs: fc.constantFrom(LOOK_MS, PERIOD_MS, 3 * DAY_MS, 8 * DAY_MS),
    ms: fc.oneof(fc.constant(0), fc.integer({ min: 1, max: 60_000 })),
    server: fc.constantFrom(0, 1),
  });
  await fc.assert(
    fc.property(fc.array(step), (steps) => {
      const views: RoundTripsView[] = [new Map(), new Map()];
      const looks = new Map<number, number[]>();
      let nowMs = BEGIN_MS;
      for (const { afterMs, ms, server } of steps) {
        nowMs += afterMs;
        views[server] = look(views[server] ?? new Map(), nowMs, ms);
        const atMs = nowMs - (nowMs % PERIOD_MS);
        looks.set(atMs, [...(looks.get(atMs) ?? []), ms]);
      }
      const expected = [...looks]
        .filter(([atMs]) => nowMs - atMs < 7 * DAY_MS)
        .map(([AtMs, all]) => ({
          AtMs,
          LongestMs: Math.min(Math.max(...all), 32_767),
          WasOffline: all.includes(0),
        }));
      expect(
        joinPeriods(views.flatMap((view) => listPeriods(view, 'shop', 'first', nowMs))),
      ).toEqual(expected);
      for (const view of views)
        expect(view.get('shop')?.periods.byteLength ?? 0).toBeLessThan(4_096);
    }),
  );
});

it('notes an outage between two looks, but not the first link of a site', () => {
  const first = look(new Map(), BEGIN_MS, 30, { sinceMs: BEGIN_MS - 1 });
  const laterMs = BEGIN_MS + PERIOD_MS;
  const second = look(first, laterMs, 40, { sinceMs: laterMs - 1 });
  expect(listPeriods(second, 'shop', 'first', laterMs)).toMatchObject([
    { WasOffline: false },
    { WasOffline: true },
  ]);
});

it('gives the next site of that name no past', () => {
  const view = look(new Map(), BEGIN_MS, 900);
  expect(listPeriods(view, 'shop', 'second', BEGIN_MS)).toEqual([]);
  const next = look(view, BEGIN_MS, 30, { key: 'second' });
  expect(listPeriods(next, 'shop', 'second', BEGIN_MS)).toMatchObject([{ LongestMs: 30 }]);
});

it('goes on after the clock was set back', () => {
  const view = look(look(new Map(), BEGIN_MS + DAY_MS, 900), BEGIN_MS, 30);
  expect(listPeriods(view, 'shop', 'first', BEGIN_MS)).toMatchObject([
    { AtMs: BEGIN_MS, LongestMs: 30 },
  ]);
});
