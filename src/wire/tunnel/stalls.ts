/**
 * Tells the pace which part of a delay is a queue. When TCP sends a lost packet again, all bytes behind
 * it wait for about a round trip, and then arrive together: a stall. Sending less would not shorten it.
 * A queue delays every answer and grows by small steps, whereas a stall begins with a jump, and some
 * answers between two stalls are quick. So after a jump, only the quickest recent answer shows the queue.
 *
 * A jump behind a long queue does not count. That queue has overflowed, and sending less is the remedy.
 */

/** In round trips of the empty line: how long a jump is remembered, an answer is recent, and a stall lasts. */
const REMEMBERED_ROUND_TRIPS = 24;
const RECENT_ROUND_TRIPS = 8;
const STALL_ROUND_TRIPS = 4;
/** The round trip of the empty line is the quickest answer within this time, since a route can become longer. */
const EMPTY_MS = 120_000;
/** Busy processes alone cause smaller jumps. */
const JUMP_MIN_MS = 25;
/** The mean follows about so many answers, which are those of three budgets. */
const MEAN_ANSWERS = 24;
/** A growing queue makes each answer a candidate for the lowest. */
const CANDIDATES_MAX = 64;

/** The lowest of the values that have not expired. */
class Lowest {
  /** The values that no later one has undercut, the lowest first. */
  readonly #candidates: { readonly value: number; readonly atMs: number }[] = [];

  add(value: number, nowMs: number, keptMs: number): number {
    const candidates = this.#candidates;
    while ((candidates.at(-1)?.value ?? -Infinity) >= value) candidates.pop();
    while ((candidates[0]?.atMs ?? nowMs) < nowMs - keptMs) candidates.shift();
    if (candidates.length < CANDIDATES_MAX) candidates.push({ value, atMs: nowMs });
    return candidates[0]?.value ?? value;
  }
}

export interface RecentAnswers {
  readonly lowestMs: number;
  readonly meanMs: number;
}

export class Stalls {
  readonly #empty = new Lowest();
  readonly #recent = new Lowest();
  #latest = { ms: Infinity, atMs: -Infinity };
  #meanMs = 0;
  #rememberedUntilMs = -Infinity;

  /**
   * Takes the time of an answer. `queueShare` is the part of a round trip that is no long queue. Returns
   * the recent answers if the line has stalled lately.
   */
  note(ms: number, nowMs: number, queueShare: number): RecentAnswers | undefined {
    const emptyMs = this.#empty.add(ms, nowMs, EMPTY_MS);
    // The time of a stall does not count, so that one timeout of TCP does not outdate all earlier answers.
    const atMs = nowMs - Math.min(ms, STALL_ROUND_TRIPS * emptyMs);
    const lowestMs = this.#recent.add(ms, atMs, RECENT_ROUND_TRIPS * emptyMs);
    const former = this.#latest;
    const isStalling = nowMs < this.#rememberedUntilMs;
    // The first answer after a pause may have waited for its own burst.
    const overlaps = nowMs - ms < former.atMs;
    const isJump = overlaps && ms - former.ms >= Math.max(emptyMs / 2, JUMP_MIN_MS);
    // Once it stalls, the pace itself keeps the quickest answer near the limit, so that needs a margin.
    const queueMs = isStalling ? (lowestMs - emptyMs) / 2 : former.ms - emptyMs;
    if (isJump && queueMs <= Math.max(queueShare * emptyMs, JUMP_MIN_MS))
      this.#rememberedUntilMs = nowMs + REMEMBERED_ROUND_TRIPS * emptyMs;
    if (!isStalling) this.#meanMs = Math.min(former.ms, ms);
    this.#latest = { ms, atMs: nowMs };
    this.#meanMs += (ms - this.#meanMs) / MEAN_ANSWERS;
    return nowMs < this.#rememberedUntilMs ? { lowestMs, meanMs: this.#meanMs } : undefined;
  }
}
