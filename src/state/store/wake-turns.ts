/**
 * A change may wake thousands of readers, and each of them runs its query and writes a response.
 * They are woken in small groups, so that the writer gets its response first and other clients are
 * served in between.
 */

import type { Clock } from '../../world/world.ts';

/** Readers that are woken in one turn; together they take a few milliseconds. */
export const WOKEN_PER_TURN = 20;

/** Readers that wait for their turn, by clock. */
const QUEUES = new WeakMap<Clock, (() => void)[]>();

/** Calls `wake` soon, in order of the calls, with at most `WOKEN_PER_TURN` of them in one turn. */
export function wakeInTurn(clock: Clock, wake: () => void): void {
  const queue = QUEUES.get(clock);
  if (queue !== undefined) {
    queue.push(wake);
    return;
  }
  const waiting = [wake];
  QUEUES.set(clock, waiting);
  let next = 0;
  const turn = (): void => {
    const end = Math.min(next + WOKEN_PER_TURN, waiting.length);
    // The next turn is scheduled first, because a reader may throw.
    if (end < waiting.length) clock.setTimeout(turn, 0);
    else QUEUES.delete(clock);
    while (next < end) waiting[next++]?.();
  };
  // The writer gets its response one turn after the change of the store. Readers start after that.
  clock.setTimeout(() => clock.setTimeout(turn, 0), 0);
}
