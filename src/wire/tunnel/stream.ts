/**
 * One forwarded connection inside a tunnel, with its own flow control. Its window grows while its
 * reader keeps up, so that it can fill a network with a long round trip, and a reader that stalls
 * stops only its own sender. Bytes are copied only if they must wait.
 */

import { borrowCopy, giveBack, share } from '../../base/spare-buffers.ts';
import { cutError } from '../../world/cuts.ts';
import { soon } from '../../world/microtask.ts';
import type { ByteStream, Endpoint, StreamListener } from '../../world/world.ts';
import { pushJoined } from '../pieces.ts';
import { FLAG } from '../yamux/frames.ts';
import type { LineUse } from './line-meter.ts';
import { WINDOW_FIRST, type WindowBudget } from './window-budget.ts';

const WINDOW_MAX = 8 * 1024 * 1024;
/** A stream that takes longer for a quarter of its window is not slowed by that window. */
const BRISK_MS = 2_000;
/**
 * Once its window has grown, a call takes up to so many bytes ahead of the pace. A server that has closed its
 * socket loses what is still in it as soon as its client sends anything, such as a ping.
 */
const AHEAD = { bytesMax: 1024 * 1024, roomMin: WINDOW_FIRST } as const;

/** `rst` cuts a stream at once. `break` resets it after the bytes that were sent, which its reader still gets. */
export type Signal = 'none' | 'fin' | 'rst' | 'break';

/** The flags of the window update with each signal. Protocol 1 takes a `break` for an `rst`. */
export const SIGNAL_FLAGS: Readonly<Record<Signal, number>> = {
  none: FLAG.none,
  fin: FLAG.fin,
  rst: FLAG.rst,
  break: FLAG.rst | FLAG.fin,
};

/** The part of a session that its streams use. */
export interface StreamCarrier {
  /** Set if programs write to its streams, which then take bytes ahead of the pace. */
  readonly readsAhead?: true;
  readonly local: Endpoint;
  readonly remote: Endpoint;
  /** When bytes last arrived, by the monotonic clock. */
  readonly heardAtMs: number;
  /** Sends as much as may leave at once, and returns that number. Keeps no reference to `bytes`. */
  offer(stream: TunnelStream, bytes: Uint8Array): number;
  /** Queues the stream, which has bytes that could not be sent at once. */
  wait(stream: TunnelStream): void;
  signal(stream: TunnelStream, what: Signal, granted: number): void;
  finished(stream: TunnelStream): void;
}

type Half = 'open' | 'due' | 'ended';

export class TunnelStream implements ByteStream {
  readonly id: number;
  readonly #carrier: StreamCarrier;
  readonly #budget: WindowBudget | undefined;
  #listener: StreamListener | undefined;
  #paused = true;
  #lends = false;
  #keep: (bytes: Uint8Array) => Uint8Array = borrowCopy;
  #held: Uint8Array[] = [];
  #heldBytes = 0;
  #unsent: Uint8Array[] = [];
  #unsentBytes = 0;
  #mayReceive = WINDOW_FIRST;
  #maySend = WINDOW_FIRST;
  #window = WINDOW_FIRST;
  /** The part of the window that the budget counts as growth. */
  #growthBytes = 0;
  #grantedAtMs: number;
  #incoming: Half = 'open';
  #outgoing: Half = 'open';
  #life: 'open' | 'closed' | 'reported' = 'open';
  #error: Error | undefined;
  /** The other end has broken off, and the reader has not taken the bytes before that yet. */
  #break: Error | undefined;
  /** Set by `resetAfterWrites`. */
  #lastWrites: { readonly error: Error | undefined } | undefined;

  /** `budget` is absent for a stream whose reader never pauses, and which therefore holds nothing. */
  constructor(carrier: StreamCarrier, id: number, budget: WindowBudget | undefined) {
    this.#budget = budget;
    this.#grantedAtMs = carrier.heardAtMs;
    budget?.countStreams(1);
    this.#carrier = carrier;
    this.id = id;
  }

  get local(): Endpoint {
    return this.#carrier.local;
  }

  /** When the tunnel has last got any bytes, by the monotonic clock. */
  get heardAtMs(): number {
    return this.#carrier.heardAtMs;
  }

  get remote(): Endpoint {
    return this.#carrier.remote;
  }

  /** A stream without a budget carries a resumable connection, and only services have those. */
  get lineUse(): LineUse {
    return this.#budget === undefined ? 'calls' : 'servers';
  }

  get bufferedBytes(): number {
    return this.#unsentBytes;
  }

  get room(): number {
    return Math.min(this.#maySend - this.#unsentBytes, this.#budget?.writeBytes ?? Infinity);
  }

  get isClosed(): boolean {
    return this.#life !== 'open';
  }

  get isBroken(): boolean {
    return this.#break !== undefined;
  }

  /** Whether both ends have sent all their bytes. The reader may not have taken them yet. */
  get isComplete(): boolean {
    return this.#incoming !== 'open' && this.#outgoing === 'ended';
  }

  get #isWritable(): boolean {
    return this.#outgoing === 'open' && this.#life === 'open' && !this.#break && !this.#lastWrites;
  }

  get #takesAhead(): boolean {
    if (!this.#carrier.readsAhead || !this.#isWritable) return false;
    return this.#unsentBytes < AHEAD.bytesMax && this.room >= AHEAD.roomMin;
  }

  listen(listener: StreamListener): void {
    this.#listener = listener;
    if (this.#break && listener.broken) soon(() => this.#listener?.broken?.());
    else if (this.#break) this.close(this.#break);
    this.#paused = true;
    this.resume();
  }

  lendChunks(): void {
    this.#lends = true;
  }

  /**
   * Does nothing. `ByteStream` has this method to ask a stream to copy written bytes, and this
   * stream copies those that it cannot send at once.
   */
  copyWrites(): void {}

  /** From now on, each written chunk is the writer's own copy, which can wait without another. */
  shareWrites(): void {
    this.#keep = share;
  }

  unshift(chunk: Uint8Array): void {
    if (chunk.length === 0 || this.#life !== 'open') return;
    this.#held.unshift(chunk);
    this.#hold(chunk.length);
    if (!this.#paused) soon(() => this.#deliver());
  }

  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    if (!this.#paused) return;
    this.#paused = false;
    const isOver = this.#life === 'closed' || this.#break !== undefined;
    const isBehind = this.#heldBytes > 0 || this.#incoming === 'due' || isOver;
    if (isBehind) soon(() => this.#deliver());
    else this.#grant();
  }

  write(chunk: Uint8Array): boolean {
    if (!this.#isWritable) return false;
    const allowed = this.#unsentBytes > 0 ? 0 : Math.min(chunk.length, this.#maySend);
    const sent = allowed > 0 ? this.#carrier.offer(this, chunk.subarray(0, allowed)) : 0;
    this.#maySend -= sent;
    if (sent === chunk.length) return this.#unsentBytes === 0;
    pushJoined(this.#unsent, this.#keep(chunk.subarray(sent)));
    this.#countUnsent(chunk.length - sent);
    if (this.#maySend > 0) this.#carrier.wait(this);
    return this.#takesAhead;
  }

  end(): void {
    if (!this.#isWritable) return;
    this.#outgoing = 'due';
    if (this.#unsentBytes === 0) this.#sendEnd();
  }

  destroy(error?: Error): void {
    if (this.#life === 'open' && !this.#break) this.#carrier.signal(this, 'rst', 0);
    this.close(error);
  }

  reset(error?: Error): void {
    this.destroy(error);
  }

  resetAfterWrites(error?: Error): void {
    this.#lastWrites ??= { error };
    this.#breakIfDue();
  }

  // The methods below are called by the session that carries this stream.

  /** Called when this stream is next in the queue. Passes at most `max` waiting bytes to `send`. */
  takeTurn(max: number, send: (part: Uint8Array) => void): void {
    const [first] = this.#unsent;
    if (first === undefined) return;
    const size = Math.min(first.length, max, this.#maySend);
    if (size === first.length) this.#unsent.shift();
    else this.#unsent[0] = first.subarray(size);
    this.#maySend -= size;
    this.#countUnsent(-size);
    send(first.subarray(0, size));
    if (size === first.length) giveBack(first);
    if (this.#unsentBytes > 0) {
      if (this.#maySend > 0) this.#carrier.wait(this);
    } else if (this.#outgoing === 'due') this.#sendEnd();
    else this.#listener?.drain?.();
    this.#breakIfDue();
  }

  /** Takes a window update of the other end. */
  signalled(flags: number, granted: number): void {
    if (flags & FLAG.rst && flags & FLAG.fin) this.remoteBroke(new Error('connection reset'));
    else if (flags & FLAG.rst) this.close(new Error('connection reset'));
    else if (flags & FLAG.fin) this.remoteEnded();
    else this.granted(granted);
  }

  granted(bytes: number): void {
    this.#maySend += bytes;
    if (this.#unsentBytes === 0 || this.#maySend <= 0) return;
    this.#carrier.wait(this);
    if (this.#takesAhead) this.#listener?.drain?.();
  }

  /** Whether the peer may send this many more bytes. */
  accepts(bytes: number): boolean {
    return this.#incoming === 'open' && bytes <= this.#mayReceive;
  }

  /** Takes data from the other end. The memory of `part` is valid only during the call. */
  receive(part: Uint8Array): void {
    if (this.#life !== 'open') return;
    this.#mayReceive -= part.length;
    if (this.#paused || this.#heldBytes > 0) {
      pushJoined(this.#held, this.#lends ? borrowCopy(part) : new Uint8Array(part));
      this.#hold(part.length);
      return;
    }
    this.#listener?.data(this.#lends ? part : new Uint8Array(part));
    this.#grant();
  }

  remoteEnded(): void {
    if (this.#incoming !== 'open') return;
    this.#incoming = 'due';
    if (this.#heldBytes === 0) this.#deliver();
  }

  /** Nothing more can be sent or received. A reader that wants them still gets the bytes that are held. */
  remoteBroke(error: Error): void {
    if (this.#life !== 'open' || this.#break) return;
    const hasRest = this.#heldBytes > 0 || this.#incoming === 'due';
    const listener = this.#listener;
    if (!hasRest || (listener !== undefined && !listener.broken)) {
      this.close(error);
      return;
    }
    this.#break = error;
    this.#stopSending();
    listener?.broken?.();
  }

  /** Its session is lost. That is a break for its reader, and a stream that has none yet just ends. */
  lose(error: Error): void {
    if (this.#listener === undefined) this.close(error);
    else this.remoteBroke(error);
  }

  /** Ends the stream locally, and sends nothing to the other end. */
  close(error?: Error): void {
    if (this.#life !== 'open') return;
    this.#life = 'closed';
    this.#error = error;
    this.#held = [];
    this.#hold(-this.#heldBytes);
    this.#setGrowth(0);
    this.#budget?.countStreams(-1);
    if (!this.#break) this.#stopSending();
    soon(() => this.#deliver());
  }

  #stopSending(): void {
    this.#unsent = [];
    this.#countUnsent(-this.#unsentBytes);
    this.#carrier.finished(this);
  }

  #breakIfDue(): void {
    if (!this.#lastWrites || this.#unsentBytes > 0 || this.#life !== 'open') return;
    if (!this.#break) this.#carrier.signal(this, 'break', 0);
    this.close(this.#lastWrites.error);
  }

  #deliver(): void {
    const listener = this.#listener;
    if (listener === undefined) return;
    if (this.#life === 'closed') {
      this.#life = 'reported';
      listener.closed?.(this.#error);
    }
    while (!this.#paused && this.#life === 'open' && this.#heldBytes > 0) {
      const part = this.#held.shift() as Uint8Array;
      this.#hold(-part.length);
      this.#listener?.data(part);
      giveBack(part);
    }
    if (this.#paused || this.#life !== 'open') return;
    if (this.#incoming !== 'due') {
      if (this.#break) this.close(this.#break);
      else this.#grant();
      return;
    }
    this.#incoming = 'ended';
    this.#setGrowth(0);
    this.#listener?.end?.();
    if (this.#outgoing === 'ended' || this.#break) this.close(this.#break);
  }

  /**
   * Allows the other end to send more, once the reader has taken all data and a quarter of the
   * window is used.
   */
  #grant(): void {
    if (this.#paused || this.#incoming !== 'open' || this.#life !== 'open') return;
    const used = this.#window - this.#mayReceive;
    if (used < this.#window / 4) return;
    const { heardAtMs } = this.#carrier;
    const isBrisk = heardAtMs - this.#grantedAtMs < BRISK_MS;
    this.#grantedAtMs = heardAtMs;
    this.#resize(isBrisk ? Math.min(this.#window + used, WINDOW_MAX) : this.#mayReceive);
    const more = this.#window - this.#mayReceive;
    this.#mayReceive = this.#window;
    if (more > 0) this.#carrier.signal(this, 'none', more);
  }

  /** Sets the window as near to `wanted` as the budget allows. What was granted before stays granted. */
  #resize(wanted: number): void {
    this.#setGrowth(0);
    const base = this.#budget?.baseBytes ?? WINDOW_FIRST;
    const allowed = base + (this.#budget?.offeredGrowthBytes ?? Infinity);
    this.#window = Math.max(Math.min(wanted, allowed), base, this.#mayReceive);
    this.#setGrowth(this.#window - base);
  }

  #setGrowth(bytes: number): void {
    this.#budget?.countGrowth(-this.#growthBytes);
    this.#budget?.countGrowth(bytes);
    this.#growthBytes = bytes;
  }

  #sendEnd(): void {
    this.#outgoing = 'ended';
    this.#carrier.signal(this, 'fin', 0);
    if (this.#incoming === 'ended') this.close();
  }

  #countUnsent(delta: number): void {
    this.#unsentBytes += delta;
    this.#budget?.countUnsent(delta);
  }

  #hold(delta: number): void {
    this.#heldBytes += delta;
    this.#budget?.countHeld(delta);
    if (delta > 0 && this.#budget?.isOverdrawn) {
      this.destroy(
        cutError('too many connections of its tunnel have left their first bytes unread'),
      );
    }
  }
}
