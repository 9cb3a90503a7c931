/**
 * Tells the pace which part of a delay others cause, such as transfers on connections without a pace.
 * Their queue is sometimes nearly empty, so all other answers look late, and the pace would give way to
 * them for good. But a fast line carries the lowest budget in no time: a delay that stays there is not ours.
 */

/** A line is fast for a while after it has carried this much. On a slower one, the lowest budget is a queue itself. */
const FAST = { bytesPerMs: 1_000, forMs: 60_000 } as const;
/** After this time the pace gives way again, and so finds out whether the others are still there. */
const REMEMBERED_MS = 30_000;
/** A later answer has met an outage, and must not allow a queue of its length. */
const QUEUE_MS_MAX = 1_000;

export class ForeignQueue {
  #fastUntilMs = -Infinity;
  #longest = { ms: 0, untilMs: -Infinity };

  /** Takes the time of any answer, with the bytes that were in flight when its ping left. */
  noteRate(bytes: number, ms: number, nowMs: number): void {
    if (bytes >= FAST.bytesPerMs * Math.max(ms, 1)) this.#fastUntilMs = nowMs + FAST.forMs;
  }

  /** Takes the time of an answer that has come at the lowest budget. */
  noteAtLowest(ms: number, nowMs: number): void {
    if (nowMs >= this.#fastUntilMs || ms > QUEUE_MS_MAX || ms <= this.roundTripMs(nowMs)) return;
    this.#longest = { ms, untilMs: nowMs + REMEMBERED_MS };
  }

  /** The round trip behind the queue of others; zero if none is known. */
  roundTripMs(nowMs: number): number {
    return nowMs < this.#longest.untilMs ? this.#longest.ms : 0;
  }
}
