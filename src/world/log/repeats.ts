/** Limits the log lines of a repeated event. The next line says how often it happened. */

import { detached, shortened } from '../../base/text/detached.ts';
import { MINUTE_MS } from '../../base/time.ts';
import type { Clock } from '../world.ts';
import type { Log, LogFields } from './log.ts';

interface Rule {
  readonly intervalMs: number;
  /** Lines of one key in an interval. */
  readonly linesMax: number;
  /** Keys that are tracked. Beyond it the oldest one is dropped, and starts again. */
  readonly keysMax: number;
  /** New keys share one line while the oldest is recent: for keys that any client can choose. */
  readonly sharesOverflow: boolean;
}

const USUAL: Rule = { intervalMs: 10_000, linesMax: 1, keysMax: 1_000, sharesOverflow: false };
const OVERFLOW = '(others)';
/** Events often quote a caller. Longer ones are told apart by their beginning and their length. */
const KEY_LENGTH_MAX = 1_024;

export class Repeats {
  readonly #clock: Pick<Clock, 'monotonic'>;
  readonly #rule: Rule;
  readonly #seen = new Map<string, { sinceMs: number; lines: number; silenced: number }>();

  constructor(clock: Pick<Clock, 'monotonic'>, rule: Partial<Rule> = {}) {
    this.#clock = clock;
    this.#rule = { ...USUAL, ...rule };
  }

  /** How often `event` happened since its last line, if a new line is due; else `undefined`. */
  happened(event: string): number | undefined {
    const nowMs = this.#clock.monotonic();
    const key = this.#keyOf(shortened(event, KEY_LENGTH_MAX), nowMs);
    let seen = this.#seen.get(key);
    if (seen === undefined || nowMs - seen.sinceMs >= this.#rule.intervalMs) {
      seen = { sinceMs: nowMs, lines: 0, silenced: seen?.silenced ?? 0 };
      this.#seen.delete(key);
      this.#seen.set(detached(key), seen);
    }
    const times = ++seen.silenced;
    if (seen.lines >= this.#rule.linesMax) return undefined;
    seen.lines += 1;
    seen.silenced = 0;
    return times;
  }

  #keyOf(event: string, nowMs: number): string {
    const { keysMax, sharesOverflow, intervalMs } = this.#rule;
    if (this.#seen.size < keysMax || this.#seen.has(event)) return event;
    for (const [key, { sinceMs }] of this.#seen) {
      if (sharesOverflow && nowMs - sinceMs < intervalMs) return OVERFLOW;
      this.#seen.delete(key);
      break;
    }
    return event;
  }
}

/** Warnings that any client can cause: one line for each text and subject in a minute. */
export function limitedWarnings(log: Log, clock: Pick<Clock, 'monotonic'>) {
  const repeats = new Repeats(clock, { intervalMs: MINUTE_MS, keysMax: 256, sharesOverflow: true });
  return (text: string, subject: string, fields: LogFields): void => {
    const times = repeats.happened(`${text} ${subject}`);
    if (times !== undefined)
      log.warn(text, { ...fields, ...(times > 1 && { repeated: times - 1 }) });
  };
}

export type LimitedWarnings = ReturnType<typeof limitedWarnings>;
