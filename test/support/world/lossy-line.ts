/**
 * A line with a rate, a queue and random loss, and a model of TCP and TLS on it. The simulated network
 * has no congestion window, and so cannot show how a transfer fares on a poor line.
 *
 * TCP is modelled as Linux behaves with small windows: it finds a loss by a later acknowledgement or by a
 * timer, and cubic then shrinks its window by 30 %. bbr keeps its window, and never overfills the queue.
 * Bytes are delivered in whole TLS records.
 */

import { createSeededRandom } from '../../../src/world/simulated/random.ts';
import type { ByteStream, Clock, Congestion, StreamListener } from '../../../src/world/world.ts';

const PACKET = { bytes: 1_448, headBytes: 52 };
const RECORD = { bytes: 16_384, headBytes: 22 };
const CUBIC = { firstPackets: 10, shrinking: 0.7, growth: 0.53 };
const TIMEOUT_MIN_MS = 200;

export interface LineShape {
  readonly bytesPerMs: number;
  readonly roundTripMs: number;
  readonly queueMs: number;
  readonly loss: number;
  readonly congestion: 'cubic' | 'bbr';
}

interface Packet {
  /** Where its bytes begin and end among all that were written. */
  readonly from: number;
  readonly to: number;
  sentAtMs: number;
  order: number;
}

export class LossyLine {
  shape: LineShape;
  readonly clock: Clock;
  /** All bytes that were put on the line, with headers. */
  bytes = 0;
  readonly #random: { float(): number };
  readonly #freeAtMs = [0, 0];

  constructor(clock: Clock, shape: LineShape, seed: number) {
    this.clock = clock;
    this.shape = shape;
    this.#random = createSeededRandom(seed);
  }

  connect(): readonly [LineEnd, LineEnd] {
    const ends = [new LineEnd(this, 0), new LineEnd(this, 1)] as const;
    [ends[0].peer, ends[1].peer] = [ends[1], ends[0]];
    return ends;
  }

  /** Returns how long a packet takes to the other end; `undefined` if it is lost. */
  carry(side: number, bytes: number): number | undefined {
    const { bytesPerMs, roundTripMs, queueMs, loss, congestion } = this.shape;
    const nowMs = this.clock.monotonic();
    const waitMs = Math.max((this.#freeAtMs[side] ?? 0) - nowMs, 0);
    this.bytes += bytes;
    if (this.#random.float() < loss || (waitMs > queueMs && congestion !== 'bbr')) return undefined;
    this.#freeAtMs[side] = nowMs + waitMs + bytes / bytesPerMs;
    return waitMs + bytes / bytesPerMs + roundTripMs / 2;
  }

  /** Whether bbr, which sends at the rate of the line, would hold the next packet back. */
  isBusy(side: number): boolean {
    const waitMs = (this.#freeAtMs[side] ?? 0) - this.clock.monotonic();
    return this.shape.congestion === 'bbr' && waitMs > 5;
  }
}

export class LineEnd implements ByteStream {
  readonly local = { address: '10.0.0.1', port: 1 };
  readonly remote = { address: '10.0.0.2', port: 2 };
  readonly bufferedBytes = 0;
  peer: LineEnd = this;
  isClosed = false;
  /** While it is set, none of its packets arrives. */
  isCut = false;
  readonly #line: LossyLine;
  readonly #side: number;
  #listener: StreamListener | undefined;
  readonly #records: { readonly to: number; readonly bytes: Uint8Array }[] = [];
  #written = 0;
  #sent = 0;
  #delivered = 0;
  readonly #arrived = new Map<number, number>();
  readonly #flying = new Set<Packet>();
  readonly #lost: Packet[] = [];
  #order = 0;
  #window = CUBIC.firstPackets;
  #threshold = Infinity;
  #shrunkAtOrder = 0;
  #roundTripMs: number;
  #retransmissions = 0;
  #lastArrivalMs = 0;
  #timeouts = 0;
  #hasTimer = { loss: false, rate: false };

  constructor(line: LossyLine, side: number) {
    this.#line = line;
    this.#side = side;
    this.#roundTripMs = line.shape.roundTripMs;
  }

  listen(listener: StreamListener): void {
    this.#listener = listener;
  }

  write(chunk: Uint8Array): boolean {
    for (let at = 0; at < chunk.length; at += RECORD.bytes) {
      const bytes = new Uint8Array(chunk.subarray(at, at + RECORD.bytes));
      this.#written += bytes.length + RECORD.headBytes;
      this.#records.push({ to: this.#written, bytes });
    }
    this.#send();
    return true;
  }

  readCongestion(): Congestion {
    const packets = Math.floor(this.#packetsMax);
    const busy = this.#flying.size + this.#lost.length;
    return {
      windowBytes: packets * PACKET.bytes,
      roomBytes: (packets - busy) * PACKET.bytes - (this.#written - this.#sent),
      packetBytes: PACKET.bytes,
      roundTripMs: this.#roundTripMs,
      lowestRoundTripMs: this.#line.shape.roundTripMs,
      sentPackets: this.#order,
      retransmissions: this.#retransmissions,
      deliveredBytes: this.#delivered,
      yieldsToLoss: this.#line.shape.congestion === 'cubic',
    };
  }

  destroy(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    const { clock, shape } = this.#line;
    clock.setTimeout(() => this.#listener?.closed?.(), 0);
    // The end does not overtake the packets before it.
    const ms = Math.max(shape.roundTripMs / 2, this.#lastArrivalMs - clock.monotonic() + 1);
    if (!this.isCut) clock.setTimeout(() => this.peer.destroy(), ms);
  }

  reset = this.destroy;
  end = this.destroy;
  unshift = refuse;
  pause = refuse;
  resume = refuse;

  get #packetsMax(): number {
    const { congestion, bytesPerMs, roundTripMs } = this.#line.shape;
    return congestion === 'bbr' ? 4 + (2 * bytesPerMs * roundTripMs) / PACKET.bytes : this.#window;
  }

  #send(): void {
    while (!this.isClosed && this.#flying.size + 1 <= this.#packetsMax) {
      if (this.#lost.length === 0 && this.#sent === this.#written) return;
      if (this.#line.isBusy(this.#side)) {
        this.#after('rate', 2, () => this.#send());
        return;
      }
      const again = this.#lost.shift();
      const to = Math.min(this.#sent + PACKET.bytes, this.#written);
      const packet = again ?? { from: this.#sent, to, sentAtMs: 0, order: 0 };
      if (again === undefined) this.#sent = to;
      else this.#retransmissions += 1;
      this.#transmit(packet);
    }
  }

  #transmit(packet: Packet): void {
    const { clock, shape } = this.#line;
    [packet.sentAtMs, packet.order] = [clock.monotonic(), ++this.#order];
    this.#flying.add(packet);
    this.#watch();
    const ms = this.#line.carry(this.#side, packet.to - packet.from + PACKET.headBytes);
    if (ms === undefined || this.isCut) return;
    this.#lastArrivalMs = packet.sentAtMs + ms;
    clock.setTimeout(() => this.#arrive(packet), ms);
    clock.setTimeout(() => this.#acknowledge(packet), ms + shape.roundTripMs / 2);
  }

  #arrive({ from, to }: Packet): void {
    if (from >= this.#delivered) this.#arrived.set(from, to);
    for (let end = this.#arrived.get(this.#delivered); end; end = this.#arrived.get(end)) {
      this.#arrived.delete(this.#delivered);
      this.#delivered = end;
    }
    const whole = this.#records.findIndex((record) => record.to > this.#delivered);
    const records = this.#records.splice(0, whole < 0 ? Infinity : whole);
    if (records.length === 0 || this.peer.isClosed) return;
    this.peer.#listener?.data(Buffer.concat(records.map(({ bytes }) => bytes)));
  }

  #acknowledge(packet: Packet): void {
    const isLimited = this.#flying.size + 1 > this.#window || this.#threshold === Infinity;
    if (!this.#flying.delete(packet)) return;
    this.#timeouts = 0;
    this.#roundTripMs += (this.#line.clock.monotonic() - packet.sentAtMs - this.#roundTripMs) / 8;
    for (const earlier of this.#flying) if (earlier.order < packet.order) this.#lose(earlier);
    if (isLimited && packet.order > this.#shrunkAtOrder && this.#window < 2 * this.#flying.size + 4)
      this.#window += this.#window < this.#threshold ? 1 : CUBIC.growth / this.#window;
    this.#send();
  }

  #lose(packet: Packet): void {
    this.#flying.delete(packet);
    this.#lost.push(packet);
    if (packet.order <= this.#shrunkAtOrder) return;
    this.#shrunkAtOrder = this.#order;
    this.#window = Math.max(this.#window * CUBIC.shrinking, 2);
    this.#threshold = this.#window;
  }

  /** Finds the loss of the last packets, which no acknowledgement shows. */
  #watch(): void {
    const [oldest] = this.#flying;
    if (oldest === undefined || this.isClosed) return;
    const limitMs = (2 * this.#roundTripMs + TIMEOUT_MIN_MS) * 2 ** this.#timeouts;
    const leftMs = oldest.sentAtMs + limitMs - this.#line.clock.monotonic();
    if (leftMs > 0) this.#after('loss', Math.ceil(leftMs), () => this.#watch());
    else {
      this.#timeouts += 1;
      for (const packet of this.#flying) this.#lose(packet);
      this.#send();
    }
  }

  #after(timer: 'loss' | 'rate', ms: number, act: () => void): void {
    if (this.#hasTimer[timer]) return;
    this.#hasTimer[timer] = true;
    this.#line.clock.setTimeout(() => {
      this.#hasTimer[timer] = false;
      act();
    }, ms);
  }
}

function refuse(): never {
  throw new Error('a session reads its connection without pause');
}
