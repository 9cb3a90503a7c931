/** Goal: whatever windows were granted, they fit into the budget when all readers pause. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type StreamCarrier, TunnelStream } from '../../../src/wire/tunnel/stream.ts';
import {
  createWindowBudget,
  GATEWAY_WINDOW_BYTES,
  WINDOW_FIRST,
  WindowBudget,
} from '../../../src/wire/tunnel/window-budget.ts';

const MIB = 1024 * 1024;
const BYTES = new Uint8Array(8 * MIB);

/** A stream whose sender uses all that it is granted. */
function openTransfer(budget: WindowBudget) {
  let credit = WINDOW_FIRST;
  let isClosed = false;
  const carrier = {
    heardAtMs: 0,
    signal: (_: unknown, __: unknown, granted: number) => {
      credit += granted;
    },
    finished: () => {
      isClosed = true;
    },
  };
  const stream = new TunnelStream(carrier as Partial<StreamCarrier> as StreamCarrier, 1, budget);
  stream.lendChunks();
  stream.listen({ data: () => {} });
  return {
    stream,
    credit: () => credit,
    isClosed: () => isClosed,
    run(rounds: number, roundMs = 10): void {
      for (let round = 0; round < rounds; round++) {
        const part = BYTES.subarray(0, credit);
        credit = 0;
        carrier.heardAtMs += roundMs;
        stream.receive(part);
      }
    },
    /** Pauses the reader, and fills its window. Unlike `receive`, `unshift` makes no copy. */
    stall(): void {
      stream.pause();
      stream.unshift(BYTES.subarray(0, credit));
      credit = 0;
    },
  };
}

test('paused transfers stay within the budget, are not reset, and leave room for another', async () => {
  const stories = fc.record({
    memoryMib: fc.constantFrom(512, 1024, 65_536),
    ends: fc.integer({ min: 1, max: 4 }),
    transfers: fc.constantFrom(1, 80, 200, 1000),
    pausedTogether: fc.constantFrom(1, 50, 200),
  });
  const property = fc.property(stories, ({ memoryMib, ends, transfers, pausedTogether }) => {
    const whole = createWindowBudget(memoryMib * MIB);
    const parts = Array.from({ length: ends }, () => new WindowBudget(GATEWAY_WINDOW_BYTES, whole));
    const all = [];
    while (all.length < transfers) {
      const group = Array.from({ length: pausedTogether }, (_, at) =>
        openTransfer(parts[at % ends] ?? whole),
      );
      for (const one of group) one.run(6);
      for (const one of group) one.stall();
      all.push(...group);
    }
    expect(all.filter((one) => one.isClosed()).length).toBe(0);
    expect(whole.heldBytes).toBeLessThanOrEqual(Math.min(memoryMib / 8, 320) * MIB);
    const next = openTransfer(whole);
    next.run(2);
    expect(next.credit()).toBeGreaterThanOrEqual(4096);
    for (const { stream } of all) stream.destroy();
    next.run(12);
    expect([whole.heldBytes, next.credit()]).toEqual([0, 8 * MIB]);
  });
  await fc.assert(property, { numRuns: 40 });
});

test('a slow stream gives its growth back', () => {
  const transfer = openTransfer(createWindowBudget());
  transfer.run(6);
  transfer.run(1, 60_000);
  expect(transfer.credit()).toBe(WINDOW_FIRST);
});

test('an end that fills the first windows of ever more streams cannot exceed its part', () => {
  const part = new WindowBudget(64 * MIB, createWindowBudget());
  for (let count = 0; count < 300; count++) openTransfer(part).stall();
  expect(part.heldBytes).toBe(64 * MIB);
});

/** A call with a grown window, on a line that takes nothing. Its program writes for as long as it may. */
function readAhead(budget: WindowBudget, chunkBytes: number): TunnelStream {
  const carrier: Partial<StreamCarrier> = { readsAhead: true, offer: () => 0, wait: () => {} };
  const stream = new TunnelStream(carrier as StreamCarrier, 1, budget);
  stream.granted(8 * MIB);
  while (stream.write(BYTES.subarray(0, Math.min(chunkBytes, Math.max(stream.room, 4096)))));
  return stream;
}

test('what calls read ahead of the pace counts in the budget, and is given back', async () => {
  const stories = fc.record({
    calls: fc.constantFrom(10, 100, 1000),
    ends: fc.integer({ min: 1, max: 4 }),
    chunkBytes: fc.constantFrom(4096, 65_536, MIB),
  });
  const property = fc.property(stories, ({ calls, ends, chunkBytes }) => {
    const whole = createWindowBudget(256 * MIB);
    const emptyWriteBytes = whole.writeBytes;
    const parts = Array.from({ length: ends }, () => new WindowBudget(GATEWAY_WINDOW_BYTES, whole));
    const all = Array.from({ length: calls }, (_, at) =>
      readAhead(parts[at % ends] ?? whole, chunkBytes),
    );
    const unsentBytes = all.reduce((sum, { bufferedBytes }) => sum + bufferedBytes, 0);
    expect(unsentBytes).toBeGreaterThan(MIB);
    expect(unsentBytes).toBeLessThanOrEqual(whole.limitBytes / 4 + calls * 4096);
    for (const stream of all) while (stream.bufferedBytes > 0) stream.takeTurn(MIB, () => {});
    expect(whole.writeBytes).toBe(emptyWriteBytes);
  });
  await fc.assert(property, { numRuns: 15 });
});

test('small writes that are read ahead do not cost an object each, which no budget would count', () => {
  const stream = readAhead(createWindowBudget(), 64);
  const piecesMax = stream.bufferedBytes / 2048;
  let pieces = 0;
  for (; stream.bufferedBytes > 0; pieces += 1) stream.takeTurn(MIB, () => {});
  expect(pieces).toBeLessThan(piecesMax);
});

test.each([256, 1024, 65_536])(
  'in %i MiB, a transfer beside a thousand paused ones gets half of an equal share',
  (memoryMib) => {
    const budget = createWindowBudget(memoryMib * MIB);
    let leastBytes = Infinity;
    for (let paused = 0; paused <= 1000; paused += 1) {
      const transfer = openTransfer(budget);
      transfer.run(6);
      leastBytes = Math.min(leastBytes, transfer.credit());
      transfer.stall();
    }
    expect(leastBytes).toBeGreaterThanOrEqual(budget.limitBytes / 1024 / 2);
    expect(budget.heldBytes).toBeLessThanOrEqual(budget.limitBytes);
  },
);
