/** Goal: bulk readers take turns, so that a pass of the event loop stays short. */

import { Socket } from 'node:net';
import { setImmediate as nextPass } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { TURNS } from '../../src/world/node/direct/turns.ts';
import { NodeStream } from '../../src/world/node/stream.ts';

const HALF_A_PASS = 4 * 1024 * 1024;

it('wakes few of many readers in a pass, each in its order, and never delays a small chunk', async () => {
  const stream = new NodeStream(new Socket());
  const woken: number[] = [];
  const waiterOf = (number: number) => ({ takeTurn: () => void woken.push(number) });
  const numbers = Array.from({ length: 9 }, (_, number) => number);
  const waiting = numbers.filter((number) => TURNS.mustWait(stream, HALF_A_PASS, waiterOf(number)));
  expect(waiting).toEqual(numbers.slice(1));
  expect(TURNS.mustWait(stream, 1_000, waiterOf(-1))).toBe(false);
  for (const count of [2, 4, 6, 8]) {
    await nextPass();
    expect(woken).toEqual(waiting.slice(0, count));
  }
  expect(TURNS.mustWait(stream, HALF_A_PASS, waiterOf(-1))).toBe(false);
});
