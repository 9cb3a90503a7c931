/**
 * Counts who loads a server, for `mobius top`: each request by its token, its caller and its
 * operation. The listeners of HTTP, RPC and DNS add to it, as they do to metrics. This runs for every
 * request, so it only looks up three keys; names are found when a report is made.
 *
 * The keys of tokens are their secrets. They must not leave the process: `server/load-report.ts`
 * replaces them by accessor IDs.
 */

import { shortened } from '../../base/text/detached.ts';
import { SECOND_MS } from '../../base/time.ts';
import type { JobMeter } from '../queue/job.ts';
import { TURN_MS } from '../turns.ts';
import type { Clock } from '../world.ts';
import { HeavyHitters } from './heavy-hitters.ts';

/** A report covers the running period and the one before it. */
const PERIOD_MS = 30 * SECOND_MS;
/** A key with more than this share of the load, 1 in 256, is always found. */
export const KEYS_KEPT = 256;
/** A longer token is none that exists. */
const TOKEN_LENGTH_MAX = 128;

export const DIMENSIONS = ['token', 'caller', 'operation'] as const;
export type Dimension = (typeof DIMENSIONS)[number];

export interface Period extends Readonly<Record<Dimension, HeavyHitters>> {
  /** Of all requests, also those whose keys were dropped. */
  readonly total: { requests: number; bytes: number; cpuMs: number };
}

function emptyPeriod(): Period {
  return {
    token: new HeavyHitters(KEYS_KEPT),
    caller: new HeavyHitters(KEYS_KEPT),
    operation: new HeavyHitters(KEYS_KEPT),
    total: { requests: 0, bytes: 0, cpuMs: 0 },
  };
}

export class LoadMeter {
  readonly clock: Pick<Clock, 'monotonic'>;
  /** The blocking queries and streams that are open. Their listeners limit their number. */
  readonly waiting = new Set<MeteredCall>();
  #current = emptyPeriod();
  #previous = emptyPeriod();
  #coversFromMs: number;
  #endsMs: number;

  constructor(clock: Pick<Clock, 'monotonic'>) {
    this.clock = clock;
    this.#coversFromMs = clock.monotonic();
    this.#endsMs = this.#coversFromMs + PERIOD_MS;
  }

  /** `operation` must come from a fixed set. `bytes` is the size of the request. */
  begin(token: string, caller: string, operation: string, bytes: number): MeteredCall {
    return new MeteredCall(this, token, caller, operation, bytes);
  }

  periodAt(nowMs: number): Period {
    if (nowMs < this.#endsMs) return this.#current;
    const skipped = Math.floor((nowMs - this.#endsMs) / PERIOD_MS);
    this.#previous = skipped === 0 ? this.#current : emptyPeriod();
    this.#current = emptyPeriod();
    this.#endsMs += (skipped + 1) * PERIOD_MS;
    this.#coversFromMs = this.#endsMs - 2 * PERIOD_MS;
    return this.#current;
  }

  /** The counts of the last 30 to 60 seconds, or since the start. */
  recent(): { readonly periods: readonly Period[]; readonly ms: number } {
    const nowMs = this.clock.monotonic();
    const current = this.periodAt(nowMs);
    return { periods: [this.#previous, current], ms: nowMs - this.#coversFromMs };
  }
}

/**
 * One request. Its CPU time is the time for which the thread works on it without a pause: from its
 * beginning or `resume`, until `pause` or `end`. The fair queue adds the time of its other turns.
 */
export class MeteredCall implements JobMeter {
  token: string;
  readonly caller: string;
  readonly operation: string;
  readonly #meter: LoadMeter;
  #bytes: number;
  /** The time that is not in the meter yet, and the time that is. */
  #cpuMs = 0;
  #reportedMs = 0;
  /** When it last read the monotonic clock. Metrics use it, and save a reading. */
  lastMs: number;
  #isRunning = true;
  #isWaiting = false;
  #requests: 0 | 1 = 1;

  constructor(meter: LoadMeter, token: string, caller: string, operation: string, bytes: number) {
    this.token = token;
    this.caller = caller;
    this.operation = operation;
    this.#meter = meter;
    this.#bytes = bytes;
    this.lastMs = meter.clock.monotonic();
  }

  get countedMs(): number {
    return this.#reportedMs + this.#cpuMs;
  }

  /** A costly request shows in the report while it runs. */
  addTime(ms: number): void {
    this.#cpuMs += Math.max(ms, 0);
    if (this.#cpuMs >= TURN_MS) this.#count(0);
  }

  pause(): void {
    if (this.#isRunning) this.#cpuMs += this.#meter.clock.monotonic() - this.lastMs;
    this.#isRunning = false;
  }

  resume(): void {
    this.lastMs = this.#meter.clock.monotonic();
    this.#isRunning = true;
  }

  /** Lists it among the waiting queries until its `end`. */
  wait(): void {
    this.#isWaiting = true;
    this.#meter.waiting.add(this);
  }

  /** Counts the request, with `bytes` of its response. A further call adds only bytes and time. */
  end(bytes: number): void {
    if (this.#isWaiting) this.#meter.waiting.delete(this);
    this.#isWaiting = false;
    this.#count(bytes);
  }

  /**
   * Counts a response that is generated while it is sent. Other work runs between its slices, so each
   * counts for at most one turn. A `stream` waits between them, and its time is not counted.
   */
  async *sending(
    slices: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
    kind: 'list' | 'stream',
  ): AsyncGenerator<Uint8Array> {
    const { clock } = this.#meter;
    if (kind === 'stream') this.wait();
    try {
      let askedMs = clock.monotonic();
      for await (const slice of slices) {
        if (kind === 'list') this.#cpuMs += Math.min(clock.monotonic() - askedMs, TURN_MS);
        this.#count(slice.length);
        yield slice;
        askedMs = clock.monotonic();
      }
    } finally {
      this.end(0);
    }
  }

  #count(sentBytes: number): void {
    const nowMs = this.#meter.clock.monotonic();
    const cpuMs = this.#cpuMs + (this.#isRunning ? nowMs - this.lastMs : 0);
    const bytes = this.#bytes + sentBytes;
    const requests = this.#requests;
    const { token, caller, operation, total } = this.#meter.periodAt(nowMs);
    token.add(shortened(this.token, TOKEN_LENGTH_MAX), this.operation, requests, bytes, cpuMs);
    caller.add(this.caller, this.operation, requests, bytes, cpuMs);
    operation.add(this.operation, this.caller, requests, bytes, cpuMs);
    total.requests += requests;
    total.bytes += bytes;
    total.cpuMs += cpuMs;
    this.#reportedMs += cpuMs;
    this.#requests = 0;
    this.#bytes = 0;
    this.#cpuMs = 0;
    this.#isRunning = false;
    this.lastMs = nowMs;
  }
}
