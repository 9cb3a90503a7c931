/**
 * Counts what a gateway relays for each other datacenter, and enforces the two limits of the shape:
 * open connections, and bytes a second.
 */

import type { Shape } from '../../model/federation/shape.ts';
import { resetAfterWrites } from '../../world/join.ts';
import type { ByteStream, Clock, Endpoint, StreamListener, TimerId } from '../../world/world.ts';

/**
 * The burst of the rate limit: after an idle time, the bytes that the rate allows in this many
 * milliseconds pass without delay.
 */
const BURST_MS = 250;

interface Account {
  open: number;
  bytes: number;
  /** When the bytes so far would have passed at the allowed rate. */
  paidAtMs: number;
}

/** One relayed connection, as it counts against the limits of the datacenter in which it began. */
export interface RelaySlot {
  /**
   * Wraps the stream so that it is read no faster than the federation's limit for relayed traffic.
   */
  paced(stream: ByteStream): ByteStream;
  count(bytes: number): void;
  release(): void;
}

export class RelayLimits {
  readonly #clock: Clock;
  readonly #shape: () => Shape;
  readonly #accounts = new Map<string, Account>();

  constructor(clock: Clock, shape: () => Shape) {
    this.#clock = clock;
    this.#shape = shape;
  }

  /**
   * The open connections and the relayed bytes, by the datacenter in which the connections began.
   */
  get accounts(): ReadonlyMap<string, Readonly<Pick<Account, 'open' | 'bytes'>>> {
    return this.#accounts;
  }

  isFull(datacenter: string): boolean {
    return (this.#accounts.get(datacenter)?.open ?? 0) >= this.#shape().connectionsMax;
  }

  take(datacenter: string): RelaySlot {
    const clock = this.#clock;
    const account = this.#accounts.get(datacenter) ?? { open: 0, bytes: 0, paidAtMs: 0 };
    this.#accounts.set(datacenter, account);
    account.open += 1;
    const charge = (bytes: number): number => {
      const { bytesPerSecond } = this.#shape();
      if (bytesPerSecond === 0) return 0;
      const nowMs = clock.monotonic();
      account.paidAtMs = Math.max(account.paidAtMs, nowMs) + (bytes * 1000) / bytesPerSecond;
      return account.paidAtMs - nowMs - BURST_MS;
    };
    return {
      paced: (stream) =>
        this.#shape().bytesPerSecond === 0 ? stream : new PacedStream(stream, clock, charge),
      count: (bytes) => {
        account.bytes += bytes;
      },
      release: () => {
        account.open -= 1;
      },
    };
  }
}

/**
 * A paced stream is read in pieces of this size, so that a large transfer delays the other calls of
 * its datacenter only briefly.
 */
const PIECE_BYTES = 16 * 1024;

/** A stream that pauses after each piece, for as many milliseconds as `charge` returns. */
class PacedStream implements ByteStream {
  readonly local: Endpoint;
  readonly remote: Endpoint;
  readonly #stream: ByteStream;
  readonly #clock: Clock;
  readonly #charge: (bytes: number) => number;
  #isPaused = false;
  #timer: TimerId | undefined;

  constructor(stream: ByteStream, clock: Clock, charge: (bytes: number) => number) {
    this.local = stream.local;
    this.remote = stream.remote;
    this.#stream = stream;
    this.#clock = clock;
    this.#charge = charge;
    stream.readFor?.({ room: PIECE_BYTES });
  }

  get bufferedBytes(): number {
    return this.#stream.bufferedBytes;
  }

  listen(listener: StreamListener): void {
    this.#stream.listen({
      data: (chunk) => {
        const piece = chunk.subarray(0, PIECE_BYTES);
        const waitMs = this.#charge(piece.length);
        if (waitMs > 0) this.#rest(waitMs);
        this.#stream.unshift(chunk.subarray(PIECE_BYTES));
        listener.data(piece);
      },
      end: () => listener.end?.(),
      ...(listener.broken && { broken: () => listener.broken?.() }),
      drain: () => listener.drain?.(),
      closed: (error) => {
        if (this.#timer !== undefined) this.#clock.clearTimeout(this.#timer);
        listener.closed?.(error);
      },
    });
  }

  #rest(waitMs: number): void {
    this.#stream.pause();
    this.#timer = this.#clock.setTimeout(() => {
      this.#timer = undefined;
      if (!this.#isPaused) this.#stream.resume();
    }, waitMs);
  }

  unshift(chunk: Uint8Array): void {
    this.#stream.unshift(chunk);
  }

  write(chunk: Uint8Array): boolean {
    return this.#stream.write(chunk);
  }

  end(): void {
    this.#stream.end();
  }

  destroy(error?: Error): void {
    this.#stream.destroy(error);
  }

  reset(error?: Error): void {
    this.#stream.reset(error);
  }

  resetAfterWrites(error?: Error): void {
    resetAfterWrites(this.#stream, error);
  }

  pause(): void {
    this.#isPaused = true;
    this.#stream.pause();
  }

  resume(): void {
    this.#isPaused = false;
    if (this.#timer === undefined) this.#stream.resume();
  }
}
