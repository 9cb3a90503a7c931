/**
 * Limits how many bytes a tunnel has in flight, so that a small call does not wait behind a large
 * transfer. TCP alone would take megabytes into its buffers. So the sender puts pings, called
 * marks, between its data, and keeps only as much in flight (the budget) as lengthens their round
 * trip by a half. The rest waits in the streams, which send in rotation.
 */

const BUDGET_MIN = 32 * 1024;
const BUDGET_FIRST = 256 * 1024;
const BUDGET_MAX = 16 * 1024 * 1024;
/**
 * A delay up to this long never counts as a queue. On a fast network, busy processes alone cause
 * that much.
 */
const QUEUE_MIN_MS = 25;
const MARKS_PER_BUDGET = 8;
/** How many ticks of the session a large budget lasts without being used. */
const UNUSED_TICKS_MAX = 4;

interface Mark {
  readonly sent: number;
  readonly atMs: number;
  /**
   * Whether the sender had at least half of the allowed bytes in flight when it sent this ping.
   * Only then may the limit grow.
   */
  readonly isLimited: boolean;
}

export class Pace {
  readonly #marks: Mark[] = [];
  #budget = BUDGET_FIRST;
  #sent = 0;
  #marked = 0;
  #confirmed = 0;
  #baseMs: number | undefined;
  #unusedTicks = 0;

  /**
   * The bytes that may be sent now without exceeding the limit of bytes in flight. It can be
   * negative, because small writes do not wait.
   */
  get room(): number {
    return Math.floor(this.#budget - (this.#sent - this.#confirmed));
  }

  /**
   * The bytes that are sent between two measuring pings. It is also the most that one stream sends
   * before the next has its turn.
   */
  get slice(): number {
    return Math.floor(this.#budget / MARKS_PER_BUDGET);
  }

  get isMarkDue(): boolean {
    return this.#sent - this.#marked >= this.slice;
  }

  get isWaiting(): boolean {
    return this.#marks.length > 0;
  }

  /** Whether further ticks would change nothing. */
  get isSettled(): boolean {
    return this.#budget <= BUDGET_FIRST;
  }

  /** The round trip without a queue; `undefined` before the first answer. */
  get roundTripMs(): number | undefined {
    return this.#baseMs;
  }

  get #isLimited(): boolean {
    return this.room < this.#budget / 2;
  }

  sent(bytes: number): void {
    this.#sent += bytes;
    if (this.#isLimited) this.#unusedTicks = 0;
  }

  /**
   * Lets a budget that is not used fall back to the first one, as TCP does with its window. The line
   * may become slow meanwhile, and the next transfer would then block it with the old budget for
   * longer than calls wait. Returns whether it has fallen, which may make a mark due.
   */
  ticked(): boolean {
    this.#unusedTicks = this.#isLimited ? 0 : this.#unusedTicks + 1;
    if (this.#unusedTicks < UNUSED_TICKS_MAX || this.#budget <= BUDGET_FIRST) return false;
    this.#budget = Math.max(this.#budget / 2, BUDGET_FIRST);
    return true;
  }

  marked(nowMs: number): void {
    this.#marked = this.#sent;
    this.#marks.push({ sent: this.#sent, atMs: nowMs, isLimited: this.#isLimited });
  }

  /**
   * Takes the answer to the oldest open ping, and adjusts the limit of bytes in flight to its
   * delay. Returns false if no ping is open.
   */
  answered(nowMs: number): boolean {
    const mark = this.#marks.shift();
    if (mark === undefined) return false;
    const tookMs = nowMs - mark.atMs;
    const bytes = mark.sent - this.#confirmed;
    this.#confirmed = mark.sent;
    // If the delay stays high even with the fewest bytes in flight, this tunnel does not cause it.
    // The network has become slower, and the new round trip is taken as the base.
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
