/** Repeats tasks at the multiples of their intervals, so that they wake an idle process together. */

import { untilNextBeat } from './pause.ts';
import type { Clock, TimerId } from './world.ts';

export interface BeatTask {
  readonly intervalMs: number;
  /** Beats are skipped until it has ended. `signal` is aborted by the stop. */
  run(signal: AbortSignal): void | Promise<void>;
  /** The next run follows at the usual time. */
  failed(error: unknown): void;
}

/** Returns the function that stops the task. */
export function onBeats(clock: Clock, task: BeatTask, first: 'at once' | 'next beat'): () => void {
  const stopped = new AbortController();
  const { signal } = stopped;
  let timer: TimerId | undefined;
  const wait = (): void => {
    timer = clock.setTimeout(() => void run(), untilNextBeat(clock, task.intervalMs));
  };
  const run = async (): Promise<void> => {
    try {
      await task.run(signal);
    } catch (error) {
      if (!signal.aborted) task.failed(error);
    }
    if (!signal.aborted) wait();
  };
  if (first === 'at once') void run();
  else wait();
  return () => {
    stopped.abort();
    if (timer !== undefined) clock.clearTimeout(timer);
  };
}
