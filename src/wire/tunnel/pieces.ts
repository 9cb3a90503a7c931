/**
 * The frames by which a transfer spreads over the subflows of a tunnel, and the receiver's half of that. A
 * piece has one frame of a stream, and a number. The receiver passes pieces on in the order of their
 * numbers, whichever connection has brought them, and drops those that it has had.
 *
 *     piece   a data frame with the flag PIECE, whose stream ID is the number
 *             its payload: stream ID (4)  flags of a signal (1)  data
 *     ack     a window update with that flag, whose stream ID is the first number that is missing;
 *             its length is the number of the last piece that has arrived in this subflow
 */

import { encodeHeader, FRAME, type YamuxHeader } from '../yamux/frames.ts';
import type { WindowBudget } from './window-budget.ts';

export const PIECE_FLAG = 16;
const INNER_BYTES = 5;
/** What a piece adds to its data on the line: both heads, and that of its TLS record. */
export const PIECE_OVERHEAD_BYTES = 12 + INNER_BYTES + 22;
export const PIECE_DATA_MAX = 8 * 1024;
/** A sender begins no further data while it keeps this much that is not acknowledged. */
export const KEPT_MAX = { bytes: 2 * 1024 * 1024, pieces: 2_048 } as const;

export interface Piece {
  /** 0 in a piece that only keeps later ones behind the frames that the tunnel itself has carried. */
  readonly streamId: number;
  readonly flags: number;
  readonly data: Uint8Array;
}

/** The payload of a piece. It is never a part of Node's shared pool, all of which it would keep alive. */
export function encodePiece({ streamId, flags, data }: Piece): Buffer {
  const payload = Buffer.allocUnsafeSlow(INNER_BYTES + data.length);
  payload.writeUInt32BE(streamId);
  payload[4] = flags;
  payload.set(data, INNER_BYTES);
  return payload;
}

export function decodePiece(payload: Buffer): Piece {
  const data = payload.subarray(INNER_BYTES);
  return { streamId: payload.readUInt32BE(), flags: payload.readUInt8(4), data };
}

export function framePiece(number: number, payload: Uint8Array): Uint8Array {
  return Buffer.concat([encodeHeader(FRAME.data, PIECE_FLAG, number, payload.length), payload]);
}

/** Collects the payload of one piece. */
export class ArrivingPiece {
  readonly number: number;
  readonly payload: Buffer;
  #filled = 0;

  private constructor(number: number, length: number) {
    this.number = number;
    this.payload = Buffer.allocUnsafeSlow(length);
  }

  /** `undefined` if no piece has that size. */
  static begin({ streamId, length }: YamuxHeader): ArrivingPiece | undefined {
    const fits = length >= INNER_BYTES && length <= INNER_BYTES + PIECE_DATA_MAX;
    return fits ? new ArrivingPiece(streamId, length) : undefined;
  }

  add(part: Buffer): void {
    this.#filled += part.copy(this.payload, this.#filled);
  }
}

export class PieceOrder {
  /** The first number that is missing. */
  next = 0;
  readonly #windows: WindowBudget;
  readonly #deliver: (piece: Piece) => void;
  readonly #early = new Map<number, Buffer>();
  #earlyBytes = 0;

  constructor(windows: WindowBudget, deliver: (piece: Piece) => void) {
    this.#windows = windows;
    this.#deliver = deliver;
  }

  /** Returns false if the sender has gone further ahead than it may. It cannot know how full the budget is. */
  take({ number, payload }: ArrivingPiece): boolean {
    if (number < this.next || this.#early.has(number)) return true;
    // Signals do not wait for room, so the limits have a margin.
    if (number >= this.next + 2 * KEPT_MAX.pieces) return false;
    this.#early.set(number, payload);
    this.#hold(payload.length);
    for (let due = this.#early.get(this.next); due; due = this.#early.get(this.next)) {
      this.#early.delete(this.next++);
      this.#hold(-due.length);
      this.#deliver(decodePiece(due));
    }
    return this.#earlyBytes <= 1.1 * KEPT_MAX.bytes && !this.#windows.hasTooManyEarly;
  }

  close(): void {
    this.#early.clear();
    this.#hold(-this.#earlyBytes);
  }

  #hold(delta: number): void {
    this.#earlyBytes += delta;
    this.#windows.countEarly(delta);
  }
}
