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

interface Watch {
  /**
   * Each listener with the offset of the wall clock that it has last seen. A common offset would miss
   * a jump that begins and ends between two looks, although a listener has begun under it.
   */
  readonly offsetsMs: Map<StepListener, number>;
  timer: TimerId;
}

/** One timer for each clock, since there may be thousands of listeners. */
const WATCHES = new WeakMap<Clock, Watch>();

/** Calls `listener` after each such step, until the returned function is called. */
export function onClockSet(clock: Clock, listener: StepListener): () => void {
  const watch = WATCHES.get(clock) ?? startWatch(clock);
  watch.offsetsMs.set(listener, offsetOf(clock));
  return () => {
    if (!watch.offsetsMs.delete(listener) || watch.offsetsMs.size > 0) return;
    clock.clearTimeout(watch.timer);
    WATCHES.delete(clock);
  };
}

function startWatch(clock: Clock): Watch {
  const look = (): void => {
    watch.timer = clock.setTimeout(look, LOOK_MS);
    const offsetMs = offsetOf(clock);
    for (const [tell, beforeMs] of watch.offsetsMs) {
      watch.offsetsMs.set(tell, offsetMs);
      const stepMs = offsetMs - beforeMs;
      if (Math.abs(stepMs) >= STEP_MS_MIN) tell(stepMs < 0 ? 'back' : 'ahead');
    }
  };
  const watch: Watch = { offsetsMs: new Map(), timer: clock.setTimeout(look, LOOK_MS) };
  WATCHES.set(clock, watch);
  return watch;
}

function offsetOf(clock: Clock): number {
  return clock.now() - clock.monotonic();
}
