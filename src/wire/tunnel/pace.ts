/**
 * How many bytes a tunnel may have on their way. TCP would take megabytes into its buffers, and a
 * call would wait behind them all. So the sender marks its data with pings, and keeps only as much
 * in flight as lengthens their round trip by a half. The rest waits in the streams, which take turns.
 */

const BUDGET_MIN = 32 * 1024;
const BUDGET_FIRST = 256 * 1024;
const BUDGET_MAX = 16 * 1024 * 1024;
/** On short paths, the delays of busy processes must not count as a queue. */
const QUEUE_MIN_MS = 25;
const MARKS_PER_BUDGET = 8;

interface Mark {
  readonly sent: number;
  readonly atMs: number;
  /** Whether the budget was what held the sender back. */
  readonly isLimited: boolean;
}

export class Pace {
  readonly #marks: Mark[] = [];
  #budget = BUDGET_FIRST;
  #sent = 0;
  #marked = 0;
  #confirmed = 0;
  #baseMs: number | undefined;

  /** Bytes that may be sent now; negative after small writes, which do not wait. */
  get room(): number {
    return Math.floor(this.#budget - (this.#sent - this.#confirmed));
  }

  /** What is sent between two marks, and by one stream in its turn. */
  get slice(): number {
    return Math.floor(this.#budget / MARKS_PER_BUDGET);
  }

  get isMarkDue(): boolean {
    return this.#sent - this.#marked >= this.slice;
  }

  get isWaiting(): boolean {
    return this.#marks.length > 0;
  }

  /** The round trip without a queue; `undefined` before the first answer. */
  get roundTripMs(): number | undefined {
    return this.#baseMs;
  }

  sent(bytes: number): void {
    this.#sent += bytes;
  }

  marked(nowMs: number): void {
    this.#marked = this.#sent;
    this.#marks.push({ sent: this.#sent, atMs: nowMs, isLimited: this.room < this.#budget / 2 });
  }

  /** The oldest mark was answered. Returns false if there is none. */
  answered(nowMs: number): boolean {
    const mark = this.#marks.shift();
    if (mark === undefined) return false;
    const tookMs = nowMs - mark.atMs;
    const bytes = mark.sent - this.#confirmed;
    this.#confirmed = mark.sent;
    // A delay that stays at the least budget is not of this tunnel's making: the path has changed.
    const known = this.#budget === BUDGET_MIN ? tookMs : (this.#baseMs ?? tookMs);
    const baseMs = Math.min(known, tookMs);
    this.#baseMs = baseMs;
    const allowedMs = Math.max(baseMs / 2, QUEUE_MIN_MS);
    const spare = Math.max(-1, 1 - (tookMs - baseMs) / allowedMs);
    if (spare > 0 && !mark.isLimited) return true;
    this.#budget = Math.min(Math.max(this.#budget + (bytes * spare) / 2, BUDGET_MIN), BUDGET_MAX);
    return true;
  }
}
