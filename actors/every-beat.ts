/**
 * A task of a server that runs at the start and then every few seconds, and mostly finds nothing to
 * do. The transitions of `periodic-duty` would cost an idle server more than the task itself.
 */

import { fromCallback } from 'xstate';
import { type BeatTask, onBeats } from '../src/world/beats.ts';
import type { Clock } from '../src/world/world.ts';

export function everyBeat(clock: Clock, task: BeatTask) {
  return fromCallback(() => onBeats(clock, task, 'at once'));
}
