/**
 * Tells the pace which part of a delay others cause, such as transfers on connections without a pace.
 * Their queue is sometimes nearly empty, so all other answers look late, and the pace would give way to
 * them for good. But a delay is not ours if it stays at the lowest budget, and the line has shown that it
 * carries the bytes in flight in no time. Each sign alone would also fit a line that has become poor.
 */

/** A line is fast for a while after it has carried this much. Its best rate is forgotten after that. */
const FAST = { bytesPerMs: 2_000, forMs: 60_000 } as const;
/** Bytes that the line carries within this time at its best rate are no queue. */
const HARMLESS_MS = 20;
/** After this time the pace gives way again, and so finds out whether the others are still there. */
const REMEMBERED_MS = 30_000;
/** A later answer has met an outage, and must not allow a queue of its length. */
const QUEUE_MS_MAX = 1_000;

export class ForeignQueue {
  readonly #bytesPerMs = new Highest();
  readonly #roundTripMs = new Highest();

  /** Takes the time of any answer, with the bytes that were in flight when its ping left. */
  noteRate(bytes: number, ms: number, nowMs: number): void {
    const rate = bytes / Math.max(ms, 1);
    if (rate >= FAST.bytesPerMs) this.#bytesPerMs.raise(rate, nowMs, FAST.forMs);
  }

  /** Takes the time of an answer that has come at the lowest budget. */
  noteAtLowest(ms: number, nowMs: number): void {
    if (ms <= QUEUE_MS_MAX && ms > this.#roundTripMs.at(nowMs))
      this.#roundTripMs.raise(ms, nowMs, REMEMBERED_MS);
  }

  /** The round trip that others cause; zero if none is known, or if this budget could cause one too. */
  roundTripMs(budget: number, nowMs: number): number {
    return budget < HARMLESS_MS * this.#bytesPerMs.at(nowMs) ? this.#roundTripMs.at(nowMs) : 0;
  }
}

/** The highest of some values. It is forgotten when none has been added for a while. */
class Highest {
  #value = 0;
  #untilMs = -Infinity;

  raise(value: number, nowMs: number, keptMs: number): void {
    this.#value = Math.max(this.at(nowMs), value);
    this.#untilMs = nowMs + keptMs;
  }

  at(nowMs: number): number {
    return nowMs < this.#untilMs ? this.#value : 0;
  }
}
