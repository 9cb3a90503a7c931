/** The machine's clock. */

import { soon } from '../microtask.ts';
import type { Clock } from '../world.ts';

/** Node fires timers above this limit at once, so longer waits are split into several timers. */
const TIMER_MAX_MS = 2 ** 31 - 1;

/**
 * Node counts whole milliseconds, and may fire up to two early. The owner of a deadline would then
 * set another timer and wake the process again, so longer timers are rounded up.
 */
const ROUNDED_FROM_MS = 100;

interface Armed {
  timer: NodeJS.Timeout;
}

/** A timer of 0 ms. Node's `setTimeout` would wait for 1 ms and wake the process once more. */
interface Immediate {
  readonly immediate: NodeJS.Immediate;
}

export const nodeClock: Clock = {
  now: () => Date.now(),
  monotonic: () => performance.now(),
  setTimeout: (fn, timeoutMs): Armed | Immediate =>
    timeoutMs > 0 ? arm({} as Armed, fn, rounded(timeoutMs)) : { immediate: setImmediate(fn) },
  clearTimeout: (id) => {
    if (typeof id !== 'object') return;
    if ('timer' in id) clearTimeout((id as Armed).timer);
    else if ('immediate' in id) clearImmediate((id as Immediate).immediate);
  },
  // A tick that a microtask has asked for runs after all microtasks.
  afterMicrotasks: (fn) => soon(() => process.nextTick(fn)),
};

function rounded(timeoutMs: number): number {
  return timeoutMs < ROUNDED_FROM_MS ? timeoutMs : Math.ceil(timeoutMs) + 1;
}

function arm(armed: Armed, fn: () => void, leftMs: number): Armed {
  const pieceMs = Math.min(leftMs, TIMER_MAX_MS);
  armed.timer = setTimeout(() => {
    if (leftMs > pieceMs) arm(armed, fn, leftMs - pieceMs);
    else fn();
  }, pieceMs);
  return armed;
}
