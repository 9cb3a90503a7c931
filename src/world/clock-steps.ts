/**
 * Notices when the wall clock is set. Timers go on as before, and so do not show it. They also stand
 * still while a host is suspended, so waking up looks like a clock that is set ahead.
 */

import { SECOND_MS } from '../base/time.ts';
import type { Clock, TimerId } from './world.ts';

const LOOK_MS = 10 * SECOND_MS;
/** Certificates of the mesh begin this long before they are made. */
const STEP_MS_MIN = 60 * SECOND_MS;

type StepListener = (direction: 'back' | 'ahead') => void;

/** One timer for each clock, since there may be thousands of listeners. */
const WATCHES = new WeakMap<Clock, { readonly listeners: Set<StepListener>; timer: TimerId }>();

/** Calls `listener` after each such step, until the returned function is called. */
export function onClockSet(clock: Clock, listener: StepListener): () => void {
  const watch = WATCHES.get(clock) ?? startWatch(clock);
  watch.listeners.add(listener);
  return () => {
    if (!watch.listeners.delete(listener) || watch.listeners.size > 0) return;
    clock.clearTimeout(watch.timer);
    WATCHES.delete(clock);
  };
}

function startWatch(clock: Clock) {
  const offset = (): number => clock.now() - clock.monotonic();
  const lookAfter = (beforeMs: number): TimerId =>
    clock.setTimeout(() => {
      watch.timer = lookAfter(offset());
      const stepMs = offset() - beforeMs;
      if (Math.abs(stepMs) < STEP_MS_MIN) return;
      for (const tell of [...watch.listeners]) tell(stepMs < 0 ? 'back' : 'ahead');
    }, LOOK_MS);
  const watch = { listeners: new Set<StepListener>(), timer: lookAfter(offset()) };
  WATCHES.set(clock, watch);
  return watch;
}
