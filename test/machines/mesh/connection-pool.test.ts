/** Goal: a pool pauses only for a reason, each pause ends, and a new number of instances ends that of the search. */

import { expect, test } from 'vitest';
import { createActor, SimulatedClock } from 'xstate';
import { connectionPoolMachine } from '../../../machines/mesh/connection-pool.ts';
import type { PoolEvent } from '../../../src/mesh/proxy/shared/pauses.ts';
import { modelTest } from '../../support/model-test.ts';

const MISS = { type: 'instance.greeted', isKnown: true, isComplete: false } as const;
const EVENTS: readonly PoolEvent[] = [
  { type: 'offer.declined' },
  { type: 'connection.crowded' },
  MISS,
  { type: 'instance.greeted', isKnown: false, isComplete: true },
  { type: 'instances.counted', count: 2 },
  { type: 'search.failed' },
  { type: 'replacement.failed' },
  { type: 'close' },
];

test('a pool pauses only for a reason', () => {
  modelTest(connectionPoolMachine, {
    events: EVENTS,
    key: ({ refusals, misses, count }) => [Math.min(refusals, 2), Math.min(misses, 7), count],
    invariant: ({ snapshot, before, event }) => {
      if (snapshot.status === 'done') return;
      const enters = (open: Record<string, string>): boolean =>
        snapshot.matches({ open }) && !before.matches({ open });
      if (enters({ sharing: 'declined' })) expect(event.type).toBe('offer.declined');
      if (enters({ search: 'unfound' })) expect(event).toEqual(MISS);
      if (enters({ renewal: 'keeping' })) expect(event.type).toBe('replacement.failed');
      // The dials of one burst count as one refusal.
      if (before.matches({ open: { sharing: 'declined' } }))
        expect(snapshot.context.refusals).toBeLessThanOrEqual(before.context.refusals);
      if (event.type === 'instances.counted')
        expect(snapshot.matches({ open: { search: 'searching' } })).toBe(true);
    },
  });
});

test('the pauses double up to their limits', () => {
  const clock = new SimulatedClock();
  const actor = createActor(connectionPoolMachine, { clock }).start();
  const secondsOfPause = (events: readonly PoolEvent[]): number => {
    for (const event of events) actor.send(event);
    const paused = actor.getSnapshot().value;
    let seconds = 0;
    for (; actor.getSnapshot().matches(paused); seconds += 1) clock.increment(1_000);
    return seconds;
  };
  const repeat = (count: number, events: readonly PoolEvent[]): number[] =>
    Array.from({ length: count }, () => secondsOfPause(events));
  expect(repeat(9, [MISS, MISS, MISS, MISS])).toEqual([10, 20, 40, 80, 160, 320, 640, 1280, 1800]);
  expect(repeat(8, [{ type: 'offer.declined' }])).toEqual([1, 2, 4, 8, 16, 32, 60, 60]);
  expect(repeat(2, [{ type: 'replacement.failed' }])).toEqual([60, 60]);
});
