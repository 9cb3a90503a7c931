/**
 * Sends the frames of one connection that carries many streams. It decides whose bytes leave when:
 * small writes go at once, and transfers take turns within what `pace.ts` allows in flight.
 */

import { soon } from '../../world/microtask.ts';
import type { ByteStream, Clock } from '../../world/world.ts';
import { encodeHeader, FLAG, FRAME } from '../yamux/frames.ts';
import { append, flushOutput } from './output.ts';
import { Pace, type PacedLayer } from './pace.ts';
import type { TunnelStream } from './stream.ts';

/**
 * A write of up to `SMALL_BYTES` is sent ahead of waiting transfers, as long as the limit of bytes
 * in flight is exceeded by less than `OVERDRAFT_BYTES`.
 */
const SMALL_BYTES = 8 * 1024;
const OVERDRAFT_BYTES = 256 * 1024;
/**
 * The connection must be closed if this much waits to be sent. It is twice the most data that may be
 * in flight, so only a peer that sends pings and never reads the answers gets there.
 */
const UNSENT_BYTES_MAX = 32 * 1024 * 1024;

export interface SenderOptions {
  readonly layer: PacedLayer;
  /**
   * Set to write the frames of all sockets that are read in one pass of the event loop together. By
   * default, those of each read are written at once.
   */
  readonly gathers?: true;
  /** Called before each frame that is no ping, with the ID of its stream. */
  sending(id: number): void;
  /** Called for each frame, with the size of its payload, and after each write of frames. */
  sent?(id: number, payloadBytes: number): void;
  written?(): void;
  /** The other end does not read. */
  stalled(): void;
}

export class FrameSender {
  readonly pace: Pace;
  readonly #connection: ByteStream;
  readonly #clock: Clock;
  readonly #options: SenderOptions;
  readonly #waiting = new Set<TunnelStream>();
  #isFlushDue = false;
  /** Set during the pause after a slice, as `Pace.pauseMs`. */
  #isPausing = false;
  #doubtsDelay = false;
  #isStopped = false;

  constructor(connection: ByteStream, clock: Clock, options: SenderOptions) {
    this.pace = new Pace(options.layer);
    this.#connection = connection;
    this.#clock = clock;
    this.#options = options;
    connection.copyWrites?.();
  }

  /** `content` is the payload of a data frame, or the number in the header of any other. */
  send(type: number, flags: number, id: number, content: Uint8Array | number): void {
    if (this.#isStopped) return;
    if (type !== FRAME.ping) this.#options.sending(id);
    const length = typeof content === 'number' ? content : content.length;
    append(this.#connection, encodeHeader(type, flags, id, length));
    if (typeof content !== 'number') append(this.#connection, content);
    this.#options.sent?.(id, typeof content === 'number' ? 0 : length);
    this.#flushSoon();
  }

  ping(): void {
    this.pace.marked(this.#clock.monotonic());
    this.send(FRAME.ping, FLAG.syn, 0, this.pace.lastingSlackMs);
  }

  /** Takes a ping of the other end, or its answer to one. Returns false if no ping was open. */
  pinged(flags: number, value: number): boolean {
    if (flags & FLAG.syn) this.pace.noteToldSlack(value);
    const { slackMs } = this.pace;
    if (flags & FLAG.syn) this.send(FRAME.ping, FLAG.ack, 0, 0);
    else if (!this.pace.answered(this.#clock.monotonic())) return false;
    // The budget may have fallen below the bytes that no ping follows, and only an answer makes room.
    else if (this.pace.isMarkDue) this.ping();
    else if (this.#waiting.size > 0) this.#flushSoon();
    this.#confirmDelay(slackMs);
    return true;
  }

  /** Takes the time of an answer that is not that of a ping. */
  noteRoundTrip(ms: number): void {
    const { slackMs } = this.pace;
    this.pace.noteRoundTrip(ms, this.#clock.monotonic());
    this.#confirmDelay(slackMs);
  }

  /** An answer that is suddenly late may have met an outage, and no queue. The next one tells which. */
  #confirmDelay(formerSlackMs: number): void {
    this.#doubtsDelay ||= this.pace.slackMs > 2 * formerSlackMs;
    if (!this.#doubtsDelay || this.pace.isWaiting) return;
    this.#doubtsDelay = false;
    if (this.pace.slackMs > 0) this.ping();
  }

  /** Must be called twice a second, unless the pace is settled. */
  tick(): void {
    if (this.pace.ticked() && this.pace.isMarkDue) this.ping();
  }

  /** As `StreamCarrier.offer`. */
  offer(stream: TunnelStream, bytes: Uint8Array): number {
    const { room } = this.pace;
    const isSmall = bytes.length <= SMALL_BYTES && room > -OVERDRAFT_BYTES;
    const mustWait = this.#waiting.size > 0 || this.#isPausing || this.pace.isExploring;
    const size = isSmall ? bytes.length : mustWait ? 0 : Math.min(bytes.length, room);
    for (let at = 0; at < size;) {
      const end = Math.min(at + this.pace.slice, size);
      this.#sendData(stream, bytes.subarray(at, end));
      at = end;
    }
    return Math.max(size, 0);
  }

  wait(stream: TunnelStream): void {
    this.#waiting.add(stream);
    this.#flushSoon();
  }

  forget(stream: TunnelStream): void {
    this.#waiting.delete(stream);
  }

  /** Writes the frames that were sent so far, and drops all later ones. */
  stop(): void {
    this.#isStopped = true;
    flushOutput();
  }

  #sendData({ id }: TunnelStream, part: Uint8Array): void {
    this.send(FRAME.data, FLAG.none, id, part);
    this.pace.sent(part.length);
    if (this.pace.isMarkDue) this.ping();
  }

  #pause(): void {
    const { pauseMs } = this.pace;
    if (pauseMs === 0) return;
    this.#isPausing = true;
    this.#clock.setTimeout(() => {
      this.#isPausing = false;
      if (this.#waiting.size > 0) this.#flushSoon();
    }, pauseMs);
  }

  #flushSoon(): void {
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    if (this.#options.gathers) this.#clock.setTimeout(() => this.#flush(), 0);
    else (this.#clock.afterMicrotasks ?? soon)(() => this.#flush());
  }

  /**
   * Lets the waiting streams send in rotation. A stream that still has data afterwards goes to the
   * end of the queue.
   */
  #flush(): void {
    for (const stream of this.#waiting) {
      const { room, unmarkedRoom } = this.pace;
      if (room <= 0 || this.#isPausing) break;
      this.#waiting.delete(stream);
      // A slice may exceed the budget, since a part of one would leave a packet half empty.
      stream.takeTurn(unmarkedRoom, (part) => {
        this.#sendData(stream, part);
        if (part.length === unmarkedRoom) this.#pause();
      });
    }
    this.#isFlushDue = false;
    flushOutput();
    this.#options.written?.();
    if (this.#connection.bufferedBytes > UNSENT_BYTES_MAX) this.#options.stalled();
  }
}
