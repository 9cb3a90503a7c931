/**
 * Joins two streams of any world: forwards bytes in both directions, with back pressure and
 * half-close. Nothing is inspected or stored. Only an orderly end is passed on as an end.
 *
 * A break keeps its place in the stream. The bytes that came before it are delivered, and then the other
 * stream is reset. What that one sends meanwhile is dropped, because its peer may not read until it has
 * written all. Only `destroy` and a cut (`cuts.ts`) reset at once.
 */

import { SECOND_MS } from '../base/time.ts';
import { cutError, isCut } from './cuts.ts';
import type { Joined, JoinListener } from './join-types.ts';
import type { ByteStream, Clock, StreamListener, TimerId } from './world.ts';

/**
 * After a break, the last bytes are given up when none has moved for so many looks. That minute outlasts
 * the outage that a connection survives in a tunnel.
 */
const STALLED = { lookMs: 10 * SECOND_MS, looks: 6 } as const;

/** A stream that has been paused, so that others get their turn. */
export interface Waiter {
  takeTurn(): void;
}

export interface Turns {
  /** Counts a chunk from `stream`. If it returns true, `waiter` gets its turn later. */
  mustWait(stream: ByteStream, bytes: number, waiter: Waiter): boolean;
  /** Ends `pair` if its caller, which has sent its end, goes away. Returns what ends the watch. */
  watchCaller?(caller: ByteStream, pair: Joined): () => void;
}

export class JoinedStreams implements Joined {
  /** Absent: a stream is read for as long as the other one takes its bytes. */
  readonly turns: Turns | undefined;
  readonly #forward: Direction;
  readonly #backward: Direction;
  readonly #near: ByteStream;
  readonly #far: ByteStream;
  readonly #listener: JoinListener;
  readonly #clock: Clock;
  #timer: TimerId | undefined;
  #bytes = 0;
  #open = 2;
  #failure: Error | undefined;
  #endWatch: (() => void) | undefined;

  constructor(
    clock: Clock,
    near: ByteStream,
    far: ByteStream,
    listener: JoinListener,
    turns?: Turns,
  ) {
    this.#clock = clock;
    this.turns = turns;
    this.#near = near;
    this.#far = far;
    this.#listener = listener;
    this.#forward = new Direction(this, near, far);
    this.#backward = new Direction(this, far, near);
    near.readFor?.(far);
    far.readFor?.(near);
    near.listen(this.#forward);
    far.listen(this.#backward);
  }

  destroy(error?: Error): void {
    this.#near.reset(error);
    this.#far.reset(error);
  }

  count(from: ByteStream, bytes: number): void {
    this.#bytes += bytes;
    if (from === this.#near) this.#listener.forward(bytes);
    else this.#listener.backward(bytes);
  }

  /** The write buffer of `stream` is empty again, so the other one may continue reading. */
  drained(stream: ByteStream): void {
    (stream === this.#near ? this.#backward : this.#forward).relieve();
  }

  /** `stream` has sent its last byte. */
  ended(stream: ByteStream): void {
    if (stream === this.#near) this.#endWatch = this.turns?.watchCaller?.(stream, this);
  }

  /** Nothing that is written to `stream` will arrive. */
  broke(stream: ByteStream): void {
    (stream === this.#near ? this.#backward : this.#forward).drop();
    if (this.#timer !== undefined || this.#open === 0) return;
    this.#watchProgress('', 0);
    this.#listener.broken?.();
  }

  #watchProgress(before: string, stalledLooks: number): void {
    this.#timer = this.#clock.setTimeout(() => {
      const now = `${this.#bytes} ${this.#near.bufferedBytes} ${this.#far.bufferedBytes}`;
      const looks = now === before ? stalledLooks + 1 : 1;
      if (looks < STALLED.looks) this.#watchProgress(now, looks);
      else this.destroy(cutError('one end has broken off, and the other does not read the rest'));
    }, STALLED.lookMs);
  }

  /** One of the streams has closed. */
  closed(error: Error | undefined): void {
    this.#endWatch?.();
    this.#failure ??= error;
    this.#open -= 1;
    if (this.#open > 0) return;
    if (this.#timer !== undefined) this.#clock.clearTimeout(this.#timer);
    this.#listener.closed(this.#failure);
  }
}

/** The listener of `from`. A class, because closures would double the memory of an idle pair. */
class Direction implements StreamListener, Waiter {
  readonly #pair: JoinedStreams;
  readonly #from: ByteStream;
  readonly #to: ByteStream;
  #isWaiting = false;
  #isFull = false;
  #isDropping = false;
  #ended = false;

  constructor(pair: JoinedStreams, from: ByteStream, to: ByteStream) {
    this.#pair = pair;
    this.#from = from;
    this.#to = to;
  }

  data(chunk: Uint8Array): void {
    if (!this.#isDropping) {
      this.#pair.count(this.#from, chunk.length);
      // The write itself may find the break.
      this.#isFull = !this.#to.write(chunk) && !this.#isDropping;
    }
    this.#isWaiting = this.#pair.turns?.mustWait(this.#from, chunk.length, this) ?? false;
    if (this.#isFull || this.#isWaiting) this.#from.pause();
  }

  takeTurn(): void {
    this.#isWaiting = false;
    if (!this.#isFull) this.#from.resume();
  }

  relieve(): void {
    this.#isFull = false;
    if (!this.#isWaiting) this.#from.resume();
  }

  drop(): void {
    this.#isDropping = true;
    this.relieve();
  }

  broken(): void {
    this.#pair.broke(this.#from);
  }

  end(): void {
    this.#ended = true;
    this.#pair.ended(this.#from);
    this.#to.end();
  }

  drain(): void {
    this.#pair.drained(this.#from);
  }

  closed(error?: Error): void {
    this.#pair.closed(error);
    // After a normal end, the other stream must still send its buffered data.
    if (this.#ended && error === undefined) return;
    if (isCut(error)) this.#to.reset(error);
    else {
      resetAfterWrites(this.#to, error);
      this.broken();
    }
  }
}

/** A stream that cannot wait for its writes is reset at once. */
export function resetAfterWrites(stream: ByteStream, error?: Error): void {
  if (stream.resetAfterWrites) stream.resetAfterWrites(error);
  else stream.reset(error);
}

/** Resets a stream that has no listener yet, because its bytes cannot be delivered. */
export function turnAway(stream: ByteStream): void {
  stream.listen({ data: () => {} });
  stream.reset();
}

/** Closes a stream that has no listener yet. */
export function discard(stream: ByteStream): void {
  stream.listen({ data: () => {} });
  stream.destroy();
}
