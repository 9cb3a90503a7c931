/**
 * How long a connection may stay in one phase. A server looks at all its connections at intervals,
 * so a request costs no timer, and a limit takes effect up to two intervals late.
 */

export type Phase = 'idle' | 'head' | 'body' | 'answer';

/** Milliseconds; 0 is no limit. */
export type Timeouts = Readonly<Record<Phase, number>>;

export const DEFAULT_TIMEOUTS: Timeouts = { idle: 0, head: 30_000, body: 0, answer: 0 };

const INTERVAL_MS_MIN = 50;
const INTERVAL_MS_MAX = 30_000;

/** A quarter of the shortest limit that is not the default, with which an idle agent wakes rarely. */
export function intervalOf(timeouts: Timeouts): number {
  const { idle, head, body, answer } = timeouts;
  const chosen = [idle, head === DEFAULT_TIMEOUTS.head ? 0 : head, body, answer];
  const quarters = chosen.filter((ms) => ms > 0).map((ms) => ms / 4);
  return Math.max(Math.min(INTERVAL_MS_MAX, ...quarters), INTERVAL_MS_MIN);
}

/** The time that one connection has spent in its phase, as far as the intervals show it. */
export class PhaseTime {
  #phase: Phase | undefined;
  #requests = 0;
  #spentMs = 0;

  /** Call it after each interval. `requests` counts those that the connection has begun. */
  isOver(phase: Phase, requests: number, timeouts: Timeouts, intervalMs: number): boolean {
    const isSame = phase === this.#phase && requests === this.#requests;
    this.#spentMs = isSame ? this.#spentMs + intervalMs : 0;
    this.#phase = phase;
    this.#requests = requests;
    return timeouts[phase] > 0 && this.#spentMs >= timeouts[phase];
  }
}
