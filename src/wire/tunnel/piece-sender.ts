/**
 * The sender's half of `pieces.ts`. It gives each piece to the subflow whose TCP can send it at once, so
 * that none waits in a socket while another is free. It keeps the piece until it is acknowledged, and
 * sends it again if its subflow closes or hangs.
 */

import type { Clock } from '../../world/world.ts';
import {
  decodePiece,
  encodePiece,
  KEPT_MAX,
  PIECE_DATA_MAX,
  PIECE_OVERHEAD_BYTES,
  type Piece,
} from './pieces.ts';
import type { Subflow } from './subflow.ts';
import type { WindowBudget } from './window-budget.ts';

/** TCP repairs an ordinary loss and its acknowledgement within three round trips. A later piece waits for a timeout. */
const LATE_ROUND_TRIPS = 3.5;
/** A piece can be read only when all its packets have arrived. */
const PIECE_PACKETS_MAX = 4;
/** This much may always be kept, so that paused streams which fill the budget cannot stop a transfer. */
const KEPT_MIN_BYTES = 32 * 1024;
/** Numbers have 32 bits. The last ones are left for the signals of the streams that have pieces. */
const NUMBER_MAX = 0xffff_0000;

interface Kept {
  readonly number: number;
  readonly payload: Buffer;
  /** `undefined` if the tunnel itself carries it, which either delivers it or ends. */
  subflow: Subflow | undefined;
  sentAtMs: number;
  isRepeated?: true;
}

interface Room {
  readonly subflow: Subflow;
  readonly packetBytes: number;
  packets: number;
}

export class PieceSender {
  /** The number of the next piece. */
  next = 0;
  readonly #clock: Clock;
  readonly #windows: WindowBudget;
  readonly #sendInTunnel: (number: number, payload: Uint8Array) => void;
  readonly #kept: Kept[] = [];
  #keptBytes = 0;
  #rooms: readonly Room[] = [];
  #roundTripMs = Infinity;

  constructor(
    clock: Clock,
    windows: WindowBudget,
    sendInTunnel: (number: number, payload: Uint8Array) => void,
  ) {
    this.#clock = clock;
    this.#windows = windows;
    this.#sendInTunnel = sendInTunnel;
  }

  /** All pieces below this number have been passed on by the other end. */
  get acknowledged(): number {
    return this.next - this.#kept.length;
  }

  get unacknowledged(): readonly Piece[] {
    return this.#kept.map(({ payload }) => decodePiece(payload));
  }

  get hasNumbers(): boolean {
    return this.next < NUMBER_MAX;
  }

  /** The most data for the next piece; 0 if it must wait. */
  get room(): number {
    const best = this.#bestRoom();
    const mayKeep = this.#keptBytes < KEPT_MIN_BYTES || this.#windows.writeBytes > PIECE_DATA_MAX;
    const isFull = this.#keptBytes >= KEPT_MAX.bytes || this.#kept.length >= KEPT_MAX.pieces;
    if (best === undefined || best.packets <= 0 || isFull || !mayKeep) return 0;
    const bytes = Math.min(best.packets, PIECE_PACKETS_MAX) * best.packetBytes;
    return Math.max(Math.min(bytes - PIECE_OVERHEAD_BYTES, PIECE_DATA_MAX), 1);
  }

  /** Asks TCP how much each of the subflows in use can send. */
  measure(subflows: readonly Subflow[]): void {
    const roundTripsMs: number[] = [];
    this.#rooms = subflows.flatMap((subflow) => {
      const now = subflow.connection.readCongestion?.();
      if (now === undefined) return [];
      const { roomBytes, packetBytes, roundTripMs } = now;
      roundTripsMs.push(roundTripMs);
      const packets = Math.floor((roomBytes - subflow.connection.bufferedBytes) / packetBytes);
      // TCP widens only a window that is too small, so one packet more may wait.
      return { subflow, packetBytes, packets: packets + 1 };
    });
    if (roundTripsMs.length > 0) this.#roundTripMs = Math.min(...roundTripsMs);
  }

  send(piece: Piece, way: 'subflow' | 'tunnel'): void {
    const payload = encodePiece(piece);
    const kept: Kept = { number: this.next++, payload, subflow: undefined, sentAtMs: 0 };
    this.#kept.push(kept);
    this.#weigh(payload.length);
    this.#transmit(kept, way === 'subflow' ? this.#bestRoom() : undefined);
  }

  /** The time since a piece was sent in this subflow; `undefined` if that is no longer known. */
  findAgeMs(number: number, subflow: Subflow): number | undefined {
    const kept = this.#kept[number - this.acknowledged];
    return kept?.subflow === subflow ? this.#clock.monotonic() - kept.sentAtMs : undefined;
  }

  /** Returns false if the other end cannot have received so much. */
  acknowledge(next: number): boolean {
    if (next > this.next) return false;
    // An acknowledgement can overtake an earlier one in another subflow.
    const count = Math.max(next - this.acknowledged, 0);
    for (const { payload } of this.#kept.splice(0, count)) this.#weigh(-payload.length);
    return true;
  }

  /** If the piece for which the other end waits is late, sends it elsewhere, with those that wait behind it. */
  repeatLate(): void {
    const [oldest] = this.#kept;
    if (oldest?.subflow === undefined) return;
    const waitedMs = this.#clock.monotonic() - oldest.sentAtMs;
    if (waitedMs > LATE_ROUND_TRIPS * this.#roundTripMs) this.repeatAllOf(oldest.subflow);
  }

  /** A piece that fails twice takes the tunnel, which finds out whether the whole line is dead. */
  repeatAllOf(subflow: Subflow): void {
    this.#rooms = this.#rooms.filter((room) => room.subflow !== subflow);
    for (const kept of this.#kept.filter((one) => one.subflow === subflow)) {
      this.#transmit(kept, kept.isRepeated ? undefined : this.#bestRoom());
      kept.isRepeated = true;
    }
  }

  close(): void {
    this.#rooms = [];
    this.acknowledge(this.next);
  }

  #bestRoom(): Room | undefined {
    let best: Room | undefined;
    for (const room of this.#rooms) if (room.packets > (best?.packets ?? -Infinity)) best = room;
    return best;
  }

  #transmit(kept: Kept, room: Room | undefined): void {
    const { number, payload } = kept;
    [kept.subflow, kept.sentAtMs] = [room?.subflow, this.#clock.monotonic()];
    if (room === undefined) {
      this.#sendInTunnel(number, payload);
      return;
    }
    room.packets -= Math.ceil(payload.length / room.packetBytes);
    room.subflow.send(number, payload);
  }

  #weigh(delta: number): void {
    this.#keptBytes += delta;
    this.#windows.countUnsent(delta);
  }
}
