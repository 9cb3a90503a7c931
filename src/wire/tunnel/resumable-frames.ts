/**
 * The bytes of a resumable connection within one stream of a tunnel, its carrier. The end that has
 * opened the connection begins each carrier with a preface. Frames follow in both directions.
 *
 *     preface   attempt (4)  position (6)  ID (12)       position 0 may open the connection
 *     frame     type (1)     number (6)                  and `number` bytes, if the type is `data`
 *
 * A position counts what an end has received over all carriers: each byte of data as one, and each
 * `grant` and `end` as one. These are sent again after an outage. An `ack` has a position as its number.
 *
 * A carrier that ends before the connection is complete resets the connection after its last frame.
 */

import { borrowCopy } from '../../base/spare-buffers.ts';

export const RESUMABLE = { data: 0, grant: 1, end: 2, ack: 3 } as const;

export const ID_BYTES = 12;
export const HEAD_BYTES = 7;
const NUMBER_BYTES = 6;
const ATTEMPT_BYTES = 4;
export const PREFACE_BYTES = ATTEMPT_BYTES + NUMBER_BYTES + ID_BYTES;

export interface Preface {
  /** Grows with each carrier, so that a preface which was delayed in an old tunnel is recognised. */
  readonly attempt: number;
  readonly position: number;
  /** Random, in hexadecimal. Only the two ends know it. */
  readonly id: string;
}

export function encodePreface({ attempt, position, id }: Preface): Buffer {
  const bytes = Buffer.alloc(PREFACE_BYTES);
  bytes.writeUInt32BE(attempt);
  bytes.writeUIntBE(position, ATTEMPT_BYTES, NUMBER_BYTES);
  bytes.write(id, ATTEMPT_BYTES + NUMBER_BYTES, 'hex');
  return bytes;
}

export function decodePreface(bytes: Buffer): Preface {
  return {
    attempt: bytes.readUInt32BE(),
    position: bytes.readUIntBE(ATTEMPT_BYTES, NUMBER_BYTES),
    id: bytes.toString('hex', ATTEMPT_BYTES + NUMBER_BYTES, PREFACE_BYTES),
  };
}

const NO_DATA = new Uint8Array(0);

/** A large frame is in borrowed memory, which `giveBack` returns. */
export function encodeFrame(type: number, number: number, data: Uint8Array = NO_DATA): Uint8Array {
  const head = Buffer.allocUnsafe(HEAD_BYTES);
  head[0] = type;
  head.writeUIntBE(number, 1, NUMBER_BYTES);
  return borrowCopy(data, head);
}

export interface FrameListener {
  /** Returns false to stop the reading. */
  frame(type: number, number: number): boolean;
  /** A part of a frame's data. Its memory is valid only during the call. */
  data(part: Uint8Array): void;
}

/** Reads the frames of one carrier from chunks that may end anywhere. */
export class FrameReader {
  readonly #listener: FrameListener;
  #type = 0;
  #number = 0;
  #headBytes = 0;
  #dataBytes = 0;
  #isStopped = false;

  constructor(listener: FrameListener) {
    this.#listener = listener;
  }

  stop(): void {
    this.#isStopped = true;
  }

  feed(chunk: Uint8Array): void {
    for (let at = 0; at < chunk.length && !this.#isStopped;) {
      if (this.#dataBytes === 0) {
        this.#takeHeadByte(chunk[at++] ?? 0);
        continue;
      }
      const part = chunk.subarray(at, at + this.#dataBytes);
      at += part.length;
      this.#dataBytes -= part.length;
      this.#listener.data(part);
    }
  }

  #takeHeadByte(byte: number): void {
    if (this.#headBytes === 0) [this.#type, this.#number] = [byte, 0];
    else this.#number = this.#number * 256 + byte;
    this.#headBytes = (this.#headBytes + 1) % HEAD_BYTES;
    if (this.#headBytes > 0) return;
    if (this.#type === RESUMABLE.data) this.#dataBytes = this.#number;
    if (!this.#listener.frame(this.#type, this.#number)) this.stop();
  }
}
