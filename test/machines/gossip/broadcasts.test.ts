// The queue sends what a sorted list would send, without reading all of it.

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Broadcast } from '../../../machines/gossip/broadcast-tree.ts';
import { enqueue, NO_BROADCASTS, prune, take } from '../../../machines/gossip/broadcasts.ts';

const OVERHEAD = 2;
const LIMIT = 3;

const order = (a: Broadcast, b: Broadcast): number =>
  a.transmits - b.transmits || b.bytes.length - a.bytes.length || b.id - a.id;

const step = fc.oneof(
  { weight: 6, arbitrary: fc.record({ key: fc.option(fc.nat(60)), length: fc.nat(30) }) },
  { weight: 3, arbitrary: fc.record({ room: fc.nat(120), countMax: fc.nat(8) }) },
  { weight: 1, arbitrary: fc.record({ kept: fc.nat(60) }) },
);

test('equals a sorted list', async () => {
  const property = fc.property(fc.array(step, { maxLength: 200, size: 'max' }), (steps) => {
    let queue = NO_BROADCASTS;
    let list: Broadcast[] = [];
    for (const [at, one] of steps.entries()) {
      let over: Broadcast[];
      let change: ReturnType<typeof prune>;
      if ('key' in one) {
        const key = one.key === null ? null : String(one.key);
        const bytes = new Uint8Array(one.length);
        const item = { id: at, key, bytes, transmits: 0, wait: at + 1 };
        over = list.filter((other) => key !== null && other.key === key);
        list.push(item);
        change = enqueue(queue, item);
      } else if ('kept' in one) {
        over = list.slice(one.kept);
        change = prune(queue, one.kept);
      } else {
        let { room, countMax } = one;
        const sent = list.filter(({ bytes }) => {
          if (bytes.length + OVERHEAD > room || countMax-- <= 0) return false;
          room -= bytes.length + OVERHEAD;
          return true;
        });
        const taken = take(queue, one.room, OVERHEAD, LIMIT, one.countMax);
        const waitOf = (bytes: Uint8Array) => list.find((item) => item.bytes === bytes)?.wait;
        expect(taken.messages.map(waitOf)).toEqual(sent.map(({ wait }) => wait));
        over = sent.filter(({ transmits }) => transmits + 1 === LIMIT);
        list = list.map((item) =>
          sent.includes(item) && !over.includes(item)
            ? { ...item, transmits: item.transmits + 1 }
            : item,
        );
        change = taken;
      }
      list = list.filter((item) => !over.includes(item)).sort(order);
      queue = change.queue;
      expect([queue.length, change.ended]).toEqual([list.length, over.map(({ wait }) => wait)]);
    }
  });
  await fc.assert(property, { numRuns: 30, seed: 1 });
});

test('a packet costs little more from a queue of ten times the length', () => {
  const [small = 0, large = 0] = [500, 5_000].map((count) => {
    let reads = 0;
    const bytes = {
      get length() {
        reads += 1;
        return 200;
      },
    } as Uint8Array;
    let queue = NO_BROADCASTS;
    for (let id = 1; id <= count; id++) {
      queue = enqueue(queue, { id, key: String(id), bytes, transmits: 0, wait: 0 }).queue;
    }
    reads = 0;
    for (let packet = 0; packet < 50; packet++) queue = take(queue, 1_400, OVERHEAD, 16, 255).queue;
    return reads;
  });
  expect(large).toBeLessThan(2 * small);
});
