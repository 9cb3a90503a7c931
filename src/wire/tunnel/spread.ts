/**
 * Spreads the transfers of one tunnel over its subflows. On a lossy line, cubic lets one connection
 * carry only a fraction of the line's rate, and each further one about as much again. The tunnel's own
 * connection is then left to small calls. This file moves streams between the two, and reports what holds
 * them back. The chart `machines/gateway/subflows.ts` decides how many subflows are used.
 */

import type { ByteStream, Clock, TimerId } from '../../world/world.ts';
import { FLAG, FRAME, type YamuxHeader } from '../yamux/frames.ts';
import { SUBFLOWS_MAX } from './limits.ts';
import { LineJudge, type LineVerdict } from './line-judge.ts';
import type { LineMeter } from './line-meter.ts';
import { PieceSender } from './piece-sender.ts';
import { ArrivingPiece, PIECE_FLAG, type Piece, PieceOrder } from './pieces.ts';
import type { FrameSender } from './sender.ts';
import type { TunnelStream } from './stream.ts';
import { Subflow } from './subflow.ts';
import type { WindowBudget } from './window-budget.ts';

const TICK_MS = 500;
/** A stream that sends this much within a tick is a transfer. */
const TRANSFER_BYTES = 8 * 1024;
/** A transfer has ended after so many ticks without one, and a subflow is closed after so many without a byte. */
const ENDED_TICKS = 6;
const UNUSED_TICKS = 16;
/** Each may add three pieces that do not wait for room. Further transfers stay in the tunnel. */
const SPREAD_STREAMS_MAX = 256;
const NO_DATA = new Uint8Array(0);

/** Called twice a second during a transfer, and once after it. */
export type SpreadListener = (verdict: LineVerdict | 'ended') => void;

export interface SpreadOptions {
  /** The tunnel's own connection, and the sender of its frames. */
  readonly connection: ByteStream;
  readonly sender: FrameSender;
  readonly clock: Clock;
  readonly windows: WindowBudget;
  readonly meter: LineMeter;
  readonly streams: ReadonlyMap<number, TunnelStream>;
  /** The other end has broken the protocol. */
  fail(what: string): void;
}

export class Spread {
  readonly #options: SpreadOptions;
  readonly #judge = new LineJudge();
  readonly #order: PieceOrder;
  readonly #pieces: PieceSender;
  readonly #judged: SpreadListener;
  #subflows: readonly Subflow[] = [];
  #width = 0;
  /** The streams that send pieces, each with the number after its last one. */
  readonly #spread = new Map<TunnelStream, number>();
  readonly #waiting = new Set<TunnelStream>();
  /** What each stream has sent in this tick. A tick begins with the first write that could be a transfer's. */
  readonly #sentBytes = new Map<TunnelStream, number>();
  #hasWaited = false;
  #ticksSinceTransfer = ENDED_TICKS;
  #timer: TimerId | undefined;
  #isPumping = false;
  #isClosed = false;

  constructor(options: SpreadOptions, judged: SpreadListener) {
    const { clock, windows, sender } = options;
    this.#options = options;
    this.#judged = judged;
    this.#order = new PieceOrder(windows, (piece) => this.#deliver(piece));
    this.#pieces = new PieceSender(clock, windows, (number, payload) =>
      sender.send(FRAME.data, PIECE_FLAG, number, payload),
    );
  }

  get subflowCount(): number {
    return this.#subflows.length;
  }

  /** How many subflows the other end has taken. */
  get provenCount(): number {
    return this.#subflows.filter(({ isProven }) => isProven).length;
  }

  /** Lets transfers use so many subflows, as far as they are open. With 0, they return to the tunnel. */
  setWidth(width: number): void {
    this.#width = width;
    this.#pump();
  }

  /** Takes a connection that leads to the tunnel's other end, and whose ticket was sent or checked. */
  add(connection: ByteStream, side: 'dialer' | 'acceptor'): void {
    const { meter } = this.#options;
    // The dialer knows better which of them still work.
    if (this.#subflows.length >= SUBFLOWS_MAX)
      this.#subflows.toSorted((a, b) => b.quietTicks - a.quietTicks)[0]?.close();
    if (this.#isClosed) {
      connection.destroy();
      return;
    }
    const subflow: Subflow = new Subflow(connection, side, {
      piece: (piece) => this.takePiece(piece, 'subflow'),
      acknowledged: (next, latest) => {
        this.#judge.noteRoundTrip(this.#pieces.findAgeMs(latest, subflow));
        this.#takeAck(next);
      },
      heard: () => {
        this.#pump();
        return this.#order.next;
      },
      counted: (bytes) => meter.countSubflow(bytes),
      closed: () => {
        this.#subflows = this.#subflows.filter((one) => one !== subflow);
        this.#pieces.repeatAllOf(subflow);
        this.#pump();
      },
    });
    this.#subflows = [...this.#subflows, subflow];
    meter.countSubflow('opening');
    if (side === 'acceptor') subflow.acknowledge(this.#order.next);
    this.#tickLater();
  }

  /** Must be called while the tunnel's sender still sends. */
  close(): void {
    this.#isClosed = true;
    // The end of the tunnel would overtake these resets, and their connections would wait for another tunnel.
    for (const { streamId, flags } of this.#pieces.unacknowledged)
      if (flags === FLAG.rst) this.#options.sender.send(FRAME.windowUpdate, flags, streamId, 0);
    if (this.#timer !== undefined) this.#options.clock.clearTimeout(this.#timer);
    this.#pieces.close();
    this.#order.close();
    for (const subflow of this.#subflows) subflow.close();
  }

  // The methods below stand between the streams and the tunnel's sender, as those of `StreamCarrier`.

  offer(stream: TunnelStream, bytes: Uint8Array): number {
    this.#count(stream, bytes.length);
    if (!this.#takes(stream)) return this.#options.sender.offer(stream, bytes);
    if (this.#waiting.size > 0) return 0;
    this.#pieces.measure(this.#used);
    let at = 0;
    for (let room = this.#pieces.room; room > 0 && at < bytes.length; room = this.#pieces.room) {
      this.#send(stream, FLAG.none, bytes.subarray(at, at + room));
      at += room;
    }
    return Math.min(at, bytes.length);
  }

  wait(stream: TunnelStream): void {
    this.#count(stream, stream.bufferedBytes);
    if (!this.#takes(stream)) {
      this.#options.sender.wait(stream);
      return;
    }
    this.#waiting.add(stream);
    this.#hasWaited = true;
  }

  /** Sends an end or a reset behind the pieces of its stream. Returns false if that has none. */
  signal(stream: TunnelStream, flags: number): boolean {
    if (flags === FLAG.none || !this.#spread.has(stream)) return false;
    this.#send(stream, flags, NO_DATA);
    return true;
  }

  forget(stream: TunnelStream): void {
    this.#waiting.delete(stream);
    this.#spread.delete(stream);
  }

  // The methods below receive.

  /** Takes the header of a piece or an acknowledgement in the tunnel. Returns where its payload goes. */
  takeHeader(header: YamuxHeader): ArrivingPiece | undefined {
    const piece = header.type === FRAME.data ? ArrivingPiece.begin(header) : undefined;
    if (header.type === FRAME.windowUpdate) this.#takeAck(header.streamId);
    else if (piece === undefined) this.#options.fail(`a piece of ${header.length} bytes`);
    this.#pump();
    return piece;
  }

  takePiece(piece: ArrivingPiece, way: 'subflow' | 'tunnel'): void {
    const { sender, fail } = this.#options;
    if (!this.#order.take(piece)) fail('too many pieces behind one that is missing');
    else if (way === 'tunnel') sender.send(FRAME.windowUpdate, PIECE_FLAG, this.#order.next, 0);
  }

  #takeAck(next: number): void {
    if (!this.#pieces.acknowledge(next)) this.#options.fail('a piece that it cannot have');
  }

  /** Pieces may still arrive for a stream that this side has reset. They are discarded. */
  #deliver({ streamId, flags, data }: Piece): void {
    const stream = this.#options.streams.get(streamId);
    if (flags !== FLAG.none) stream?.signalled(flags, 0);
    else if (stream?.accepts(data.length) === false)
      this.#options.fail(`more than stream ${streamId} has allowed`);
    else stream?.receive(data);
  }

  // The methods below send.

  get #used(): readonly Subflow[] {
    if (this.#width === 0 || !this.#pieces.hasNumbers) return [];
    return this.#subflows.filter(({ isProven }) => isProven).slice(0, this.#width);
  }

  /** Only the connections of services spread: they alone end by an acknowledgement, and so before their tunnel. */
  #count(stream: TunnelStream, bytes: number): void {
    if (stream.lineUse !== 'calls') return;
    if (this.#timer === undefined && bytes < TRANSFER_BYTES / 4) return;
    this.#sentBytes.set(stream, (this.#sentBytes.get(stream) ?? 0) + bytes);
    this.#tickLater();
  }

  #isTransfer(stream: TunnelStream): boolean {
    return (this.#sentBytes.get(stream) ?? 0) >= TRANSFER_BYTES;
  }

  /** Whether the stream sends pieces. It begins to do so now if it is a transfer, and a subflow is there. */
  #takes(stream: TunnelStream): boolean {
    if (this.#spread.has(stream)) return true;
    if (this.#width === 0 || this.#spread.size >= SPREAD_STREAMS_MAX) return false;
    if (!this.#isTransfer(stream)) return false;
    this.#pieces.measure(this.#used);
    if (this.#pieces.room === 0) return false;
    this.#options.sender.forget(stream);
    this.#pieces.send({ streamId: 0, flags: FLAG.none, data: NO_DATA }, 'tunnel');
    this.#spread.set(stream, this.#pieces.next);
    return true;
  }

  #send(stream: TunnelStream, flags: number, data: Uint8Array): void {
    this.#pieces.send({ streamId: stream.id, flags, data }, 'subflow');
    this.#spread.set(stream, this.#pieces.next);
  }

  /** Lets the waiting streams send in rotation, as far as the subflows have room. */
  #pump(): void {
    if (this.#isPumping || this.#isClosed) return;
    if (this.#spread.size === 0 && this.#pieces.acknowledged === this.#pieces.next) return;
    this.#isPumping = true;
    const used = this.#used;
    this.#pieces.measure(used);
    this.#pieces.repeatLate();
    for (const stream of this.#waiting) {
      const { room } = this.#pieces;
      if (room === 0) break;
      this.#waiting.delete(stream);
      stream.takeTurn(room, (part) => this.#send(stream, FLAG.none, part));
    }
    if (used.length === 0) for (const stream of this.#spread.keys()) this.#release(stream);
    this.#isPumping = false;
  }

  /** Returns a stream to the tunnel, unless its next frame could overtake a piece there. */
  #release(stream: TunnelStream): void {
    if ((this.#spread.get(stream) ?? 0) > this.#pieces.acknowledged) return;
    this.#spread.delete(stream);
    if (this.#waiting.delete(stream)) this.#options.sender.wait(stream);
  }

  #tickLater(): void {
    if (!this.#isClosed)
      this.#timer ??= this.#options.clock.setTimeout(() => this.#tick(), TICK_MS);
  }

  #tick(): void {
    for (const subflow of this.#subflows) if (++subflow.quietTicks > UNUSED_TICKS) subflow.close();
    this.#pump();
    for (const stream of this.#spread.keys())
      if (!this.#isTransfer(stream) && !this.#waiting.has(stream)) this.#release(stream);
    this.#report();
    this.#sentBytes.clear();
    this.#hasWaited = false;
    this.#timer = undefined;
    const hasPieces = this.#spread.size > 0 || this.#subflows.length > 0;
    if (hasPieces || this.#ticksSinceTransfer < ENDED_TICKS) this.#tickLater();
  }

  #report(): void {
    const { connection } = this.#options;
    if (this.#sentBytes.keys().some((stream) => this.#isTransfer(stream))) {
      const carrying =
        this.#spread.size > 0 ? this.#used.map((one) => one.connection) : [connection];
      this.#ticksSinceTransfer = 0;
      this.#judged(this.#judge.judge(connection, carrying, this.#hasWaited));
    } else if (++this.#ticksSinceTransfer >= ENDED_TICKS) {
      this.#judge.forget(connection);
      if (this.#ticksSinceTransfer === ENDED_TICKS) this.#judged('ended');
    }
  }
}
