/**
 * Limits how many bytes a tunnel has in flight, so that a small call does not wait behind a large
 * transfer. TCP alone would take megabytes into its buffers. So the sender puts pings, called
 * marks, between its data, and keeps only as much in flight (the budget) as lengthens their round
 * trip by a half. The rest waits in the streams, which send in rotation. `stalls.ts` keeps the
 * delays of lost packets from being taken for a queue, and `foreign-queue.ts` those that others cause.
 */

import { ForeignQueue } from './foreign-queue.ts';
import { Stalls } from './stalls.ts';

/** The lowest budget on an ordinary line. A lower one would slow a transfer wherever delays vary by themselves. */
const BUDGET_LOW = 32 * 1024;
/**
 * A poor line carries less than that in a round trip: with a loss of 2 %, TCP keeps only about 12 kB in
 * flight. The rest would wait in the socket, ahead of every small call. So the sidecars' budget falls further,
 * down to `BUDGET_MIN`, while answers are late by more than `LONG_QUEUE_MS`.
 */
const BUDGET_MIN = 12 * 1024;
const LONG_QUEUE_MS = 125;
/**
 * What leaves before the rate of the line is known. On a thin one, every small call waits for it. A tunnel
 * allows more, so that the sidecars' first budget passes it at once. Both are above `BUDGET_LOW`, at which a
 * delay is taken for that of the empty line.
 */
const BUDGET_FIRST = { sidecars: 36 * 1024, tunnel: 64 * 1024 } as const;
/** An unused budget falls to this. Until it first gets there, it grows by `FIRST_GROWTH` times the answered bytes. */
const BUDGET_RESTING = 256 * 1024;
const FIRST_GROWTH = 3;
const GROWTH = 1 / 2;
const BUDGET_MAX = 16 * 1024 * 1024;
/**
 * A delay up to this long never counts as a queue. On a fast network, busy processes alone cause
 * that much.
 */
const QUEUE_MIN_MS = 25;
const MARKS_PER_BUDGET = 8;
/** It fills two packets, with the headers of both layers. TCP counts packets, so less would waste a lossy line. */
const SLICE_MIN = 2_750;
/** The most bytes of a TLS record. Its receiver can read none of them before the last has arrived. */
const RECORD_BYTES = 16 * 1024;
/** Timers are too coarse for a shorter pause between slices. */
const PAUSE_MIN_MS = 2;
/**
 * The share of a round trip that may be a queue. While the line stalls, it rises to `stalling` with the
 * budget: the more packets are in flight, the rarer is an answer that has waited for none of them.
 */
const QUEUE_SHARE = { usual: 1 / 2, stalling: 5 / 4, atBudget: 288 * 1024 } as const;
/** While the line stalls, answers may on average be late by this multiple of the allowed queue. */
const MEAN_DELAY_FACTOR = 3.5;
/** After a very late answer, the budget falls at once to this multiple of what would have arrived in time. */
const LATE_MARGIN = 1.5;
/** How many ticks of the session a large budget lasts without being used. */
const UNUSED_TICKS_MAX = 4;

/** A full queue drops packets, and one that is dropped twice arrives after about seven round trips. */
export const SLACK = { roundTrips: 8, maxMs: 30_000 } as const;
/** No empty line is slower, not even over a satellite. A connection that began on a full line has never seen less. */
const EMPTY_LINE_MS_MAX = 1_000;
/** A queue drains after its losses, and fills again. So its length is remembered for this long, unless it is empty. */
const PEAK_MS = 60_000;
/** A delay below this is no sign of a full line, and every limit of silence allows for it. */
const USUAL_DELAY_MS = 200;

/**
 * A tunnel carries the connections that sidecars share. If it too held bytes back on a poor line, a small
 * call would wait there behind its own sidecar's transfer, and both layers would slow that down.
 */
export type PacedLayer = 'tunnel' | 'sidecars';

interface Mark {
  readonly sent: number;
  readonly atMs: number;
  /**
   * Whether the sender had at least half of the allowed bytes in flight when it sent this ping.
   * Only then may the limit grow.
   */
  readonly isLimited: boolean;
  readonly budget: number;
  readonly inFlight: number;
}

export class Pace {
  readonly #layer: PacedLayer;
  readonly #marks: Mark[] = [];
  readonly #stalls = new Stalls();
  readonly #foreign = new ForeignQueue();
  #budget: number;
  #growth = FIRST_GROWTH;
  #sent = 0;
  #marked = 0;
  #confirmed = 0;
  #baseMs: number | undefined;
  #latestMs = 0;
  #toldSlackMs = 0;
  /** An answer, and the longest delay that two in a row have had. An outage delays only those that overlap. */
  #former = { ms: 0, atMs: 0 };
  #peak = { ms: 0, atMs: 0 };
  #unusedTicks = 0;

  constructor(layer: PacedLayer) {
    this.#layer = layer;
    this.#budget = BUDGET_FIRST[layer];
  }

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
    return Math.max(Math.floor(this.#budget / MARKS_PER_BUDGET), SLICE_MIN);
  }

  /**
   * The pause after a slice of a stream that has had to wait. Slices that leave together share a TLS record,
   * so their answers return together, and the next ones leave together again. A budget of one record would
   * then leave the line empty for a whole round trip each time.
   */
  get pauseMs(): number {
    const ms = Math.floor(((this.#baseMs ?? 0) * this.slice) / this.#budget / 2);
    if (this.slice >= RECORD_BYTES || ms < PAUSE_MIN_MS) return 0;
    return this.#growth === FIRST_GROWTH ? PAUSE_MIN_MS : ms;
  }

  /** Whether a transfer must begin slice by slice too. The answers to its first ones show the rate of the line. */
  get isExploring(): boolean {
    return this.#budget === BUDGET_FIRST[this.#layer] && this.pauseMs === PAUSE_MIN_MS;
  }

  /** The bytes until the next ping is due. */
  get unmarkedRoom(): number {
    return Math.max(this.slice - (this.#sent - this.#marked), 1);
  }

  get isMarkDue(): boolean {
    return this.#sent - this.#marked >= this.slice;
  }

  get isWaiting(): boolean {
    return this.#marks.length > 0;
  }

  /** Whether further ticks would change nothing. */
  get isSettled(): boolean {
    return this.#budget <= BUDGET_RESTING;
  }

  /** The round trip without a queue; `undefined` before the first answer. */
  get roundTripMs(): number | undefined {
    return this.#baseMs;
  }

  /** The last round trip. An end that only answers heartbeats derives it from the slack that they tell. */
  get latestRoundTripMs(): number | undefined {
    if (this.#baseMs === undefined || this.#toldSlackMs === 0)
      return this.#baseMs && this.#latestMs;
    return (
      Math.min(this.#baseMs, EMPTY_LINE_MS_MAX) +
      USUAL_DELAY_MS +
      this.#toldSlackMs / SLACK.roundTrips
    );
  }

  /**
   * How much longer than usual an answer may take, because recent ones have waited in a queue. Other
   * programs can fill the line, and it then still works.
   */
  get slackMs(): number {
    return Math.max(this.#slackFor(this.#latestMs), this.lastingSlackMs, this.#toldSlackMs);
  }

  /** The part of the slack that no outage can have caused. Each ping tells it to the other end. */
  get lastingSlackMs(): number {
    return Math.floor(this.#slackFor(this.#peak.ms));
  }

  /** An end that only answers the heartbeats of the other has no measurement of its own. */
  noteToldSlack(ms: number): void {
    this.#toldSlackMs = Math.min(ms, SLACK.maxMs);
  }

  #slackFor(roundTripMs: number): number {
    const emptyMs = Math.min(this.#baseMs ?? roundTripMs, EMPTY_LINE_MS_MAX);
    const queueMs = roundTripMs - emptyMs - USUAL_DELAY_MS;
    return Math.min(Math.max(SLACK.roundTrips * queueMs, 0), SLACK.maxMs);
  }

  /** Takes the time of an answer. */
  noteRoundTrip(ms: number, nowMs: number): void {
    this.#latestMs = ms;
    this.#toldSlackMs = 0;
    if (nowMs - ms < this.#former.atMs) return;
    const lastingMs = Math.min(ms, this.#former.ms);
    this.#former = { ms, atMs: nowMs };
    const isRemembered = nowMs - this.#peak.atMs < PEAK_MS && this.#slackFor(ms) > 0;
    if (lastingMs < this.#peak.ms && isRemembered) return;
    this.#peak = { ms: lastingMs, atMs: nowMs };
  }

  get #isLimited(): boolean {
    return this.room < this.#budget / 2;
  }

  sent(bytes: number): void {
    this.#sent += bytes;
    if (this.#isLimited) this.#unusedTicks = 0;
  }

  /**
   * Lets a budget that is not used fall back, as TCP does with its window. The line
   * may become slow meanwhile, and the next transfer would then block it with the old budget for
   * longer than calls wait. Returns whether it has fallen, which may make a mark due.
   */
  ticked(): boolean {
    this.#unusedTicks = this.#isLimited ? 0 : this.#unusedTicks + 1;
    if (this.#unusedTicks < UNUSED_TICKS_MAX || this.#budget <= BUDGET_RESTING) return false;
    this.#budget = Math.max(this.#budget / 2, BUDGET_RESTING);
    return true;
  }

  marked(nowMs: number): void {
    this.#marked = this.#sent;
    this.#marks.push({
      sent: this.#sent,
      atMs: nowMs,
      isLimited: this.#isLimited,
      budget: this.#budget,
      inFlight: this.#sent - this.#confirmed,
    });
  }

  /**
   * Takes the answer to the oldest open ping, and adjusts the limit of bytes in flight to its
   * delay. Returns false if no ping is open.
   */
  answered(nowMs: number): boolean {
    const mark = this.#marks.shift();
    if (mark === undefined) return false;
    const tookMs = nowMs - mark.atMs;
    this.noteRoundTrip(tookMs, nowMs);
    const bytes = mark.sent - this.#confirmed;
    const isLimited = mark.isLimited || this.#isLimited;
    this.#confirmed = mark.sent;
    const { usual, stalling, atBudget } = QUEUE_SHARE;
    const stallingShare = Math.max(stalling * Math.min(this.#budget / atBudget, 1), usual);
    // TCP's own slow start looks like a stall. It is safe to grow through it only if the line was nearly empty.
    const isFirst = this.#growth === FIRST_GROWTH;
    const recent = this.#stalls.note(tookMs, nowMs, isFirst ? usual / 2 : stallingShare);
    const queuedMs = recent?.lowestMs ?? tookMs;
    const isPoor = this.#budget < BUDGET_LOW;
    const foreignMs = this.#foreign.roundTripMs(this.#budget, nowMs);
    const formerMs = Math.max(this.#baseMs ?? queuedMs, foreignMs);
    const isLate = this.#layer === 'sidecars' && queuedMs - formerMs > LONG_QUEUE_MS;
    const least = isPoor || isLate ? BUDGET_MIN : BUDGET_LOW;
    // If the delay stays high even with the fewest bytes in flight, this tunnel does not cause it.
    // The network has become slower, and the new round trip is taken as the base.
    const isLeast = isLimited && mark.budget === least && this.#budget === least;
    this.#baseMs = isLeast ? queuedMs : Math.min(this.#baseMs ?? tookMs, tookMs);
    this.#foreign.noteRate(mark.inFlight, tookMs, nowMs);
    if (isLeast) this.#foreign.noteAtLowest(tookMs, nowMs);
    const baseMs = Math.max(this.#baseMs, foreignMs);
    const share = recent ? stallingShare : usual;
    const allowedMs = Math.max(share * baseMs, isPoor ? LONG_QUEUE_MS : QUEUE_MIN_MS);
    const meanLateMs = (recent?.meanMs ?? baseMs) - baseMs;
    const lateMs = Math.max(queuedMs - baseMs, meanLateMs / MEAN_DELAY_FACTOR, 0);
    const spare = Math.max(-1, 1 - lateMs / allowedMs);
    const isVeryLate = tookMs - baseMs > MEAN_DELAY_FACTOR * allowedMs;
    if (spare > 0 && (!mark.isLimited || isVeryLate)) return true;
    if ((spare < 0 && isLimited) || this.#budget >= BUDGET_RESTING) this.#growth = GROWTH;
    const stepped = this.#budget + bytes * spare * (spare > 0 ? this.#growth : GROWTH);
    // By steps alone, a budget that is twenty times too large would refill the queue for many seconds.
    const inTimeMs = baseMs + Math.max(allowedMs, LONG_QUEUE_MS);
    const fitting =
      isLimited && isLate ? (LATE_MARGIN * mark.budget * inTimeMs) / queuedMs : Infinity;
    this.#budget = Math.max(Math.min(stepped, fitting, BUDGET_MAX), least);
    return true;
  }
}
