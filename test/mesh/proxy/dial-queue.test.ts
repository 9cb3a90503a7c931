/** Goal: a flood of new connections waits in order, and a silent upstream does not stop the queue. */

import { expect, test } from 'vitest';
import { DIAL_LIMITS, DialQueue } from '../../../src/mesh/proxy/dial-queue.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';
import { settle } from '../../support/world/stream-pair.ts';

const { atOnceMax, placeMs, waitMs } = DIAL_LIMITS;

function flood(count: number) {
  const clock = new ManualClock();
  const queue = new DialQueue(clock);
  const begun: { readonly number: number; end(error?: Error): void }[] = [];
  const refusals: string[] = [];
  for (let number = 0; number < count; number += 1) {
    const dial = () =>
      new Promise<void>((resolve, reject) => {
        begun.push({ number, end: (error) => (error ? reject(error) : resolve()) });
      });
    queue.run(dial).catch(({ message }: Error) => refusals.push(message));
  }
  return { clock, begun, refusals };
}

test('each dial that ends, also with a failure, lets the oldest waiter begin', async () => {
  const { begun, refusals } = flood(atOnceMax + 3);
  await settle();
  expect(begun).toHaveLength(atOnceMax);
  begun[7]?.end();
  begun[2]?.end(new Error('refused'));
  await settle();
  expect(begun.slice(atOnceMax).map(({ number }) => number)).toEqual([atOnceMax, atOnceMax + 1]);
  expect(refusals).toEqual(['refused']);
});

test('silent dials give up their places, and those that wait too long are refused', async () => {
  const served = atOnceMax * (waitMs / placeMs + 1);
  const { clock, begun, refusals } = flood(served + 2);
  for (let passedMs = 0; passedMs < waitMs; passedMs += placeMs) {
    await settle();
    expect([begun.length, refusals]).toEqual([atOnceMax * (passedMs / placeMs + 1), []]);
    await clock.advance(placeMs);
  }
  await settle();
  expect(begun).toHaveLength(served);
  expect(refusals).toEqual(
    Array(2).fill('limit: 128 new connections at a time, and it has waited 30 s'),
  );
});
