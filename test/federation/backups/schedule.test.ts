/** Goal: when backups are made, what they are called, and which ones stay. */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { DAY_MS, HOUR_MS, MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import { backupName, factsOf } from '../../../src/federation/backups/names.ts';
import { outdated } from '../../../src/federation/backups/retention-rule.ts';
import { nextBackup, SETTLING_MS } from '../../../src/federation/backups/schedule.ts';

const NOW = Date.parse('2027-03-01T12:00:30Z');

describe('the name of a backup', () => {
  it('gives back its facts', async () => {
    const facts = fc.record({
      datacenter: fc.stringMatching(/^[a-z0-9_-]{1,40}$/),
      atMs: fc.nat(4e9 / 2).map((seconds) => seconds * 1000),
      index: fc.maxSafeNat(),
    });
    const returns = fc.property(facts, (one) => {
      expect(factsOf(`${backupName(one)}.age`)).toEqual(one);
    });
    await fc.assert(returns, { seed: 1 });
  });

  it.each([
    '../west-20270301T120000Z-1.snap',
    'west-20270301T120000Z-1.snap.0.partial',
    'west-20271301T120000Z-1.snap',
    'west-20270301T120000Z-1.snap\n',
    'notes.txt',
  ])('is not %j', (name) => expect(factsOf(name)).toBeUndefined());
});

describe('retention', () => {
  function after(hours: number, ageMaxMs: number) {
    let kept: { atMs: number }[] = [];
    for (let hour = 1; hour <= hours; hour += 1) {
      const atMs = NOW + hour * HOUR_MS;
      kept.unshift({ atMs });
      const gone = outdated(kept, atMs, ageMaxMs);
      kept = kept.filter((one) => !gone.includes(one));
    }
    return kept.map(({ atMs }) => NOW + hours * HOUR_MS - atMs);
  }

  it('leaves the hours of a day, the days of a week, and the weeks of a month', () => {
    const ages = after(60 * 24, 30 * DAY_MS);
    const within = (fromMs: number, toMs: number) =>
      ages.filter((age) => age > fromMs && age <= toMs).length;
    expect(within(-1, DAY_MS)).toBe(25);
    expect(within(DAY_MS, 7 * DAY_MS)).toBe(6);
    expect(within(7 * DAY_MS, 30 * DAY_MS)).toBeGreaterThanOrEqual(3);
    expect(ages.length).toBeLessThan(37);
    expect(Math.max(...ages)).toBeLessThanOrEqual(30 * DAY_MS);
  });

  it('leaves the new ones after a clock that was ahead has been set right', () => {
    const ahead = [5, 4, 3, 2, 1].map((hours) => ({ atMs: NOW + DAY_MS + hours * HOUR_MS }));
    const since = [3, 2, 1].map((seconds) => ({ atMs: NOW + seconds * SECOND_MS }));
    expect(outdated([...ahead, ...since], NOW + 4 * SECOND_MS, DAY_MS)).toEqual([]);
  });

  it('leaves five if the clock jumps by years', () => {
    const backups = Array.from({ length: 9 }, (_, at) => ({ atMs: NOW - at * HOUR_MS }));
    expect(outdated(backups, NOW + 900 * DAY_MS, DAY_MS)).toEqual(backups.slice(5).reverse());
  });
});

describe('the next backup', () => {
  const orders = { recipients: [], keepers: [], ordered: 3 };
  const last = { served: 3, atMs: NOW, failures: 0, digest: 'same', stores: [] };
  const facts = { orders, last, digest: 'same', intervalMs: HOUR_MS };

  it.each([
    ['after the interval', {}, HOUR_MS],
    ['a minute after a change of the members', { digest: 'other' }, MINUTE_MS],
    ['soon after a failure', { last: { ...last, failures: 1 } }, 30 * SECOND_MS],
    ['less soon after many', { last: { ...last, failures: 99 } }, 15 * MINUTE_MS],
  ])('comes %s', (_, changed, pauseMs) => {
    expect(nextBackup({ ...facts, ...changed }, NOW)).toBe(pauseMs - SETTLING_MS);
    expect(nextBackup({ ...facts, ...changed }, NOW + pauseMs - SETTLING_MS)).toBe('due');
  });

  it('is due without one, after the clock was set back, and at once when it is ordered', () => {
    expect(nextBackup({ ...facts, last: null, orders: { ...orders, ordered: 0 } }, NOW)).toBe(
      'due',
    );
    expect(nextBackup(facts, NOW - DAY_MS)).toBe('due');
    expect(nextBackup({ ...facts, orders: { ...orders, ordered: 4 } }, NOW)).toBe('ordered');
  });
});
